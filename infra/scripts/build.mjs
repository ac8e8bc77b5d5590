/**
 * Builds the package into dist with Node and npm alone. npm runs it as `prepare`, for `npm pack` and for an install from a git
 * URL; the Makefile and the Dockerfile name the steps that they need:
 *
 *   node infra/scripts/build.mjs [library] [console] [types]
 *
 * A step whose inputs have not changed is skipped, so packing a built checkout does not disturb processes that run from its dist.
 * Everything is printed to standard error, because `npm pack` prints its result to standard output. This file is JavaScript
 * because it runs before any tool is installed.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';

process.chdir(join(import.meta.dirname, '../..'));

const command = 'dist/lib/command.cjs';
const tools = {
  rolldown: 'node_modules/rolldown/bin/cli.mjs',
  vite: 'node_modules/vite/bin/vite.js',
  tsc: 'node_modules/typescript-native/bin/tsc',
  rollup: 'node_modules/rollup/dist/bin/rollup',
};
/** Not part of `src` as an input: only the console step reads it. */
const consoleSources = 'src/console';
const sharedInputs = [
  'src',
  'actors',
  'package.json',
  'package-lock.json',
  'tsconfig.json',
  'infra/bundled-packages.ts',
  'infra/scripts/build.mjs',
];

/**
 * In the order in which they must run. `output` is one of the files that the step writes.
 * @type {Record<string, { inputs: string[], output: string, run: () => void }>}
 */
const steps = {
  library: {
    inputs: ['rolldown.config.ts', 'infra/lean.ts', 'infra/lazy-modules.ts'],
    output: command,
    run() {
      remove('dist/lib', 'dist/schemas', 'dist/code-cache');
      node(tools.rolldown, '-c', 'rolldown.config.ts');
      chmodSync(command, 0o755);
      writeFileSync('dist/lib/configuration.schema.json', node(command, 'config', '--schema'));
      node(command, 'schema', '--dir', 'dist/schemas');
    },
  },
  console: {
    inputs: [consoleSources, 'vite.config.ts'],
    output: 'dist/console/index.html',
    run() {
      node(tools.vite, 'build', '--logLevel', 'warn');
    },
  },
  types: {
    inputs: ['infra/tsconfig.types.json', 'infra/types.config.mjs'],
    output: 'dist/lib/index.d.cts',
    run() {
      remove('dist/types');
      node(tools.tsc, '-p', 'infra/tsconfig.types.json');
      node(tools.rollup, '-c', 'infra/types.config.mjs', '--silent');
    },
  },
};

const wanted = process.argv.slice(2);
const unknown = wanted.find((name) => !Object.hasOwn(steps, name));
if (unknown !== undefined) fail(`unknown step "${unknown}"; the steps are ${Object.keys(steps).join(', ')}`);

for (const [name, { inputs, output, run }] of Object.entries(steps)) {
  if (wanted.length > 0 && !wanted.includes(name)) continue;
  const stamp = `dist/.stamps/${name}`;
  const hash = hashOf([...sharedInputs, ...inputs]);
  if (existsSync(output) && existsSync(stamp) && readFileSync(stamp, 'utf8') === hash) continue;
  if (!Object.values(tools).every((tool) => existsSync(tool))) installTools();
  remove(stamp);
  run();
  mkdirSync('dist/.stamps', { recursive: true });
  writeFileSync(stamp, hash);
}

/** npm installs nothing before `npm pack`, and nothing local while it prepares a git URL for a global install. */
function installTools() {
  // The calling npm passes its own flags on through the environment; these undo the ones that would leave the tools out.
  const flags = '--global=false --location=project --include=dev --include=optional --dry-run=false';
  const { status } = spawnSync(`npm ci --ignore-scripts ${flags} --prefix .`, {
    shell: true,
    stdio: ['ignore', 2, 2],
  });
  if (status !== 0) fail('`npm ci` could not install the build tools; see its output above');
}

/**
 * Runs a script and returns its standard output. Exits if it fails.
 * @param {string[]} words
 * @returns {string}
 */
function node(...words) {
  const { status, stdout } = spawnSync(process.execPath, words, {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 2],
  });
  if (status !== 0) fail(`\`node ${words.join(' ')}\` failed\n${stdout}`);
  return stdout;
}

/**
 * Hashes the names and contents of files and of everything in folders.
 * @param {string[]} paths
 * @returns {string}
 */
function hashOf(paths) {
  const hash = createHash('sha256');
  for (const file of paths.flatMap(filesIn)) hash.update(`${file}\0`).update(readFileSync(file));
  return hash.digest('hex');
}

/**
 * @param {string} path
 * @returns {string[]}
 */
function filesIn(path) {
  if (!statSync(path).isDirectory()) return [path];
  // Editors keep their swap and lock files under names that begin with a dot.
  const names = readdirSync(path).filter((name) => !name.startsWith('.'));
  const children = names.sort().map((name) => `${path}/${name}`);
  return children.filter((child) => child !== consoleSources).flatMap(filesIn);
}

/** @param {string[]} paths */
function remove(...paths) {
  for (const path of paths) rmSync(path, { recursive: true, force: true });
}

/**
 * @param {string} reason
 * @returns {never}
 */
function fail(reason) {
  process.stderr.write(`Cannot build conclave: ${reason}\n`);
  process.exit(1);
}
