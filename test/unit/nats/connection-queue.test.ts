/** Hundreds of agents of one process that connect at the same moment. */
import { expect, test } from 'vitest';
import { inTurn } from '../../../src/nats/ports.ts';

test('opens eight connections at once and the rest in order, and a failure blocks none', async () => {
  const begun: number[] = [];
  const ends: (() => void)[] = [];
  const opened = Array.from({ length: 20 }, (_, i) =>
    inTurn(async () => {
      begun.push(i);
      await new Promise<void>((resolve) => ends.push(resolve));
      if (i % 2 === 0) throw new Error('refused');
    }).catch(() => undefined),
  );
  const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
  await settle();
  expect(begun).toHaveLength(8);
  while (ends.length > 0) {
    ends.shift()?.();
    await settle();
  }
  await Promise.all(opened);
  expect(begun).toEqual(opened.map((_, i) => i));
});
