/** A source whose recipients or fleet have no capacity. */
import { expect, test } from 'vitest';
import { defineActor, defineWorkflow, DoNotRetry } from '../../src/index.ts';
import { simulateFleet } from '../../src/simulation/index.ts';
import { range, readings, sourceSite } from './support/source-site.ts';

test('a full backlog makes the source wait, and names the recipient', async () => {
  const counter = defineActor('counter', {
    state: () => ({ inOrder: 0, all: 0 }),
    methods: {
      add({ state }, [n]) {
        state.all += 1;
        if (n === state.all) state.inOrder += 1;
      },
    },
  });
  const sim = simulateFleet({ seed: 1 });
  const padding = 'x'.repeat(30_000);
  const route = ({ json }) => ({
    to: { type: counter, name: 'slow' },
    message: { type: 'add', argument: [json(), padding] },
  });
  const { fleet } = await sim.joinFleet({
    id: 'ada',
    tasks: [readings({ route }).handle(), counter.handle()],
  });
  await fleet.pause('type:counter');
  for (const n of range(1, 200)) sim.stream('DEVICES').publish('dev.a', n);
  await sim.pass(70_000);
  const { sources, reasons } = await fleet.status();
  expect(sources[0].position).toBeLessThan(200);
  expect(sources[0].lag).toBe(200 - sources[0].position);
  expect(reasons).toContainEqual(expect.stringMatching(/readings.*slow/));
  expect(sources[0].reason).toMatch(/of [\d.]+ MiB .* 10,000 messages or 4 MiB/);
  expect(await fleet.task(sources[0].heldBy)).toMatchObject({ name: 'slow' });
  await fleet.resume('type:counter');
  await sim.pass(10_000);
  expect(await fleet.actor(counter, 'slow').state()).toEqual({ inOrder: 200, all: 200 });
  expect(sim.report().problems).toEqual([]);
});

test('a full fleet leaves the rest in the stream', async () => {
  for (const [settings, count] of [
    [{ tasksMax: 30, endedTasksMax: 10 }, 60],
    [{ keptBytesMax: 400_000 }, 400],
  ]) {
    const site = await sourceSite({ settings });
    await site.fleet.pause('type:length');
    site.publish(range(1, count));
    await site.reader({ route: ({ text }) => ({ task: { type: 'length', payload: text().padEnd(7_000) } }) });
    await site.until(() => site.warnings.length > 0);
    // At first the source waits for its own backlog. It goes on to the limit once that has not shrunk for 30 s.
    await site.pass(120_000);
    expect(site.reading().wait).toMatchObject({
      cause: 'full',
      text: expect.stringContaining(Object.keys(settings)[0]),
    });
    expect(site.state.tasks.size).toBeLessThanOrEqual(settings.tasksMax ?? count);
    await site.fleet.resume('type:length');
    await site.reaches(count);
    const submitted = site.events('task.submitted').filter(({ task }) => task.type === 'length');
    expect(submitted.map(({ task }) => Number(JSON.parse(task.payload)))).toEqual(range(1, count));
  }
});

test('a backlog that a rate limit holds leaves capacity to clients', async () => {
  const site = await sourceSite({ settings: { tasksMax: 100, endedTasksMax: 10 } });
  await site.fleet.limit('type:length', { starts: 2, perMs: 120_000 });
  await site.reader({ route: ({ text }) => ({ task: { type: 'length', payload: text() } }) });
  for (const n of range(1, 150)) {
    site.publish([n]);
    await site.pass(1_000);
  }
  await site.pass(50_000);
  expect(site.ofType('length').filter(({ status }) => status === 'pending').length).toBeLessThan(85);
  await site.fleet.submitMany(range(1, 10).map(() => ({ type: 'other' })));
  await site.fleet.limit('type:length', null);
  await site.reaches(150);
});

test('a full value stream makes it wait, and refuses nothing', async () => {
  const site = await sourceSite();
  await site.fleet.pause('type:length');
  site.publish(range(1, 10));
  await site.reader({ route: ({ text }) => ({ task: { type: 'length', payload: text().padEnd(200_000) } }) });
  await site.until(() => site.task().status === 'scheduled');
  await site.fleet.resume('type:length');
  await site.pass(120_000);
  await site.reaches(10);
  expect(site.events('task.submitted').map(({ task }) => task.type)).toEqual([
    'readings',
    ...Array(10).fill('length'),
  ]);
});

test('a failed recipient stores its messages', async () => {
  let isBroken = true;
  const order = defineWorkflow('order');
  const run = async (_, { receive }) => {
    if (isBroken) throw new DoNotRetry('broken');
    return [await receive('first'), await receive('second')];
  };
  const site = await sourceSite({ tasks: [order.handle(run)] });
  site.publish([1]);
  await site.reader({
    route: ({ json }) => ({ to: { type: order, name: 'a', orStart: null }, message: json() }),
  });
  await site.until(() => site.ofType('order')[0]?.status === 'failed');
  site.publish([2]);
  await site.reaches(2);
  isBroken = false;
  const { id } = site.ofType('order')[0].spec;
  await site.fleet.retry(id);
  expect(await site.fleet.handle(id).result()).toEqual([1, 2]);
});
