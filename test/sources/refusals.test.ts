/** Messages that cannot be routed. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineActor } from '../../src/index.ts';
import { range, sourceSite, toDevice } from './support/source-site.ts';

test('a refused message is kept alone, and its retry routes it again', async () => {
  const site = await sourceSite();
  const ended = await site.fleet.submit({ type: 'echo' });
  await ended.result();
  const wrong = {
    3: (message) => [...toDevice(message), { to: { type: 'order', name: 'absent' }, message: 1 }],
    5: () => ({ to: ended.id, message: 1 }),
    6: () => Promise.reject(new Error('async')),
    7: () => [{ type: 'order' }],
    8: () => ({ task: { type: 'order', payload: 'x'.repeat(400_000) } }),
    9: () => [1, 2].map((payload) => ({ task: { type: 'order', payload, idempotencyKey: 'same' } })),
  };
  site.publish([1, Uint8Array.of(0xff, 0), ...range(3, 10)]);
  const first = await site.reader({ route: (message) => (wrong[message.sequence] ?? toDevice)(message) });
  await site.reaches(10);
  expect(await site.got()).toEqual([1, 4, 10]);
  const refused = () => site.ofType('readings:refused');
  const codes = () => refused().map(({ error }) => error.code ?? error.name);
  const retryAll = async (status) => {
    for (const { spec } of refused()) await site.fleet.retry(spec.id);
    await site.until(() => refused().every((each) => each.status === status && each.attempt > 0));
  };
  const expected = [
    'SyntaxError',
    'NOT_FOUND',
    'ALREADY_ENDED',
    'INVALID',
    'INVALID',
    'TOO_LARGE',
    'CONFLICT',
  ];
  expect(codes()).toEqual(expected);
  await retryAll('failed');
  expect(codes()).toEqual(expected);
  await first.leave();
  site.stream('DEVICES').trim(9);
  await site.reader({
    route: ({ subject, data }) => toDevice({ subject, json: () => Buffer.from(data).toString('hex') }),
  });
  await retryAll('completed');
  expect((await site.got()).slice(3).sort()).toEqual(['33', '35', '36', '37', '38', '39', 'ff00']);
});

test('100 refusals in a row stop it until it is retried, whichever attempts they fall into', async () => {
  const site = await sourceSite();
  const bad = (count) => Array(count).fill('{');
  site.publish([...bad(99), 1, ...bad(60)]);
  await site.reader();
  await site.reaches(160);
  site.hostOf('reader').crash();
  site.publish([...bad(45), 2]);
  await site.reader();
  await site.until(() => site.source().stop !== null);
  await site.reader({}, { id: 'second' });
  expect(await site.got()).toEqual([1]);
  expect(site.source()).toMatchObject({ position: 200, refused: 199, stop: { cause: 'refusals' } });
  await site.fleet.retry(site.source().task);
  await site.reaches(206);
  expect([await site.got(), site.source().stop]).toEqual([[1, 2], null]);
});

test('a large refused message is kept, and one that cannot be kept stops the source', async () => {
  const site = await sourceSite();
  site.publish(['x'.repeat(100_000), 'x'.repeat(400_000), 3]);
  await site.reader();
  await site.until(() => site.source().stop !== null);
  expect(site.source()).toMatchObject({
    position: 1,
    refused: 1,
    stop: { text: expect.stringContaining('message 2') },
  });
});

test.each([undefined, 'exact'])(
  'a call that its actor would reject as invalid is refused, and kept (values: %s)',
  async (values) => {
    const meter = defineActor('meter', {
      values,
      state: () => ({ got: [] }),
      schemas: { add: z.object({ amount: z.string().transform(Number), at: z.date() }) },
      methods: { add: ({ state }, { amount }) => void state.got.push(amount) },
    });
    const site = await sourceSite({ tasks: [meter.handle()] });
    site.publish([
      ['add', '1'],
      ['add', 2],
      ['ad', '3'],
      ['add', '4'],
    ]);
    const route = ({ json, time }) => {
      const [type, amount] = json();
      return { to: { type: meter, name: 'a' }, message: { type, argument: { amount, at: new Date(time) } } };
    };
    await site.reader({ route });
    await site.reaches(4);
    await site.pass(1_000);
    expect(await site.fleet.actor(meter, 'a').state()).toEqual({ got: [1, 4] });
    expect(site.ofType('readings:refused').map(({ error }) => error.code)).toEqual(['INVALID', 'INVALID']);
  },
);
