/** Packages that need Node 22, and so cannot be among the locked ones. They are kept in `.local`. */
import { execa, ExecaError } from 'execa';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../support/docs.ts';
import { makeOnce } from '../../support/make-once.ts';

/** A folder with these packages. Prints `SKIPPED` and returns null if they cannot be installed. */
export async function folderWith(...packages: string[]): Promise<string | null> {
  const folder = join(root, '.local/packages', packages.join('+').replaceAll('/', '-'));
  const flags = ['--prefer-offline', '--ignore-scripts', '--engine-strict=false', '--no-audit'];
  try {
    await makeOnce(folder, async (cwd) => {
      writeFileSync(join(cwd, 'package.json'), '{ "type": "module" }');
      await execa('npm', ['install', ...flags, ...packages], { cwd });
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
