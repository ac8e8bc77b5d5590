/** Schemas of the requests and views of schedules. `src/runtime/reads/views/schedule-views.ts` fills the views. */
import { picked } from '../../domain/base/field-tables.ts';
import { taskStatuses } from '../../domain/base/statuses.ts';
import { RECENT_MAX, skipCauses } from '../../domain/schedules/schedule.ts';
import {
  scheduleFields,
  scheduleOptionNames,
  scheduleOptions,
  type ScheduleFieldValues,
} from '../../domain/schedules/schedule-fields.ts';
import { key, page, reason, TypeName } from './fields.ts';
import { SentTaskSchema, SubmittedTaskSchema, TaskSchema } from './submit.ts';
import { schemaOf } from './task-options.ts';
import { Type, type OptionalSchemas, type Static } from '../validation/schema.ts';
import {
  Closed,
  Count,
  described,
  Flag,
  Nullable,
  Text,
  Time,
  words,
  type Shown,
  PreviewSchema,
} from '../views/views.ts';

/** The default number of coming ticks in a view. */
export const NEXT_TICKS = 5;

const fieldSchemas = Object.fromEntries(
  scheduleFields.map(({ name, value, help }) => [name, Type.Optional(schemaOf(value, help))]),
) as OptionalSchemas<ScheduleFieldValues>;

/** The fields that a leader of the previous release rejects. */
export const newerScheduleFields = scheduleOptions.flatMap(({ name, format }) =>
  format === null ? [] : { field: name, feature: `a schedule with ${name}` },
);

export const ScheduleSchema = Closed({
  name: TypeName,
  task: Type.Optional(TaskSchema),
  ...fieldSchemas,
  remove: Type.Optional(Type.Literal(true, described('removes the schedule'))),
  reason,
  key,
});
export type ScheduleMessage = Static<typeof ScheduleSchema>;

/** The request as the leader gets it, which may name an upload. */
export const SetScheduleSchema = Closed({
  ...ScheduleSchema.properties,
  task: Type.Optional(SubmittedTaskSchema),
});

export const RunScheduleSchema = Closed({
  name: TypeName,
  force: Type.Optional(
    Type.Boolean({ description: 'run it beside an open run, although the schedule has no overlap' }),
  ),
  reason,
  key,
});
export type RunScheduleMessage = Static<typeof RunScheduleSchema>;

export const SchedulesSchema = Closed({
  name: Type.Optional(TypeName),
  ticks: Type.Optional(
    Type.Integer({
      minimum: 0,
      maximum: 100,
      description: `number of coming ticks to list; default ${NEXT_TICKS}`,
    }),
  ),
  limit: page.limit,
  cursor: page.cursor,
});
export type SchedulesQuery = Static<typeof SchedulesSchema>;

const RunViewSchema = Closed({
  tickAt: Time('the time for which the tick was planned, or that of a manual run'),
  isManual: Flag('it was requested, and is no tick'),
  taskId: Text('id of its task, which retention may have dropped'),
  status: words(taskStatuses, 'status of the task'),
  submittedAt: Time('when the task was submitted'),
  endedAt: Nullable(Type.Number(), 'when the task ended'),
});

const SkipViewSchema = Closed({
  cause: words(
    skipCauses,
    'overlap: one of its tasks was open; missed: a later tick was already due; late: later than lateMs',
  ),
  count: Count('number of consecutive ticks'),
  firstAt: Time('the first of them'),
  lastAt: Time('the last of them'),
});

export const ScheduleViewSchema = Closed({
  name: Text('name of the schedule'),
  type: Text('type of its task'),
  cron: Nullable(Type.String(), 'the cron expression, in its plain form; null for an interval'),
  timezone: Nullable(Type.String(), 'time zone of the expression; null for an interval'),
  everyMs: Nullable(Type.Integer(), 'the interval; null for cron'),
  ...picked(fieldSchemas, scheduleOptionNames),
  overlap: Flag('it submits a task even while an earlier one is open'),
  lateMs: Nullable(
    Type.Integer(),
    'a tick whose task cannot start within this time does not run; null for no limit',
  ),
  since: Time('when its definition last changed'),
  by: Nullable(Type.String(), 'who changed it; null if unknown'),
  paused: Nullable(
    Closed({
      since: Time('when it was paused'),
      by: Nullable(Type.String(), 'who paused it'),
      reason: Nullable(Type.String(), 'why'),
    }),
    'null unless it is paused',
  ),
  now: Time(
    "the current time by the schedule's clock: the NATS server's for cron, ledger time for an interval",
  ),
  next: Type.Array(Type.Number(), described('the coming ticks; empty while it is paused')),
  ticks: Count('ticks that ever got a task'),
  skipped: Count('ticks that were ever skipped, including those skipped for a task that is still open'),
  runs: Type.Array(RunViewSchema, described(`its latest ${RECENT_MAX} tasks, oldest first`)),
  skips: Type.Array(
    SkipViewSchema,
    described(`its latest ${RECENT_MAX} series of skipped ticks, oldest first`),
  ),
  warning: Type.Optional(Text('why its time zone may not be the intended one')),
  /** Only if the schedule was requested by name. */
  task: Type.Optional(SentTaskSchema),
  /** Only with `task`, if its payload is large. */
  payloadPreview: Type.Optional(PreviewSchema),
  payloadMarks: Type.Optional(
    Text('the type annotations with which the SDK restores values such as a Date in the payload'),
  ),
});
export type ScheduleView = Shown<typeof ScheduleViewSchema>;

export const ScheduleAnswerSchema = Closed({
  name: TypeName,
  schedule: Nullable(ScheduleViewSchema, 'null once it is removed'),
});

/** The message for a request to set a schedule whose reply has none. */
export function removedSince(name: string): string {
  return `schedule ${name} was set, and has been removed since`;
}

export const SchedulesPageSchema = Closed({
  schedules: Type.Array(ScheduleViewSchema, described('sorted by name')),
  total: Count('number of matching schedules'),
  next: Nullable(Type.String(), 'cursor of the next page; null on the last'),
});
export type SchedulesPage = Shown<typeof SchedulesPageSchema>;
