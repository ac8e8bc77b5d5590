/** A snapshot that is encoded in steps has the bytes of one that is encoded at once. */
import { expect, test } from 'vitest';
import { encodeLarge, encodeLargeInSteps } from '../../../src/wire/encoding/msgpack.ts';

const listOf = <T>(length: number, item: (i: number) => T): T[] => Array.from({ length }, (_, i) => item(i));

test.each([
  ['empty and short lists', { none: [], one: [{ a: null }], text: 'é', missing: undefined }, 0],
  ['many fields', Object.fromEntries(listOf(40, (i) => [`field ${i}`, listOf(i, (n) => n)])), 19],
  ['a list whose count needs 32 bits', { ids: listOf(66_000, (i) => [i, 1.5]) }, 3_299],
  [
    'far more bytes than expected',
    { texts: listOf(41, (i) => `${i}€`.repeat(50_000)), last: [Buffer.of(1)] },
    2,
  ],
])('%s', (_, fields: object, pauses) => {
  const steps = encodeLargeInSteps(fields, { expectedBytes: 0, itemsMax: 20 });
  let [step, count] = [steps.next(), 0];
  for (; step.done !== true; step = steps.next()) {
    count += 1;
    // The process encodes other messages during a pause.
    if (count < 3) encodeLarge({ other: 'x'.repeat(1_000) }, 0);
  }
  expect([Buffer.compare(step.value, encodeLarge(fields, 0)), count]).toEqual([0, pauses]);
});
