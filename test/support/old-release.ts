/** Earlier releases, built from their commits and cached in `.local/releases`. */
import { execa } from 'execa';
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { makeOnce } from './make-once.ts';

/** Found by the package's name, because the benchmark runs a copy of this file from `dist`. */
const root = dirname(createRequire(import.meta.url).resolve('conclave/package.json'));
const cache = join(root, '.local/releases');

/** `build` is a script in `node_modules`, and its arguments. */
const releases = {
  '0.1.0': {
    commit: '688384a',
    build: [
      'typescript-native/bin/tsc',
      ...'-p tsconfig.build.json --noCheck --declaration false --declarationMap false'.split(' '),
    ],
    index: 'dist/src/index.js',
    command: 'dist/src/cli/main.js',
  },
  '0.2.0': {
    commit: 'c4dd4a9',
    build: ['rolldown/bin/cli.mjs', '-c', 'rolldown.config.ts'],
    index: 'dist/lib/index.cjs',
    command: 'dist/lib/command.cjs',
  },
  '0.3.0': {
    commit: 'ac2d228f',
    build: ['rolldown/bin/cli.mjs', '-c', 'rolldown.config.ts'],
    index: 'dist/lib/index.cjs',
    command: 'dist/lib/command.cjs',
  },
  '0.4.0': {
    commit: 'b85c1ef0',
    build: ['rolldown/bin/cli.mjs', '-c', 'rolldown.config.ts'],
    index: 'dist/lib/index.cjs',
    command: 'dist/lib/command.cjs',
  },
  '0.5.0': {
    commit: 'dd928f21',
    build: ['rolldown/bin/cli.mjs', '-c', 'rolldown.config.ts'],
    index: 'dist/lib/index.cjs',
    command: 'dist/lib/command.cjs',
  },
  '0.6.0': {
    commit: 'ddfabb39',
    build: ['rolldown/bin/cli.mjs', '-c', 'rolldown.config.ts'],
    index: 'dist/lib/index.cjs',
    command: 'dist/lib/command.cjs',
  },
  '0.7.0': {
    commit: '774067ed',
    build: ['rolldown/bin/cli.mjs', '-c', 'rolldown.config.ts'],
    index: 'dist/lib/index.cjs',
    command: 'dist/lib/command.cjs',
  },
  '0.8.0': {
    commit: '923738d6',
    build: ['rolldown/bin/cli.mjs', '-c', 'rolldown.config.ts'],
    index: 'dist/lib/index.cjs',
    command: 'dist/lib/command.cjs',
  },
} as const;

/** The release whose tests and declarations `test/previous` checks against the working tree. */
export const PREVIOUS_RELEASE = '0.8.0';

export interface OldRelease {
  /** Path of the package's main module. */
  readonly index: string;
  /** Path of the `conclave` command, to be run with Node. */
  readonly command: string;
}

/** Builds the release on first use. Prints `SKIPPED` and returns null if the clone lacks its commit. */
export async function oldRelease(version: keyof typeof releases): Promise<OldRelease | null> {
  const { build, index, command } = releases[version];
  const folder = join(cache, version);
  if (!existsSync(folder)) {
    const commit = await commitOf(version);
    if (commit === null) return null;
    await makeOnce(folder, (cwd) => buildIn(cwd, commit, build));
  }
  return { index: join(folder, index), command: join(folder, command) };
}

/** Like `oldRelease`, but also builds the type declarations. Returns the folder of the package. */
export async function oldDeclarations(version: typeof PREVIOUS_RELEASE): Promise<string | null> {
  if ((await oldRelease(version)) === null) return null;
  const cwd = join(cache, version);
  // The script does nothing if they are built.
  await execa(process.execPath, ['infra/scripts/build.mjs', 'types'], { cwd });
  return cwd;
}

/** Prints `SKIPPED` and returns null if the clone lacks the release's commit. */
export async function commitOf(version: keyof typeof releases): Promise<string | null> {
  const { commit } = releases[version];
  const { failed } = await execa('git', ['cat-file', '-e', `${commit}^{commit}`], {
    cwd: root,
    reject: false,
  });
  if (!failed) return commit;
  process.stdout.write(
    `SKIPPED: this clone lacks commit ${commit} (release ${version}); run git fetch --unshallow\n`,
  );
  return null;
}

async function buildIn(
  cwd: string,
  commit: string,
  [tool, ...args]: readonly [string, ...string[]],
): Promise<string> {
  await execa('git', ['archive', commit], { cwd: root, buffer: false }).pipe('tar', ['-x'], { cwd });
  const installed = lockedPackages(root);
  await installOthers(cwd, installed);
  for (const path of installed.keys()) {
    const link = join(cwd, path);
    if (path.includes('/node_modules/') || existsSync(link) || !existsSync(join(root, path))) continue;
    mkdirSync(dirname(link), { recursive: true });
    // The build folder and the release's folder are equally deep, so a relative link survives the rename.
    symlinkSync(relative(dirname(link), join(root, path)), link);
  }
  await execa(process.execPath, [join('node_modules', tool), ...args], { cwd });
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
