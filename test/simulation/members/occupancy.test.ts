/** When a change of an agent's load reaches its statechart. */
import { expect, test } from 'vitest';
import { Occupancy, type Level } from '../../../src/runtime/agent/membership/occupancy.ts';
import { portsOf, worldOf } from '../support/bus-fixture.ts';

test('short gaps between tasks cause no idle transition, but a lasting one does', () => {
  const world = worldOf();
  const levels: Level[] = ['idle'];
  let running = 0;
  const occupancy = new Occupancy({
    clock: portsOf(world, 'a').clock,
    load: () => ({ running, slots: 4 }),
    chart: {
      get level() {
        return levels.at(-1) ?? null;
      },
      send: () => levels.push(running === 0 ? 'idle' : 'busy'),
    },
  });
  const run = (tasks: number, ms: number): void => {
    running = tasks;
    occupancy.changed(false);
    world.runFor(ms);
  };
  for (let i = 0; i < 20; i += 1) {
    run(1, 1);
    run(0, 30);
  }
  expect(levels).toEqual(['idle', 'busy']);
  world.runFor(75);
  expect(levels).toEqual(['idle', 'busy', 'idle']);
});
