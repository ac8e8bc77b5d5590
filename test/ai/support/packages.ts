/** Packages that only a few slow tests need, and so are not among the locked ones. They are kept in `.local`. */
import { execa, ExecaError } from 'execa';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../support/docs.ts';
import { makeOnce } from '../../support/make-once.ts';

/** Two tries fit into the time limit of a test. */
const TRY_MS = 120_000;

/** npm can hang after its downloads, and would then hold the folder's lock for ever. A second try finds the downloads in npm's cache. */
async function install(packages: string[], cwd: string): Promise<void> {
  const flags = ['--prefer-offline', '--ignore-scripts', '--no-audit'];
  const tryOnce = () => execa('npm', ['install', ...flags, ...packages], { cwd, timeout: TRY_MS });
  try {
    await tryOnce();
  } catch (error) {
    if (!(error instanceof ExecaError && error.timedOut)) throw error;
    rmSync(join(cwd, 'node_modules'), { recursive: true, force: true });
    await tryOnce();
  }
}

/** A folder with these packages. Prints `SKIPPED` and returns null if they cannot be installed. */
export async function folderWith(...packages: string[]): Promise<string | null> {
  const folder = join(root, '.local/packages', packages.join('+').replaceAll('/', '-'));
  try {
    await makeOnce(folder, async (cwd) => {
      writeFileSync(join(cwd, 'package.json'), '{ "type": "module" }');
      await install(packages, cwd);
      return cwd;
    });
    return folder;
  } catch (error) {
    if (!(error instanceof ExecaError)) throw error;
    process.stdout.write(
      `SKIPPED: ${packages.join(', ')} cannot be installed: ${String(error.stderr).split('\n')[0]}\n`,
    );
    return null;
  }
}
