/** What may move a process's estimate of ledger time, and how far. */
import { expect, test } from 'vitest';
import { LedgerTime } from '../../../src/runtime/ledger/ledger-time.ts';

const DAY = 86_400_000;

// Each step is the monotonic time, a method and its arguments. The estimate starts at 0.
test.each([
  ['an entry moves it forward freely', [[10, 'hear', 5_000, true]], 5_000],
  ['a late entry sets it back by the drift alone', [[60_000, 'hear', 10, true]], 59_940],
  ['a burst of late entries counts once', [10, 20, 30].map((at) => [60_000, 'hear', at, true]), 59_940],
  ['an entry corrects a fast clock', [[DAY, 'hear', DAY - 9_000, true]], DAY - 9_000],
  [
    'directives bound the drift of an idle day',
    [
      [DAY, 'confirm', DAY],
      [DAY + 60_000, 'hear', DAY, true],
    ],
    DAY + 59_940,
  ],
  [
    'directives leave a fast clock to be corrected',
    [
      [DAY, 'confirm', DAY - 9_000],
      [DAY, 'hear', DAY - 9_000, true],
    ],
    DAY - 9_000,
  ],
  [
    'neither a peer nor directives move it',
    [
      [10, 'learn', DAY],
      [10, 'confirm', DAY],
      [10, 'hear', 10, true],
    ],
    10,
  ],
  ['a slow reply leaves it alone', [[60_000, 'synchronize', 5, 60_000]], 60_000],
  ['a reply moves it forward', [[10, 'synchronize', 5_000, 4]], 5_000],
  ['a reply from a restored fleet sets it back', [[DAY, 'synchronize', 1_000, 4]], 1_005],
  [
    "a predecessor's reply does not move a leader",
    [
      [100, 'take'],
      [110, 'synchronize', 5_000, 50],
    ],
    110,
  ],
])('%s', (_, steps, expected) => {
  let now = 0;
  const time = new LedgerTime({ now: () => now, wallNow: () => -1 });
  time.hear(0, true);
  for (const [at, method, ...args] of steps) {
    now = at;
    time[method](...args);
  }
  expect(time.now()).toBe(expected);
});

test('a replayed entry moves an anchor that came from a late message, and the time goes on from there', () => {
  let now = 0;
  const time = new LedgerTime({ now: () => now, wallNow: () => 0 } as never);
  time.learn(10_000);
  time.hear(10_300, false);
  now += 1_000;
  expect(time.now()).toBe(11_300);
});
