/** `submitToEach` while agents are away. */
import { expect, test } from 'vitest';
import { leftOutText } from '../../../src/domain/placement/eligibility/each-agent.ts';
import { defineTask } from '../../../src/index.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';

const reload = defineTask('reload');

async function sites() {
  const simulation = simulateFleet({ seed: 1 });
  const [warnings, ofLeader] = [[], []];
  const join = (id, more = {}) => simulation.joinFleet({ id, tasks: [reload.handle(() => id)], ...more });
  await join('a', { log: { ...silentLog, info: (_, text) => ofLeader.push(text) } });
  const fleet = await simulation.connectFleet({
    log: { ...silentLog, warn: (_, text) => warnings.push(text) },
  });
  return { simulation, join, fleet, warnings, ofLeader };
}

test('the caller and the leader log the agents with the handler that get no task', async () => {
  const { simulation, join, fleet, warnings, ofLeader } = await sites();
  const leaving = await join('b');
  await join('c');
  await join('d');
  await join('other', { tasks: { other: () => null } });
  const keyed = () => fleet.submitToEach(reload, null, { idempotencyKey: 'k' });
  await keyed();
  await simulation.pass(1_000);
  await leaving.leave();
  await fleet.drain('c');
  await fleet.drain('other');
  simulation.hostOf('d').crash();
  await simulation.pass(30_000);
  expect(await keyed()).toHaveLength(4);
  expect(warnings).toEqual([]);

  expect(await fleet.submitToEach(reload)).toHaveLength(1);
  const named = 'c (draining), d (dead), b (left)';
  expect(warnings).toEqual([expect.stringContaining(`: ${named};`)]);
  expect(ofLeader).toContainEqual(expect.stringContaining(named));
  expect(await fleet.submitToEach(defineTask('reload', { version: 2 }))).toEqual([]);
  expect(warnings[1]).toContain('a (lower version)');
});

test('the line names at most 50 agents', () => {
  const agents = Array.from({ length: 53 }, (_, i) => ({ agent: `a${i}`, reason: 'dead' }));
  expect(leftOutText(agents)).toMatch(/a49 \(dead\), and 3 more$/);
});

test('each of the named agents gets one task, which waits for it until it expires', async () => {
  const { simulation, join, fleet, warnings } = await sites();
  await join('unnamed');
  const tasks = await fleet.submitToEach(reload, null, {
    agents: ['late', 'a', 'never', 'a'],
    expiresMs: 20_000,
  });
  await simulation.pass(10_000);
  await join('late');
  expect(await Promise.all(tasks.map((task) => task.outcome()))).toMatchObject([
    { result: 'late' },
    { result: 'a' },
    { status: 'failed', error: { message: expect.stringContaining('expired') } },
  ]);
  expect(warnings).toEqual([]);
  expect(await fleet.submitToEach(reload, null, { agents: [] })).toEqual([]);
});

test('named agents have the default expiry, and are part of what a key stands for', async () => {
  const { fleet } = await sites();
  const submit = (agents) => fleet.submitToEach({ type: 'reload', agents, idempotencyKey: 'k' });
  const [{ id }] = await submit(['b']);
  expect(await fleet.task(id)).toMatchObject({ forAgent: 'b', expiresMs: 600_000 });
  expect(await submit(['b'])).toMatchObject([{ id }]);
  await expect(submit(['c'])).rejects.toMatchObject({ code: 'CONFLICT' });
});

test.each([
  [{ agents: 'a' }, 'agents'],
  [{ agents: ['a', 'not an id'] }, 'agents.1'],
  [{ agents: ['a'], agent: 'a' }, 'agent'],
])('%j is refused', async (options, field) => {
  const { fleet } = await sites();
  await expect(fleet.submitToEach(reload, null, options)).rejects.toMatchObject({
    code: 'INVALID',
    fields: [{ field }],
  });
});
