/**
 * The troubles that degrade the fleet once they last or grow. The leader's checks read the same detectors in `src/domain`, and report
 * the severe part of what those return.
 */
import { limitsInUse, orRaiseLimit } from '../../../domain/capacity/fullness.ts';
import { divergedText } from '../../../domain/divergence/diverged-problem.ts';
import { departureText } from '../../../domain/divergence/divergence-text.ts';
import { skipReasons } from '../../../domain/schedules/schedules-model.ts';
import { troubleOf } from '../../../domain/schedules/troubles.ts';
import { rootCauseOf } from '../../../domain/tasks/root-cause.ts';
import { truncated } from '../../../lib/cut-text.ts';
import { cronCalendar } from '../views/cron-calendar.ts';
import { DETAIL_MAX, type Occurrence, type WorkSight } from './finding.ts';

const NEAR_LIMIT_SHARE = 0.7;

export function divergedRuns({ state, diverged }: WorkSight): Occurrence[] {
  return Array.from(diverged.values(), ({ count, oldest: { id, type, since } }) => {
    const divergence = state.tasks.peek(id)?.durable?.divergence;
    return {
      subject: type,
      text: divergedText(count, [type]),
      ...(divergence && { detail: truncated(departureText(divergence), DETAIL_MAX) }),
      since,
      ...(count === 1 ? { id } : { filter: { type, diverged: 'true' } }),
    };
  });
}

export function troubledSchedules({ state, at }: WorkSight): Occurrence[] {
  return [...state.schedules.values()].flatMap((schedule) => {
    const { name } = schedule;
    const trouble = troubleOf(state, schedule, at, cronCalendar);
    if (trouble === null) return [];
    const found = (what: string): Occurrence => ({
      subject: name,
      id: name,
      text: `schedule \`${name}\` ${what}`,
      since: trouble.since,
    });
    if (trouble.kind === 'late') return found('missed its last run');
    if (trouble.kind !== 'failing') return { ...found('skipped a tick'), detail: skipReasons[trouble.cause] };
    const error = state.tasks.peek(trouble.task)?.error;
    return {
      ...found(trouble.runs === 1 ? 'failed' : `failed ${trouble.runs} times in a row`),
      ...(error && { detail: truncated(rootCauseOf(error).message, DETAIL_MAX) }),
    };
  });
}

export function nearLimits({ status, ledgerBytesMax }: WorkSight): Occurrence[] {
  return limitsInUse(status.capacity?.limits ?? [], NEAR_LIMIT_SHARE).map((limit) => ({
    subject: limit.setting,
    text: `the fleet is at ${Math.floor((100 * limit.used) / limit.max)} % of \`${limit.setting}\``,
    detail: orRaiseLimit('end open work', limit, ledgerBytesMax),
  }));
}
