/** The option `signal` of a step. */
import { getEventListeners, once } from 'node:events';
import { describe, expect, test } from 'vitest';
import { fakeContext } from '../../src/simulation/index.ts';
import { hang, hosts, MINUTE, running, throwing } from './support.ts';

const tries = { retries: 3, backoff: { firstMs: 10_000 } };
const throwsAtAbort = ({ signal }) => once(signal, 'abort').then(throwing(new Error('closed')));
const returnsAtAbort = ({ signal }) => once(signal, 'abort').then(() => 'booked');

/** Aborts a booking after a second, and returns how it has ended in a later replay. */
const booking =
  (fn, options, isInner = false) =>
  async ({ step, sleep }, act) => {
    const stop = new AbortController();
    const book = () =>
      step('book', act('book', fn), { ...options, signal: stop.signal }).catch((error) =>
        error === stop.signal.reason ? 'reason' : error.name,
      );
    const booked = isInner ? step('outer', book) : book();
    await sleep('deadline', 1_000);
    stop.abort(new Error('too late'));
    await step('elsewhere', () => null);
    const outcome = await booked;
    await sleep('later', 12_000);
    return outcome;
  };

describe.each(hosts)('%s', (host) => {
  test.each([
    ['a pause', throwing(new Error('503')), tries, false, 'reason'],
    ['the pause of an inner step', throwing(new Error('503')), tries, true, 'reason'],
    ['a try that throws', throwsAtAbort, tries, false, 'reason'],
    ['an inner try', throwsAtAbort, tries, true, 'reason'],
    ['an only try', throwsAtAbort, { atMostOnce: true }, false, 'reason'],
    ['a try that returns', returnsAtAbort, tries, false, 'booked'],
  ])('an abort during %s begins no further try', async (_, fn, options, isInner, outcome) => {
    const { end, effects, warnings } = await running(host, booking(fn, options, isInner));
    expect([await end(), effects, warnings]).toEqual([outcome, ['book'], []]);
  });

  test('a crash after the abort does not repeat the try', async () => {
    const { crash, end, effects } = await running(
      host,
      booking(() => (effects.length === 1 ? hang() : 'again'), tries),
    );
    await crash();
    expect([await end(), effects]).toEqual(['reason', ['book']]);
  });

  test('a step that is stopped before it begins does not run, and need not be awaited', async () => {
    const { end, effects } = await running(host, async ({ step, sleep }, act) => {
      const stop = new AbortController();
      void step('first', act('first'), { atMostOnce: true, signal: stop.signal });
      stop.abort();
      void step('second', act('second'), { signal: stop.signal });
      await sleep('later', 2_000);
      return 'done';
    });
    expect([await end(), effects]).toEqual(['done', []]);
  });
});

test('a step with a time limit leaves no listener on its signal', async () => {
  const { signal } = new AbortController();
  const { end } = await running('strict', ({ step }) => step('book', () => 1, { signal, timeoutMs: MINUTE }));
  expect([await end(), getEventListeners(signal, 'abort')]).toEqual([1, []]);
});

test('the fake follows the signal', async () => {
  const { step } = fakeContext();
  const stop = new AbortController();
  const options = { signal: stop.signal };
  const begun = [step('a', throwsAtAbort, options), step('b', returnsAtAbort, options)];
  stop.abort('too late');
  expect(await Promise.allSettled([...begun, step('c', () => 'ran', options)])).toMatchObject([
    { reason: 'too late' },
    { value: 'booked' },
    { reason: 'too late' },
  ]);
});
