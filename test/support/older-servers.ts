/**
 * nats-servers of other releases than the installed one, for tests that are skipped without them, and say so.
 * Only Debian's is downloaded. These variables name the others:
 *
 * - `CONCLAVE_OLDER_NATS_SERVER`: of the minor release before the installed one, and no older than what durability is
 *   promised on;
 * - `CONCLAVE_TOO_OLD_NATS_SERVER`: older than what Conclave works on.
 */
import { execa, ExecaError } from 'execa';
import { join } from 'node:path';
import { root } from './docs.ts';
import { makeOnce } from './make-once.ts';

/** The server of Debian 13, which is a release of 2.10. It is kept in `.local`. */
export async function debianServer(): Promise<string | undefined> {
  const path = join(root, '.local/servers/nats-server-trixie');
  try {
    await makeOnce(path, async (folder) => {
      await execa('bash', [join(root, 'infra/scripts/setup-nats-server.sh'), folder, 'trixie']);
      return join(folder, 'nats-server');
    });
    return path;
  } catch (error) {
    if (!(error instanceof ExecaError)) throw error;
    process.stdout.write('SKIPPED: the nats-server of Debian 13 cannot be installed\n');
    return undefined;
  }
}

export type OlderServer = 'CONCLAVE_OLDER_NATS_SERVER' | 'CONCLAVE_TOO_OLD_NATS_SERVER';

/** The binary's path. Prints a notice and returns undefined if the variable is not set. */
export function olderServer(variable: OlderServer): string | undefined {
  const path = process.env[variable];
  if (path === undefined) process.stdout.write(`SKIPPED: ${variable} names no nats-server\n`);
  return path;
}
