/** The console's event list: new and growing rows, filters, and related events. */
import { describe, expect, it } from 'vitest';
import type { Line } from '../../../src/console/api/shapes.ts';
import {
  fits,
  withRoutine,
  foldWords,
  relatedTo,
  rowsOf,
  sumOf,
  withRecent,
  type Row,
} from '../../../src/console/views/events/rows.ts';
import { withoutRepeats } from '../../../src/console/views/events/repeats.ts';

const line = (sequence: number, kind: string, text: string, more: Partial<Line> = {}): Line => ({
  sequence,
  at: sequence,
  kind,
  tone: 'plain',
  text,
  detail: null,
  about: { kind: 'task', id: text },
  ...more,
});
const row = (id: string): Row => ({ id, line: line(Number(id.split('.')[0]), 'task.due', id), folded: null });
const fold = (id: string, total: number): Row => ({
  id,
  line: null,
  folded: {
    from: 0,
    to: 1_000,
    sequence: 9,
    total,
    kinds: [{ kind: 'task.completed', type: 'scan', number: total }],
  },
});
const ids = (rows: readonly Row[]): string => rows.map(({ id }) => id).join(' ');

it('events from the server are appended, and a fold grows in place', () => {
  const known = [row('2.0'), row('2.10'), fold('3.0', 5)];
  const grown = withRecent(known, [row('2.10'), fold('3.0', 9), row('4.0')]);
  expect(ids(grown)).toBe('2.0 2.10 3.0 4.0');
  expect(sumOf(grown)).toBe(12);
  expect(withRecent(known, [])).toBe(known);
});

it('votes that read alike take one row', () => {
  const rows = ['pay', 'pay', 'wipe', 'pay'].map((text, index) => {
    const about = { kind: 'proposal', id: String(index) } as const;
    return {
      id: `${9 - index}.0`,
      folded: null,
      line: line(9 - index, 'proposal.opened', text, { tone: 'good', about }),
    };
  });
  expect(withoutRepeats(rows, true).map((each) => [each.line?.text, each.repeats?.count])).toEqual([
    ['pay', 3],
    ['wipe', undefined],
  ]);
});

describe('ledger entries', () => {
  const entry = (sequence: number, lines: readonly Line[]) => {
    return { sequence, at: sequence, term: 1, leader: 'a', lines, lines_left_out: 0 };
  };

  it('give a lower bound of repeated votes if the server left out some lines', () => {
    const votes = ['a', 'b', 'c'].map((id) =>
      line(1, 'proposal.opened', 'pay', { tone: 'good', about: { kind: 'proposal', id } }),
    );
    const repeatsWith = (leftOut: number) =>
      withoutRepeats(rowsOf([{ ...entry(1, votes), lines_left_out: leftOut }]), true)[0]?.repeats;
    expect([repeatsWith(0), repeatsWith(38)]).toMatchObject([{ isPartial: false }, { isPartial: true }]);
  });

  it('become rows without housekeeping, and a long run of routine lines becomes a count', () => {
    const many = Array.from({ length: 30 }, (_, index) => line(2, 'task.started', String(index)));
    const rows = rowsOf([
      entry(1, [line(1, 'request.accepted', 'a request', { about: null }), line(1, 'task.due', 'x')]),
      entry(2, [line(2, 'agent.died', 'ada is dead', { tone: 'bad' }), ...many]),
    ]);
    expect(rows.map(({ id, folded }) => [id, folded?.total ?? 1])).toEqual([
      ['1.1', 1],
      ['2.0', 1],
      ['2.1', 30],
    ]);
  });
});

it("the live list filters by kind and text, and adds routine events to the server's results", () => {
  const died = { id: '1.0', line: line(1, 'agent.died', 'ada is dead', { tone: 'bad' }), folded: null };
  const cast = { id: '1.1', line: line(1, 'ballot.cast', 'ada approves'), folded: null };
  const left = (kind: string, text = ''): string =>
    ids([died, cast, fold('2.0', 3)].filter((each) => fits(each, { kind, text })));
  expect([left(''), left('task'), left('', 'ADA')]).toEqual(['1.0 1.1 2.0', '2.0', '1.0 1.1']);
  expect(ids(withRoutine([died], [cast, died]))).toBe('1.0 1.1');
});

