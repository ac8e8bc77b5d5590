/** Nothing of a stream is skipped without a command. */
import { expect, test } from 'vitest';
import { range, sourceSite } from './support/source-site.ts';

async function atTwo() {
  const site = await sourceSite();
  site.publish([1, 2]);
  const agent = await site.reader();
  await site.reaches(2);
  const stops = async (cause, position = 2) => {
    await site.until(() => site.source().stop !== null);
    expect(site.source()).toMatchObject({ position, stop: { cause } });
    expect(site.warnings.at(-1)).toContain('conclave source seek readings');
  };
  return { ...site, agent, stops };
}

test.each(['first', 'new'])(
  'it waits for a missing stream, and misses nothing of it (from %s)',
  async (from) => {
    const site = await sourceSite();
    await site.reader({ from });
    await site.pass(20_000);
    expect(site.reading()).toMatchObject({ lag: null, wait: { cause: 'missing' } });
    expect(site.warnings).toEqual([expect.stringContaining('stream DEVICES does not exist. To fix: create')]);
    site.publish([1, 2]);
    await site.reaches(2);
    expect(await site.got()).toEqual([1, 2]);
  },
);

test('a stream that is trimmed beyond the position stops it until a seek', async () => {
  const site = await atTwo();
  site.publish([3, 4]);
  site.stream('DEVICES').trim(3);
  await site.stops('trimmed');
  await site.fleet.retry(site.source().task);
  await site.pass(1_000);
  await site.stops('trimmed');
  await site.fleet.seekSource('readings', 'first');
  await site.reaches(4);
  expect(await site.got()).toEqual([1, 2, 4]);
});

test('trimming what it has read or passed over does not stop it', async () => {
  const site = await sourceSite();
  site.publish([1]);
  await site.reader({ subjects: ['dev.*'] });
  site.publish([2, 3], 'other');
  await site.pass(5_000);
  site.stream('DEVICES').trim(3);
  site.publish([4]);
  await site.reaches(4);
  expect(await site.got()).toEqual([1, 4]);
});

test('it can begin at the start of a stream that keeps losing its first message', async () => {
  const site = await sourceSite();
  site.publish(range(1, 200));
  for (const n of range(201, 1_500))
    site.world.after(n - 200, () => site.stream('DEVICES').trim(site.publish([n])[0] - 200));
  const seen = [];
  await site.reader({ route: ({ sequence }) => void seen.push(sequence) });
  await site.reaches(1_500);
  expect(seen[0]).toBeLessThan(1_300);
  expect(seen).toEqual(range(seen[0], 1_500));
});

test('a replaced stream stops it, however long the new one is', async () => {
  const site = await atTwo();
  site.stream('DEVICES').delete();
  site.publish([11, 12, 13]);
  await site.stops('replaced');
  await site.fleet.seekSource('readings', 2);
  await site.reaches(3);
  expect(await site.got()).toEqual([1, 2, 12, 13]);
});

test('a stream that ends before the position stops it, even if it grows past that a moment later', async () => {
  const site = await atTwo();
  await site.fleet.seekSource('readings', 5);
  await site.pass(1_000);
  site.publish(range(3, 9));
  await site.stops('rewound', 4);
});

test('code that names another stream stops it, and a seek waits until the agents agree', async () => {
  const site = await atTwo();
  site.stream('OTHER').publish('dev.a', 21);
  await site.reader({ stream: 'OTHER' }, { id: 'second' });
  await expect(site.fleet.seekSource('readings', 'first')).rejects.toMatchObject({ code: 'CONFLICT' });
  await site.agent.leave();
  await site.stops('otherStream');
  await site.fleet.seekSource('readings', 'first');
  await site.reaches(1);
  expect(await site.got()).toEqual([1, 2, 21]);
});

test('a seek to `new` means the time of the command, also during a pause', async () => {
  const site = await atTwo();
  await site.fleet.pause('type:readings');
  site.publish([3]);
  await site.pass(1_000);
  await site.fleet.seekSource('readings', 'new');
  await site.pass(1_000);
  site.publish([4]);
  await site.fleet.resume('type:readings');
  await site.reaches(4);
  expect(await site.got()).toEqual([1, 2, 4]);
});
