/** A stream that is restored or rebuilt, and one that removes messages by design. */
import { expect, test } from 'vitest';
import { defineWorkflow } from '../../src/index.ts';
import { range, sourceSite } from './support/source-site.ts';

async function shop(settings = {}) {
  const order = defineWorkflow('order');
  const keys = [];
  const site = await sourceSite({
    settings,
    tasks: [order.handle((_, { step }) => step('charge', ({ key }) => void keys.push(key)))],
  });
  const code = { subjects: ['dev.*'], route: ({ json }) => ({ task: order.task(json()) }) };
  site.publish([1, 2]);
  site.stream('OTHER').publish('dev.a', 1);
  const agent = await site.reader(code);
  /** Resolves with the number of distinct keys. */
  const charged = async (count) => {
    await site.until(() => keys.length >= count);
    expect(keys).toHaveLength(count);
    return new Set(keys).size;
  };
  await charged(2);
  const restore = (last) => {
    const messages = site.stream('DEVICES').messages.slice(0, last);
    site.stream('DEVICES').delete();
    Object.assign(site.stream('DEVICES'), { messages, last });
  };
  const stops = () => site.until(() => site.source().stop?.cause === 'replaced');
  return { ...site, agent, code, charged, restore, stops };
}

test('it goes on in a copy, which it records at once, and a seek keeps the keys', async () => {
  const site = await shop();
  site.restore(2);
  await site.until(() => site.source().created === site.stream('DEVICES').created);
  await site.agent.leave();
  site.restore(2);
  site.publish([3]);
  await site.reader(site.code);
  expect(await site.charged(3)).toBe(3);
  await site.fleet.seekSource('readings', 'first');
  expect([await site.charged(6), site.warnings]).toEqual([3, []]);
});

test('it waits for a copy while that grows, and no longer', async () => {
  const site = await shop();
  const { messages } = site.stream('DEVICES');
  site.restore(0);
  for (const last of [1, 2]) {
    await site.pass(8_000);
    Object.assign(site.stream('DEVICES'), { messages: messages.slice(0, last), last });
  }
  site.publish([3]);
  expect(await site.charged(3)).toBe(3);
  site.restore(2);
  await site.stops();
});

test('an older copy stops it, and after a seek only the new message gets a new key', async () => {
  const site = await shop();
  site.restore(1);
  site.publish([2]);
  await site.stops();
  expect(site.warnings.at(-1)).toMatch(/seek readings 3.*seek readings first.*repeats the effects/);
  await site.fleet.seekSource('readings', 'first');
  expect(await site.charged(4)).toBe(3);
});

test('a copy with a new message in place of an unmatched one stops it', async () => {
  const site = await shop();
  site.publish([3], 'other');
  await site.pass(3_000);
  site.restore(2);
  site.publish([3]);
  await site.stops();
  expect(site.source().position).toBe(2);
});

test('a message of another stream gets another key, even with the same sequence and time', async () => {
  const site = await shop();
  await site.agent.leave();
  await site.reader({ ...site.code, stream: 'OTHER' });
  await site.fleet.seekSource('readings', 'first');
  expect(await site.charged(3)).toBe(3);
});

test("a stop names `gaps: 'skip'`, which passes removed sequences and counts each once", async () => {
  const site = await sourceSite();
  site.publish([1]);
  const agent = await site.reader();
  await site.reaches(1);
  const lose = (from, to, upTo) => {
    site.publish(range(from, to));
    site.stream('DEVICES').trim(upTo);
  };
  lose(2, 4, 3);
  await site.until(() => site.warnings.some((text) => text.includes("gaps: 'skip'")));
  await agent.leave();
  await site.reader({ gaps: 'skip' });
  await site.fleet.retry(site.source().task);
  await site.reaches(4);
  lose(5, 7, 5);
  await site.reaches(7);
  lose(8, 9, 9);
  await site.reaches(9);
  expect(await site.got()).toEqual([1, 4, 6, 7]);
  expect((await site.fleet.status()).sources).toMatchObject([{ state: 'reading', skipped: 5 }]);
});
