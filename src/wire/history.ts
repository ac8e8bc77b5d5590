/**
 * Schemas for the ledger's history: entries described in words, summaries of time spans, and terms. Times are ledger time, in
 * milliseconds since 1970.
 */
import { Type } from './schema.ts';
import { Closed, Count, described, Described, Nullable, Text, Time, words, type Shown } from './views.ts';

/** A line's severity. `plain` is routine. */
export const tones = ['plain', 'good', 'warn', 'bad'] as const;

const SubjectSchema = Closed({
  kind: words(['task', 'agent', 'proposal', 'term'], 'what it is'),
  id: Text('its id; of a term its number'),
});

/** One event, in words. The text never contains clock times, because readers are in different time zones. */
export const LineSchema = Closed({
  sequence: Count('the entry that says so'),
  at: Time('when'),
  kind: Text('as in the event stream: agent.died, task.completed'),
  tone: words(tones, 'bad and warn: somebody may have to look'),
  text: Text('a short sentence: hunter_1 is dead'),
  detail: Nullable(Type.String(), 'more about it, if there is more: nobody there for 2 s'),
  about: Nullable(SubjectSchema, 'what it can be looked up by'),
});
export type LineView = Shown<typeof LineSchema>;

export const EntryViewSchema = Described('one entry of the ledger', {
  sequence: Count('its place in the ledger'),
  at: Time('when it was written'),
  term: Count('the term in which it was written'),
  leader: Text('who wrote it'),
  lines: Type.Array(LineSchema, described('what it says, at most 100 lines')),
  linesLeftOut: Count('how many more it says'),
});
export type EntryView = Shown<typeof EntryViewSchema>;

/** A summary that replaces many lines. */
const FoldedSchema = Closed({
  from: Time('of the first of them'),
  to: Time('of the last'),
  sequence: Count('the entry of the last'),
  total: Count('how many lines'),
  kinds: Type.Array(
    Closed({
      kind: Text('as of a line'),
      type: Nullable(Type.String(), 'of the tasks; null: it is about no task, or one that is not kept'),
      number: Count('how many lines'),
    }),
    described('the most frequent first, at most 20'),
  ),
});

export const RecentViewSchema = Described('what has happened lately, in words', {
  after: Count('the entry that they begin behind; what was before is in the ledger'),
  perSecond: Count('ordinary lines in a second; above 20 they are folded'),
  rows: Type.Array(
    Closed({
      id: Text('entry and place in it: 12.3; of several lines: of the first'),
      line: Nullable(LineSchema, 'null: several were folded'),
      folded: Nullable(FoldedSchema, 'null: it is one line'),
    }),
    described('the latest, oldest first'),
  ),
});
export type RecentView = Shown<typeof RecentViewSchema>;

export const TermViewSchema = Closed({
  term: Count('its number'),
  leader: Text('who led'),
  sequence: Count('its first entry, which is its fencing token'),
  startedAt: Time('when it began'),
  endedAt: Nullable(Type.Number(), 'when the next one began; null: it is the latest'),
  cause: Text(
    'why there was an election: start, leader.gone, leader.silent, leader.resigned, handover, trigger',
  ),
  vacancyMs: Count('how long nobody led before it, milliseconds'),
});
export type TermView = Shown<typeof TermViewSchema>;

const FiguresSchema = Described('a number for each step, oldest first', {
  entries: Type.Array(Type.Integer(), described('entries written')),
  completed: Type.Array(Type.Integer(), described('tasks completed')),
  retries: Type.Array(Type.Integer(), described('attempts after the first')),
  pending: Type.Array(Type.Integer(), described('tasks that waited for an agent at its end')),
  waitMs: Type.Array(
    Type.Union([Type.Number(), Type.Null()]),
    described('mean wait for an agent of those first assigned then; null: none was'),
  ),
  sequences: Type.Array(Type.Integer(), described('the last entry up to its end')),
});

const PlaceSchema = Closed({ sequence: Count('its place'), at: Time('when it was written') });

export const HistoryViewSchema = Described('a span of the past, summed up', {
  from: Time('where the first step begins'),
  stepMs: Count('length of a step, milliseconds'),
  figures: FiguresSchema,
  terms: Type.Array(TermViewSchema, described('those that overlap with the span, oldest first')),
  moments: Type.Array(LineSchema, described('what mattered in the span, oldest first, at most 200')),
  oldest: Nullable(
    PlaceSchema,
    'the oldest entry after which the fleet can be shown; null: the ledger is empty',
  ),
  newest: Nullable(PlaceSchema, 'the latest entry; null: the ledger is empty'),
});
export type HistoryView = Shown<typeof HistoryViewSchema>;
