/** What the caller who sets a limit may not have intended. */
import { counted } from '../../lib/counted.ts';
import { duration } from '../../lib/duration.ts';
import type { FleetState } from '../base/state.ts';
import { isExceededBy } from './limits.ts';
import { loweringFor } from './lowerings.ts';
import { costOf, scopesOf } from './scopes.ts';
import { rateText, ruleText, type FleetLimit, type LimitRule } from './limits-model.ts';

/** A call replaces the whole limit. A rate with another period or unit is not a new value of the earlier rate, so that one is dropped. */
export function warningsOfChange(name: string, before: LimitRule | undefined, after: LimitRule): string[] {
  if (before === undefined) return [];
  const warnings: string[] = [];
  const dropped = (part: string, advice: string): void => {
    warnings.push(
      `the limit ${name} no longer has ${part}, because a call replaces the whole limit; ${advice}`,
    );
  };
  const { running, rate } = before;
  if (running !== null && after.running === null)
    dropped(`\`running\` (${ruleText({ running, rate: null })})`, 'to keep it, pass all parts in one call');
  if (rate === null) return warnings;
  const part = `\`starts\` (${rateText(rate)})`;
  if (after.rate === null) dropped(part, 'to keep it, pass all parts in one call');
  else if (after.rate.perMs !== rate.perMs || after.rate.counts !== rate.counts)
    dropped(`its earlier ${part}`, 'to have both rates, set one of them on a group or a capability');
  return warnings;
}

/** Call after the limit has been set. Compressed tasks are not examined, since there may be millions. The same holds for them when they wake. */
export function warningsOfCosts(state: FleetState, name: string): string[] {
  const limit = state.limits.get(name) as FleetLimit;
  if (limit.rate === null) return [];
  const costly = state.tasks
    .uncompressed()
    .filter(
      ({ spec, endedAt }) => endedAt === null && isExceededBy(limit, spec) && scopesOf(spec).includes(name),
    );
  if (costly.length === 0) return [];
  const costMax = costly.reduce((most, { spec }) => Math.max(most, costOf(spec)), 0);
  const endsAt = costly.reduce(
    (last, task) => Math.max(last, loweringFor(state, limit, task)?.graceEndsAt ?? 0),
    0,
  );
  const effect =
    endsAt > state.at
      ? `fail unless it is raised or removed within ${duration(endsAt - state.at)} (limitGraceMs), those with a deadline sooner, and new ones fail at once`
      : 'fail';
  return [
    `the limit ${name} of ${rateText(limit.rate)} is below the cost of at least ${counted(costly.length, 'open task')} (up to ${costMax}); such tasks ${effect}; to ignore costs, set counts: 'tasks' on it`,
  ];
}
