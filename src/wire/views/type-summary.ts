/** Schemas of the `type` operation: the steps, the methods and the versions of one task type. */
import { TypeName, Version } from '../messages/fields.ts';
import { Type, type Static } from '../validation/schema.ts';
import { BlockingCallSchema } from './explanation.ts';
import { Quantiles } from './task-types.ts';
import { Closed, Count, described, Described, Flag, Nullable, Text, Time, type Shown } from './views.ts';
import { UNKNOWN_METHOD } from '../../domain/base/ended-calls.ts';
import { TALLY_CALLS } from '../../domain/calls/method-counts.ts';
import { ConclaveError } from '../../domain/base/errors.ts';

export const STEP_ROWS_MAX = 100;
export const VERSION_ROWS_MAX = 10;
/** The latest open tasks whose steps are measured, and as many ended ones. */
export const STEP_SAMPLE = 250;
/** The latest ended tasks of each version that are measured. */
export const VERSION_SAMPLE = 100;

export const BLOCKED_ROWS_MAX = 10;
/** An actor is listed as blocked once a call has waited this long for its current one. */
export const BLOCKED_MS = 1_000;

export const TypeSummaryQuerySchema = Closed({
  summary: Type.Literal(true),
  type: TypeName,
  onVersion: Type.Optional(Version),
});
export type TypeSummaryQuery = Omit<Static<typeof TypeSummaryQuerySchema>, 'summary'>;

const StepSummarySchema = Closed({
  step: Nullable(
    Type.String(),
    'its name, with # for each number or id; null for all steps that have no row',
  ),
  kind: Nullable(
    Type.String(),
    'step, sleep, call, ask, receive, start or send; null if the sample does not tell',
  ),
  waiting: Count('tasks that wait there now, also for another try'),
  oldestAt: Nullable(
    Type.Number(),
    'since when the first of them has waited, from its first try; null if none waits or keeps failing',
  ),
  running: Count('tasks that run it now, according to the latest heartbeats'),
  failed: Count('retained tasks that have failed there'),
  tries: Count('in the sample: its tries that have ended'),
  failedTries: Count(
    'in the sample: the tries that failed, even if another followed or the error was caught',
  ),
  durationMs: Quantiles(
    'in the sample: time until its result, with its own retries, to within 5 %; null if none has one',
  ),
});
export type StepSummary = Shown<typeof StepSummarySchema>;

const MethodSummarySchema = Closed({
  method: Text(`its name; ${UNKNOWN_METHOD} for all calls that name no method`),
  version: Count('the version of the type that ran the calls'),
  calls: Count('calls that have ended since `firstAt`, including one-way calls and reminders'),
  rejected: Count('how many of them were rejected'),
  unawaited: Count('how many of the rejected ones no caller awaited'),
  recent: Described('the last 5 minutes, from the start of a minute', {
    calls: Count('calls that ended'),
    rejected: Count('how many of them were rejected'),
  }),
  rejectedShare: Type.Number(
    described(`share of rejections among the latest ${TALLY_CALLS} to ${2 * TALLY_CALLS} calls`),
  ),
  durationMs: Quantiles(
    'time for which those latest calls held their actor, to within 5 %; null if none of them was timed',
  ),
  firstAt: Time('when the first counted call ended'),
  lastAt: Time('when the latest call ended'),
  lastRejectedAt: Nullable(Type.Number(), 'when the latest was rejected; null if none was'),
});
export type MethodSummary = Shown<typeof MethodSummarySchema>;

export const BlockedActorSchema = Closed({
  id: Text("id of the actor's task"),
  name: Nullable(Type.String(), 'its name'),
  call: BlockingCallSchema,
});

const VersionSummarySchema = Closed({
  version: Count('a version of the type'),
  agents: Count('present agents that have it, according to their heartbeats'),
  open: Count('open tasks that have this version'),
  openStarted: Count('open tasks that started on it, whichever version they have now'),
  completed: Count('retained tasks that completed with it'),
  failed: Count('retained tasks that failed with it'),
  remaining: Count('open or failed tasks that may still run on its handler'),
  isRemovable: Type.Optional(
    Flag(
      'its handler can go: no task remains, an agent has a higher version, and none begins tasks on this one',
    ),
  ),
  failedShare: Nullable(
    Type.Number(),
    `share of failures among the latest ${VERSION_SAMPLE} of those; null if there are none`,
  ),
  runMs: Quantiles('run time of these latest tasks, without their waits, to within 5 %'),
});
export type VersionSummary = Shown<typeof VersionSummarySchema>;

export const TypeSummarySchema = Described('the steps, the methods and the versions of one task type', {
  type: Text('task type'),
  total: Count('its retained tasks'),
  diverged: Type.Optional(Count('how many of them the filter `diverged` selects; absent if none')),
  unread: Type.Optional(Count('how many of them the filter `unread` selects; absent if none')),
  steps: Type.Array(
    StepSummarySchema,
    described(
      `the steps, in the order in which the sampled tasks ran them; at most ${STEP_ROWS_MAX} are named`,
    ),
  ),
  sampled: Count(
    `tasks in the sample: up to ${STEP_SAMPLE} open ones and as many that completed or failed, the latest submitted`,
  ),
  unreadable: Count('tasks that the sample lacks because the value stream could not be read'),
  methods: Type.Optional(
    Type.Array(
      MethodSummarySchema,
      described(
        'the called methods of an actor, highest version first, then by name; absent if no call is counted',
      ),
    ),
  ),
  blocked: Type.Optional(
    Described(
      'the actors in which a call has waited a second for the current one; absent if there are none',
      {
        total: Count('their number, among the 1,000 of the type that have been blocked longest'),
        actors: Type.Array(BlockedActorSchema, described(`up to ${BLOCKED_ROWS_MAX}, the oldest call first`)),
      },
    ),
  ),
  versions: Type.Array(
    VersionSummarySchema,
    described(`highest first; of more than ${VERSION_ROWS_MAX}, the highest and the lowest that is in use`),
  ),
  versionsTotal: Count('number of versions, including those that are not listed'),
});
export type TypeSummary = Shown<typeof TypeSummarySchema>;

/** Throws `NOT_FOUND` in place of null. */
export function foundSummary(summary: TypeSummary | null, type: string): TypeSummary {
  if (summary !== null) return summary;
  throw new ConclaveError('NOT_FOUND', `the fleet has no task of type ${type}, and no agent for it`);
}
