/** Finds the runs whose compensation may have come before the work that it undoes. */
import { counted } from '../../../lib/counted.ts';
import { truncated } from '../../../lib/cut-text.ts';
import { DAY_MS } from '../../../lib/duration.ts';
import { namesAndRest } from '../../../lib/name-list.ts';
import { DETAIL_MAX, type Occurrence, type WorkSight } from './finding.ts';

/** One finding for each type. A run counts for a day. */
export function overtakenWork({ state, at: now }: WorkSight): Occurrence[] {
  const recent = [...state.overtakes.values()].filter(({ at }) => at > now - DAY_MS).reverse();
  return Array.from(
    Map.groupBy(recent, ({ taskType }) => taskType),
    ([type, runs]) => {
      const ids = runs.map(({ id }) => id);
      return {
        subject: type,
        names: ids,
        text: `${counted(runs.length, 'run')} of \`${type}\` continued after a failure while a step was still open`,
        detail: truncated(`the log names the steps: ${namesAndRest(ids)}`, DETAIL_MAX),
        since: runs.at(-1)?.at ?? now,
        ...(ids[0] !== undefined && { id: ids[0] }),
      };
    },
  );
}
