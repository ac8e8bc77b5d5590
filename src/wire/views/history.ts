/**
 * Schemas for the ledger's history: entries described in words, summaries of time spans, and terms. Times are ledger time, in
 * milliseconds since 1970.
 */
import { Type } from '../validation/schema.ts';
import { Closed, Count, described, Described, Nullable, Text, Time, words, type Shown } from './views.ts';
import { proposalOutcomes } from '../../domain/base/statuses.ts';

/** A line's severity. `plain` is routine. */
export const tones = ['plain', 'good', 'warn', 'bad'] as const;

const SubjectSchema = Closed({
  kind: words(['task', 'agent', 'proposal', 'term'], 'what it is'),
  id: Text('id, or the number of a term'),
});

/** One event, in words. The text never contains clock times, because readers are in different time zones. */
export const LineSchema = Closed({
  sequence: Count('sequence of the entry that records it'),
  at: Time('when'),
  kind: Text('as in the event stream: agent.died, task.completed'),
  tone: words(tones, 'bad and warn may need attention'),
  text: Text('a short sentence: hunter_1 is dead'),
  detail: Nullable(Type.String(), 'details, if any'),
  about: Nullable(SubjectSchema, 'references to what the line mentions'),
  outcome: Type.Optional(words(proposalOutcomes, 'only of a decided proposal')),
  folded: Type.Optional(
    Described('only of a line that counts the failures of a minute', {
      last: Count('sequence of the entry with the latest of them'),
      uncounted: Text('the text for a moment before that entry, without a count'),
    }),
  ),
});
export type LineView = Shown<typeof LineSchema>;

export const EntryViewSchema = Described('one entry of the ledger', {
  sequence: Count('sequence of the entry'),
  at: Time('when it was written'),
  term: Count('the term in which it was written'),
  leader: Text('who wrote it'),
  lines: Type.Array(LineSchema, described('its events as text, at most 100 lines')),
  linesLeftOut: Count('number of lines omitted'),
});
export type EntryView = Shown<typeof EntryViewSchema>;

/** A summary that replaces many lines. */
const FoldedSchema = Closed({
  from: Time('time of the first folded line'),
  to: Time('of the last'),
  sequence: Count('sequence of the last folded line'),
  total: Count('how many lines'),
  kinds: Type.Array(
    Closed({
      kind: Text('same values as in a line'),
      type: Nullable(Type.String(), 'task type; null if the lines concern no retained task'),
      number: Count('how many lines'),
    }),
    described('the most frequent first, at most 20'),
  ),
});

export const RecentViewSchema = Described('recent events as text', {
  after: Count('the lines start after this sequence; earlier events are in the ledger'),
  perSecond: Count('routine lines per second; above 20 they are folded'),
  rows: Type.Array(
    Closed({
      id: Text('sequence and index, such as 12.3; for folded lines, those of the first'),
      line: Nullable(LineSchema, 'null for folded lines'),
      folded: Nullable(FoldedSchema, 'null for a single line'),
    }),
    described('the latest, oldest first'),
  ),
});
export type RecentView = Shown<typeof RecentViewSchema>;

export const TermViewSchema = Closed({
  term: Count('term number'),
  leader: Text('leader of the term'),
  sequence: Count('sequence of its first entry'),
  startedAt: Time('when it began'),
  endedAt: Nullable(Type.Number(), 'start of the next term; null for the latest'),
  cause: Text(
    'why there was an election: start, leader.gone, leader.silent, leader.resigned, handover, trigger',
  ),
  vacancyMs: Count('time without a leader before the term, in milliseconds'),
});
export type TermView = Shown<typeof TermViewSchema>;

