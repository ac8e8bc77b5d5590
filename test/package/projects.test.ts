/**
 * The package as users get it: packed, installed alone into a project of each kind, compiled there with every check on, and run on
 * each Node that we support.
 */
import { execa } from 'execa';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { fileSchema } from '../../src/cli/config/schema.ts';
import { exitCodes } from '../../src/cli/exit-codes.ts';
import { findNatsServer } from '../../src/nats/server-binary.ts';
import { freePort } from '../support/free-port.ts';
import { binary } from '../support/nats-server.ts';
import { otherNode } from '../support/other-node.ts';

const root = join(import.meta.dirname, '../..');
const folder = mkdtempSync(join(tmpdir(), 'conclave-projects-'));
/** Each project begins as a copy of this one. */
const installed = join(folder, 'installed');
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** An agent, and a test of it; what they infer is exported, so that their declarations have to name it. */
const program = `
import { Agent, ConclaveError, Fleet, joinFleet, type JoinOptions } from 'conclave';
import { simulateFleet } from 'conclave/testing';

export const scanner = (id: string): JoinOptions => ({ id, tasks: { scan: (task) => \`\${String(task.target)} by \${id}\` } });
export const start = () => joinFleet(scanner('ada'));

async function main() {
  const simulated = simulateFleet({ seed: 7 });
  const ada = await simulated.joinFleet(scanner('ada'));
  const fleet = await simulated.connectFleet();
  const scan = await fleet.submit({ type: 'scan', target: 'x' });
  console.log(await scan.result());
  const refused: unknown = await fleet.submit({ type: '' }).catch((error: unknown) => error);
  console.log(refused instanceof ConclaveError && refused.code);
  // Frameworks that hand objects out by their class need the classes.
  console.log(ada instanceof Agent, fleet instanceof Fleet);
}
void main();
`;

const printed = 'x by ada\nINVALID\ntrue true';

const projects = {
  'ES modules': { type: 'module', module: 'nodenext', moduleResolution: 'nodenext' },
  // A condition by which other people's packages show their sources.
  'ES modules that prefer sources': {
    type: 'module',
    module: 'nodenext',
    moduleResolution: 'nodenext',
    customConditions: ['source'],
  },
  CommonJS: { type: 'commonjs', module: 'node16', moduleResolution: 'node16' },
  'CommonJS as it was before Node had exports': {
    type: 'commonjs',
    module: 'commonjs',
    moduleResolution: 'node10',
    ignoreDeprecations: '6.0',
  },
  'what is bundled': { type: 'module', module: 'esnext', moduleResolution: 'bundler' },
};

beforeAll(async () => {
  const { stdout: archive } = await execa('npm', ['pack', '--silent', '--pack-destination', folder], {
    cwd: root,
  });
  mkdirSync(installed);
  write(installed, 'package.json', { name: 'theirs', private: true });
  await execa('npm', ['install', '--offline', '--engine-strict', join(folder, archive)], { cwd: installed });
});

test('installing it installs no other package', () => {
  expect(readdirSync(join(installed, 'node_modules')).filter((each) => !each.startsWith('.'))).toEqual([
    'conclave',
  ]);
  // `docs/reference/configuration.md` tells editors of this path.
  const schema = readFileSync(
    join(installed, 'node_modules/conclave/dist/lib/configuration.schema.json'),
    'utf8',
  );
  expect(JSON.parse(schema)).toEqual(fileSchema());
});

test.each(['index', 'testing'])(
  'what the types of %s say is a value is there when a program runs',
  (door) => {
    const lib = join(root, 'dist/lib');
    const types = readFileSync(join(lib, `${door}.d.cts`), 'utf8');
    const values = [...types.matchAll(/^export \{ (.+) \}/gm)].flatMap(([, names = '']) =>
      names.split(', ').map((name) => name.replace(/^.* as /, '')),
    );
    const code = createRequire(import.meta.url)(join(lib, `${door}.cjs`)) as object;
    expect(values.sort()).toEqual(Object.keys(code).sort());
  },
);

