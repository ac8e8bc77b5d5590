/** The events and state of schedules. A schedule's pause is an ordinary pause named `schedule:NAME`. */
import { counted } from '../../lib/counted.ts';
import { duration } from '../../lib/duration.ts';
import { defineModel } from '../base/feature-model.ts';
import { recordOf } from '../base/field-tables.ts';
import { formatFor } from '../base/format-table.ts';
import { column, rowOf, type Column, type Columns } from '../base/rows.ts';
import { recordMap } from '../base/state-parts.ts';
import type { TaskId } from '../base/ids.ts';
import type { Asked } from '../base/request-fields.ts';
import {
  skipCauses,
  timingText,
  type Schedule,
  type ScheduleDefinition,
  type ScheduleRun,
  type SkipCause,
  type SkippedTicks,
} from './schedule.ts';
import { optionsOf, scheduleOptionNames, type ScheduleOptions } from './schedule-fields.ts';
import type { ServerClock, Timing } from '../base/schedule-time.ts';

/** `id` is the name of the schedule. */
type OfSchedule = { readonly id: string };
type WithNext = OfSchedule & { readonly nextAt: number | null };

/** The event holds the whole task. But the released type `Entry` names only these of its fields, and may gain no required member. */
export interface RecordedDefinition extends Omit<ScheduleDefinition, 'task'> {
  readonly task: Pick<ScheduleDefinition['task'], 'type' | 'payload' | 'options'>;
}

export interface ScheduleEvents {
  /** Creates the schedule or replaces its definition. */
  'schedule.set': WithNext & Asked & { readonly definition: RecordedDefinition };
  'schedule.removed': OfSchedule & Asked;
  /** Follows the `task.submitted` of its task, in the same entry. */
  'schedule.ticked': WithNext & { readonly tickAt: number; readonly task: TaskId };
  /** A manual run. Follows the `task.submitted` of its task, in the same entry. */
  'schedule.triggered': OfSchedule & Asked & { readonly task: TaskId };
  'schedule.skipped': WithNext & SkippedTicks;
  /** Its next tick is due, and waits for the end of a run that is between tries. */
  'schedule.deferred': OfSchedule;
  /** The schedule continues from `from`, after a pause or because the clock went back. No tick is counted. */
  'schedule.moved': WithNext & { readonly from: number };
  /** `wentBackMs` is set if the clock went back by more than a day. */
  'clock.read': { readonly offsetMs: number; readonly wentBackMs?: number };
}

export interface ScheduleState {
  /** By name, oldest first. */
  readonly schedules: Map<string, Schedule>;
  /** Null until a cron schedule needs it. */
  serverClock: ServerClock | null;
}

const cronRow = rowOf<Extract<Timing, { cron: string }>>('a cron expression', {
  cron: column.text(),
  timezone: column.text(),
});

const timingColumn: Column<Timing> = {
  write: (timing) => ('cron' in timing ? cronRow.write(timing) : timing.everyMs),
  read: (fields) => {
    const value = fields.any();
    return typeof value === 'number' ? { everyMs: value } : cronRow.read(value);
  },
};

const runRow = rowOf<ScheduleRun>('a run of a schedule', {
  tickAt: column.number,
  isManual: column.flag,
  task: column.text(),
  submittedAt: column.number,
  endedAt: column.numberOrNull,
  outcome: column.textOrNull(),
});

const skipRow = rowOf<SkippedTicks>('skipped ticks', {
  cause: column.oneOf(skipCauses),
  count: column.count,
  firstAt: column.number,
  lastAt: column.number,
});

const scheduleRow = rowOf<Schedule>('a schedule', {
  name: column.text(),
  timing: timingColumn,
  ...(recordOf(scheduleOptionNames, column.added) as Columns<ScheduleOptions>),
  overlap: column.flag,
  lateMs: column.numberOrNull,
  task: column.opaque(),
  bytes: column.count,
  digest: column.text(),
  since: column.number,
  by: column.textOrNull(),
  nextAt: column.numberOrNull,
  decidedUntil: column.number,
  openTask: column.textOrNull(),
  lastTask: column.textOrNull(),
  busyUntil: column.number,
  hasWaitingTick: column.added(),
  ticks: column.count,
  skipped: column.count,
  runs: column.rows(runRow),
  skips: column.rows(skipRow),
});

const clockRow = rowOf<ServerClock>("the server's clock", {
  offsetMs: column.number,
  term: column.count,
  readAt: column.number,
  wentBackAt: column.numberOrNull,
  wentBackMs: column.number,
});

export const skipReasons: Readonly<Record<SkipCause, string>> = {
  overlap: 'an earlier task was still open',
  missed: 'only the latest missed tick runs',
  late: 'later than lateMs allows',
};

export const schedulesModel = defineModel<ScheduleEvents, ScheduleState>()({
  events: {
    'schedule.set': {
      about: 'schedule',
      kind: 'schedule.set',
      describe: ({ id, definition: { task, timing } }) => ({
        tone: 'good',
        text: `schedule ${id} is set`,
        detail: `${task.type}, ${timingText(timing)}`,
      }),
      publish: ({ definition }) => ({
        ...definition.timing,
        ...optionsOf(definition),
        type: definition.task.type,
      }),
    },
    'schedule.removed': {
      about: 'schedule',
      kind: 'schedule.removed',
      describe: ({ id, by }) => ({ tone: 'good', text: `schedule ${id} is removed`, detail: byText(by) }),
    },
    'schedule.ticked': {
      about: 'schedule',
      kind: 'schedule.ticked',
      describe: ({ id, task }) => ({ tone: 'plain', text: `schedule ${id} ticked`, detail: `task ${task}` }),
    },
    'schedule.triggered': {
      about: 'schedule',
      kind: 'schedule.triggered',
      describe: ({ id, by }) => ({
        tone: 'good',
        text: `schedule ${id} was run manually`,
        detail: byText(by),
      }),
    },
    'schedule.skipped': {
      about: 'schedule',
      kind: 'schedule.skipped',
      describe: ({ id, count, cause }) => ({
        tone: 'warn',
        text: `schedule ${id} skipped ${counted(count, 'tick')}`,
        detail: skipReasons[cause],
      }),
    },
    'schedule.deferred': {
      about: 'schedule',
      kind: null,
      format: formatFor.waitingTicks,
      describe: ({ id }) => ({
        tone: 'plain',
        text: `a tick of schedule ${id} waits`,
        detail: 'its last run is between tries',
      }),
    },
    'schedule.moved': {
      about: 'schedule',
      kind: null,
      describe: ({ id }) => ({ tone: 'plain', text: `schedule ${id} continues from now`, detail: null }),
    },
    'clock.read': {
      about: 'clock',
      kind: null,
      describe: ({ wentBackMs }) =>
        wentBackMs === undefined
          ? { tone: 'plain', text: "the leader read the NATS server's clock", detail: null }
          : {
              tone: 'warn',
              text: `the NATS server's clock went back by ${duration(wentBackMs)}`,
              detail: null,
            },
    },
  },
  state: {
    schedules: recordMap({ keyOf: ({ name }) => name, row: scheduleRow, copy: 'shared' }),
    serverClock: { ...column.rowOrNull(clockRow), initial: () => null, copy: (clock) => clock },
  },
});

function byText(by: string | undefined): string | null {
  return by === undefined ? null : `by ${by}`;
}
