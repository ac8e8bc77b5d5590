/** The real `nats` command: where there is none, it is built, if there is a Go to build it with. */
import { execa } from 'execa';
import { join } from 'node:path';
import { root } from './docs.ts';

/** The folder that it is in; null: there is none, and it cannot be built here. */
export async function natsCommandFolder(): Promise<string | null> {
  const { failed } = await execa(join(root, 'infra/scripts/setup-nats-command.sh'), { reject: false });
  return failed ? null : join(root, '.local/bin');
}
