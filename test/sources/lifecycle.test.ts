/** The task of a source, and the position that outlives it. */
import { expect, test } from 'vitest';
import { defineSource, defineTask } from '../../src/index.ts';
import { device, range, readings, sourceSite } from './support/source-site.ts';

test('it takes no slot, and waits for an agent that has announced it', async () => {
  const site = await sourceSite();
  site.publish([1]);
  await site.join('any', { electable: false, tasks: { '*': () => 'taken' }, slots: 1 });
  const agent = await site.reader(
    {},
    { slots: 1, tasks: [readings({ route: () => [] }).handle(), defineTask('own').handle(() => 'ran')] },
  );
  await site.reaches(1);
  expect(await (await site.fleet.submit({ type: 'own', agent: 'reader' })).result()).toBe('ran');
  const began = site.world.now;
  await agent.leave();
  expect(site.world.now - began).toBeLessThan(1_000);
  await site.pass(5_000);
  expect(site.task()).toMatchObject({ status: 'pending', failures: 0 });
});

test('no number of lost attempts fails it', async () => {
  const site = await sourceSite({ settings: { maxRetries: 0 } });
  for (const n of range(1, 28)) {
    await site.reader();
    site.publish([n]);
    await site.reaches(n);
    site.hostOf('reader').crash();
  }
  expect(await site.got()).toEqual(range(1, 28));
  expect(site.ofType('readings')).toHaveLength(1);
});

test.each(['drain', 'retire'])('%s moves it at once', async (command) => {
  const site = await sourceSite();
  site.publish([1]);
  await site.reader();
  await site.reaches(1);
  await site.reader({}, { id: 'second' });
  await site.pass(2_000);
  await site.fleet[command]('reader');
  site.publish([2, 3]);
  expect(await site.got()).toEqual([1, 2, 3]);
  expect(site.task().attempts.at(-1)).toMatchObject({ agent: 'second', end: null });
});

test('a pause refuses the next commit, and the lag is still measured', async () => {
  const site = await sourceSite();
  site.publish([1]);
  await site.reader();
  await site.reaches(1);
  await site.fleet.pause('type:readings');
  site.publish([2, 3]);
  await site.pass(20_000);
  site.publish([4]);
  await site.until(() => site.reading().lag === 3);
  expect([site.reading().wait.cause, await site.got(), site.warnings]).toEqual(['paused', [1], []]);
  await site.fleet.resume('type:readings');
  await site.until(() => site.reading().lag === 0);
  expect([site.reading().wait, await site.got()]).toEqual([undefined, [1, 2, 3, 4]]);
});

test('the position survives cancel and delete, `from` applies once, and changed subjects apply from the position', async () => {
  const site = await sourceSite();
  site.publish([1]);
  const first = await site.reader({ from: 'new', subjects: ['dev.a'] });
  site.publish([2], 'dev.a');
  site.publish([3], 'dev.b');
  site.publish([4], 'dev.a');
  await site.reaches(4);
  await site.fleet.cancel(site.source().task);
  await site.until(() => site.task().status === 'cancelled');
  await site.fleet.delete(site.source().task);
  site.publish([5], 'dev.b');
  await first.leave();
  expect(site.source().position).toBe(4);
  await site.reader({ from: 'new' });
  await site.reaches(5);
  expect([await site.got('dev.a'), await site.got('dev.b')]).toEqual([[2, 4], [5]]);
});

test('an agent with a lower version does not get it back', async () => {
  const site = await sourceSite();
  site.publish([1]);
  const newer = await site.reader({ version: 2 });
  await site.reaches(1);
  await site.reader({}, { id: 'older' });
  await newer.leave();
  site.publish([2]);
  expect(await site.got()).toEqual([1]);
  await site.fleet.lowerVersion('readings', 1);
  await site.reaches(2);
});

test('a check reads nothing, and a client cannot submit its types', async () => {
  const site = await sourceSite();
  site.publish([1]);
  await site.reader();
  await site.reaches(1);
  const report = await site.fleet.check([
    readings({ route: () => expect.unreachable() }).handle(),
    device.handle(),
  ]);
  expect([report.ok, report.unhandled]).toEqual([true, undefined]);
  for (const type of ['readings', 'readings:refused'])
    await expect((await site.fleet.submit({ type })).result()).rejects.toThrow(
      'only the fleet can submit it',
    );
  expect(site.source()).toMatchObject({ position: 1, stop: null });
});

test.each([
  ['name', () => defineSource('two words', {})],
  ['stream', () => readings({ stream: undefined })],
  ['stream', () => readings({ stream: 'dev.*' })],
  ['route', () => readings({ route: undefined })],
  ['subjects', () => readings({ subjects: 'dev.*' })],
  ['subjects', () => readings({ subjects: [] })],
  ['subjects', () => readings({ subjects: ['dev.>.a'] })],
  ['subject', () => readings({ subject: 'dev.*' })],
  ['gaps', () => readings({ gaps: true })],
  ['from', () => readings({ from: 'last' })],
  ['connection', () => readings().handle({ connection: Promise.resolve() })],
])('a wrong %s is named (%#)', (field, define) => {
  expect(define).toThrow(
    expect.objectContaining({ code: 'INVALID', fields: [expect.objectContaining({ field })] }),
  );
});

test('handlers that collide with a source are refused', async () => {
  const site = await sourceSite();
  for (const [field, tasks] of [
    ['tasks.1', [readings().handle(), readings({ version: 2 }).handle()]],
    ['tasks.other', { other: readings().handle().handler }],
    ['tasks.readings:refused', [readings().handle(), defineTask('readings:refused').handle(() => null)]],
  ])
    await expect(site.reader({}, { tasks })).rejects.toMatchObject({ code: 'INVALID', fields: [{ field }] });
});
