/** `conclave accept-loss`: gives up the large values that the value stream no longer has. */
import type { Command } from 'commander';
import { counted } from '../../lib/counted.ts';
import { connectOptionsOf } from '../fleet-connection.ts';
import { sharedOptionsOf } from '../input/shared-options.ts';
import { printAnswer } from '../output/terminal.ts';

const help = `
Use it when the value stream is missing or shorter than the ledger says, and no backup has it. This cannot be undone:
a task that needs lost data fails, and a lost result cannot be read. With an intact stream, it changes nothing.`;

const TIMEOUT_MS = 15_000;

export function addAcceptLoss(program: Command): void {
  program
    .command('accept-loss')
    .description('give up the data that the value stream has lost')
    .addHelpText('after', help)
    .action(acceptLoss);
}

async function acceptLoss(_options: object, command: Command): Promise<void> {
  const shared = sharedOptionsOf(command);
  const { openClient } = await import('../../sdk/client.ts');
  const options = await connectOptionsOf(shared, 'conclave');
  const client = await openClient(options, options.timeoutMs ?? TIMEOUT_MS);
  try {
    const { lost } = await client.caller.call('acceptLoss', { lostValues: true });
    printAnswer(shared.isJson, { lost }, () => `${counted(lost, 'large value')} given up`);
  } finally {
    await client.close();
  }
}
