/** Assembles a checkout with the tests of the previous release and the product of the working tree. */
import { execa } from 'execa';
import { appendFileSync, cpSync, mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { movedImports } from './moved-imports.ts';

const root = join(import.meta.dirname, '../..');
/** Some tests take their cases from the manual, so that is the release's too. */
const released = ['test', 'examples', 'docs', 'vitest.config.ts', 'tsconfig.json'];
/** Copied and not linked, because moved exports are added to them. */
const current = ['src', 'actors', 'infra', 'dist', 'package.json', 'package-lock.json'];
const shared = ['node_modules', '.local'];

/** Replaces the checkout of the last run, and returns its folder. */
export async function assembleCheckout(commit: string): Promise<string> {
  const folder = join(root, '.cache/previous');
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  await execa('git', ['archive', commit, ...released], { cwd: root, buffer: false }).pipe('tar', ['-x'], {
    cwd: folder,
  });
  for (const path of current) cpSync(join(root, path), join(folder, path), { recursive: true });
  for (const path of shared) {
    mkdirSync(join(root, path), { recursive: true });
    symlinkSync(join(root, path), join(folder, path));
  }
  addMovedExports(folder);
  return folder;
}

function addMovedExports(folder: string): void {
  for (const [former, files] of Object.entries(movedImports)) {
    mkdirSync(dirname(join(folder, former)), { recursive: true });
    for (const [file, names] of Object.entries(files))
      appendFileSync(join(folder, former), `${reExport(former, file, names.join(', '))}\n`);
  }
}

function reExport(former: string, file: string, names: string): string {
  if (!file.endsWith('.py')) return `export { ${names} } from './${relative(dirname(former), file)}';`;
  const module = relative('src/python', file).replace(/\.py$/, '').replaceAll('/', '.');
  return `from ${module} import ${names}`;
}
