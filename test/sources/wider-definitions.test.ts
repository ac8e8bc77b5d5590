/** A deployment that changes the subjects of a source, and not its `version`. */
import { expect, test } from 'vitest';
import { sourceSite } from './support/source-site.ts';

const narrow = { subjects: ['dev.a'] };
const wide = { subjects: ['dev.*'] };

/** The agent `old` has read sequence 1 with the first definition, and `next` has joined with the second. */
async function deployed(first, second, settings = {}) {
  const site = await sourceSite({ settings });
  site.publish([1]);
  const old = await site.reader(first, { id: 'old' });
  await site.reaches(1);
  const next = await site.reader(second, { id: 'next' });
  /** Publishes one message that only the wide definition reads, and one that both read. */
  const trade = (value) => [site.publish([value], 'dev.b'), site.publish([value])];
  const shown = async () => (await site.fleet.status()).sources[0];
  return { ...site, old, next, trade, shown };
}

test('a later definition that adds subjects takes over, and keeps the source when an old agent restarts', async () => {
  const site = await deployed(narrow, wide);
  site.trade(2);
  await site.reaches(3);
  await site.old.leave();
  await site.reader(narrow, { id: 'old' });
  await site.fleet.seekSource('readings', 4);
  site.trade(3);
  await site.reaches(5);
  expect([await site.got('dev.b'), site.warnings]).toEqual([[2, 3], []]);
});

test.each([
  ['leaves', ({ next }) => next.leave()],
  ['crashes', ({ hostOf }) => hostOf('next').crash()],
  [
    'leaves after the old agent, which then returns',
    async ({ old, next, reader }) => {
      await old.leave();
      await next.leave();
      await reader(narrow, { id: 'old' });
    },
  ],
  [
    'crashes with the leader',
    ({ hostOf, join }) => {
      for (const id of ['next', 'ada']) hostOf(id).crash();
      return join('bob');
    },
  ],
])('nothing is missed if its agent %s', async (_, stop) => {
  const site = await deployed(narrow, wide);
  await site.pass(1_000);
  await stop(site);
  site.publish([2]);
  site.trade(3);
  await site.pass(40_000);
  expect([await site.got(), (await site.shown()).state]).toEqual([[1, 2], 'waiting']);
  await site.reader(wide, { id: 'again' });
  await site.reaches(4);
  expect([await site.got('dev.b'), (await site.shown()).missed]).toEqual([[3], undefined]);
});

test('after it is retired, the status keeps what it has missed, and it can take over again', async () => {
  const site = await deployed(narrow, wide);
  await site.next.leave();
  site.trade(2);
  await site.pass(5_000);
  await site.fleet.retire('source:readings');
  await site.reaches(3);
  await site.reader(wide, { id: 'again' });
  site.trade(3);
  await site.reaches(5);
  expect([await site.got('dev.b'), (await site.shown()).missed]).toEqual([
    [3],
    [{ version: 1, first: 2, last: 3 }],
  ]);
});

test.each([
  ['a narrowing', wide, narrow],
  ['a narrowing with a higher version', wide, { ...narrow, version: 2 }],
  ['a wider definition with a lower version', { ...narrow, version: 2 }, wide],
])('%s makes nothing wait', async (_, first, second) => {
  const site = await deployed(first, second);
  await (first === wide ? site.old : site.next).leave();
  site.trade(2);
  await site.reaches(3);
  expect([await site.got(), (await site.shown()).missed]).toEqual([[1, 2], undefined]);
});

test('a narrowing by version ends the wait for an earlier widening', async () => {
  const site = await deployed(narrow, wide);
  await site.next.leave();
  site.trade(2);
  await site.pass(5_000);
  await site.reader({ ...narrow, version: 2 }, { id: 'last' });
  await site.reaches(3);
  expect(await site.got()).toEqual([1, 2]);
});

test('the wait holds when a still wider definition from before has gone too', async () => {
  const site = await deployed({ subjects: ['>'] }, narrow);
  const middle = await site.reader(wide, { id: 'middle' });
  await middle.leave();
  site.publish([2]);
  await site.reaches(2);
  await site.old.leave();
  site.trade(3);
  await site.pass(5_000);
  await site.reader(wide, { id: 'middle' });
  expect(await site.got('dev.b')).toEqual([3]);
});
