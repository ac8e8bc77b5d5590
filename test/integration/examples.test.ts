/**
 * The examples, as they are and as they are built, on a nats-server that they share. docs/README.md shows how to run each.
 */
import { execFile } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { defaultSettings, joinFleet } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { root, textOf } from '../support/docs.ts';
import { withServer } from '../support/nats-server.ts';
import { PATIENCE_MS } from '../support/until.ts';

const server = withServer();
/** For the one that uses the default fleet and counts what is in it. */
const fresh = withServer();

/** How many tasks an example fails on purpose. */
const failuresOf = { 'approval-gated': 2, webhooks: 1 };

/** What it prints. Standard error has only the warning that a new fleet gets, and one for each failed task. */
async function outputOf(name: string, on = server, more: NodeJS.ProcessEnv = {}): Promise<string> {
  const program = join(root, 'dist', 'examples', `${name}.js`);
  expect(existsSync(program), 'examples are compiled by `make build`').toBe(true);
  const env = { ...process.env, ...more, NATS_URL: on().url };
  const { stdout, stderr } = await promisify(execFile)(process.execPath, [program], {
    env,
    timeout: PATIENCE_MS,
  });
  const warnings = stderr
    .split('\n')
    .filter((line) => line !== '' && !line.includes('created an empty ledger'));
  expect(warnings).toEqual(Array(failuresOf[name] ?? 0).fill(expect.stringContaining('a task has failed')));
  return stdout;
}

test('hello-fleet: an agent greets, and the fleet agrees', async () => {
  expect(await outputOf('hello-fleet')).toBe('hello world, says ada\nthe fleet agrees\n');
});

test('the docs index says how to run each example, and each is run here or in the demo', () => {
  const programs = readdirSync(join(root, 'examples'), { withFileTypes: true })
    .filter((entry) => entry.isFile() && /(?<!\.test)\.ts$/.test(entry.name))
    .map(({ name }) => name.replace('.ts', ''));
  const own = textOf('test/integration/examples.test.ts');
  const index = textOf('docs/README.md');
  for (const name of programs) {
    expect(index).toContain(`node dist/examples/${name}.js`);
    expect(own).toContain(`outputOf('${name}'`);
  }
});

test('coordinator: the best agent is elected, works, votes and leaves, as the metrics show', async () => {
  expect((await outputOf('coordinator', fresh)).split('\n')).toEqual([
    "election { leader: 'agent_001', term: 2, elections: 2, leaderChanges: 2 }",
    "leaders  [ 'agent_001' ]",
    'task     completed {',
    expect.stringMatching(/^ {2}who: 'agent_00[123]',$/),
    '  attempt: 1,',
    "  outcome: { host: '192.168.1.100', findings: [] }",
    '}',
    'cancel   cancelled',
    'vote     { approved: true, approve: 3, reject: 0, abstain: 0 }',
    'agents   { total: 2, alive: 2 }',
    "leader   { leader: 'agent_002', term: 3, elections: 3, leaderChanges: 3 }",
    'tasks    { total: 3, completed: 2 }',
    'votes    { total: 1, approved: 1 }',
    'recovery { deaths: 0, reassigned: 0, reElections: 0 }',
    'Fleet(default: 2 agents, 2 alive, leader agent_002, term 3, 3 tasks)',
    '',
  ]);
});

test('worker-pool: a worker dies in the middle of a batch, and every result arrives', async () => {
  const sum = Array.from({ length: 160 }, (_, n) => n * n).reduce((total, square) => total + square, 0);
  expect(await outputOf('worker-pool')).toBe(
    `160 results, sum of squares ${sum}\n1 worker died, its tasks went to others\n`,
  );
});

test('consensus-vote: seats decide, people are not outvoted, nobody votes twice', async () => {
  expect((await outputOf('consensus-vote')).split('\n')).toEqual([
    'two seats   approved',
    'three seats rejected',
    'again       ConclaveError: carol already voted approve',
    'with people rejected',
    '',
  ]);
});

