/** Other versions of npm and XState, and Deno, from npm. They are kept in `.local`. */
import { execa, ExecaError } from 'execa';
import { join } from 'node:path';
import { makeOnce } from './make-once.ts';

const folder = join(import.meta.dirname, '../../.local/nodes');
const platform = `${process.platform}-${process.arch}`;

/** The folder of the package, which bundles its dependencies. */
export function otherNpm(version: number): Promise<string | null> {
  return fetched(`npm-${version}`, `npm@${version}`, 'package');
}

export function deno(version: string): Promise<string | null> {
  const libc = process.platform === 'linux' ? '-glibc' : '';
  return fetched(`deno-${version}`, `@deno/${platform}${libc}@${version}`, 'package/deno');
}

/** The folder of the package, which has no dependencies. */
export function otherXState(version: string): Promise<string | null> {
  return fetched(`xstate-${version}`, `xstate@${version}`, 'package');
}

/** The highest version in the range. Prints `SKIPPED` and returns null if the registry does not say. */
export async function newestXState(range: string): Promise<string | null> {
  const got = await execa('npm', ['view', `xstate@${range}`, 'version', '--json'], { reject: false });
  if (got.failed || got.stdout === '') {
    process.stdout.write(`SKIPPED: the versions of xstate cannot be listed: ${got.stderr.split('\n')[0]}\n`);
    return null;
  }
  const versions: string[] = [JSON.parse(got.stdout)].flat();
  return versions.sort(new Intl.Collator('en', { numeric: true }).compare).at(-1) ?? null;
}

/** The path of one member of a package's archive. Prints `SKIPPED` and returns null if the package cannot be fetched. */
async function fetched(name: string, spec: string, member: string): Promise<string | null> {
  const path = join(folder, name);
  try {
    await makeOnce(path, async (cwd) => {
      const { stdout: archive } = await execa('npm', ['pack', '--loglevel=error', spec], { cwd });
      await execa('tar', ['-xzf', archive, member], { cwd });
      return join(cwd, member);
    });
    return path;
  } catch (error) {
    if (!(error instanceof ExecaError && error.command.startsWith('npm '))) throw error;
    process.stdout.write(`SKIPPED: ${spec} cannot be fetched: ${String(error.stderr).split('\n')[0]}\n`);
    return null;
  }
}
