/** The rules of schedules. */
import { of, type Mutant } from './mutant.ts';

const rule = 'schedules';
const ticks = 'src/domain/schedules/decide-ticks.ts';
const guards = (name: string) => of('simulation/schedules/schedule-guards', name);
const fleet = (name: string) => of('simulation/schedules/schedules', name);

export const schedules: readonly Mutant[] = [
  {
    rule,
    breaks: 'every missed tick runs',
    file: ticks,
    find: 'ticksFrom(calendar, timing, firstAt, now).lastAt',
    replace: 'firstAt',
    tests: fleet('a full fleet delays the tick, and the status says so'),
  },
  {
    rule,
    breaks: 'a tick that came while the last task was open runs when that ends',
    file: ticks,
    find: 'if (!schedule.overlap) skipUntil',
    replace: 'if (false) skipUntil',
    tests: fleet('ticks are skipped and counted in one event'),
  },
  {
    rule,
    breaks: 'a tick starts beside an open task that is not the last',
    file: 'src/domain/schedules/overlap.ts',
    find: '!overlap && state.openRuns.has(name)',
    replace: 'false',
    tests: guards('no tick starts beside an earlier task after %s'),
  },
  {
    rule,
    breaks: 'removing a schedule lifts its pause',
    file: 'src/domain/schedules/apply-schedule.ts',
    find: 'if (format < introducedIn.keptSchedulePauses) pauses.delete',
    replace: 'pauses.delete',
    tests: guards('a pause survives removing and recreating its schedule'),
  },
  {
    rule,
    breaks: 'lateMs ends a task that has started',
    file: 'src/domain/tasks/late-starts.ts',
    find: "return startedAt === null && (end === 'lost' || end === 'returned');",
    replace: 'return end !== null;',
    tests: guards('does not limit a delay, a retry, a manual run or a manual retry'),
  },
  {
    rule,
    breaks: 'cron uses the clock offset of an earlier term',
    file: 'src/domain/schedules/decide-clock.ts',
    find: 'serverClock?.term === term',
    replace: 'serverClock !== null',
    tests: fleet('a leader whose clock is off by %d ms does not move cron'),
  },
  {
    rule,
    breaks: 'a small step back of the clock repeats ticks',
    file: 'src/domain/schedules/decide-clock.ts',
    find: 'wentBackMs <= STEP_BACK_MS_MAX',
    replace: 'wentBackMs <= 0',
    tests: fleet('slightly, no tick runs twice'),
  },
  {
    rule,
    breaks: 'a resumed schedule catches up',
    file: 'src/domain/schedules/decide-schedules.ts',
    find: 'if (schedule.nextAt > from) return;',
    replace: 'if (from > 0) return;',
    tests: fleet('a paused schedule neither ticks nor catches up, and a manual run moves no tick'),
  },
  {
    rule,
    breaks: 'a new task restarts the interval',
    file: 'src/domain/schedules/decide-schedules.ts',
    find: 'keepsTiming ? known.nextAt',
    replace: 'false ? known.nextAt',
    tests: fleet('ten writers that set it ten times append nothing and move no tick'),
  },
  {
    rule,
    breaks: 'a local time that daylight saving skips never ticks',
    file: 'src/runtime/reads/views/cron-calendar.ts',
    find: '[occurrences[0] ?? jumpAt]',
    replace: 'occurrences.slice(0, 1)',
    tests: of('unit/schedules/cron-calendar', 'ticks are correct over the years in %s'),
  },
];