it('a fold counts a task once, and names its largest types', () => {
  const kinds = [
    { kind: 'task.started', type: 'scan', number: 40 },
    { kind: 'task.completed', type: 'scan', number: 32 },
    { kind: 'task.completed', type: 'fetch', number: 21 },
    { kind: 'task.completed', type: 'parse', number: 19 },
    { kind: 'task.completed', type: 'zip', number: 24 },
  ];
  const words = foldWords({ from: 0, to: 1, sequence: 1, total: 136, kinds });
  expect(words).toEqual({
    number: 96,
    what: '96 completed',
    types: 'scan 32, fetch 21, parse 19, and 24 others',
  });
});

it("a death's consequences list its lost attempts and where those tasks went", () => {
  const died = line(5, 'agent.died', 'ada is dead', { about: { kind: 'agent', id: 'ada' } });
  const after = [
    line(5, 'task.attemptLost', 'scan lost attempt 1', {
      tone: 'warn',
      detail: 'agent ada is gone',
      about: { kind: 'task', id: 't1' },
    }),
    line(6, 'task.started', 'ada runs other', { about: { kind: 'task', id: 't3' } }),
    line(6, 'task.due', 'other', { about: { kind: 'task', id: 't2' } }),
    line(6, 'task.assigned', 'bob got scan', { about: { kind: 'task', id: 't1' } }),
    line(7, 'agent.joined', 'ada-2 joined', { about: { kind: 'agent', id: 'ada-2' } }),
  ];
  expect(relatedTo(died, after).map(({ text }) => text)).toEqual(['scan lost attempt 1', 'bob got scan']);
});

it('a repeated error takes one row, until it has paused for 15 minutes', () => {
  const attempt = (at, name, error) => {
    const about = { kind: 'task', id: name };
    const detail = `in ${at % 2 === 0 ? '2 s' : '500 ms'}; attempt ${at} failed: ${error}`;
    return [
      line(at, 'task.started', name, { about }),
      line(at, 'task.attemptFailed', `${name} will be retried`, { about, detail, tone: 'warn' }),
    ];
  };
  const lines = [
    ...attempt(1, 'watch gate', 'no route to 10.0.0.1'),
    ...[1, 2, 3].flatMap((i) =>
      attempt(1_000_000 + i, `watch ${i === 2 ? 'yard' : 'gate'}`, `no route to 10.0.0.${i}`),
    ),
    ...attempt(1_000_004, 'mail', 'no route to 10.0.0.1'),
    ...attempt(1_000_005, 'watch gate', 'denied'),
  ];
  const all = lines.map((each, i) => ({ id: `${i}.0`, line: each, folded: null })).toReversed();
  const repeatsIn = (...given) => withoutRepeats(...given).flatMap(({ repeats }) => repeats ?? []);
  expect(ids(withoutRepeats(all, true))).toBe('11.0 10.0 9.0 8.0 7.0 1.0 0.0');
  expect(repeatsIn(all, false)).toEqual([{ count: 3, tasks: 2, since: 1_000_001, isPartial: false }]);
  expect(repeatsIn(all.slice(0, -2), false)).toMatchObject([{ isPartial: true }]);
  expect(repeatsIn(all.slice(0, -2), true)).toMatchObject([{ isPartial: false }]);
});

it("a voter's repeated error takes one row", () => {
  const all = ['ada', 'bob', 'ada', 'ada'].map((agent, i) => ({
    id: `${i}.0`,
    line: line(i, 'seat.failed', `${agent} failed to vote`, { detail: 'no quota', tone: 'warn' }),
    folded: null,
  }));
  expect(ids(withoutRepeats(all.toReversed(), true))).toBe('3.0 1.0');
});
