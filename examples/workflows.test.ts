/** A workflow that fans out, asks a person, sleeps and waits for a message; and its tests, which take no real time. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineTask, defineWorkflow } from 'conclave';
import { simulateFleet, type SimulationOptions } from 'conclave/testing';

const DAY = 86_400_000;
const model = { plan: (alert: string) => Promise.resolve({ hosts: [`${alert}-1`, `${alert}-2`] }) };

const scan = defineTask('scan', { payload: z.object({ host: z.string() }), result: z.number() });
const isolate = defineTask('isolate', { payload: z.array(z.number()) });
const triage = defineWorkflow('triage', { payload: z.string() });

const triager = triage.handle(async ({ payload }, { step, sleep, call, ask, receive }) => {
  const plan = await step('plan', () => model.plan(payload));
  const scans = plan.hosts.map((host) => scan.task({ host }));
  const findings = await call('scan', scans);
  const { approved } = await ask('may', { type: 'isolate', data: findings, people: ['alice'] });
  if (approved) await call('isolate', isolate.task(findings));
  await sleep('settle', DAY);
  return receive('closed', { type: 'closed', timeoutMs: 7 * DAY });
});

async function fleetOf(options: SimulationOptions) {
  const simulation = simulateFleet(options);
  const tasks = [triager, scan.handle(({ payload }) => payload.host.length), isolate.handle(() => null)];
  for (const id of ['ada', 'bob']) await simulation.joinFleet({ id, tasks });
  return { ...simulation, fleet: await simulation.connectFleet() };
}

test('an incident is approved, and closed three days later', async () => {
  const { fleet, pass } = await fleetOf({ seed: 1 });
  const task = await fleet.submit(triage, 'web');
  await pass(60_000);
  for (const { id } of (await fleet.proposals({ status: 'open' })).proposals)
    await fleet.vote({ proposal: id, person: 'alice', decision: 'approve' });
  await pass(3 * DAY);
  await task.send({ type: 'closed' });
  expect(await task.result()).toEqual({ type: 'closed' });
});

test.each([1, 2, 3])('an unanswered incident ends despite crashes (seed %i)', async (seed) => {
  const { fleet, report } = await fleetOf({ seed, crashes: 0.5 });
  const task = await fleet.submit(triage, 'web');
  expect(await task.result()).toBeNull();
  expect(report().problems).toEqual([]);
});

test('a message starts the workflow that it names', async () => {
  const { fleet } = await fleetOf({ seed: 1 });
  const incident = fleet.named(triage, 'host-7');
  await incident.send({ type: 'closed' }, { orStart: 'host-7' });
  expect(await incident.result()).toEqual({ type: 'closed' });
});
