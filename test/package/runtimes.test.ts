/** The built package runs a real fleet on each runtime that the manual names, and machines of the oldest XState that it names. */
import { execa } from 'execa';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { hasOpenssl, makeCertificates } from '../support/certificates.ts';
import { root } from '../support/docs.ts';
import { deno, otherXState } from '../support/other-runtimes.ts';
import { installPackage } from '../support/packed-package.ts';
import { startRawServer } from '../support/raw-server.ts';
import { PATIENCE_MS } from '../support/until.ts';

const folder = mkdtempSync(join(tmpdir(), 'conclave-runtimes-'));
const certificates = hasOpenssl() ? makeCertificates() : null;
if (certificates === null) process.stdout.write('SKIPPED: TLS on other runtimes needs openssl\n');
afterAll(() => {
  certificates?.remove();
  rmSync(folder, { recursive: true, force: true });
});

const manual = (page: string): string => readFileSync(join(root, 'docs', page), 'utf8');

beforeAll(async () => {
  // Deno reads packages without a permission only inside node_modules, so a link would not do.
  await installPackage(folder);
  writeFileSync(join(folder, 'package.json'), '{"type":"module"}');
});

/** A folder of the project with this program, and optionally with an XState of its own. */
function folderWith(program: string, xstate?: string): string {
  const own = mkdtempSync(join(folder, 'program-'));
  if (xstate !== undefined) cpSync(xstate, join(own, 'node_modules/xstate'), { recursive: true });
  writeFileSync(join(own, 'main.js'), program);
  return own;
}

/** Many connections, messages larger than one read, a wait, and a change of leader. */
const fleetProgram = `
import process from 'node:process';
import { connectFleet, joinFleet } from 'conclave';

const log = { debug() {}, info() {}, warn() {}, error: (...line) => console.log(...line) };
const login = { ...JSON.parse(process.env.LOGIN), log };
const tasks = {
  echo: ({ payload }) => payload,
  wait: async (_, { step, receive }) => (await step('first', () => 40)) + (await receive('more')).n,
};
const join = (id) => joinFleet({ ...login, id, tasks, slots: 4, handleSignals: false });
const [ada, bob] = [await join('ada'), await join('bob')];
const waiting = await bob.fleet.submit({ type: 'wait' });
let echoed = 0;
for (let index = 0; index < 20; index += 1) {
  const fleet = await connectFleet(login);
  const payload = 'ü'.repeat(index * 5000);
  if ((await (await fleet.submit({ type: 'echo', payload })).result()) === payload) echoed += 1;
  await fleet.close();
}
await ada.leave();
await waiting.send({ type: 'more', n: 2 });
console.log(echoed, await waiting.result());
await bob.leave();
`;

const denoFlags = /\*\*Deno\*\*: Run with `([^`]+)`/.exec(manual('reference/sdk.md'))?.[1]?.split(' ') ?? [];

test('a fleet runs on Deno, with and without TLS', async ({ skip, signal }) => {
  const runtime = (await deno('2.9')) ?? skip();
  const cwd = folderWith(fleetProgram);
  const run = async (config: string, options: object): Promise<void> => {
    const server = await startRawServer(`jetstream { store_dir: "$FOLDER/js" }\n${config}`);
    onTestFinished(() => server.stop());
    const LOGIN = JSON.stringify({ servers: server.url, timeoutMs: PATIENCE_MS, ...options });
    const env = { LOGIN, DENO_DIR: join(cwd, 'deno'), DENO_NO_UPDATE_CHECK: '1' };
    const { stdout } = await execa(runtime, ['run', ...denoFlags, 'main.js'], {
      cwd,
      env,
      cancelSignal: signal,
    });
    expect(stdout).toBe('20 42');
  };
  await run('', {});
  if (certificates === null) return;
  const { server, ca } = certificates;
  await run(`tls { cert_file: "${server.cert}", key_file: "${server.key}" }`, {
    tls: { ca: readFileSync(ca, 'utf8') },
  });
});

/** Each event is taken in an attempt of its own, so everything is stored and restored in between. */
const machineProgram = `
import { defineMachine, fromTask, named } from 'conclave/machines';
import { simulateFleet } from 'conclave/testing';
import { assign, enqueueActions, raise, sendTo, setup } from 'xstate';

const tally = defineMachine('tally', setup({}).createMachine({
  initial: 'open',
  states: { open: { on: { add: 'closed' } }, closed: { type: 'final' } },
}));
const player = defineMachine('player', setup({ actors: { double: fromTask('double') } }).createMachine({
  context: { n: 21 },
  initial: 'on',
  states: {
    on: {
      initial: 'first',
      on: { off: 'off' },
      states: {
        first: { on: { next: 'second' } },
        second: { initial: 'a', states: { a: { after: { 1000: 'b' } }, b: { on: { end: '#ending' } } } },
        shallow: { type: 'history' },
        deep: { type: 'history', history: 'deep' },
      },
    },
    off: { on: { shallow: 'on.shallow', deep: 'on.deep' } },
    ending: {
      id: 'ending',
      type: 'parallel',
      onDone: 'done',
      states: {
        work: { initial: 'busy', states: {
          busy: { invoke: { src: 'double', input: ({ context }) => context.n, onDone: { target: 'over', actions: assign({ n: ({ event }) => event.output }) } } },
          over: { type: 'final' },
        } },
        tell: { initial: 'due', states: {
          due: { entry: enqueueActions(({ enqueue }) => enqueue(raise({ type: 'now' }, { delay: 500 }))), on: { now: 'over' } },
          over: { type: 'final', entry: sendTo(named(tally, 'one', { orStart: {} }), { type: 'add' }) },
        } },
      },
    },
    done: { type: 'final' },
  },
  output: ({ context }) => context.n,
}));

const simulated = simulateFleet({ seed: 7 });
const double = { type: 'double', handler: ({ payload }) => 2 * payload };
const { fleet } = await simulated.joinFleet({ id: 'ada', tasks: [player.handle(), tally.handle(), double] });
const instance = fleet.named(player, 'one');
await instance.send({ type: 'next' }, { orStart: {} });
await instance.waitFor('on.second.b');
for (const [type, state] of [['off', 'off'], ['shallow', 'on.second.b'], ['off', 'off'], ['deep', 'on.second.b']]) {
  await instance.send({ type });
  await instance.waitFor(state);
}
await instance.send({ type: 'end' });
console.log(await instance.result(), (await fleet.named(tally, 'one').outcome()).status);
`;

test('a machine of the oldest XState that the guide names keeps its history, timers and actors', async ({
  skip,
  signal,
}) => {
  const [, minor] = /XState machine \((5\.\d+) or a later/.exec(manual('guides/statecharts.md')) ?? [];
  expect(minor).toBeDefined();
  const cwd = folderWith(machineProgram, (await otherXState(`${minor ?? ''}.0`)) ?? skip());
  const { stdout } = await execa(process.execPath, ['main.js'], { cwd, cancelSignal: signal });
  expect(stdout).toBe('42 completed');
});
