import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { PlainWork } from '../../../src/sdk/steps/journal/plain-work.ts';

const nothing = () => undefined;

/** Runs a handler that awaits `first`, then an outcome, and then calls its context. Only an outcome is watched. */
async function isFoundAfter(first: 'outcome' | 'plain promise', between: () => void): Promise<boolean> {
  const work = new PlainWork();
  const waits = [Promise.withResolvers(), Promise.withResolvers()];
  const ended = work.start(async () => {
    await waits[0].promise;
    between();
    await waits[1].promise;
    work.exempt(() => clearTimeout(setTimeout(nothing, 60_000)), { isInStep: false });
  });
  for (const [index, { resolve }] of waits.entries()) {
    await nextTurn();
    if (index > 0 || first === 'outcome') work.watch();
    resolve();
  }
  await ended;
  return work.isFound;
}

test("a handler that awaits only outcomes has no plain work, whatever its context's functions do", async () => {
  expect(await isFoundAfter('outcome', nothing)).toBe(false);
});

test.for(['outcome', 'plain promise'])('a timer that begins after the first %s is found', async (first) => {
  expect(await isFoundAfter(first, () => clearTimeout(setTimeout(nothing, 60_000)))).toBe(true);
});
