/** A PostgreSQL server of the test's own, on a free port of the loopback interface. */
import { execa } from 'execa';
import { chownSync, existsSync, mkdtempSync, readdirSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { freePort } from '../../support/free-port.ts';

/** Debian keeps the server's programs out of the path. */
const DEBIAN = '/usr/lib/postgresql';
const NOBODY = 65_534;

/** Prints `SKIPPED` and returns null if PostgreSQL is not installed. */
export async function startPostgres(): Promise<{ url: string; stop(): Promise<void> } | null> {
  const versions = existsSync(DEBIAN) ? readdirSync(DEBIAN).map((each) => join(DEBIAN, each, 'bin')) : [];
  const initdb = [...(process.env['PATH'] ?? '').split(delimiter), ...versions]
    .map((folder) => join(folder, 'initdb'))
    .find(existsSync);
  if (initdb === undefined) {
    process.stdout.write('SKIPPED: the tests of database libraries need initdb of PostgreSQL\n');
    return null;
  }
  const cwd = mkdtempSync(join(tmpdir(), 'conclave-postgres-'));
  // PostgreSQL refuses to run as root.
  const isRoot = process.getuid?.() === 0;
  if (isRoot) chownSync(cwd, NOBODY, NOBODY);
  const run = (program, ...words) =>
    execa(join(dirname(realpathSync(initdb)), program), ['-D', 'data', ...words], {
      cwd,
      ...(isRoot && { uid: NOBODY, gid: NOBODY }),
    });
  const remove = () => rmSync(cwd, { recursive: true });
  const port = await freePort();
  try {
    await run('initdb', '--username=test', '--auth=trust', '--no-sync', '--no-locale', '--encoding=UTF8');
    await run('pg_ctl', '-l', 'log', '-t', '280', '-o', `-h 127.0.0.1 -p ${port} -k '' -F`, 'start');
  } catch (error) {
    remove();
    throw error;
  }
  return {
    url: `postgres://test:swordfish@127.0.0.1:${port}/postgres`,
    stop: () => run('pg_ctl', '-m', 'immediate', 'stop').then(remove),
  };
}
