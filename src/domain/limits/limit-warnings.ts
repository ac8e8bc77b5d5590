/** What the caller who sets a limit may not have intended. */
import { rateText, ruleText, type LimitRule } from './limits-model.ts';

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
    dropped(`\`running\` (${ruleText({ running, rate: null })})`, 'to keep it, give all parts in one call');
  if (rate === null) return warnings;
  const part = `\`starts\` (${rateText(rate)})`;
  if (after.rate === null) dropped(part, 'to keep it, give all parts in one call');
  else if (after.rate.perMs !== rate.perMs || after.rate.counts !== rate.counts)
    dropped(`its earlier ${part}`, 'to have both rates, set one of them on a group or a capability');
  return warnings;
}
