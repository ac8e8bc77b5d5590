/** How the console shows leaders: terms, vacancies, and the detail of one election. */
import { describe, expect, it } from 'vitest';
import type { Line, Term } from '../../../src/console/api/shapes.ts';
import { marksOf, placeIn, ticksOf } from '../../../src/console/parts/axis.ts';
import {
  breaksOf,
  lensOf,
  missingTermText,
  placed,
  termSpansOf,
  vacanciesOf,
  vacancyText,
  type Note,
} from '../../../src/console/views/elections/term-spans.ts';

const HOUR = 3_600_000;

function term(number: number, leader: string, at: number, vacancyMs: number): Term {
  const [cause, sequence] = ['leader.gone', 10 * number];
  return { term: number, leader, sequence, started_at: at, ended_at: null, cause, vacancy_ms: vacancyMs };
}

const terms = [term(1, 'a', 0, 0), term(2, 'b', 10_000, 600), term(3, 'a', 50_000, 400)];

it("a term's span ends at the next vacancy, and the last lasts until now unless there is no leader", () => {
  const reigns = (vacantSince: number | null): unknown =>
    termSpansOf(terms, 60_000, vacantSince).map(({ leader, from, to, isNow }) => [leader, from, to, isNow]);
  const before = [
    ['a', 0, 9_400, false],
    ['b', 10_000, 49_600, false],
  ];
  expect(reigns(null)).toEqual([...before, ['a', 50_000, 60_000, true]]);
  expect(reigns(55_000)).toEqual([...before, ['a', 50_000, 55_000, false]]);
  expect(vacanciesOf(terms, { from: 5_000, to: 60_000 })).toEqual({ elections: 2, text: '1.0 s' });
});

it('the time without a leader is an upper bound if nobody can have seen the death', () => {
  const unseen = term(4, 'c', 100_000, 46_000);
  expect(vacancyText(unseen)).toBe('at most 46 s');
  expect(vacanciesOf([...terms, unseen], { from: 0, to: HOUR }).text).toBe('at most 47 s');
  expect(lensOf({ term: unseen, before: terms[2] }, []).notes[0].text).toBe('a was last seen');
  expect(vacancyText({ ...unseen, cause: 'handover' })).toBe('46 s');
  expect(vacancyText({ cause: 'leader.silent', vacancy_ms: 3_100 })).toBe('3.1 s');
});

it.each([
  [null, null],
  ['3', null],
  ['1', 'Term 1 is no longer kept. This is the latest, term 3.'],
  ['9', 'Term 9 does not exist. This is the latest, term 3.'],
])('a link to term %s has the notice %s', (id, notice) => {
  expect(missingTermText(id, terms.slice(1))).toBe(notice);
});

it('elections close in time share a label', () => {
  const words = (scale: number): string[] => breaksOf(terms, (at) => at * scale).map(({ text }) => text);
  expect(words(1)).toEqual(['0 ms', '600 ms', '400 ms']);
  expect(words(0.003)).toEqual(['0 ms, 600 ms', '400 ms']);
  expect(words(0.0001)).toEqual(['3 elections, up to 600 ms']);
});

it('labels of elections never touch, also at the right edge', () => {
  for (let width = 200; width < 2_000; width += 7) {
    const breaks = breaksOf(terms, (at) => (at * width) / (terms.at(-1)?.started_at ?? 1), width);
    const edges = breaks.flatMap(({ x, text }) => [x - 3 * text.length, x + 3 * text.length]);
    expect([...edges, width]).toEqual([...edges, width].sort((a, b) => a - b));
  }
});

describe('the election detail view', () => {
  const line = (at: number, tone: Line['tone']): Line => {
    return { sequence: 21, at, kind: 'agent.died', tone, text: 'a is dead', detail: null, about: null };
  };

  it('starts before the gap, and describes what followed', () => {
    const [before, chosen] = terms as [Term, Term];
    const { span, vacantAt, notes } = lensOf({ term: chosen, before }, [
      line(10_500, 'plain'),
      line(11_000, 'bad'),
      line(99_000, 'bad'),
    ]);
    expect([vacantAt, span.from, span.to]).toEqual([9_400, 9_000, 13_000]);
    expect(notes.map(({ text }) => text)).toEqual(['a disconnected', 'b leads', 'a is dead']);
  });
});

it('labels never overlap, and are truncated to fit the drawing', () => {
  const note = (at: number, text: string): Note => ({ at, text, detail: 'no beat for 2 s; 4 attempts lost' });
  const notes = [note(0, 'a is gone'), note(100, 'b leads'), note(130, 'c leads'), note(500, 'a is dead')];
  const seen = placed(notes, (at) => at, 1_000).map(({ text, below }) => `${text} ${below.slice(12)}`);
  expect(seen).toEqual([
    'a is gone ',
    'b leads , no beat for 2 s, 4 attempts lost',
    'a is dead , no beat for 2 s, 4 attempts lost',
  ]);
  expect(placed(notes, (at) => at, 640).at(-1)?.below).toMatch(/^[\d:.]+$/);
});

describe('a time axis', () => {
  it('has ticks at round local times', () => {
    const span = { from: 0.5 * HOUR, to: 7 * HOUR };
    expect(marksOf(span, 3, 0).map((at) => at / HOUR)).toEqual([3, 6]);
    expect(marksOf(span, 3, HOUR).map((at) => at / HOUR)).toEqual([2, 5]);
  });

  it('labels ticks with just enough precision to tell them apart', () => {
    const words = (seconds: number): readonly string[] =>
      ticksOf({ from: 0, to: seconds * 1_000 }, 4).map(({ text }) => text.replace(/^\d\d:/, ''));
    expect(words(600)).toEqual(['00', '05']);
    expect(words(90)).toEqual(['00:00', '00:30', '01:00']);
  });

  it('clamps out-of-range times to its edges', () => {
    const placeOf = placeIn({ from: 100, to: 200 }, { left: 10, right: 20 });
    expect([0, 100, 150, 900].map(placeOf)).toEqual([10, 10, 15, 20]);
  });
});