describe.each(Object.entries(projects))('a project of %s', (name, { type, ...options }) => {
  const project = folderOf(name);

  test('compiles with its types, and runs', async () => {
    await execa('cp', ['-RP', installed, project]);
    write(project, 'package.json', { name: 'theirs', private: true, type });
    symlinkSync(join(root, 'node_modules/@types'), join(project, 'node_modules/@types'));
    writeFileSync(join(project, 'main.ts'), program);
    write(project, 'tsconfig.json', {
      compilerOptions: {
        ...options,
        target: 'es2023',
        types: ['node'],
        // Its declarations are the same for all: once is enough.
        skipLibCheck: name !== 'ES modules',
        strict: true,
        exactOptionalPropertyTypes: true,
        declaration: true,
        outDir: 'dist',
        rootDir: '.',
      },
      files: ['main.ts'],
    });
    // Users have TypeScript 6 or 7; only 6 knows `node10`.
    const isOld = name === 'ES modules' || options.moduleResolution === 'node10';
    const tsc = join(root, 'node_modules', isOld ? 'typescript' : 'typescript-native', 'bin/tsc');
    const compiled = await execa(process.execPath, [tsc], { cwd: project, reject: false });
    expect(compiled.stdout).toBe('');
    expect(await run(process.execPath, project)).toBe(printed);
  });
});

test('`npx conclave up` says what a machine with only Node lacks, and starts a fleet once it is there', async () => {
  if (existsSync('/usr/sbin/nats-server')) {
    process.stdout.write('SKIPPED: this machine has a nats-server, in a place that cannot be hidden\n');
    return;
  }
  const home = join(folder, 'home');
  const bin = join(home, 'bin');
  mkdirSync(bin, { recursive: true });
  symlinkSync(process.execPath, join(bin, 'node'));
  for (const name of ['npx', 'sh', 'mkdir', 'cp']) symlinkSync(await pathOf(name), join(bin, name));
  const { path: server } = await findNatsServer({ binary });
  const options = {
    cwd: folderOf('ES modules'),
    env: { PATH: bin, HOME: home },
    extendEnv: false,
    reject: false,
  } as const;
  const words = [
    'conclave',
    'up',
    '--agents',
    '1',
    '--port',
    String(await freePort()),
    '--no-http',
    '--json',
  ];

  const missing = await execa('npx', words, options);
  expect(missing.exitCode).toBe(exitCodes.unavailable);
  const [, line = ''] = /Install it with `([^`]+)`/.exec(missing.stderr) ?? [];
  // What answers there is a script that puts a server where PREFIX says.
  const script = `#!/bin/sh\necho 'cp "${server.includes('/') ? server : await pathOf(server)}" "$PREFIX/nats-server"'\n`;
  writeFileSync(join(bin, 'curl'), script, { mode: 0o755 });
  await execa(line, { ...options, reject: true, shell: true });

  // What npx would run: a signal to npx itself does not reach it.
  const up = execa('node', [`node_modules/.bin/${words[0]}`, ...words.slice(1)], options);
  onTestFinished(() => void up.kill('SIGKILL'));
  for await (const started of up) if (started.includes('"kind":"up"')) up.kill('SIGTERM');
  expect((await up).stdout).toContain('"leader":"agent_1"');
});

test.each([22, 24])('the same programs run on Node %i', async (version) => {
  const node = await otherNode(version);
  if (node === null) return;
  expect((await execa(node, ['--version'])).stdout).toMatch(new RegExp(`^v${version}\\.`));
  for (const kind of Object.keys(projects)) expect(await run(node, folderOf(kind))).toBe(printed);
});

async function run(node: string, project: string): Promise<string> {
  const { stdout } = await execa(node, ['dist/main.js'], { cwd: project });
  return stdout;
}

async function pathOf(command: string): Promise<string> {
  return (await execa('which', [command])).stdout;
}

function folderOf(kind: string): string {
  return join(folder, kind.replaceAll(' ', '-'));
}

function write(project: string, name: string, content: object): void {
  writeFileSync(join(project, name), JSON.stringify(content, null, 2));
}
