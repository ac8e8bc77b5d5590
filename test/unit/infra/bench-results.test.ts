/** How `make bench` evaluates and reports its measurements. */
import { expect, it } from 'vitest';
import { inTurns, quantile } from '../../../bench/measures/figures.ts';
import { findingOf, type Target } from '../../../bench/measures/finding.ts';
import { ceilingsOf, outputOf, pageOf, summaryOf, withSection } from '../../../bench/report/page.ts';
import { plotOf } from '../../../bench/report/plot.ts';
import { sharesOf } from '../../../bench/report/profile.ts';
import { rows, summaryRows } from '../../../bench/rows.ts';
import { contestants, selectionOf } from '../../../bench/selection.ts';
import { textOf } from '../../support/docs.ts';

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

it('gives a shorter time the larger ratio', () => {
  const target: Target = { of: 'ratio', is: 'at most', value: 1.25 };
  const { result, spread } = findingOf({ ...measured, unit: 'ms', rival, target });
  expect(result).toMatchObject({ ratio: 0.5, target: 'ratio ≥ 0.8', reached: false });
  expect(spread.ratio).toEqual({ median: 1 / 2, least: 1 / 3, most: 1 / 2 });
});

it('gives no verdict when the rival is missing', () => {
  const { result } = findingOf({ ...measured, target: atLeast(2) });
  expect(result).toMatchObject({ rival: null, ratio: null, reached: null });
});

it('publishes only a complete run', () => {
  const all = selectionOf(['--rows', '', '--with', '', '--rounds', '']);
  expect([all.isComplete, [...all.rows]]).toEqual([true, rows]);
  const part = selectionOf(['--rows', 'single,batches', '--with', 'etcd', '--rounds', '15']);
  expect(part).toMatchObject({ isComplete: false, rounds: 15 });
  expect([...part.rows, ...part.contestants]).toEqual(['batches', 'single', 'etcd']);
  expect(() => selectionOf(['--rows', 'batch'])).toThrow('ROWS has no batch; choose from batches');
});

it('publishes the summary from a run of its rows, at full length and with all rivals', () => {
  const summary = selectionOf(['--rows', 'summary,crossings']);
  expect(summary).toMatchObject({ hasSummary: true, hasActors: true, isComplete: false });
  expect(selectionOf(['--rows', 'actors'])).toMatchObject({ hasSummary: false, hasActors: true });
  expect(summary.rows).toEqual(new Set([...summaryRows.map(({ row }) => row), 'crossings']));
  for (const less of [['--short'], ['--with', 'restate'], ['--rounds', '1'], ['--rows', 'batches']])
    expect(selectionOf(less)).toMatchObject({ hasSummary: false, hasActors: false });
});

const release = { name: 'Conclave 0.9.0', values: [1, 2, 3] };
const report = {
  findings: [
    findingOf({ ...measured, measure: 'batches of 100', rival, target: atLeast(5) }),
    findingOf({ ...measured, measure: 'batches of 100', rival: release }),
    findingOf({ ...measured, measure: 'batches of 20, 10 KB each', rival: release }),
  ],
  machine: 'a machine',
  version: '9.0.0',
  settings: [],
  skipped: [],
};
const bodyOf = (text: string) =>
  text
    .split('\n')
    .filter((line) => line.startsWith('|'))
    .slice(2);

it('shows targets and the previous release in the output, and not on the page', () => {
  expect(bodyOf(pageOf(report))).toEqual([
    '| batches of 100 | tasks/s | 200 (90–310) | 100, other |  | 2 (2–3) |',
    '| batches of 20, 10 KB each | tasks/s | 200 (90–310) |  |  |  |',
  ]);
  expect(outputOf(report)).toContain('ratio ≥ 5 | **no**');
  expect(outputOf(report)).toContain(release.name);
});

it('keeps a row of the summary that has no rival, or no figure', () => {
  expect(bodyOf(summaryOf(report)).slice(0, 3)).toEqual([
    '| small tasks, submitted in batches | 200 tasks/s | 100, other | 2 (2–3) |',
    '| tasks with payloads of 10 KB | 200 tasks/s |  |  |',
    '| workflow steps | not measured yet |  |  |',
  ]);
});

it('gives a development server its rows on the page, but none in the summary', () => {
  const name = 'Temporal 1 with activities, on its development server';
  const measure = 'workflows of 5 steps, 200 in flight';
  const own = { ...report, findings: [findingOf({ ...measured, measure, rival: { ...rival, name } })] };
  expect(pageOf(own)).toContain(name);
  expect(bodyOf(summaryOf(own))).toContain('| workflow steps | 200 tasks/s |  |  |');
});

it("turns the leader's CPU time into a rate for the guide, from a run of both rows", () => {
  const findings = [findingOf({ measure: 'a call, CPU time of the leader', unit: 'µs', ours: [70] })];
  const guide = withSection(
    textOf('docs/guides/scaling.md'),
    'ceilings',
    ceilingsOf({ ...report, findings }),
  );
  expect(guide).toContain('| a call | 70 µs | 14,000 |');
  expect(selectionOf(['--rows', 'leader-cpu,many-clients']).hasCeilings).toBe(true);
  expect(selectionOf(['--rows', 'leader-cpu']).hasCeilings).toBe(false);
});

it('has a table for a near leader, which only a run of both layouts replaces', () => {
  expect(withSection(textOf('docs/internals/performance.md'), 'near', 'new table')).toContain('new table');
  expect(selectionOf(['--rows', 'near-leader,near-leader-replicas']).hasNear).toBe(true);
  expect(selectionOf(['--rows', 'near-leader']).hasNear).toBe(false);
});

it('has the summary in the README', () => {
  expect(withSection(textOf('README.md'), 'summary', 'new table')).toContain('new table');
  const [, table] = textOf('README.md').split('<!-- make bench:');
  const labels = bodyOf(table).map((line) => line.split('|')[1].trim());
  expect(labels).toEqual(summaryRows.map(({ label }) => label));
});

it('has a page that names every row and contestant', () => {
  const page = textOf('docs/internals/performance.md');
  for (const name of [...rows, ...contestants]) expect(page).toContain(`\`${name}\``);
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
  const page =
    'before\n<!-- make bench: begin results -->\n\nold\n\n<!-- make bench: end results -->\nafter\n';
  expect(withSection(page, 'results', 'new')).toBe(page.replace('old', 'new'));
  expect(() => withSection(page, 'summary', 'new')).toThrow('make bench: begin');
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

it("plots a rival's whole name, and a row of zeros", () => {
  const plot = plotOf([
    findingOf({ ...measured, rival: { ...rival, name: 'Conclave 0.9.0' } }),
    findingOf({ ...measured, ours: [0] }),
  ]);
  expect(plot).toContain('>100 Conclave 0.9.0<');
  expect(plot).not.toContain('NaN');
});
