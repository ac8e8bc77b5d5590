/** The previous release, built from its commit and cached in `.local/releases`. */
import { execa } from 'execa';
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { makeOnce } from './make-once.ts';

/** Found by the package's name, because the benchmark runs a copy of this file from `dist`. */
const root = dirname(createRequire(import.meta.url).resolve('conclave/package.json'));

export const PREVIOUS_RELEASE = '0.10.0';
/** The newest ledger format of that release. */
export const PREVIOUS_FORMAT = 10;
const COMMIT = 'dc0e3f78';

export interface OldRelease {
  /** Its checkout, which also has its manual, its permission files and its Python package. */
  readonly folder: string;
  /** Path of the package's main module. */
  readonly index: string;
  /** Path of the `conclave` command, to be run with Node. */
  readonly command: string;
}

/** Builds the release on first use. Prints `SKIPPED` and returns null if the clone lacks its commit. */
export async function oldRelease(): Promise<OldRelease | null> {
  const folder = join(root, '.local/releases', PREVIOUS_RELEASE);
  if (!existsSync(folder)) {
    const { failed } = await execa('git', ['cat-file', '-e', `${COMMIT}^{commit}`], {
      cwd: root,
      reject: false,
    });
    if (failed) {
      process.stdout.write(
        `SKIPPED: this clone lacks commit ${COMMIT} (release ${PREVIOUS_RELEASE}); run git fetch --unshallow\n`,
      );
      return null;
    }
    await makeOnce(folder, buildIn);
  }
  return { folder, index: join(folder, 'dist/lib/index.cjs'), command: join(folder, 'dist/lib/command.cjs') };
}

async function buildIn(cwd: string): Promise<string> {
  await execa('git', ['archive', COMMIT], { cwd: root, buffer: false }).pipe('tar', ['-x'], { cwd });
  const installed = lockedPackages(root);
  await installOthers(cwd, installed);
  for (const path of installed.keys()) {
    const link = join(cwd, path);
    if (path.includes('/node_modules/') || existsSync(link) || !existsSync(join(root, path))) continue;
    mkdirSync(dirname(link), { recursive: true });
    // The build folder and the release's folder are equally deep, so a relative link survives the rename.
    symlinkSync(relative(dirname(link), join(root, path)), link);
  }
  await execa(process.execPath, ['node_modules/rolldown/bin/cli.mjs', '-c', 'rolldown.config.ts'], { cwd });
  return cwd;
}

/**
 * Installs, in their locked versions, those dependencies of the release that are not `installed` in this checkout. Linters and
 * formatters are left out. A full install would take many times longer than the build.
 */
async function installOthers(cwd: string, installed: ReadonlyMap<string, string>): Promise<void> {
  const file = join(cwd, 'package.json');
  const text = readFileSync(file, 'utf8');
  const { dependencies, devDependencies } = JSON.parse(text) as Record<string, Record<string, string>>;
  const locked = lockedPackages(cwd);
  const others = Object.entries({ ...dependencies, ...devDependencies }).filter(([name]) => {
    const path = `node_modules/${name}`;
    return locked.get(path) !== installed.get(path) && !/eslint|prettier/.test(name);
  });
  if (others.length === 0) return;
  writeFileSync(file, JSON.stringify({ dependencies: Object.fromEntries(others) }));
  await execa('npm', ['install', '--ignore-scripts', '--prefer-offline'], { cwd });
  writeFileSync(file, text);
}

/** The version of each package in the lock file of `folder`, by its path. */
function lockedPackages(folder: string): Map<string, string> {
  const { packages } = JSON.parse(readFileSync(join(folder, 'package-lock.json'), 'utf8')) as {
    packages: Record<string, { version?: string }>;
  };
  const dependencies = Object.entries(packages).filter(([path]) => path !== '');
  return new Map(dependencies.map(([path, { version = '' }]) => [path, version]));
}
