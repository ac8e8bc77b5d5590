/** The actions of `conclave encryption`. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Command } from 'commander';
import { invalidField } from '../../domain/base/errors.ts';
import { given } from '../../domain/base/fields.ts';
import { duration } from '../../lib/duration.ts';
import { Keyring, newKey } from '../../sealing/keys.ts';
import type { Caller, Observer } from '../../sdk/client.ts';
import { connectOptionsOf } from '../fleet-connection.ts';
import { configure, sharedOptionsOf } from '../input/shared-options.ts';
import { confirm, printAnswer, printExact, remark } from '../output/terminal.ts';
import { keyStatus, keyStatusText } from './key-status.ts';

const POLL_MS = 500;

export interface EncryptionFlags {
  readonly yes?: boolean;
  readonly reason?: string;
}

interface Connection {
  readonly caller: Caller;
  readonly ports: Observer['ports'];
  readonly isJson: boolean;
}

/** Standard output gets only the key, so that it can go into a file or a variable. */
export function key(command: Command): void {
  const text = newKey();
  const [id] = new Keyring(text).ids;
  if (sharedOptionsOf(command).isJson) printExact(`${JSON.stringify({ key: text, id })}\n`);
  else {
    printExact(`${text}\n`);
    remark(`This key has the id ${id}. Keep a copy: without it, nobody can read what it has sealed.`);
  }
}

export function status(command: Command): Promise<void> {
  return connected(command, printStatus);
}

/** The leader does the work, so it goes on if the command is stopped. */
export function rewrite(command: Command, { yes = false, reason }: EncryptionFlags): Promise<void> {
  return connected(command, async (connection) => {
    const { caller, ports, isJson } = connection;
    const { storingKey, valueGraceMs } = await caller.call('encryption', { encryption: true });
    const warning = `All past states go: history, events and reads with --at will begin now. Live data is rewritten with ${storingKey}`;
    if (!yes && (isJson || !process.stdin.isTTY)) throw invalidField('yes', `is needed. ${warning}`);
    if (!isJson) remark(`${warning}.`);
    if (!yes && !(await confirm('Rewrite?'))) return;
    const goal = await caller.call('rewrite', {
      rewrite: true,
      key: ports.random.id(),
      ...given({ reason }),
    });
    if (!isJson && goal.valuesUpTo > 0)
      remark(
        `Old values stay for valueGraceMs, which is ${duration(valueGraceMs)}. The rewrite goes on if you stop this command.`,
      );
    const { streamStarts } = await import('./stored-keys.ts');
    for (;;) {
      const starts = await streamStarts(ports.plain.ledger);
      if (starts.ledger >= goal.sequence && starts.values > goal.valuesUpTo) break;
      await pause(POLL_MS);
    }
    await printStatus(connection);
  });
}

async function printStatus({ caller, ports, isJson }: Connection): Promise<void> {
  const { storedKeys } = await import('./stored-keys.ts');
  // In this order, a key that begins to store during the scan is not called unused.
  const stored = await storedKeys(ports.plain.ledger);
  const shown = keyStatus(await caller.call('encryption', { encryption: true }), stored, Date.now());
  printAnswer(isJson, shown, () => keyStatusText(shown));
}

async function connected(command: Command, use: (connection: Connection) => Promise<void>): Promise<void> {
  await configure(command, true);
  const shared = sharedOptionsOf(command);
  const { openObserver } = await import('../../sdk/client.ts');
  const observer = await openObserver(await connectOptionsOf(shared, 'conclave'), 'client');
  const caller = observer.newCaller(shared.timeoutMs);
  try {
    await use({ caller, ports: observer.ports, isJson: shared.isJson });
  } finally {
    caller.close();
    await observer.close();
  }
}
