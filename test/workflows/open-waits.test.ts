/** A filter finds a suspended workflow at each of its waits, however many it has and whatever their names are. */
import { expect, test } from 'vitest';
import { formatFor } from '../../src/domain/base/format-table.ts';
import { OPEN_CHILDREN_MAX } from '../../src/domain/base/workflow-bounds.ts';
import { defineTask, defineWorkflow } from '../../src/index.ts';
import { deployedFleet } from '../simulation/support/deployed-fleet.ts';
import { DAY, HOUR, MINUTE } from '../simulation/support/workflow-stage.ts';

const upTo = (length) => Array.from({ length }, (_, n) => n);
const parts = (count) => upTo(count).map((n) => `part ${n}`);
const order = defineWorkflow('order');
const OLD_FORMAT = formatFor.openWaits - 1;

async function suspended(handler, settings = {}) {
  const stage = await deployedFleet(settings);
  await stage.deploy('worker', [order.handle(handler)]);
  const run = await stage.fleet.submit(order, null);
  await stage.pass(10 * MINUTE);
  const isAt = async (step) => (await stage.fleet.tasks({ step })).tasks.some(({ id }) => id === run.id);
  return { ...stage, run, isAt };
}

const cases = {
  'five other waits': { names: parts(5) },
  'long names': { names: ['a', 'b'].map((each) => each.repeat(200)) },
  'names that read like a note': { names: ['x; sleeps at ghost', 'y for a message', 'z; and 2 more'] },
  'more waits than a suspension lists': { names: parts(300) },
  'five other waits, in format 10': { names: parts(5), settings: { formatMax: OLD_FORMAT } },
};

test.each(Object.entries(cases))('a cancellation by step finds a run with %s', async (_name, given) => {
  const { names, settings } = given;
  let [isDown, charges] = [true, 0];
  const charge = () => (isDown ? Promise.reject(new Error('503')) : (charges += 1));
  const { fleet, pass, run, isAt } = await suspended(
    (_, { step, receive }) =>
      Promise.all([...names.map((type) => receive(type, { type })), step('charge', charge)]),
    settings,
  );
  expect(await Promise.all([names[0], names.at(-1), 'ghost'].map(isAt))).toEqual([true, true, false]);
  expect((await fleet.task(run.id)).failingSince).toBeDefined();
  await fleet.cancelMany({ type: 'order', step: 'charge' });
  await pass(2 * MINUTE);
  isDown = false;
  await pass(HOUR);
  expect([(await fleet.task(run.id)).status, charges]).toEqual(['cancelled', 0]);
});

test.each([9, 300])(
  'a cold run is found at each of its %i waits, and not at one that has ended',
  async (count) => {
    const { fleet, pass, run, isAt, events } = await suspended(
      async (_, { step, receive }) => {
        await step('load', () => 'x'.repeat(5_000));
        await Promise.all(parts(count).map((type) => receive(type, { type })));
      },
      { warmBytes: 1 },
    );
    await fleet.send(run.id, { type: 'part 7' });
    await pass(DAY);
    expect(events('segments.written').length).toBeGreaterThan(events('segments.recalled').length);
    expect(await Promise.all(['part 7', 'part 8', 'part #'].map(isAt))).toEqual([false, true, true]);
    const { atSteps, waiting } = await fleet.task(run.id);
    expect(atSteps).toEqual(parts(5));
    expect(waiting.note).toMatch(
      new RegExp(`^waits at part 0 for a message of type part 0; .*; and ${count - 6} more$`),
    );
  },
);

test('a fan-out is found at a call and a vote that wait for capacity, and its suspension stays small', async () => {
  const job = defineTask('job');
  const { deploy, pass, fleet, run, isAt, events } = await suspended(async (_, { call, ask }) => {
    const calls = parts(OPEN_CHILDREN_MAX + 20).map((name) => call(name, job.task(1)));
    const last = call('charge', job.task(1));
    const vote = ask('may', { type: 'ship', timeoutMs: HOUR });
    return (await Promise.all([...calls, last, vote])).length;
  });
  expect(await Promise.all(['part 999', 'charge', 'may'].map(isAt))).toEqual([true, true, true]);
  const { waits, note } = events('task.suspended').at(-1);
  expect([waits.length, note]).toEqual([5, undefined]);
  await deploy('jobs', [job.handle(() => null)], { slots: 500 });
  await pass(2 * HOUR);
  expect((await fleet.task(run.id)).result).toBe(OPEN_CHILDREN_MAX + 22);
});

test('a fan-out is not found at a failing step that a deployment has removed', async () => {
  const waits = (receive) => parts(150).map((type) => receive(type, { type }));
  const lenient = defineWorkflow('order', { changed: ['charge'] });
  const { deploy, fleet, pass } = await deployedFleet();
  const charge = () => Promise.reject(new Error('503'));
  const old = await deploy('old', [
    order.handle((_, { step, receive }) => Promise.all([...waits(receive), step('charge', charge)])),
  ]);
  await fleet.submit(order, null);
  await pass(MINUTE);
  const foundAt = async (step) => (await fleet.tasks({ step })).total;
  expect(await foundAt('charge')).toBe(1);
  await old.leave();
  await deploy('new', [lenient.handle((_, { receive }) => Promise.all(waits(receive)))]);
  await pass(HOUR);
  expect([await foundAt('charge'), await foundAt('part 149')]).toEqual([0, 1]);
});
