/** Earlier releases, built from their commits and cached in `.local/releases`. */
import { execa } from 'execa';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative } from 'node:path';

/** Found by the package's name, because the benchmark runs a copy of this file from `dist`. */
const root = dirname(createRequire(import.meta.url).resolve('conclave/package.json'));
const cache = join(root, '.local/releases');

const releases = {
  '0.1.0': {
    commit: '688384a',
    build: ['tsc', '-p', 'tsconfig.build.json', '--noCheck'],
    index: 'dist/src/index.js',
    command: 'dist/src/cli/main.js',
  },
  '0.2.0': {
    commit: 'c4dd4a9',
    build: ['rolldown', '-c', 'rolldown.config.ts'],
    index: 'dist/lib/index.cjs',
    command: 'dist/lib/command.cjs',
  },
  '0.3.0': {
    commit: 'ac2d228f',
    build: ['rolldown', '-c', 'rolldown.config.ts'],
    index: 'dist/lib/index.cjs',
    command: 'dist/lib/command.cjs',
  },
} as const;

export interface OldRelease {
  /** Path of the package's main module. */
  readonly index: string;
  /** Path of the `conclave` command, to be run with Node. */
  readonly command: string;
}

/** Builds the release on first use. Prints `SKIPPED` and returns null if the clone lacks its commit. */
export async function oldRelease(version: keyof typeof releases): Promise<OldRelease | null> {
  const { commit, build, index, command } = releases[version];
  const folder = join(cache, version);
  if (!existsSync(folder)) {
    if ((await execa('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: root, reject: false })).failed) {
      process.stdout.write(
        `SKIPPED: this clone lacks commit ${commit} (release ${version}); run git fetch --unshallow\n`,
      );
      return null;
    }
    await buildInto(folder, commit, build);
  }
  return { index: join(folder, index), command: join(folder, command) };
}

/**
 * Builds beside `folder` and renames, so that concurrent tests never see half a build. A release whose locked packages are all
 * installed in this checkout uses them, which saves most of the time.
 */
async function buildInto(
  folder: string,
  commit: string,
  [tool, ...args]: readonly [string, ...string[]],
): Promise<void> {
  mkdirSync(cache, { recursive: true });
  const cwd = mkdtempSync(`${folder}-`);
  try {
    await execa('git', ['archive', commit], { cwd: root, buffer: false }).pipe('tar', ['-x'], { cwd });
    const installed = lockedPackages(root);
    // The build folder and the release's folder are equally deep, so a relative link survives the rename.
    if ([...lockedPackages(cwd)].every((each) => installed.has(each)))
      symlinkSync(relative(cwd, join(root, 'node_modules')), join(cwd, 'node_modules'));
    else await execa('npm', ['ci', '--ignore-scripts', '--prefer-offline'], { cwd });
    await execa(join(cwd, 'node_modules/.bin', tool), args, { cwd });
    if (!existsSync(folder)) renameSync(cwd, folder);
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

/** The place and version of each package in the lock file of `folder`. */
function lockedPackages(folder: string): Set<string> {
  const { packages } = JSON.parse(readFileSync(join(folder, 'package-lock.json'), 'utf8')) as {
    packages: Record<string, { version?: string }>;
  };
  const dependencies = Object.entries(packages).filter(([path]) => path !== '');
  return new Set(dependencies.map(([path, { version = '' }]) => `${path}@${version}`));
}
