/** The `inspect` option of `joinFleet`, and the exported machines. */
import { expect, test } from 'vitest';
import type { AnyStateMachine, InspectionEvent } from 'xstate';
import { agentMachine, type JoinOptions } from '../../../src/index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';

const SECRET = 'hunter2';

async function fleetWith(options: Partial<JoinOptions>) {
  const simulation = simulateFleet({ seed: 1 });
  const agent = await simulation.joinFleet({
    id: 'ada',
    slots: 2,
    tasks: { echo: ({ payload }) => simulation.sleep(2).then(() => payload) },
    vote: () => ({ decision: 'approve', reason: SECRET }),
    ...options,
  });
  const fleet = await simulation.connectFleet({});
  const run = async (): Promise<unknown> => (await fleet.submit({ type: 'echo', payload: SECRET })).result();
  return { simulation, agent, fleet, run };
}

test('an observer receives every actor, and events and snapshots that serialize and hold no user data', async () => {
  const events: InspectionEvent[] = [];
  const { simulation, agent, fleet, run } = await fleetWith({
    inspect: { next: (event: InspectionEvent) => events.push(event) },
  });
  await run();
  await fleet.propose({ type: 'policy', description: SECRET, data: SECRET });
  await simulation.pass(1_500);
  await agent.leave();
  const actors = events.flatMap(({ type, actorRef }) => (type === '@xstate.actor' ? [actorRef] : []));
  expect(actors).toMatchObject([
    { id: 'coordinator:ada' },
    { id: 'election:ada' },
    { id: 'agent:ada', logic: { config: (agentMachine as AnyStateMachine).config } },
    { id: 'ada', logic: { id: 'member' } },
  ]);
  const steps = events.flatMap((each) =>
    each.type === '@xstate.snapshot' ? [[each.event, each.snapshot]] : [],
  );
  const text = JSON.stringify(steps);
  for (const part of ['"voting":"casting"', '"beating":"steady"', '"term":"leading"', '"lifecycle":"left"'])
    expect(text).toContain(part);
  expect(text).not.toContain(SECRET);
});

test('the charts make no transition per task', async () => {
  let steps = 0;
  const { fleet } = await fleetWith({ inspect: ({ type }) => (steps += Number(type === '@xstate.event')) });
  steps = 0;
  const tasks = await fleet.submitMany(Array.from({ length: 400 }, () => ({ type: 'echo' })));
  await Promise.all(tasks.map((task) => task.result()));
  expect(steps).toBeLessThan(40);
});

test('a callback that throws is logged once, and the agent keeps working', async () => {
  const warnings: string[] = [];
  const { run } = await fleetWith({
    log: { ...silentLog, warn: (_, message) => warnings.push(message) },
    inspect: () => {
      throw new Error('broken');
    },
  });
  expect(await run()).toBe(SECRET);
  expect(warnings.filter((message) => message.includes('inspect'))).toHaveLength(1);
});

test('a value that is not a callback or observer is rejected', async () => {
  await expect(fleetWith({ inspect: { inspect: () => undefined } as never })).rejects.toMatchObject({
    code: 'INVALID',
    fields: [{ field: 'inspect' }],
  });
});
