/** The archive that `npm pack` makes of this checkout's build, and a project that has installed it. Both are kept in `dist`. */
import { execa } from 'execa';
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root, textOf } from './docs.ts';
import { makeOnce } from './make-once.ts';

const cache = join(root, 'dist/packed');

/** The path of the archive. It is made again when a file that it contains has changed. */
export async function packedArchive(): Promise<string> {
  const digest = digestOfPackedFiles();
  const archive = join(cache, digest, 'conclave.tgz');
  await makeOnce(archive, async (folder) => {
    for (const outdated of readdirSync(cache).filter((name) => name !== digest))
      rmSync(join(cache, outdated), { recursive: true, force: true });
    // Without `prepare`: other tests are running from this dist.
    const words = ['pack', '--silent', '--ignore-scripts', '--pack-destination', folder];
    return join(folder, (await execa('npm', words, { cwd: root })).stdout);
  });
  return archive;
}

/**
 * Gives `project` the `node_modules` of a project that depends on the package and on `others`. `project` must be outside the
 * checkout, or Node would also find the checkout's packages.
 */
export async function installPackage(project: string, others: readonly string[] = []): Promise<void> {
  const archive = await packedArchive();
  const modules = join(archive, `../modules-${createHash('sha1').update(others.join()).digest('hex')}`);
  await makeOnce(modules, async (cwd) => {
    writeFileSync(join(cwd, 'package.json'), '{ "name": "theirs", "private": true }');
    const flags = ['--prefer-offline', '--ignore-scripts', '--engine-strict', '--no-audit'];
    await execa('npm', ['install', ...flags, archive, ...others], { cwd });
    return join(cwd, 'node_modules');
  });
  mkdirSync(project, { recursive: true });
  await execa('cp', ['-RP', modules, join(project, 'node_modules')]);
}

function digestOfPackedFiles(): string {
  const { files } = JSON.parse(textOf('package.json')) as { readonly files: readonly string[] };
  const hash = createHash('sha1');
  const add = (path: string): void => {
    const stats = statSync(path);
    if (stats.isDirectory()) for (const name of readdirSync(path)) add(join(path, name));
    else hash.update(`${path} ${stats.size} ${stats.mtimeMs}\n`);
  };
  for (const path of ['package.json', ...files]) if (!path.startsWith('!')) add(join(root, path));
  return hash.digest('hex');
}
