/** How `make bench` evaluates and reports its measurements. */
import { expect, it } from 'vitest';
import { inTurns, quantile } from '../../bench/measures/figures.ts';
import { findingOf, type Target } from '../../bench/measures/finding.ts';
import { withPage } from '../../bench/report/page.ts';
import { sharesOf } from '../../bench/report/profile.ts';
import { rows, selectionOf } from '../../bench/selection.ts';

const measured = { measure: 'batches', unit: 'tasks/s', ours: [90, 200, 310] };
const rival = { name: 'other', values: [30, 100, 155] };
const atLeast = (value: number): Target => ({ of: 'ratio', is: 'at least', value });

it('compares measurements from the same round', () => {
  const { result, spread, goal } = findingOf({ ...measured, rival, limit: [400], target: atLeast(2) });
  expect(result).toEqual({
    measure: 'batches',
    unit: 'tasks/s',
    ours: 200,
    rival: 100,
    rival_name: 'other',
    limit: 400,
    ratio: 2,
    target: 'ratio ≥ 2',
    reached: true,
  });
  expect(spread.ratio).toEqual({ median: 2, least: 2, most: 3 });
  expect(goal).toBe(200);
});

it.each<[Target, boolean]>([
  [atLeast(2.1), false],
  [{ of: 'ratio', is: 'at most', value: 1.9 }, false],
  [{ of: 'ours', is: 'at most', value: 200 }, true],
  [{ of: 'ours', is: 'at most', value: 199 }, false],
])('checks the median against the target %o', (target, isReached) => {
  expect(findingOf({ ...measured, rival, target }).result.reached).toBe(isReached);
});

it('gives no verdict when the rival is missing', () => {
  const { result } = findingOf({ ...measured, target: atLeast(2) });
  expect(result).toMatchObject({ rival: null, ratio: null, reached: null });
});

it('publishes only a complete run', () => {
  const all = selectionOf(['--rows', '', '--with', '', '--rounds', '']);
  expect([all.isComplete, [...all.rows]]).toEqual([true, rows]);
  const part = selectionOf(['--rows', 'single,batches', '--with', '0.3.0', '--rounds', '15']);
  expect(part).toMatchObject({ isComplete: false, rounds: 15 });
  expect([...part.rows, ...part.contestants]).toEqual(['batches', 'single', '0.3.0']);
  expect(() => selectionOf(['--rows', 'batch'])).toThrow('ROWS has no batch; choose from batches');
});

it('runs the contestants in turn and discards the first round', async () => {
  const asked: string[] = [];
  const ask = (name: string) => () => Promise.resolve(asked.push(name));
  const found = await inTurns(2, new Map([['a', ask('a')] as const, ['b', ask('b')] as const]));
  expect(asked.join('')).toBe('ababab');
  expect([...found]).toEqual([
    ['a', [3, 5]],
    ['b', [4, 6]],
  ]);
});

it('computes percentiles', () => {
  const values = Array.from({ length: 100 }, (_, i) => 100 - i);
  expect([0.5, 0.99, 1].map((share) => quantile(values, share))).toEqual([51, 100, 100]);
});

it("replaces the text between the page's markers", () => {
  const page = 'before\n<!-- make bench: begin -->\n\nold\n\n<!-- make bench: end -->\nafter\n';
  expect(withPage(page, 'new')).toBe(page.replace('old', 'new'));
  expect(() => withPage('no marks', 'new')).toThrow('make bench: begin');
});

it('attributes the busy time of a CPU profile to its functions', () => {
  const nodeOf = (id: number, functionName: string) => ({
    id,
    callFrame: { functionName, url: 'file', scriptId: '', lineNumber: 0, columnNumber: 0 },
  });
  const nodes = [nodeOf(1, '(idle)'), nodeOf(2, 'pack'), nodeOf(3, 'send')];
  const profile = { nodes, startTime: 0, endTime: 100, samples: [1, 2, 3, 2], timeDeltas: [60, 20, 10, 10] };
  expect(sharesOf(profile)).toEqual([
    { name: 'pack', share: 0.75 },
    { name: 'send', share: 0.25 },
  ]);
});
