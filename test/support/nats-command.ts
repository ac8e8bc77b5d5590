/** Finds the real `nats` command, or builds it if Go is installed. */
import { execa } from 'execa';
import { join } from 'node:path';
import { root } from './docs.ts';

/** Its folder, or null if it is missing and cannot be built. */
export async function natsCommandFolder(): Promise<string | null> {
  const { failed } = await execa(join(root, 'infra/scripts/setup-nats-command.sh'), { reject: false });
  return failed ? null : join(root, '.local/bin');
}
