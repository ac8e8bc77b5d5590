/**
 * The documented ways to install the package, from a fresh repository outside the checkout and on a machine that has only Node,
 * npm and git: no make, no bash and no nats-server. npm takes packages from its cache where it can.
 */
import { execa } from 'execa';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { exitCodes } from '../../src/cli/exit-codes.ts';
import { findNatsServer } from '../../src/nats/server/server-binary.ts';
import type { UpDocument } from '../support/command.ts';
import { root, textOf } from '../support/docs.ts';
import { freePort } from '../support/free-port.ts';
import { binary, withServer } from '../support/nats-server.ts';
import { PATIENCE_MS } from '../support/until.ts';

const folder = mkdtempSync(join(tmpdir(), 'conclave-install-'));
const repository = join(folder, 'repository');
const clone = join(folder, 'clone');
const projects = { 'a git URL': join(folder, 'from-git'), '`npm pack`': join(folder, 'from-archive') };
const project = projects['`npm pack`'];
const example = textOf('examples/hello-fleet.ts');
const exampleOutput = /^hello world, says (ada|bob)\nthe fleet agrees$/;
/** The largest of the packages that only checks and tests use. They have no install scripts, and would double the time of an install. */
const unusedByBuild =
  /^(@ai-sdk\/|@opentelemetry\/sdk|@redocly\/|@modelcontextprotocol\/client|knip|kubernetes|oxfmt|oxlint|playwright|react-dom|vitest)/;
let npmEnv: Record<string, string> = {};
let natsServer = '';

afterAll(() => rmSync(folder, { recursive: true, force: true }));

// Each install downloads the build tools.
beforeAll(async () => {
  const { path } = await findNatsServer({ binary });
  natsServer = path.includes('/') ? path : await pathOf(path);
  // git's own scripts need the last three.
  npmEnv = {
    PATH: await binWith(['npm', 'git', 'sh', 'basename', 'sed', 'uname']),
    npm_config_prefer_offline: 'true',
  };
  await commitWorkingTree();
  await installInto(project, await packClone());
  // The clone has shown that every step of the build works from nothing, and npm runs the same script for a git URL. With the
  // library and its types in the repository, that install only has to fetch the tools and build the console.
  for (const path of ['dist/lib', 'dist/sbom', 'dist/schemas', 'dist/.stamps'])
    cpSync(join(clone, path), join(repository, path), { recursive: true });
  await commitAll();
  await installInto(projects['a git URL'], `git+${pathToFileURL(repository).href}`);
}, 8 * PATIENCE_MS);

describe.each(Object.entries(projects))('installed from %s', (_, cwd) => {
  test('`conclave up` serves the console, and runs a task and an example', async () => {
    const env = { PATH: await binWith([]), HOME: newFolder(), CONCLAVE_NATS_SERVER: natsServer };
    const { servers, http } = await up(cwd, env, ['--http', String(await freePort())]);
    const client = { cwd, env: { ...env, NATS_URL: servers }, extendEnv: false };
    const submitted = await execa(commandIn(cwd), ['submit', 'echo', '--payload', '"hi"', '--wait'], client);
    expect(submitted.stdout).toContain('hi');
    const page = await fetch(http, { headers: { accept: 'text/html' } });
    expect(await page.text()).toContain('<script type="module"');
    writeFileSync(join(cwd, 'hello.mts'), example);
    const hello = await execa(process.execPath, ['hello.mts'], client);
    expect(hello.stdout).toMatch(exampleOutput);
  });

  test('it has its type declarations', () => {
    for (const file of ['index.d.cts', 'machines.d.cts', 'testing.d.cts'])
      expect(readdirSync(join(cwd, 'node_modules/conclave/dist/lib'))).toContain(file);
  });
});

test('packing again rebuilds nothing until a source changes', async () => {
  const built = (): number => statSync(join(clone, 'dist/lib/index.cjs')).mtimeMs;
  const before = built();
  await npm(clone, ['pack', '--dry-run']);
  expect(built()).toBe(before);
  writeFileSync(join(clone, 'src/sdk/version.ts'), "export const VERSION = '9.9.9';\n");
  await execa(process.execPath, ['infra/scripts/build.mjs', 'library'], { cwd: clone });
  expect((await execa(join(clone, 'dist/lib/command.cjs'), ['--version'])).stdout).toContain('9.9.9');
});