test('approval-gated: what the fleet approves runs, what it rejects never does, and nobody overrules alice', async () => {
  expect((await outputOf('approval-gated')).split('\n')).toEqual([
    '10.0.0.7 is isolated',
    '10.0.0.8 is left alone: failed, NOT_APPROVED, after 0 attempts',
    '0 of 3 seats approved',
    'waiting for: alice, bob',
    'not approved: proposal P was rejected by alice: it is the mail server',
    '',
  ]);
});

test('incident: a statechart scans, asks, and its timer survives the death of the only agent', async () => {
  const stdout = await outputOf('incident');
  expect(stdout.split('\n').map((line) => line.split(':')[0])).toEqual([
    'asking',
    'watching',
    'asking',
    'closed',
    '',
  ]);
});

test('hand-over: leadership changes hands, and the fencing token rejects former leaders', async () => {
  expect((await outputOf('hand-over')).split('\n')).toEqual([
    'ada leads',
    'bob leads after a handover',
    'bob leads, 1 term later; bob: true',
    'tokens grow: true',
    'rules: 3',
    'a leader of the past is refused: true',
    '',
  ]);
});

test("own-connection: a fleet works over the caller's connection, which stays open", async () => {
  expect(await outputOf('own-connection')).toBe('OVER MY OWN CONNECTION\nstill open\n');
});

test('several-fleets: a paused fleet holds only its own tasks', async () => {
  expect(await outputOf('several-fleets')).toBe(
    'garage was billed in us\npending in eu: 1\nbakery was billed in eu\n',
  );
});

test('large-values: a result of 5 MB arrives whole, and is listed as a preview', async () => {
  expect((await outputOf('large-values')).split('\n')).toEqual([
    'result: 5000000 characters',
    'listed: 5000002 bytes, "PAGE PAGE',
    '',
  ]);
});

test('cpu-bound: a computation that outlasts the failure detector runs once, and an endless one frees its slot', async () => {
  // The leader is in another process: one that shared a blocked event loop could not declare the agent dead.
  const leader = await joinFleet({
    servers: server().url,
    fleet: 'cpu_bound',
    id: 'leader',
    priority: 9,
    handleSignals: false,
    log: silentLog,
    settings: { deadAfterIntervals: defaultSettings.deadAfterIntervals },
  });
  onTestFinished(() => leader.leave());
  const { deadAfterIntervals, heartbeatIntervalMs } = defaultSettings;
  const env = { COMPUTE_MS: String((deadAfterIntervals + 3) * heartbeatIntervalMs) };
  expect(await outputOf('cpu-bound', server, env)).toBe(
    'endless task: TIMED_OUT\nlong task: completed in attempt 1; agents declared dead: 0\n',
  );
});

test('web-app: a request becomes a task, and a payload that its schema refuses is a bad request', async () => {
  expect((await outputOf('web-app')).split('\n')).toEqual([
    '200 {"text":"HELLO"}',
    expect.stringMatching(/^400 .*"code":"INVALID".*payload does not match its schema: Too big/),
    '',
  ]);
});

test('webhooks: refusals are retried or final, a burst stays within both limits, and the nightly job runs', async () => {
  const lines = (await outputOf('webhooks')).split('\n');
  expect(lines).toEqual([
    'customer:busy completed: HTTP 429, delivered',
    'customer:flaky completed: HTTP 503, HTTP 503, delivered',
    'customer:gone failed: HTTP 410',
    expect.stringMatching(/^customer:large: 12 webhooks in [\d.]+ s, [1-3] at once$/),
    "nightly report of failures: [ 'customer:gone' ]",
    '',
  ]);
  // Twelve starts at five a second need three windows.
  expect(Number(/in ([\d.]+) s/.exec(lines[3] ?? '')?.[1])).toBeGreaterThanOrEqual(2);
});
