/** Which claims of a leader show that the ledger lacks something that an agent has seen. */
import { expect, test } from 'vitest';
import { RestoreWatch } from '../../../src/runtime/agent/membership/restore-watch.ts';

/** Without the starts of terms, only the leader and its fencing token tell. */
const claim = (term, incarnation, fencingToken) => ({ term, incarnation, fencingToken, terms: [] });

/** The agent has worked in term 4, which began at entry 30, and in term 5 from entry 50 to 60. */
function watching() {
  const seen = { now: 0, asked: 0, restored: 0 };
  const watch = new RestoreWatch({
    clock: { now: () => seen.now },
    askLeader: () => (seen.asked += 1),
    onRestored: () => (seen.restored += 1),
  });
  watch.confirmed(claim(4, 'ada', 30), 0);
  watch.saw(4, 45);
  seen.now = 100;
  watch.claimed(claim(5, 'bob', 50));
  watch.saw(5, 60);
  seen.now = 200;
  return { watch, seen };
}

test.each([
  ['the same leader', claim(5, 'bob', 50), false],
  ['its successor', claim(6, 'cas', 61), false],
  ['a lower term', claim(4, 'ada', 30), true],
  ['another leader of the same term', claim(5, 'cas', 50), true],
  ['the same term, begun within the one before', claim(5, 'bob', 45), true],
  ['a successor that begins within the last term', claim(6, 'cas', 60), true],
])('%s', (_, given, isRestored) => {
  const { watch, seen } = watching();
  watch.claimed(given);
  expect(seen).toMatchObject({ asked: Number(isRestored), restored: 0 });
  watch.confirmed(given, 200);
  expect(seen.restored).toBe(Number(isRestored));
  expect(watch.term).toBe(given.term);
  watch.confirmed(given, 200);
  expect(seen.restored).toBe(Number(isRestored));
});

test('a late reply of the previous leader proves nothing', () => {
  const { watch, seen } = watching();
  watch.confirmed(claim(4, 'ada', 30), 100);
  expect([seen.restored, watch.term]).toEqual([0, 5]);
});

test('work of a restored ledger that arrives before its directives does not hide the restore', () => {
  const { watch, seen } = watching();
  watch.saw(6, 70);
  watch.confirmed(claim(6, 'cas', 55), 200);
  expect(seen.restored).toBe(1);
});

test('directives cause at most one join a second, and raise no term', () => {
  const { watch, seen } = watching();
  for (; seen.now < 2_200; seen.now += 10) watch.claimed(claim(9, 'cas', 1));
  expect([seen.asked, watch.term]).toEqual([2, 5]);
});

const start = (term, sequence, startedAt) => ({ term, sequence, startedAt });
const claimOf = (terms) => ({ term: terms.at(-1).term, fencingToken: terms.at(-1).sequence, terms });

test.each([
  ['the next term', [start(1, 1, 10), start(2, 61, 20)], 0, 0],
  ['terms that the agent has missed', [start(1, 1, 10), start(2, 61, 20), start(3, 90, 30)], 1, 0],
  ['a restored ledger that has grown', [start(1, 1, 10), start(2, 40, 20), start(3, 90, 30)], 1, 1],
  ['another term of the same number', [start(1, 1, 11), start(2, 90, 20)], 1, 1],
])('by the starts of terms: %s', (_, terms, asked, restored) => {
  const { watch, seen } = watching();
  watch.forget();
  watch.confirmed(claimOf([start(1, 1, 10)]), 0);
  watch.saw(1, 60);
  watch.claimed(claimOf(terms.slice(-2)));
  watch.confirmed(claimOf(terms), 200);
  expect(seen).toMatchObject({ asked, restored });
});
