/** The problems of schedules that the fleet's status reports. */
import { assertNever } from '../../lib/assert.ts';
import { duration } from '../../lib/duration.ts';
import { commandText, nameList, type WorkFinding } from '../base/work-problems.ts';
import type { FleetState } from '../base/state.ts';
import type { Calendar } from './calendar.ts';
import { tickDueAt } from './decide-ticks.ts';
import { troubleOf, type ScheduleTrouble } from './troubles.ts';

/** How long the status reports that the clock went back. */
const REPORTED_MS = 86_400_000;
/** A tick that has been due for this long is reported. */
const OVERDUE_MS = 60_000;

/** `at` is the current ledger time. */
export function clockProblem(
  fleet: string,
  { serverClock, schedules }: FleetState,
  at: number,
): WorkFinding | null {
  const { wentBackAt = null, wentBackMs = 0 } = serverClock ?? {};
  if (wentBackAt === null || at - wentBackAt >= REPORTED_MS || schedules.size === 0) return null;
  return {
    subject: 'schedules',
    count: 1,
    text: `the NATS server's clock went back by ${duration(wentBackMs)}; cron schedules continue from the new time, so a tick time may come again`,
    remedy: `check that clock, and the next ticks in ${commandText(fleet, 'schedules')}; this notice ends after a day`,
  };
}

export function overdueSchedules(state: FleetState, at: number): WorkFinding | null {
  if (state.hold !== null) return null;
  // Ticks that were missed before this term are about to be decided.
  if (at - state.leaderSince < OVERDUE_MS) return null;
  const names = [...state.schedules.values()]
    .filter((schedule) => (tickDueAt(state, schedule) ?? Infinity) <= at - OVERDUE_MS)
    .map(({ name }) => name);
  const [subject] = names;
  if (subject === undefined) return null;
  return {
    subject,
    names,
    count: names.length,
    text: `these schedules cannot submit their task: ${nameList(names)}`,
    remedy:
      "free some capacity if the fleet is at tasksMax, keptBytesMax or proposalsOpenMax; otherwise update the leader's Node.js, which may not know the time zone",
  };
}

/** At most one problem for the schedules whose runs keep failing, and one for those whose ticks keep being skipped. */
export function scheduleStreakProblems(
  fleet: string,
  state: FleetState,
  at: number,
  calendar: Calendar,
): Record<'failing' | 'skipping', WorkFinding | null> {
  const found = [...state.schedules.values()].flatMap((schedule) => {
    const streak = troubleOf(state, schedule, at, calendar);
    return streak?.isStreak === true ? [{ name: schedule.name, streak }] : [];
  });
  const findingOf = ([first, ...rest]: typeof found): WorkFinding | null => {
    if (first === undefined) return null;
    const { text, remedy } = streakText(fleet, first.name, first.streak, at);
    const names = rest.map(({ name }) => name);
    const others = rest.length === 0 ? '' : `; likewise ${nameList(names)}`;
    return { subject: first.name, names, count: rest.length + 1, text: text + others, remedy };
  };
  return {
    failing: findingOf(found.filter(({ streak }) => streak.kind === 'failing')),
    skipping: findingOf(found.filter(({ streak }) => streak.kind !== 'failing')),
  };
}

function streakText(
  fleet: string,
  name: string,
  streak: Exclude<ScheduleTrouble, { readonly kind: 'skipped' }>,
  at: number,
): Pick<WorkFinding, 'text' | 'remedy'> {
  const run = commandText(fleet, `run-schedule ${name}`);
  switch (streak.kind) {
    case 'failing':
      return {
        text: `the last ${streak.runs} runs of schedule \`${name}\` failed`,
        remedy: `remove the cause, which ${commandText(fleet, `failures --schedule ${name}`)} shows, and try it with ${run}`,
      };
    case 'blocked':
      return {
        text: `schedule \`${name}\` skips its ticks, because task ${streak.task} has been open for ${duration(at - streak.since)}`,
        remedy: `let that task end, or cancel it; ${commandText(fleet, `explain ${streak.task}`)} says what it waits for`,
      };
    case 'late':
      return {
        text: `schedule \`${name}\` skipped its last ${streak.ticks} ticks, which were later than lateMs allows`,
        remedy: `wait for its next tick, or run it now with ${run}`,
      };
    default:
      return assertNever(streak);
  }
}
