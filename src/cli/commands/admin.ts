/** A command for each admin operation listed in `src/wire/admin-commands.ts`. */
import type { Command } from 'commander';
import { adminCommands, adminCommandNames, type AdminCommand } from '../../wire/admin-commands.ts';
import { onFleet, type Connected } from '../fleet-connection.ts';
import { name } from '../input/values.ts';
import { choiceOfPause } from '../../wire/validation/unmatched-names.ts';

export function addAdminCommands(program: Command): void {
  for (const operation of adminCommandNames) {
    const { does, done, state }: AdminCommand = adminCommands[operation];
    const takesWork = operation === 'pause' || operation === 'resume';
    const give = async (
      { fleet, print, warnOfUnknown }: Connected,
      id: string,
      { reason }: { readonly reason?: string },
    ) => {
      await fleet[operation](id, { reason });
      print({ id, state }, () => `${id === '*' ? 'all work' : id} ${done}`);
      if (operation === 'pause') await warnOfUnknown(choiceOfPause(id));
    };
    program
      .command(operation)
      .description(does)
      .argument(
        '<name>',
        takesWork ? 'type:NAME, capability:NAME, a group, KIND:*, * or an agent id' : 'agent id',
        nameOfOrdered,
      )
      .option('--reason <text>', 'reason to record in the ledger')
      .action(onFleet(give));
  }
}

const nameOfAgent = name('id');

function nameOfOrdered(text: string): string {
  return text === '*' || text.includes(':') ? text : nameOfAgent(text);
}