const FiguresSchema = Described('one value per step, oldest first', {
  entries: Type.Array(Type.Integer(), described('entries written')),
  completed: Type.Array(Type.Integer(), described('tasks completed')),
  failed: Type.Array(Type.Integer(), described('tasks that failed permanently')),
  retries: Type.Array(Type.Integer(), described('attempts after the first')),
  pending: Type.Array(Type.Integer(), described('tasks waiting for an agent at the end of the step')),
  waitMs: Type.Array(
    Type.Union([Type.Number(), Type.Null()]),
    described('mean wait of the tasks first assigned in the step; null if there were none'),
  ),
  sequences: Type.Array(Type.Integer(), described('last sequence at the end of the step')),
});

const DowntimeSchema = Described(
  'when NATS was down or the fleet had no leader, from the latest 100 outages and terms',
  {
    totalMs: Count('length of the periods within the range, in milliseconds'),
    periods: Type.Array(
      Closed({
        from: Time('when it began'),
        to: Time('when it ended'),
        outageMs: Count('how long NATS was down; 0 for an election alone'),
        term: Nullable(Type.Integer(), 'the term that began at its end; null if the leader kept its term'),
      }),
      described('those that overlap the range, oldest first'),
    ),
  },
);
export type DowntimeView = Shown<typeof DowntimeSchema>;

export const EventHistoryViewSchema = Described('earlier events that match a filter', {
  items: Type.Array(
    Closed({
      id: Text('sequence and index, such as 12.3'),
      count: Count('number of events that the row stands for; the line is about the first'),
      line: LineSchema,
    }),
    described('the latest matches, oldest first'),
  ),
  total: Count('number of matching rows'),
  nextCursor: Nullable(Type.String(), 'selects the rows before these; null if there are none'),
  completeSince: Nullable(
    Type.Number(),
    'before this time only the latest elections, deaths, pauses and outages are known; null if the whole ledger was read',
  ),
  downtime: DowntimeSchema,
});
export type EventHistoryView = Shown<typeof EventHistoryViewSchema>;

const PlaceSchema = Closed({ sequence: Count('ledger sequence'), at: Time('when it was written') });

export const BUSIEST_MAX = 5;

export const BusyActorSchema = Closed({
  id: Text("id of the actor's task"),
  name: Nullable(Type.String(), 'its name'),
  calls: Count(
    'calls that it has ended; may be too low if over 500 actors of the type were called within five minutes',
  ),
});

const perStep = (what: string) => Type.Array(Type.Integer(), described(`for each step: ${what}`));

const TypeHistorySchema = Described(
  'the task type that was asked for, counted by the minute for the last day; absent if 200 other types take the capacity',
  {
    completed: perStep('tasks that completed'),
    failed: perStep('tasks that failed, even if they were retried later'),
    calls: perStep('calls that its actors ended'),
    rejected: perStep('how many of those calls were rejected'),
    deployments: Type.Array(
      Closed({
        version: Count('the new version'),
        previousVersion: Count('the version before; higher after a rollback'),
        at: Time('when an agent with the new version took its first task'),
      }),
      described('its changes of version in the range, oldest first'),
    ),
    busiest: Type.Array(
      BusyActorSchema,
      described(`the ${BUSIEST_MAX} actors with the most calls in the last hour, the busiest first`),
    ),
  },
);
export type TypeHistory = Shown<typeof TypeHistorySchema>;

export const HistoryViewSchema = Described('summary of a time range', {
  from: Time('start of the first step'),
  stepMs: Count('length of a step, milliseconds'),
  figures: FiguresSchema,
  ofType: Type.Optional(TypeHistorySchema),
  terms: Type.Array(TermViewSchema, described('terms that overlap the range, oldest first')),
  moments: Type.Array(LineSchema, described('notable events in the range, oldest first, at most 200')),
  downtime: DowntimeSchema,
  oldest: Nullable(PlaceSchema, 'the oldest entry whose state can be queried; null if the ledger is empty'),
  newest: Nullable(PlaceSchema, 'the latest entry; null: the ledger is empty'),
});
export type HistoryView = Shown<typeof HistoryViewSchema>;
