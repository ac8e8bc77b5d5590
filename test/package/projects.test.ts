/**
 * The package as users get it: packed, installed into a project of each kind, compiled there with every check on, and run on
 * each Node that we support.
 */
import { execa } from 'execa';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { fileSchema } from '../../src/cli/commands/config.ts';
import { otherXState } from '../support/other-runtimes.ts';
import { installPackage, packedArchive } from '../support/packed-package.ts';

const root = join(import.meta.dirname, '../..');
const folder = mkdtempSync(join(tmpdir(), 'conclave-projects-'));
/** The projects are folders in this one, and find its packages. */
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
  'CommonJS with legacy module resolution': {
    type: 'commonjs',
    module: 'commonjs',
    moduleResolution: 'node10',
    ignoreDeprecations: '6.0',
  },
  'bundled code': { type: 'module', module: 'esnext', moduleResolution: 'bundler' },
};

beforeAll(() => installPackage(installed));

test('it declares the packages that users may audit, patch and share, and of nats only the tested version', () => {
  const { dependencies } = JSON.parse(
    readFileSync(join(installed, 'node_modules/conclave/package.json'), 'utf8'),
  ) as {
    readonly dependencies: Readonly<Record<string, string>>;
  };
  const caret: unknown = expect.stringMatching(/^\^/);
  // The transport uses private parts of nats.
  const { version } = createRequire(import.meta.url)('nats/package.json') as { readonly version: string };
  expect(dependencies).toEqual({ msgpackr: caret, nats: version, pino: caret, xstate: caret });
});

test('it loads those packages from the project, and has no copies of them', async () => {
  // A chart needs XState, and a client makes its logger before it connects.
  const script = `
    const { connectFleet, taskMachine } = require('conclave');
    connectFleet({ connect: () => Promise.reject(new Error('no server')) }).catch(() => {});
    console.log(taskMachine.id, Object.keys(require.cache).join('\\n'));`;
  const { stdout: loaded } = await execa(process.execPath, ['--eval', script], { cwd: installed });
  const bundled = readFileSync(join(installed, 'node_modules/conclave/dist/lib/LICENSES.txt'), 'utf8');
  for (const name of ['msgpackr', 'nats', 'pino', 'xstate']) {
    expect(loaded).toContain(join('installed', 'node_modules', name, '/'));
    expect(bundled).not.toMatch(new RegExp(`^${name} \\d`, 'm'));
  }
});

test('it has the schema of the configuration file', () => {
  // `docs/reference/configuration.md` tells editors of this path.
  const schema = readFileSync(
    join(installed, 'node_modules/conclave/dist/lib/configuration.schema.json'),
    'utf8',
  );
  expect(JSON.parse(schema)).toEqual(fileSchema());
});

test.each(['index', 'machines', 'testing'])(
  'every value declared in the types of %s exists at runtime',
  (validator) => {
    const lib = join(root, 'dist/lib');
    const types = readFileSync(join(lib, `${validator}.d.cts`), 'utf8');
    const values = [...types.matchAll(/^export \{ (.+) \}/gm)].flatMap(([, names = '']) =>
      names.split(', ').map((name) => name.replace(/^.* as /, '')),
    );
    const code = createRequire(import.meta.url)(join(lib, `${validator}.cjs`)) as object;
    expect(values.sort()).toEqual(Object.keys(code).sort());
  },
);

/** A machine, typed by the project's own XState. Errors and classes must be the same through every entry point. */
const machineProgram = `
import { ConclaveError, defineActor, defineTask } from 'conclave';
import { remoteActor } from 'conclave/browser';
import { defineMachine, fromTask } from 'conclave/machines';
import { simulateFleet } from 'conclave/testing';
import { assign, setup } from 'xstate';

const double = defineTask<number, number, number, number>('double');
export const counter = defineMachine('counter', setup({
  types: {} as { context: { n: number }; events: { type: 'go' }; output: number },
  actors: { double: fromTask(double) },
}).createMachine({
  context: { n: 21 },
  initial: 'idle',
  states: {
    idle: { on: { go: 'busy' } },
    busy: { invoke: { src: 'double', input: ({ context }) => context.n, onDone: { target: 'done', actions: assign({ n: ({ event }) => event.output }) } } },
    done: { type: 'final' },
  },
  output: ({ context }) => context.n,
}));

export const remote = remoteActor<typeof counter.machine>({ url: '', token: () => '' });
export const shown: number | undefined = remote.getSnapshot().context.n;
// @ts-expect-error The machine has no such state.
remote.getSnapshot().matches('gone');
// @ts-expect-error The machine has no such event.
export const stop = () => remote.send({ type: 'stop' });

const tally = defineActor('tally', { state: () => ({ n: 0 }), methods: { add: ({ state }, by: number) => (state.n += by) } });
const remoteTally = remoteActor<typeof tally>({ url: '', token: () => '' });
export const added = (): Promise<number> => remoteTally.call('add', remoteTally.getSnapshot().context.n ?? 1);

async function main() {
  const simulated = simulateFleet({ seed: 7 });
  await simulated.joinFleet({ id: 'ada', tasks: [counter.handle(), double.handle(({ payload }) => 2 * payload)] });
  const instance = (await simulated.connectFleet()).named(counter, 'one');
  await instance.send({ type: 'go' }, { orStart: {} });
  const result: number = await instance.result();
  // @ts-expect-error The machine has no such state.
  console.log(result, await instance.waitFor('gone').catch((error: unknown) => error instanceof ConclaveError));
}
void main();
`;

