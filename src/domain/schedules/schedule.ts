/**
 * A schedule as the state holds it.
 *
 * A schedule's times are in its own clock: the NATS server's for `cron`, and ledger time for `everyMs`, so that setting a clock
 * cannot stall an interval.
 */
import { fullDuration } from '../../lib/duration.ts';
import type { TaskRequest } from '../tasks/task-spec.ts';
import type { TaskId } from '../base/ids.ts';
import type { endStatuses } from '../base/statuses.ts';
import { type Timing, isCron } from '../base/schedule-time.ts';
import type { LedgerValue } from '../base/stored-value.ts';
import type { ScheduleOptions } from './schedule-fields.ts';

export const SCHEDULES_MAX = 1_000;
/** Runs and skips retained per schedule. */
export const RECENT_MAX = 50;
/** A schedule is paused under its name with this prefix. */
export const SCHEDULE_PREFIX = 'schedule:';

/** Task options that name one task or one moment, and so cannot apply to every tick. */
export const singleUseOptions = [
  'idempotencyKey',
  'runAt',
  'name',
  'once',
  'replaces',
  'maxDelayMs',
] as const;

export interface ScheduleDefinition<Payload = LedgerValue> extends ScheduleOptions {
  readonly timing: Timing;
  readonly task: TaskRequest<Payload>;
  /** Size of `task`. */
  readonly bytes: number;
  /** Equal for equal definitions. */
  readonly digest: string;
}

/**
 * - `overlap`: a task of the schedule was open.
 * - `missed`: a later tick was due before this one could run.
 * - `late`: the tick was more than `lateMs` late.
 */
export const skipCauses = ['overlap', 'missed', 'late'] as const;
export type SkipCause = (typeof skipCauses)[number];

/** Consecutive ticks that got no task. */
export interface SkippedTicks {
  readonly cause: SkipCause;
  readonly count: number;
  readonly firstAt: number;
  readonly lastAt: number;
}

/** A task of the schedule. The record outlives the task, which retention may drop. */
export interface ScheduleRun {
  readonly tickAt: number;
  readonly isManual: boolean;
  readonly task: TaskId;
  /** Ledger time, like `endedAt`. */
  readonly submittedAt: number;
  readonly endedAt: number | null;
  readonly outcome: (typeof endStatuses)[number] | null;
}

/** Immutable: `apply` replaces the record. */
export interface Schedule extends ScheduleDefinition {
  readonly name: string;
  /** Ledger time of the last change of its definition. */
  readonly since: number;
  readonly by: string | null;
  /** The first tick that has been neither run nor skipped, or null if none will come. */
  readonly nextAt: number | null;
  /** Every tick up to this time has been decided. */
  readonly decidedUntil: number;
  /** Its last task, while that is open. */
  readonly openTask: TaskId | null;
  readonly lastTask: TaskId | null;
  /** When its last task ended, or 0. */
  readonly busyUntil: number;
  /** A tick came while its last run was between tries, so the latest due tick runs when that run ends. */
  readonly hasWaitingTick?: true;
  /** Lifetime counts of ticks with and without a task. */
  readonly ticks: number;
  readonly skipped: number;
  /** Oldest first. */
  readonly runs: readonly ScheduleRun[];
  readonly skips: readonly SkippedTicks[];
}

/** `30 2 * * * (Europe/Berlin)` or `every 5 s`. */
export function timingText(timing: Timing): string {
  return isCron(timing) ? `${timing.cron} (${timing.timezone})` : `every ${fullDuration(timing.everyMs)}`;
}
