/** Earlier releases, built from their commits and cached in `.local/releases`. */
import { execa } from 'execa';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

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

/** Builds beside `folder` and renames, so that concurrent tests never see half a build. */
async function buildInto(
  folder: string,
  commit: string,
  [tool, ...args]: readonly [string, ...string[]],
): Promise<void> {
  mkdirSync(cache, { recursive: true });
  const cwd = mkdtempSync(`${folder}-`);
  try {
    await execa('git', ['archive', commit], { cwd: root, buffer: false }).pipe('tar', ['-x'], { cwd });
    await execa('npm', ['ci', '--ignore-scripts', '--prefer-offline'], { cwd });
    await execa(join(cwd, 'node_modules/.bin', tool), args, { cwd });
    if (!existsSync(folder)) renameSync(cwd, folder);
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
