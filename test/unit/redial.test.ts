/** When a way to NATS is tried again, on virtual time, with a loop that asks and waits as the client library does. */
import { expect, test } from 'vitest';
import { delayBefore, Redial } from '../../src/nats/connection/redial.ts';
import { SeededRandom } from '../../src/simulation/engine/random.ts';

/** What a dial comes to; `broken`: it opens, and breaks at once. */
type Fate = 'silence' | 'refusal' | 'broken' | 'open';

const refusalMs = 5;

class Time {
  ms = 5_000;
  /** What a step of the wall clock has added. */
  stepMs = 0;
  readonly now = (): number => this.ms;
  readonly wallNow = (): number => Math.floor(this.ms) + this.stepMs;
}

/** Loses a connection that has held, and looks for a server as nats.js 2.29 does until it is open. Returns when it dialled. */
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

test('a server that is away is tried at once, then ever more rarely, and never more than 1.5 s apart', () => {
  const dials = dialsOf({ ...start(), fateAt: () => 'silence' }, 60_000);
  const gaps = gapsOf(dials);
  expect(dials[0]).toBe(0);
  expect(gaps[0]).toBeLessThanOrEqual(101);
  expect(Math.max(...gaps)).toBeLessThanOrEqual(1_501);
  expect(Math.min(...gaps.slice(4))).toBeGreaterThanOrEqual(749);
  expect(dials.length).toBeLessThan(80);
});

test('refused credentials are tried a handful of times in 20 s, and every 10 s at the most in the end', () => {
  const dials = dialsOf({ ...start(), fateAt: () => 'refusal' }, 600_000);
  expect(dials.filter((at) => at <= 20_000).length).toBeLessThanOrEqual(7);
  const last = gapsOf(dials).slice(-5);
  expect(Math.min(...last)).toBeGreaterThanOrEqual(4_990);
  expect(Math.max(...last)).toBeLessThanOrEqual(10_010);
});

test('a server that was away for long and then refuses for a moment is not left alone for half a minute', () => {
  const fateAt = (ms: number): Fate => (ms < 120_000 ? 'silence' : ms < 122_000 ? 'refusal' : 'open');
  const dials = dialsOf({ ...start(), fateAt }, 600_000);
  expect(dials.at(-1)).toBeLessThan(126_000);
});

test('connections that break as soon as they are open become rarer, too', () => {
  const dials = dialsOf({ ...start(), fateAt: () => 'broken' }, 20_000);
  expect(dials.length).toBeLessThan(30);
});

test('one that has held is tried at once when it is lost, whatever was before', () => {
  const { time, redial } = start();
  dialsOf({ time, redial, fateAt: (ms) => (ms < 30_000 ? 'refusal' : 'open') }, 600_000);
  time.ms += 60_000;
  const dials = dialsOf({ time, redial, fateAt: () => 'silence' }, 500);
  expect(dials[0]).toBe(0);
  expect(gapsOf(dials)[0]).toBeLessThanOrEqual(101);
});

test('a thousand that lost the broker at the same moment do not come back at the same moment', () => {
  const backAt = Array.from({ length: 1_000 }, (_, seed) => {
    const dials = dialsOf({ ...start(seed), fateAt: (ms) => (ms < 10_000 ? 'silence' : 'open') }, 60_000);
    return dials.at(-1) ?? 0;
  });
  const inTenths = new Map<number, number>();
  for (const at of backAt) inTenths.set(Math.floor(at / 100), (inTenths.get(Math.floor(at / 100)) ?? 0) + 1);
  expect(Math.max(...backAt)).toBeLessThanOrEqual(11_510);
  expect(Math.max(...inTenths.values())).toBeLessThan(150);
});

test('a wall clock that is set back by an hour does not keep it from dialling', () => {
  const { time, redial } = start();
  const fateAt = (ms: number): Fate => {
    if (ms > 3_000) time.stepMs = -3_600_000;
    return ms < 10_000 ? 'silence' : 'open';
  };
  expect(dialsOf({ time, redial, fateAt }, 60_000).at(-1)).toBeLessThanOrEqual(13_100);
});