type Kind = keyof typeof projects;
const kinds = Object.keys(projects) as Kind[];
const compiled = new Map<Kind, Promise<string>>();

describe.each(kinds)('a project of %s', (kind) => {
  test('compiles with its types, and runs', async () => {
    const project = await compiledProject(kind);
    expect(await run(process.execPath, project)).toBe(printed);
    expect((await execa(process.execPath, ['dist/machine.js'], { cwd: project })).stdout).toBe('42 true');
  });
});

// The other projects name no XState, and so have the newest.
test('a project with the oldest XState shares it with the package, and its typed machine compiles and runs', async ({
  skip,
}) => {
  const version = '5.19.0';
  if ((await otherXState(version)) === null) skip();
  const cwd = mkdtempSync(join(folder, 'old-xstate-'));
  write(cwd, 'package.json', { name: 'theirs', private: true, dependencies: { xstate: version } });
  await execa(
    'npm',
    ['install', '--prefer-offline', '--ignore-scripts', '--no-audit', await packedArchive()],
    { cwd },
  );
  const project = await compile('CommonJS', cwd);
  expect((await execa(process.execPath, ['dist/machine.js'], { cwd: project })).stdout).toBe('42 true');
});

/** The folder of the project. It is compiled for the first test that asks. */
function compiledProject(kind: Kind): Promise<string> {
  const project = compiled.get(kind) ?? compile(kind);
  compiled.set(kind, project);
  return project;
}

async function compile(kind: Kind, holder = installed): Promise<string> {
  const { type, ...options } = projects[kind];
  const project = join(holder, kind.replaceAll(' ', '-'));
  mkdirSync(join(project, 'node_modules'), { recursive: true });
  write(project, 'package.json', { name: 'theirs', private: true, type });
  symlinkSync(join(root, 'node_modules/@types'), join(project, 'node_modules/@types'));
  writeFileSync(join(project, 'main.ts'), program);
  writeFileSync(join(project, 'machine.ts'), machineProgram);
  // Users have TypeScript 6 or 7; only 6 knows `node10`.
  const isOld = kind === 'ES modules' || options.moduleResolution === 'node10';
  const tsc = join(root, 'node_modules', isOld ? 'typescript' : 'typescript-native', 'bin/tsc');
  const check = async (files: readonly string[], skipLibCheck: boolean): Promise<void> => {
    const compilerOptions = {
      ...options,
      target: 'es2023',
      types: ['node'],
      skipLibCheck,
      skipDefaultLibCheck: true,
      strict: true,
      // The types of an older XState do not infer actions with this option.
      exactOptionalPropertyTypes: holder === installed,
      declaration: true,
      outDir: 'dist',
      rootDir: '.',
    };
    write(project, 'tsconfig.json', { compilerOptions, files });
    expect((await execa(process.execPath, [tsc], { cwd: project, reject: false })).stdout).toBe('');
  };
  // The package's declarations are the same for all projects, so one checks them. It does so without the machine, because
  // XState's own declarations fail the strictest checks.
  if (kind === 'ES modules') {
    await check(['main.ts'], false);
    await check(['machine.ts'], true);
  } else await check(['main.ts', 'machine.ts'], true);
  return project;
}

async function run(node: string, project: string): Promise<string> {
  const { stdout } = await execa(node, ['dist/main.js'], { cwd: project });
  return stdout;
}

function write(project: string, name: string, content: object): void {
  writeFileSync(join(project, name), JSON.stringify(content, null, 2));
}
