/** The tally of a panel, against a reference that tries every way in which the open seats could vote. */
import { expect, test } from 'vitest';
import { majorityOf, settledByPanel } from '../../../src/domain/votes/panel.ts';
import { outcomeNow } from '../../../src/domain/votes/people.ts';

function combinations(options) {
  return options.reduce((rows, values) => rows.flatMap((row) => values.map((each) => [...row, each])), [[]]);
}

test('a majority is more than half', () => {
  expect([1, 2, 3, 4, 5].map(majorityOf)).toEqual([1, 2, 2, 3, 3]);
});

test.each([[undefined], [['a', 'b', 'c']]])(
  'every tally of up to four seats is right, with the choices %j',
  (choices) => {
    const approvals = (choices ?? [undefined]).map((choice) => ({ decision: 'approve', choice }));
    const answers = [null, { decision: 'reject' }, { decision: 'abstain' }, ...approvals];
    for (const seats of ['w', 'wx', 'wxy', 'wxyz'].map((each) => each.split('')))
      for (let needs = choices ? majorityOf(seats.length) : 1; needs <= seats.length; needs += 1)
        for (const row of combinations(seats.map(() => answers))) {
          const wins = (cast) => approvals.some((one) => cast.filter((each) => each === one).length >= needs);
          const mayWin = combinations(row.map((each) => (each === null ? approvals : [each]))).some(wins);
          const expected = wins(row) ? 'approved' : mayWin ? null : 'rejected';
          const ballots = new Map(seats.map((seat, i) => [seat, row[i]]).filter(([, each]) => each !== null));
          const panel = { seats, needs, choices };
          expect(settledByPanel(panel, ballots)).toBe(expected);
          expect(outcomeNow({ spec: { panel, electorate: [], people: null }, ballots })).toBe(
            expected ?? 'expired',
          );
        }
  },
);
