/** How the events of schedules are applied, timed and checked. */
import type { Feature, TimerSource } from '../base/feature.ts';
import { applySchedule } from './apply-schedule.ts';
import { checkSchedules, checkTickTasks, scheduleHistory } from './check-schedules.ts';
import { decideTicks, tickDueAt } from './decide-ticks.ts';
import { SCHEDULE_PREFIX } from './schedule.ts';
import type { EventType } from '../base/events.ts';

const named = ({ id }: { readonly id: string }): string => id;
const paused = ({ id }: { readonly id: string }): string | null =>
  id.startsWith(SCHEDULE_PREFIX) ? id.slice(SCHEDULE_PREFIX.length) : null;

/** The events with which a run can diverge, be offered, fail a try, or go on. */
const divergenceEvents = new Set<EventType>([
  'task.suspended',
  'task.woken',
  'task.saved',
  'task.attemptFailed',
  'task.retried',
]);

const ticks: TimerSource = {
  name: 'schedule.tick',
  ids: ({ schedules }) => schedules.keys(),
  changedBy: {
    'schedule.set': named,
    'schedule.removed': named,
    'schedule.ticked': named,
    'schedule.triggered': named,
    'schedule.skipped': named,
    'schedule.deferred': named,
    'schedule.moved': named,
    'work.paused': paused,
    'work.resumed': paused,
    'clock.read': 'all',
  },
  changedByEnd: ({ schedules, tasks }, id) =>
    schedules.size === 0 ? null : (tasks.get(id)?.spec.tick?.schedule ?? null),
  changedByTask: ({ openRuns, tasks }, id, { type }) =>
    openRuns.size > 0 && divergenceEvents.has(type) ? (tasks.get(id)?.spec.tick?.schedule ?? null) : null,
  dueAt: (state, name) => {
    const schedule = state.schedules.get(name);
    return schedule === undefined ? null : tickDueAt(state, schedule);
  },
  fire: decideTicks,
  retryMs: 1_000,
};

export const schedulesFeature: Feature<'schedules'> = {
  apply: applySchedule,
  timers: [ticks],
  checkState: (state, check) => {
    checkSchedules(state, check);
    checkTickTasks(state, check);
  },
  checkChanges: checkSchedules,
  checkHistory: scheduleHistory,
};
