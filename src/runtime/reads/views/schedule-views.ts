/** Builds the views defined in `src/wire/messages/schedules.ts` from the state. */
import type { FleetState } from '../../../domain/base/state.ts';
import { tickAfter, ticksFrom } from '../../../domain/schedules/calendar.ts';
import { isPaused } from '../../../domain/schedules/decide-ticks.ts';
import {
  RECENT_MAX,
  SCHEDULE_PREFIX,
  type Schedule,
  type SkippedTicks,
} from '../../../domain/schedules/schedule.ts';
import { optionsOf } from '../../../domain/schedules/schedule-fields.ts';
import { isCron, timeFor } from '../../../domain/base/schedule-time.ts';
import { zoneWarning } from '../../../lib/parse/zone-abbreviations.ts';
import { failedInARow, skippedInARow, troubleOf } from '../../../domain/schedules/troubles.ts';
import { encodedFor } from '../../../wire/encoding/json-text.ts';
import {
  NEXT_TICKS,
  type SchedulesPage,
  type SchedulesQuery,
  type ScheduleView,
} from '../../../wire/messages/schedules.ts';
import { PAGE_ITEMS } from '../../../wire/views/views.ts';
import { cronCalendar } from './cron-calendar.ts';
import { previewInPlaceOf } from './previews.ts';
import type { Cut } from '../paging/cursor.ts';
import { isBlocked } from '../../../domain/schedules/overlap.ts';
import { hasMarks, marksAfter } from '../../../wire/encoding/marked-text.ts';
import type { People, ProposalOptions } from '../../../domain/base/proposal.ts';
import type { Covers } from '../../../lib/covers.ts';
import { given } from '../../../domain/base/fields.ts';
import { taskOptions } from '../../../domain/tasks/options.ts';

/** Coming ticks per page. Evaluating cron blocks the leader, so a request for more gets a shorter page. */
const PAGE_TICKS_MAX = 1_000;

/** `at` is the current ledger time. The cursor is the last name of the previous page. */
export function schedulesPage(state: FleetState, at: number, query: SchedulesQuery, cut: Cut): SchedulesPage {
  const { name, ticks = NEXT_TICKS, limit = PAGE_ITEMS, cursor = '' } = query;
  const matching = [...state.schedules.values()].filter((each) => name === undefined || each.name === name);
  const rest = matching.filter((each) => each.name > cursor).sort((a, b) => (a.name < b.name ? -1 : 1));
  const views = rest.slice(0, Math.min(limit, PAGE_TICKS_MAX / ticks)).map((each) => {
    const view = scheduleView(state, each, at, ticks);
    if (name === undefined) return view;
    const payloadPreview = previewInPlaceOf(each.task.payload);
    return {
      ...view,
      task: taskMessageOf(each),
      ...(payloadPreview && { payloadPreview }),
      ...((each.task.options?.values !== undefined || hasMarks(each.task.payload)) && {
        payloadMarks: marksAfter(each.task.payload) ?? '',
      }),
    };
  });
  const schedules = cut(views);
  return {
    schedules,
    total: matching.length,
    next: schedules.length < rest.length ? (schedules.at(-1)?.name ?? null) : null,
  };
}

export function scheduleView(
  state: FleetState,
  schedule: Schedule,
  at: number,
  ticks = NEXT_TICKS,
): ScheduleView {
  const { name, timing, since, by } = schedule;
  const now = timeFor(timing, state.serverClock, at);
  const pause = state.pauses.get(SCHEDULE_PREFIX + name);
  const skipping = skippingNow(state, schedule, at);
  const firstAt = skipping === null ? schedule.nextAt : tickAfter(cronCalendar, timing, skipping.lastAt, now);
  const warning = isCron(timing) ? zoneWarning(timing.timezone) : null;
  return {
    name,
    type: schedule.task.type,
    ...(isCron(timing) ? { ...timing, everyMs: null } : { cron: null, timezone: null, ...timing }),
    ...optionsOf(schedule),
    since,
    by,
    paused:
      pause === undefined ? null : { since: pause.since, by: pause.by ?? null, reason: pause.reason ?? null },
    now,
    next: pause === undefined ? comingTicks(schedule, firstAt, ticks) : [],
    ticks: schedule.ticks,
    skipped: schedule.skipped + (skipping?.count ?? 0),
    runs: schedule.runs.map(({ task, outcome, ...run }) => ({
      ...run,
      taskId: task,
      status: outcome ?? state.tasks.get(task)?.status ?? 'pending',
    })),
    skips: skipping === null ? schedule.skips : [...schedule.skips.slice(1 - RECENT_MAX), skipping],
    ...(warning === null ? {} : { warning }),
  };
}

interface ScheduleStreaks {
  readonly name: string;
  readonly failedRuns: number;
  readonly skippedTicks: number;
  /** Whether the schedule makes the fleet `degraded`. */
  readonly isReported: boolean;
}

export function scheduleStreaks(state: FleetState, at: number): ScheduleStreaks[] {
  return Array.from(state.schedules.values(), (schedule) => ({
    name: schedule.name,
    failedRuns: failedInARow(schedule),
    skippedTicks: skippedInARow(schedule) + (skippingNow(state, schedule, at)?.count ?? 0),
    isReported: troubleOf(state, schedule, at, cronCalendar)?.isStreak === true,
  }));
}

/** The ticks skipped for a task that is still open. The ledger records them when it ends. */
function skippingNow(state: FleetState, schedule: Schedule, at: number): SkippedTicks | null {
  const { timing, nextAt: firstAt } = schedule;
  const now = timeFor(timing, state.serverClock, at);
  if (!isBlocked(state, schedule) || isPaused(state, schedule) || firstAt === null || firstAt > now)
    return null;
  return { cause: 'overlap', firstAt, ...ticksFrom(cronCalendar, timing, firstAt, now) };
}

function comingTicks({ timing }: Schedule, firstAt: number | null, count: number): number[] {
  const ticks: number[] = [];
  for (let at = firstAt; at !== null && ticks.length < count; at = tickAfter(cronCalendar, timing, at, at))
    ticks.push(at);
  return ticks;
}

/** The task in the form of a submit. */
function taskMessageOf(schedule: Schedule): NonNullable<ScheduleView['task']> {
  const { type, payload, approval, options } = schedule.task;
  // The stored request also has notes of the leader, which a submit would reject.
  const fields = Object.entries(schedule.task).filter(
    ([name, value]) => name in taskOptions && value !== null,
  );
  const task = {
    type,
    ...Object.fromEntries(fields),
    ...options,
    payload: encodedFor('json', payload) ?? null,
  };
  if (approval === null) return task;
  true satisfies Covers<ProposalOptions, 'panel' | 'distinct'>;
  const { description, quorum, timeoutMs, people, hasFleet, panel, distinct } = approval;
  const deciders =
    people === null ? {} : { ...peopleFields(people), agents: hasFleet || panel !== undefined };
  const seats = panel && {
    panel: panel.seats,
    needs: panel.needs,
    ...(distinct !== undefined && { distinct }),
  };
  const vote = given({
    type: approval.type,
    description,
    quorum: quorum ?? undefined,
    timeoutMs: timeoutMs ?? undefined,
  });
  return { ...task, approval: { ...vote, ...deciders, ...seats } };
}

/** As a request gives them. */
function peopleFields({ names, approvals, teams }: People): object {
  if (teams === undefined) return { people: names, approvals };
  return { ...(names.length > 0 && { people: names }), teams, approvals: approvals - names.length };
}
