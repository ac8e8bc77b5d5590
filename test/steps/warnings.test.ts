/** The warnings of a surprising repeat, and of a task that nears its limit of saved values. */
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { DoNotRetry } from '../../src/index.ts';
import { hosts, MINUTE, running, throwing } from './support.ts';

class Declined extends Error {}
const fails = () => Promise.reject(new Error('503'));
const declines = () => Promise.reject(new Declined());

async function warningsOf(host, body) {
  const { end, warnings } = await running(host, ({ step }) => body(step), {
    errors: { Declined },
    steps: { retries: 1 },
  });
  await end();
  return warnings.filter((text) => text.includes('runs it again'));
}

describe.each(hosts)('%s', (host) => {
  test.each([
    ['has retries: 0', (step) => step('pay', fails, { retries: 0 })],
    ['threw an expected error', (step) => step('pay', declines)],
  ])('the retries of a task warn once of a step that %s', async (fact, body) => {
    // An actor rejects the call, and repeats nothing.
    const expected = host === 'actor' ? [] : [expect.stringMatching(`^step pay ${fact}.*atMostOnce`)];
    expect(await warningsOf(host, body)).toEqual(expected);
  });

  test.each([
    ['schema refused', (step) => step('pay', () => 1, { schema: z.string() })],
    ['outer step order', (step) => step('order', () => step('pay', fails, { retries: 0 }))],
  ])('further tries warn once: %s', async (fact, body) => {
    expect(await warningsOf(host, body)).toEqual([expect.stringMatching(`^step pay .*${fact}.*atMostOnce`)]);
  });
});

test.each([
  ['ordinary retries', (step) => step('pay', fails)],
  ['a caught error', (step) => step('pay', declines, { retries: 0 }).catch(() => null)],
  ['its own retries of an expected error', (step) => step('pay', declines, { retries: 1 }).catch(() => null)],
  ['DoNotRetry', (step) => step('pay', throwing(new DoNotRetry('no')), { retries: 0 })],
  ['atMostOnce', (step) => step('pay', declines, { atMostOnce: true })],
])('a step with %s has no warning', async (_, body) => {
  expect(await warningsOf('strict', body)).toEqual([]);
});

test('a task warns once at four fifths of its saved values, and a status uses only one', async () => {
  const body = async ({ save, sleep }) => {
    await Promise.all(Array.from({ length: 7_997 }, (_, i) => save(`value-${i}`, i)));
    for (const status of ['paid', 'packed', 'shipped']) {
      await save('status', status);
      await sleep(status, MINUTE);
    }
  };
  const { fleet, task, pass, end, warnings } = await running('lenient', body, {
    values: 'json',
  });
  await pass(10_000);
  expect((await fleet.workflow(task.id, { value: 'status' })).saved).toMatchObject([{ value: 'paid' }]);
  expect(warnings).toEqual([]);
  await end();
  expect(warnings).toEqual([expect.stringMatching(/has 8000 saved values.*10000.*continueAsNew/)]);
});
