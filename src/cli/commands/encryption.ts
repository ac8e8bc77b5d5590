/** `conclave encryption` makes a key, shows which keys are in use, and rewrites stored data with the current one. */
import type { Command } from 'commander';
import type { EncryptionFlags } from '../encryption/actions.ts';
import { oneOf } from '../input/values.ts';

const actions = ['key', 'status', 'rewrite'] as const;

export function addEncryption(program: Command): void {
  program
    .command('encryption')
    .description(
      'make an encryption key, show which keys are in use, or rewrite stored data with the current key',
    )
    .argument('<action>', actions.join(', '), oneOf('action', actions))
    .option('--yes', 'rewrite without asking, although this discards all past states')
    .option('--reason <text>', 'recorded in the ledger')
    .action(async (action: (typeof actions)[number], flags: EncryptionFlags, command: Command) => {
      const all = await import('../encryption/actions.ts');
      await all[action](command, flags);
    });
}
