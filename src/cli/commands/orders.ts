/** A command for each admin operation listed in `src/wire/orders.ts`. */
import type { Command } from 'commander';
import { orders, orderVerbs, type Order } from '../../wire/orders.ts';
import { onFleet, type Connected } from '../fleet-connection.ts';
import { name } from '../input/values.ts';

export function addOrders(program: Command): void {
  for (const verb of orderVerbs) {
    const { does, done, state }: Order = orders[verb];
    const give = async (
      { fleet, print }: Connected,
      id: string,
      { reason }: { readonly reason?: string },
    ) => {
      await fleet[verb](id, { reason });
      print({ id, state }, () => `${id} ${done}`);
    };
    program
      .command(verb)
      .description(does)
      .argument('<name>', 'of the agent, or of the work: type:NAME, capability:NAME, *', nameOfOrdered)
      .option('--reason <text>', 'why; it stands in the ledger')
      .action(onFleet(give));
  }
}

const nameOfAgent = name('id');

function nameOfOrdered(text: string): string {
  return text === '*' || text.includes(':') ? text : nameOfAgent(text);
}
