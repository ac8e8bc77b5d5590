/** A literal that no longer matches its rows would silently stop applying. */
import { expect, test } from 'vitest';
import { defineActor } from '../../../src/plain-actors/define.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { decodeShown } from '../../../src/wire/encoding/codec.ts';
import { rowShapes } from '../../../src/wire/encoding/row-shapes.ts';
import { defineTask, defineWorkflow } from '../../../src/sdk/definition/task.ts';
import { lenient } from '../../support/lenient.ts';

function addShapes(value: unknown, shapes: Set<string>): void {
  if (typeof value !== 'object' || value === null) return;
  shapes.add(Object.keys(value).join());
  for (const each of Object.values(value)) addShapes(each, shapes);
}

const plain = defineTask('plain');
const flow = defineWorkflow('flow', lenient);
const counter = defineActor('counter', {
  state: () => ({ count: 0 }),
  methods: { add: ({ state }) => (state.count += 1) },
});

test('each object literal matches the rows that a fleet sends for plain tasks, steps and calls', async () => {
  const simulation = simulateFleet({ seed: 1 });
  await simulation.joinFleet({ id: 'ada' });
  const fleet = await simulation.connectFleet();
  const shapes = new Set<string>();
  const ports = simulation.world.host('spy').ports('default');
  const add = (data: Uint8Array): void => addShapes(decodeShown(data), shapes);
  ports.bus.subscribe('>', ({ data, headers }) => {
    if (headers['Content-Type']?.includes('columns') === true) add(data);
  });
  ports.ledger.follow(1, { entry: (_, data) => add(data), stopped: () => undefined });
  await simulation.pass(100);
  const handles = await fleet.submitMany([1, 2, 3, 4].map((payload) => ({ type: 'work', payload })));
  const outcomes = Promise.all(handles.map((handle) => handle.outcome()));
  // The client waits before the tasks run, and they run on an agent that the leader reaches through the broker.
  await simulation.joinFleet({ id: 'bob', slots: 10, tasks: { work: () => 1 } });
  await simulation.settled(outcomes);
  await simulation.joinFleet({
    id: 'cyd',
    slots: 10,
    tasks: [
      plain.handle(() => 1),
      counter.handle(),
      flow.handle((_, { step, sleep }) => step('one', () => 1).then(() => sleep('nap', 5_000))),
    ],
  });
  await simulation.settled(
    Promise.all((await fleet.submitMany(flow, [1, 2, 3, 4])).map((run) => run.result())),
  );
  await simulation.settled((await fleet.submit(flow)).result());
  for (const handle of await fleet.submitMany(plain, [1, 2, 3, 4])) await handle.result();
  // The first calls create the actors.
  for (let i = 0; i < 2; i += 1)
    await simulation.settled(
      Promise.all(['a', 'b', 'c', 'd'].map((name) => fleet.actor(counter, name).call('add'))),
    );
  await simulation.pass(100);
  expect(rowShapes.map(({ names }) => names.join()).filter((shape) => !shapes.has(shape))).toEqual([]);
});
