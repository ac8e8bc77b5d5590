/** The simulation's check for wasted slots notices a task that placement overlooks, and accepts the waits that `explain` accounts for. */
import { expect, test } from 'vitest';
import { SimulatedFleet, SimulatedWorld } from '../../../src/simulation/index.ts';
import { wastedSlots } from '../support/wasted-slot-check.ts';

async function idleFleet() {
  const world = new SimulatedWorld({ seed: 1 });
  const fleet = new SimulatedFleet(world);
  fleet.join('ada', { slots: 2, handlers: { work: () => new Promise(() => undefined) } });
  const client = fleet.client();
  await world.advance(3_000);
  return { world, fleet, client, leader: fleet.leader()!.elector!.leader! };
}

test('a task that placement has overlooked beside a free agent is reported', async () => {
  const { world, fleet, client, leader } = await idleFleet();
  const observe = leader.placement.observe.bind(leader.placement);
  leader.placement.observe = (event) => {
    if (event.type !== 'task.submitted') observe(event);
  };
  const { id } = await world.settle(client.submit({ type: 'work' }));
  await world.advance(250);
  expect(wastedSlots(fleet)).toEqual([expect.stringContaining(id)]);
});

test('tasks that a limit, a pause or a missing capability holds waste no slot', async () => {
  const { world, fleet, client, leader } = await idleFleet();
  await world.settle(client.limit('t:a', { running: 1 }));
  await world.settle(client.pause('t:b'));
  const options = [{ group: 't:a' }, { group: 't:a' }, { group: 't:b' }, { requiredCapabilities: ['gpu'] }];
  await world.settle(client.submitMany(options.map((each) => ({ type: 'work', ...each }))));
  await world.advance(250);
  expect(leader.committer.isAtRest).toBe(true);
  expect(leader.state.counts.tasks).toMatchObject({ running: 1, pending: 3 });
  expect(wastedSlots(fleet)).toEqual([]);
});

test('no step between the end of a wait and the assignment counts as a waste', async () => {
  const { world, fleet, client, leader } = await idleFleet();
  await world.settle(client.limit('type:work', { starts: 1, perMs: 700 }));
  await world.settle(client.submitMany([{ type: 'work' }, { type: 'work' }]));
  const found: string[] = [];
  const hasStarted = (): boolean => {
    found.push(...wastedSlots(fleet));
    return leader.state.counts.tasks.pending === 0;
  };
  expect(hasStarted()).toBe(false);
  world.runUntil(hasStarted, { withinMs: 5_000 });
  expect(found).toEqual([]);
});
