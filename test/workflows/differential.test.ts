/**
 * The definition of a workflow's meaning: random programs give on Conclave an outcome and effects that they can give as plain async
 * code. `make differential SEEDS=2000` runs further seeds, and `SEED=n` one of them.
 */
import { expect, test } from 'vitest';
import { cachesFor } from '../support/caches.ts';
import { play, type Played } from './support/on-conclave.ts';
import { reference } from './support/reference.ts';
import { seedsOf } from '../support/sample.ts';

const FIXED_SEEDS = 40;
/** A crash after a step's last try, waits that are due just before a cancellation, and a wait that is withdrawn after a failure. */
const RARE_SEEDS = [102, 125, 338, 390, 418, 423, 705, 833];
/** Ends that are closer than this may come in either order: a running attempt learns of a message within half a second. */
const CERTAIN_MS = 2_000;

const { SEED, FURTHER_SEEDS } = process.env;
const range = (from: number, count: number) => Array.from({ length: count }, (_, i) => from + i);
const seeds = SEED
  ? [Number(SEED)]
  : FURTHER_SEEDS
    ? range(FIXED_SEEDS + 1, Number(FURTHER_SEEDS))
    : [...seedsOf({ large: FIXED_SEEDS, small: 10 }), ...RARE_SEEDS];

async function compare(played: Played, hasFaults: boolean): Promise<void> {
  const { program, status, effects } = played;
  if (!played.hasEnded) {
    expect({ status, effects: [...effects.keys()] }).toEqual({ status: 'cancelled', effects: [] });
    return;
  }
  const plain = await reference(program, played.ends);
  expect({ outcome: played.outcome, ends: played.ends }).toEqual({
    outcome: plain.outcome,
    ends: plain.ends,
  });
  expect([...plain.effects].filter((each) => !effects.has(each))).toEqual([]);
  expect(
    [...effects.keys()].filter((each) => !plain.effects.has(each) && !plain.possibleEffects.has(each)),
  ).toEqual([]);
  if (status === 'cancelled') expect(program.cancelAt).not.toBeNull();
  if (hasFaults) return;
  expect([...effects].filter(([, times]) => times > 1)).toEqual([]);
  const timed = await reference(program);
  if (timed.closestMs > CERTAIN_MS)
    expect(played.ends.filter(isNotWithdrawn)).toEqual(timed.ends.filter(isNotWithdrawn));
}

const isNotWithdrawn = (end: string) => !end.endsWith('AbortError');

test.each(seeds)('seed %i gives what plain async code can give', async (seed) => {
  const hasFaults = seed % 4 !== 0;
  const caches = cachesFor(seed % 5);
  for (const played of await play(seed, hasFaults, caches !== 'unused')) await compare(played, hasFaults);
});
