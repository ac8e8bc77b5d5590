/** The failures that need attention. A finding is one type and one cause, so that its count belongs to the error that it shows. */
import { ACTOR_SUFFIX } from '../../../domain/base/actor-tasks.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { rootCauseOf } from '../../../domain/tasks/root-cause.ts';
import { troubleOf } from '../../../domain/schedules/troubles.ts';
import { counted } from '../../../lib/counted.ts';
import { truncated } from '../../../lib/cut-text.ts';
import { DAY_MS } from '../../../lib/duration.ts';
import { DETAIL_MAX, type Occurrence, type WorkSight } from './finding.ts';
import { cronCalendar } from '../views/cron-calendar.ts';
import type { Failure } from '../failures/failure-index.ts';
import { rejectedCalls } from '../failures/rejected-calls.ts';

/** Of each type, this many of the largest causes and of the latest failures are counted. The page of failures has the rest. */
const CAUSES_MAX = 20;
/** The latest failures of a cause, by which it is ranked. */
const EXAMINED_MAX = 20;

/** What came of a failure, the gravest first. A parent that has failed too has a row of its own. */
const ranks = { withoutParent: 0, withFailedParent: 1, handled: 2 } as const;

/**
 * `handled` are the failures of children whose parents have not failed. Each type's largest cause comes first. Its newest comes
 * second, so that old failures do not hide those of a deployment. Among causes in the same place, the one that failed last leads.
 * A failure that is retried, or a day old, no longer counts. That of an actor is up to its machine.
 */
export function recentFailures({
  state,
  catalog,
  at,
  about,
}: Pick<WorkSight, 'state' | 'catalog' | 'at' | 'about'>): WorkSight['failures'] {
  const range = { since: at - DAY_MS };
  const groups = [...catalog.types].flatMap(([type, { failed }]) => {
    if (failed === 0 || type.endsWith(ACTOR_SUFFIX)) return [];
    const scope = catalog.failures.scope({ type });
    const causes = [...(scope?.causes(range, CAUSES_MAX) ?? [])].flatMap((cause) => {
      const timeline = scope?.groups.get(cause);
      const summary = timeline?.summary(range) ?? null;
      if (timeline === undefined || summary === null) return [];
      // The page of a task or type shows no schedule, and so needs the failure itself.
      if (about === undefined && summary.count <= shownBySchedule(state, summary.last, at)) return [];
      const rank = Math.min(...timeline.latest(range, EXAMINED_MAX).map((each) => rankOf(state, each)));
      return { ...summary, rank };
    });
    causes.sort((a, b) => b.count - a.count || b.last.ordinal - a.last.ordinal);
    const newest = causes.toSorted((a, b) => b.first.at - a.first.at)[0];
    const ordered = new Set([...causes.slice(0, 1), ...(newest ? [newest] : []), ...causes]);
    return Array.from(ordered, (each, place) => ({ ...each, place }));
  });
  groups.sort((a, b) => a.rank - b.rank || a.place - b.place || b.last.at - a.last.at);
  return {
    unhandled: groups.filter(({ rank }) => rank !== ranks.handled).map(findingOf),
    handled: groups.filter(({ rank }) => rank === ranks.handled).map(findingOf),
  };
}

/** The calls of the last day whose rejection no caller has seen, latest first. Their errors are only among the failures. */
export function unawaitedRejections({ state, at }: WorkSight): Occurrence[] {
  return rejectedCalls(state, { since: at - DAY_MS }, at)
    .calls.filter(({ unawaited }) => unawaited > 0)
    .sort((a, b) => b.lastAt - a.lastAt)
    .map(({ group: { cause, type, method }, unawaited, lastAt }) => ({
      subject: type,
      text: `\`${type}\` rejected ${counted(unawaited, 'call')} of \`${method}\` that nobody awaited`,
      since: lastAt,
      id: cause,
      filter: { type, since: '24h' },
    }));
}

function rankOf({ tasks }: FleetState, { task: { spec } }: Failure): number {
  if (spec.parent === undefined) return ranks.withoutParent;
  return tasks.head(spec.parent.id)?.status === 'failed' ? ranks.withFailedParent : ranks.handled;
}

/** The number of failed runs whose error the finding about this task's schedule shows. That of a streak shows none. */
function shownBySchedule(state: FleetState, { task }: Failure, at: number): number {
  const schedule = task.spec.tick && state.schedules.get(task.spec.tick.schedule);
  const trouble = schedule && troubleOf(state, schedule, at, cronCalendar);
  return trouble?.kind === 'failing' && !trouble.isStreak ? trouble.runs : 0;
}

function findingOf({ count, last }: { readonly count: number; readonly last: Failure }): Occurrence {
  const { id, type, options } = last.task.spec;
  const name = count === 1 ? options?.name : undefined;
  const which = name === undefined ? `${counted(count, 'task')} of \`${type}\`` : `\`${name}\``;
  const row = {
    subject: type,
    text: `${which} failed`,
    detail: truncated(rootCauseOf(last.error).message, DETAIL_MAX),
    since: last.at,
  };
  return count === 1
    ? { ...row, view: 'tasks', id }
    : { ...row, id: last.cause, filter: { type, since: '24h' } };
}
