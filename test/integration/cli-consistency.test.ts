/** Commands agree with each other and with the fleet: on times, on which fleet is meant, and on what was stored. */
import { expect, onTestFinished, test } from 'vitest';
import { createMachine } from 'xstate';
import { joinFleet, type JoinOptions } from '../../src/index.ts';
import { fullDuration } from '../../src/lib/duration.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { conclave } from '../support/command.ts';
import { withServer } from '../support/nats-server.ts';

const server = withServer();
let fleets = 0;

async function start(options: Partial<JoinOptions> = {}) {
  const name = `agree${++fleets}`;
  const agent = await joinFleet({
    servers: server().url,
    fleet: name,
    id: 'ada',
    log: silentLog,
    handleSignals: false,
    tasks: {},
    ...options,
  });
  onTestFinished(() => agent.leave());
  const run = (words: readonly string[], TZ = 'UTC') =>
    conclave([...words, '--servers', server().url], { env: { CONCLAVE_FLEET: name, TZ } });
  return { fleet: agent.fleet, run };
}

test('a time that history prints selects the same moment elsewhere, and a date without an offset is UTC', async () => {
  const { fleet, run } = await start({ tasks: { mail: () => Promise.reject(new Error('down')) } });
  await (await fleet.submit({ type: 'mail', maxRetries: 0 })).outcome();
  const [printed = ''] =
    /\d{4}-\S+ \S+/.exec((await run(['history', 'leader.*'], 'Asia/Tokyo')).stdout) ?? [];
  expect(printed).toMatch(/\+09:00$/);
  expect(await run(['failures', '--since', printed], 'America/New_York')).toMatchObject({
    stdout: expect.stringContaining('down'),
    stderr: '',
  });
  for (const command of ['history', 'failures']) {
    const { stdout, stderr } = await run([command, '--since', printed.slice(0, 19)], 'Asia/Tokyo');
    expect(stdout).not.toContain('mail');
    expect(stderr).toContain(`is read as UTC; for Asia/Tokyo, write ${printed}`);
  }
  const zoned = await run(['history', '--since', printed.slice(0, 19), '--timezone', 'Asia/Tokyo']);
  expect(zoned).toMatchObject({ stdout: expect.stringContaining('mail'), stderr: '' });
});

test('graph draws the machine of the fleet that a variable names', async () => {
  const door = defineMachine('door', createMachine({ initial: 'shut', states: { shut: {} } }));
  const { fleet, run } = await start({ tasks: [door.handle()] });
  await fleet.submit(door, null, { name: 'front' });
  await fleet.named(door, 'front').waitFor('shut');
  expect((await run(['graph', 'door'])).stdout).toContain('shut');
});

test('submit refuses one name for many tasks', async () => {
  const { run } = await start();
  for (const many of [
    ['--jsonl', '-'],
    ['--count', '3'],
  ])
    expect(await run(['submit', 'mail', '--name', 'x', ...many])).toMatchObject({
      exitCode: 2,
      stderr: expect.stringContaining(
        `name identifies one task and cannot be combined with ${many[0] ?? ''}`,
      ),
    });
});

test('proposals counts a person who is awaited, whose name may have a bar', async () => {
  const proposal = { type: 'refund', description: 'order 17', people: ['auth0|abc123'] };
  const { fleet, run } = await start();
  const id = await fleet.openProposal(proposal);
  expect((await run(['proposals'])).stdout).toMatch(/open +0 +0 +0 +1 person/);
  expect(await run(['vote', id, 'approve', '--as', 'auth0|abc123'])).toMatchObject({ exitCode: 0 });
  expect((await run(['proposals'])).stdout).toMatch(/approved +1 person +0 +0 +0/);
});

test('a duration that was set is not rounded', async () => {
  const { run } = await start();
  expect((await run(['schedule', 'nightly.backup', 'backup', '--every', '90m'])).stdout).toContain(
    'every 1 h 30 min',
  );
  expect([350, 62_500, 90_000_000].map(fullDuration)).toEqual(['350 ms', '1 min 2.5 s', '1 d 1 h']);
});
