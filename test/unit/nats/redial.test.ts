/** When a way to NATS is tried again, on virtual time, with a loop that asks and waits as the client library does. */
import { expect, test } from 'vitest';
import { delayBefore, Redial } from '../../../src/nats/connection/redial.ts';
import { SeededRandom } from '../../../src/simulation/engine/random.ts';

/** The outcome of a dial. `broken` opens and drops at once. */
type Fate = 'silence' | 'refusal' | 'broken' | 'open';

const refusalMs = 5;

class Time {
  ms = 5_000;
  /** What a step of the wall clock has added. */
  stepMs = 0;
  readonly now = (): number => this.ms;
  readonly wallNow = (): number => Math.floor(this.ms) + this.stepMs;
}

/** Drops a stable connection, and redials as nats.js 2.29 does until it connects. Returns the dial times. */
function dialsOf(
  { time, redial, fateAt }: { time: Time; redial: Redial; fateAt: (ms: number) => Fate },
  forMs: number,
): number[] {
  const askedDelay = delayBefore(redial);
  const startedAt = time.ms;
  const dials: number[] = [];
  let lastDialAt = time.wallNow() - 60_000;
  while (time.ms - startedAt < forMs) {
    const waitMs = askedDelay();
    if (lastDialAt + waitMs > time.wallNow()) {
      time.ms += Math.max(1, Math.min(waitMs, lastDialAt + waitMs - time.wallNow()));
      continue;
    }
    lastDialAt = time.wallNow();
    const sinceMs = time.ms - startedAt;
    dials.push(sinceMs);
    const fate = fateAt(sinceMs);
    time.ms += refusalMs;
    if (fate === 'refusal') redial.wasRefused();
    if (fate === 'open' || fate === 'broken') redial.opened();
    if (fate === 'open') break;
  }
  return dials;
}

function start(seed = 1): { time: Time; redial: Redial } {
  const time = new Time();
  const redial = new Redial({ clock: time, random: new SeededRandom(seed) });
  redial.opened();
  time.ms += 60_000;
  return { time, redial };
}

function gapsOf(dials: readonly number[]): number[] {
  return dials.slice(1).map((at, i) => at - (dials[i] ?? 0));
}

test('redials an unreachable server at once, then backs off to at most 1.5 s', () => {
  const dials = dialsOf({ ...start(), fateAt: () => 'silence' }, 60_000);
  const gaps = gapsOf(dials);
  expect(dials[0]).toBe(0);
  expect(gaps[0]).toBeLessThanOrEqual(101);
  expect(Math.max(...gaps)).toBeLessThanOrEqual(1_501);
  expect(Math.min(...gaps.slice(4))).toBeGreaterThanOrEqual(749);
  expect(dials.length).toBeLessThan(80);
});

test('retries refused credentials a few times in 20 s, backing off to every 10 s', () => {
  const dials = dialsOf({ ...start(), fateAt: () => 'refusal' }, 600_000);
  expect(dials.filter((at) => at <= 20_000).length).toBeLessThanOrEqual(7);
  const last = gapsOf(dials).slice(-5);
  expect(Math.min(...last)).toBeGreaterThanOrEqual(4_990);
  expect(Math.max(...last)).toBeLessThanOrEqual(10_010);
});

test('a brief refusal after a long outage does not cause a 30 s delay', () => {
  const fateAt = (ms: number): Fate => (ms < 120_000 ? 'silence' : ms < 122_000 ? 'refusal' : 'open');
  const dials = dialsOf({ ...start(), fateAt }, 600_000);
  expect(dials.at(-1)).toBeLessThan(126_000);
});

test('backs off when connections drop right after opening', () => {
  const dials = dialsOf({ ...start(), fateAt: () => 'broken' }, 20_000);
  expect(dials.length).toBeLessThan(30);
});

test('redials at once after a stable connection drops', () => {
  const { time, redial } = start();
  dialsOf({ time, redial, fateAt: (ms) => (ms < 30_000 ? 'refusal' : 'open') }, 600_000);
  time.ms += 60_000;
  const dials = dialsOf({ time, redial, fateAt: () => 'silence' }, 500);
  expect(dials[0]).toBe(0);
  expect(gapsOf(dials)[0]).toBeLessThanOrEqual(101);
});

test('spreads the reconnects of a thousand clients that lost the broker together', () => {
  const backAt = Array.from({ length: 1_000 }, (_, seed) => {
    const dials = dialsOf({ ...start(seed), fateAt: (ms) => (ms < 10_000 ? 'silence' : 'open') }, 60_000);
    return dials.at(-1) ?? 0;
  });
  const inTenths = new Map<number, number>();
  for (const at of backAt) inTenths.set(Math.floor(at / 100), (inTenths.get(Math.floor(at / 100)) ?? 0) + 1);
  expect(Math.max(...backAt)).toBeLessThanOrEqual(11_510);
  expect(Math.max(...inTenths.values())).toBeLessThan(150);
});

test('keeps dialling when the wall clock is set back by an hour', () => {
  const { time, redial } = start();
  const fateAt = (ms: number): Fate => {
    if (ms > 3_000) time.stepMs = -3_600_000;
    return ms < 10_000 ? 'silence' : 'open';
  };
  expect(dialsOf({ time, redial, fateAt }, 60_000).at(-1)).toBeLessThanOrEqual(13_100);
});
