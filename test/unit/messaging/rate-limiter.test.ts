/** Per-sender limits on messages and processing time within a second. */
import { expect, it } from 'vitest';
import {
  RateLimiter,
  type RateLimits,
  type RateVerdict,
} from '../../../src/runtime/messaging/rate-limiter.ts';

function stage(limits: RateLimits) {
  let at = 0;
  const rateLimiter = new RateLimiter({ now: () => at }, limits);
  rateLimiter.charge(null, 'submit', () => undefined);
  return {
    wait: (ms: number): void => {
      at += ms;
    },
    take: (from: string | null): RateVerdict => rateLimiter.take(from),
    /** Sends up to this many messages while they are admitted. Each takes the given time. Only `submit` has been used before. */
    hearAll: (from: string | null, times: number, eachMs: number, operation = 'submit'): number => {
      for (let i = 0; i < times; i += 1) {
        if (rateLimiter.take(from) !== 'hear') return i;
        rateLimiter.charge(from, operation, () => {
          at += eachMs;
        });
      }
      return times;
    },
  };
}

it('a sender over its rate is refused, then ignored, and admitted again in the next second', () => {
  const { take, wait } = stage({ perSecondMax: 3 });
  const taken = Array.from({ length: 1_004 }, () => take('mal'));
  expect(taken.slice(0, 4)).toEqual(['hear', 'hear', 'hear', 'refuse']);
  expect([taken[1_002], taken[1_003]]).toEqual(['refuse', 'ignore']);
  wait(999);
  expect(take('mal')).toBe('ignore');
  wait(1);
  expect(take('mal')).toBe('hear');
});

it('senders have separate budgets', () => {
  const { take } = stage({ perSecondMax: 1 });
  expect([take('mal'), take('mal'), take('ada'), take(null), take('ada')]).toEqual([
    'hear',
    'refuse',
    'hear',
    'hear',
    'refuse',
  ]);
});

it('slow messages exhaust a time budget of half a second, however few they are', () => {
  const { hearAll, take, wait } = stage({ perSecondMax: 1_000 });
  expect(hearAll('mal', 100, 50)).toBe(10);
  expect(take('ada')).toBe('hear');
  wait(500);
  expect(take('mal')).toBe('hear');
});

it('nobody pays for the compilation that the first message of an operation causes', () => {
  const { hearAll, take, wait } = stage({ perSecondMax: 1_000, busyMsMax: 800 });
  expect(hearAll('ada', 1, 900, 'report')).toBe(1);
  expect([take('ada'), take('bob')]).toEqual(['hear', 'hear']);
  wait(100);
  expect(hearAll('mal', 5, 600, 'report')).toBe(1);
});

it('all senders share a total budget, whatever names they claim', () => {
  const { hearAll, take, wait } = stage({ perSecondMax: 1_000, busyMsMax: 800 });
  const heard = Array.from({ length: 9 }, (_, i) => hearAll(`name-${i}`, 1, 100));
  expect(heard).toEqual([1, 1, 1, 1, 1, 1, 1, 1, 0]);
  expect(take('name-0')).toBe('refuse');
  wait(200);
  expect(take('name-9')).toBe('hear');
});

it('memory stays bounded under a stream of new names', () => {
  const { take } = stage({ perSecondMax: 1 });
  const taken = Array.from({ length: 20_000 }, (_, i) => take(`name-${i}`));
  expect(new Set(taken)).toEqual(new Set(['hear']));
  expect(take('one-more')).toBe('ignore');
  expect(take('name-7')).toBe('refuse');
});