describe('an agent that esbuild has bundled into one file', () => {
  const server = withServer();

  test('runs without node_modules', async () => {
    const cwd = newFolder();
    // CommonJS has no top-level await.
    const source = `${example.replace(/^(?=const )/m, 'void (async () => {\n')}})();\n`;
    writeFileSync(join(project, 'agent.ts'), source);
    const flags = ['--bundle', '--platform=node', `--outfile=${join(cwd, 'agent.cjs')}`];
    await execa(join(root, 'node_modules/.bin/esbuild'), ['agent.ts', ...flags], { cwd: project });
    const { stdout } = await execa(process.execPath, ['agent.cjs'], { cwd, env: { NATS_URL: server().url } });
    expect(stdout).toMatch(exampleOutput);
  });

  const requireForEsm =
    "--banner:js=import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);";
  test.each([
    ['serve.cjs', []],
    ['serve.mjs', ['--format=esm', requireForEsm]],
  ])('is told to mark the package external if %s starts the HTTP server', async (file, format) => {
    const outfile = join(newFolder(), file);
    writeFileSync(
      join(project, 'serve.ts'),
      "import { startHttpServer } from 'conclave';\nvoid startHttpServer({ servers: process.env.NATS_URL, port: 0 });\n",
    );
    const flags = ['--bundle', '--platform=node', `--outfile=${outfile}`, ...format];
    await execa(join(root, 'node_modules/.bin/esbuild'), ['serve.ts', ...flags], { cwd: project });
    const { stderr } = await execa(process.execPath, [outfile], {
      env: { NATS_URL: server().url },
      reject: false,
    });
    expect(stderr).toContain('ConclaveError: startHttpServer cannot run from a bundle');
  });
});

const isDebian = existsSync('/etc/debian_version');
const canHideServer = !existsSync('/usr/sbin/nats-server');
if (!isDebian || !canHideServer)
  process.stdout.write(
    'SKIPPED: installing nats-server needs Debian or Ubuntu without /usr/sbin/nats-server\n',
  );

describe.skipIf(!isDebian || !canHideServer)('`conclave up` without a nats-server', () => {
  const installedIn = ({ HOME }: Machine): string => join(HOME, '.local/bin/nats-server');
  const run = (env: Machine, words: readonly string[]) =>
    execa(commandIn(project), ['up', ...words], { cwd: project, env, extendEnv: false, reject: false });

  test('installs nothing unasked, and names --install', async () => {
    const env = await machine();
    const { exitCode, stderr } = await run(env, []);
    expect(exitCode).toBe(exitCodes.unavailable);
    expect(stderr).toContain('`conclave up --install`');
    expect(readdirSync(env.HOME)).toEqual([]);
  });

  test('installs one for this user with --install, and finds it the next time', async () => {
    const env = await machine();
    expect((await up(project, env, ['--no-http', '--install'])).leader).toBe('agent_1');
    expect(readdirSync(dirname(installedIn(env)))).toEqual(['nats-server']);
    expect((await up(project, { ...env, PATH: await binWith([]) }, ['--no-http'])).leader).toBe('agent_1');
  });

  test('says what to do when the install fails', async () => {
    const env = await machine('exit 100');
    const { exitCode, stderr } = await run(env, ['--install']);
    expect(exitCode).toBe(exitCodes.unavailable);
    expect(stderr).toMatch(/could not install nats-server.*CONCLAVE_NATS_SERVER/);
    expect(readdirSync(dirname(installedIn(env)))).toEqual([]);
  });

  test('does not install when a path is configured', async () => {
    const env = { ...(await machine()), CONCLAVE_NATS_SERVER: '/nowhere' };
    expect((await run(env, ['--install'])).stderr).toContain('Correct that path');
    expect(readdirSync(env.HOME)).toEqual([]);
  });

  test.each([
    ['', true],
    ['n', false],
  ])('asks on a terminal; answered %j, it installs: %s', async (answer, isInstalled) => {
    const env = await machine();
    // It ends after the question either way: the folder is checked later.
    const line = `${commandIn(project)} up --no-http --dir /dev/null`;
    const terminal = execa(await pathOf('script'), ['-qec', line, '/dev/null'], {
      cwd: project,
      env,
      extendEnv: false,
      reject: false,
    });
    let shown = '';
    terminal.stdout.on('data', (data: Buffer) => (shown += data.toString()));
    await expect.poll(() => shown).toContain(`Install one as ${installedIn(env)}? [Y/n]`);
    terminal.stdin.write(`${answer}\r`);
    await terminal;
    expect(existsSync(installedIn(env))).toBe(isInstalled);
  });
});

