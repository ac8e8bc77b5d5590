/** Which agent is asked for a seat of a panel. */
import type { Member } from '../../base/state.ts';

/**
 * The agents that have never failed the seat, or else the one whose failure is the oldest. Retired agents come last. `failedAs` has the
 * number of each agent's latest failure among those of the seat, and `turn` rotates equal candidates, so that replicas share the votes.
 */
export function rankForSeat(
  members: readonly Member[],
  failedAs: ReadonlyMap<string, number>,
  turn: number,
): Member[] {
  const rankOf = ({ id }: Member): number => failedAs.get(id) ?? 0;
  const best = Math.min(...members.map(rankOf));
  const equals = members.filter((each) => rankOf(each) === best);
  const start = turn % Math.max(1, equals.length);
  return [...equals.slice(start), ...equals.slice(0, start)].sort(
    (a, b) => Number(a.profile.retired === true) - Number(b.profile.retired === true),
  );
}
