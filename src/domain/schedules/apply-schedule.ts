/** How ledger events change schedules. */
import { present } from '../../lib/assert.ts';
import type { Feature } from '../base/feature.ts';
import { omitted } from '../base/field-tables.ts';
import { introducedIn } from '../../migrations/old-formats.ts';
import type { TaskId } from '../base/ids.ts';
import type { EndStatus, FleetState, Task } from '../base/state.ts';
import { indexRun } from './open-runs.ts';
import { isCron, timeFor } from '../base/schedule-time.ts';
import { largeValueNeededBy } from '../base/stored-value.ts';
import { RECENT_MAX, SCHEDULE_PREFIX, type Schedule, type SkippedTicks } from './schedule.ts';
import { scheduleOptionNames } from './schedule-fields.ts';
import { holdValue, releaseValue } from '../values/apply-values.ts';
import { scheduleHolder } from '../values/holders.ts';

const unused = { openTask: null, lastTask: null, busyUntil: 0, ticks: 0, skipped: 0, runs: [], skips: [] };

export const applySchedule: Feature<'schedules'>['apply'] = {
  'schedule.set': (state, { id: name, definition, nextAt, by = null }) => {
    const { schedules, serverClock, at } = state;
    const known = schedules.get(name);
    const [before, after] = [
      largeValueNeededBy(known?.task.payload),
      largeValueNeededBy(definition.task.payload),
    ];
    holdValue(state, after, scheduleHolder(name));
    if (before?.hash !== after?.hash) releaseValue(state, before, scheduleHolder(name));
    const now = timeFor(definition.timing, serverClock, at);
    // Times in one clock mean nothing in the other.
    const hasSameClock = known !== undefined && isCron(known.timing) === isCron(definition.timing);
    const times = hasSameClock
      ? known
      : { decidedUntil: Math.min(now, (nextAt ?? Infinity) - 1), busyUntil: 0 };
    const { decidedUntil, busyUntil } = times;
    schedules.set(name, {
      ...unused,
      ...(known && omitted(known, scheduleOptionNames)),
      ...definition,
      // See `RecordedDefinition`.
      task: definition.task as Schedule['task'],
      name,
      since: at,
      by,
      nextAt,
      decidedUntil,
      busyUntil,
    });
    if (nextAt !== known?.nextAt) endWait(state, name);
  },
  'schedule.removed': (state, { id }) => {
    const { schedules, pauses, format } = state;
    releaseValue(state, schedules.get(id)?.task.payload, scheduleHolder(id));
    schedules.delete(id);
    if (format < introducedIn.keptSchedulePauses) pauses.delete(SCHEDULE_PREFIX + id);
  },
  'schedule.ticked': (state, { id, tickAt, task, nextAt }) => {
    endWait(state, id);
    change(state, id, ({ ticks }) => ({ nextAt, decidedUntil: tickAt, ticks: ticks + 1 }));
    addRun(state, id, task);
  },
  'schedule.triggered': (state, { id, task }) => addRun(state, id, task),
  'schedule.skipped': (state, { id, nextAt, cause, count, firstAt, lastAt }) => {
    endWait(state, id);
    change(state, id, (schedule) => ({
      nextAt,
      decidedUntil: lastAt,
      skipped: schedule.skipped + count,
      skips: skipsWith(state, schedule, { cause, count, firstAt, lastAt }),
    }));
  },
  'schedule.deferred': (state, { id }) => change(state, id, () => ({ hasWaitingTick: true })),
  'schedule.moved': (state, { id, nextAt, from }) => {
    endWait(state, id);
    change(state, id, () => ({ nextAt, decidedUntil: from }));
  },
  'clock.read': (state, { offsetMs, wentBackMs }) => {
    const { serverClock: before, term, at } = state;
    const readAt = at + offsetMs;
    state.serverClock = {
      offsetMs,
      term,
      readAt,
      wentBackAt: wentBackMs === undefined ? (before?.wentBackAt ?? null) : at,
      wentBackMs: wentBackMs ?? before?.wentBackMs ?? 0,
    };
    // An outcome that was converted with the old offset may now lie in the future, where it would cause skips.
    for (const { name, timing, busyUntil } of state.schedules.values())
      if (isCron(timing) && busyUntil > readAt) change(state, name, () => ({ busyUntil: readAt }));
  },
};

/** Call when a task of a schedule has ended, or has been retried manually. */
export function noteScheduledTask(state: FleetState, task: Task): void {
  indexRun(state, task);
  const { spec, status, endedAt } = task;
  const name = spec.tick?.schedule;
  if (name === undefined || !state.schedules.has(name)) return;
  if (status === 'cancelled' && state.schedules.get(name)?.lastTask === spec.id) endWait(state, name);
  const outcome = endedAt === null ? null : (status as EndStatus);
  change(state, name, ({ runs, lastTask, timing }) => {
    const updated = { runs: runs.map((run) => (run.task === spec.id ? { ...run, endedAt, outcome } : run)) };
    if (lastTask !== spec.id) return updated;
    if (endedAt === null) return { ...updated, openTask: spec.id };
    return { ...updated, openTask: null, busyUntil: timeFor(timing, state.serverClock, endedAt) };
  });
}

/** Call when a task has got a successor. Its run lasts until the latest successor ends. */
export function passRunOn(state: FleetState, from: TaskId, successor: Task): void {
  indexRun(state, successor);
  indexRun(state, present(state.tasks.get(from), 'task ', from));
  const { spec } = successor;
  const name = spec.tick?.schedule;
  if (name === undefined || !state.schedules.has(name)) return;
  change(state, name, ({ runs, lastTask }) => ({
    runs: runs.map((run) => (run.task === from ? { ...run, task: spec.id } : run)),
    ...(lastTask === from && { lastTask: spec.id, openTask: spec.id }),
  }));
}

function addRun(state: FleetState, name: string, id: TaskId): void {
  const task = present(state.tasks.get(id), 'task ', id);
  const { at: tickAt, isManual } = present(task.spec.tick, 'the tick of task ', id);
  const run = { tickAt, isManual, task: id, submittedAt: state.at, endedAt: null, outcome: null };
  change(state, name, ({ runs }) => ({
    lastTask: id,
    openTask: id,
    runs: [...runs.slice(1 - RECENT_MAX), run],
  }));
  // A task can fail in the decision that submits it.
  if (task.endedAt !== null) noteScheduledTask(state, task);
  else indexRun(state, task);
}

/** Skips that continue the latest series extend it, so that they do not displace the older ones. */
function skipsWith(
  { format }: FleetState,
  { skips, decidedUntil }: Schedule,
  added: SkippedTicks,
): SkippedTicks[] {
  const last = skips.at(-1);
  if (format < introducedIn.mergedSkips || last?.cause !== added.cause || last.lastAt !== decidedUntil)
    return [...skips.slice(1 - RECENT_MAX), added];
  return [...skips.slice(0, -1), { ...last, count: last.count + added.count, lastAt: added.lastAt }];
}

function endWait({ schedules }: FleetState, name: string): void {
  const schedule = schedules.get(name);
  if (schedule?.hasWaitingTick === true) schedules.set(name, omitted(schedule, ['hasWaitingTick']));
}

function change(
  { schedules }: FleetState,
  name: string,
  changesOf: (schedule: Schedule) => Partial<Schedule>,
): void {
  const schedule = present(schedules.get(name), 'schedule ', name);
  schedules.set(name, { ...schedule, ...changesOf(schedule) });
}
