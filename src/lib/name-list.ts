/** Bounded lists of names in messages. */

/** How many names a message or a status lists by default. */
export const NAMES_MAX = 10;

/** Lists the first `max` names and counts the rest: `a, b and 3 more`. `total` includes any that are not in `names`. */
export function namesAndRest(names: readonly string[], total = names.length, max = NAMES_MAX): string {
  const shown = names.slice(0, max);
  return total > shown.length ? `${shown.join(', ')} and ${total - shown.length} more` : shown.join(', ');
}

/** Lists the first types with their counts, and counts the rest of `total`: `1,200 mail, 3 account, 40 of other types`. */
export function countsByType(
  types: readonly { readonly type: string; readonly count: number }[],
  total: number,
): string {
  const shown = types.slice(0, NAMES_MAX);
  const count = shown.reduce((rest, each) => rest - each.count, total);
  return [...shown, ...(count > 0 ? [{ type: 'of other types', count }] : [])]
    .map((each) => `${each.count.toLocaleString('en')} ${each.type}`)
    .join(', ');
}