type Machine = { readonly PATH: string; readonly HOME: string };

/** An empty home, and an apt whose mirror has this machine's nats-server. */
async function machine(aptGet = 'exit 0'): Promise<Machine> {
  const tools = 'bash awk cat cp dirname head mkdir mktemp mv rm sed sort';
  const PATH = await binWith(tools.split(' '));
  const unpack = `mkdir -p "$3/usr/sbin" && cp '${natsServer}' "$3/usr/sbin/nats-server"`;
  for (const [name, script] of Object.entries({ 'apt-get': aptGet, 'dpkg-deb': unpack }))
    writeFileSync(join(PATH, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return { PATH, HOME: newFolder() };
}

/** Starts `conclave up` until the end of the test. */
async function up(cwd: string, env: Record<string, string>, words: readonly string[]): Promise<UpDocument> {
  const flags = ['--json', '--agents', '1', '--port', String(await freePort()), ...words];
  const running = execa(commandIn(cwd), ['up', ...flags], { cwd, env, extendEnv: false, reject: false });
  onTestFinished(async () => {
    running.kill('SIGTERM');
    await running;
  });
  const first = await running[Symbol.asyncIterator]().next();
  if (first.done === true) throw new Error(`conclave up ended: ${(await running).stderr}`);
  return JSON.parse(first.value) as UpDocument;
}

/** The repository gets what a commit of the working tree would contain, but does not ask for the `unusedByBuild` packages. */
async function commitWorkingTree(): Promise<void> {
  const listed = await execa('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], {
    cwd: root,
  });
  for (const file of listed.stdout.split('\0').filter((each) => each !== '' && existsSync(join(root, each))))
    cpSync(join(root, file), join(repository, file));
  const manifest = JSON.parse(textOf('package.json')) as { readonly devDependencies: object };
  const used = Object.entries(manifest.devDependencies).filter(([name]) => !unusedByBuild.test(name));
  writeFileSync(
    join(repository, 'package.json'),
    JSON.stringify({ ...manifest, devDependencies: Object.fromEntries(used) }),
  );
  await execa('git', ['init'], { cwd: repository });
  await commitAll();
}

async function commitAll(): Promise<void> {
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.org', '-c', 'commit.gpgsign=false'];
  for (const words of [
    ['add', '--all', '--force'],
    [...author, 'commit', '--no-verify', '--message=test'],
  ])
    await execa('git', words, { cwd: repository });
}

/** The path of the archive. */
async function packClone(): Promise<string> {
  await execa('git', ['clone', repository, clone]);
  // Scripts use all of the standard output as the file name.
  return join(clone, await npm(clone, ['pack', '--silent']));
}

async function installInto(cwd: string, source: string): Promise<void> {
  mkdirSync(cwd);
  writeFileSync(join(cwd, 'package.json'), '{ "name": "theirs", "private": true }');
  writeFileSync(join(cwd, '.npmrc'), 'allow-git=root\n');
  const { version } = JSON.parse(readFileSync(join(root, 'node_modules/zod/package.json'), 'utf8')) as {
    version: string;
  };
  await npm(cwd, ['install', '--no-audit', source, `zod@${version}`]);
}

async function npm(cwd: string, words: readonly string[]): Promise<string> {
  return (await execa('npm', words, { cwd, env: npmEnv })).stdout;
}

/** A folder for PATH that holds Node and these commands. */
async function binWith(commands: readonly string[]): Promise<string> {
  const bin = newFolder();
  symlinkSync(process.execPath, join(bin, 'node'));
  for (const name of commands) symlinkSync(await pathOf(name), join(bin, name));
  return bin;
}

async function pathOf(command: string): Promise<string> {
  return (await execa('which', [command])).stdout;
}

function commandIn(cwd: string): string {
  return join(cwd, 'node_modules/.bin/conclave');
}

function newFolder(): string {
  return mkdtempSync(join(folder, 'scratch-'));
}
