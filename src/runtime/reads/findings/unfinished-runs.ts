/** Finds cancelled runs that may have left a compensation undone. Each counts until it is finished, dismissed or dropped. */
import { counted } from '../../../lib/counted.ts';
import { truncated } from '../../../lib/cut-text.ts';
import { namesAndRest } from '../../../lib/name-list.ts';
import { DETAIL_MAX, type Occurrence, type WorkSight } from './finding.ts';

/** One finding for each type. There are none until the index is built. */
export function unfinishedRuns({ catalog }: WorkSight): Occurrence[] {
  if (!catalog.buildDetails()) return [];
  return Array.from(catalog.details.unfinished.needingAttention, ([type, ordinals]) => {
    const [first = 0] = ordinals;
    const { spec, endedAt, unfinished } = catalog.taskAt(first);
    const steps = unfinished?.steps ?? [];
    const detail = steps.length === 0 ? 'the cleanup has not ended' : `not run: ${namesAndRest(steps)}`;
    return {
      subject: type,
      text: `${counted(ordinals.size, 'cancelled run')} of \`${type}\` ${ordinals.size === 1 ? 'is' : 'are'} unfinished`,
      detail: truncated(detail, DETAIL_MAX),
      since: endedAt ?? 0,
      ...(ordinals.size === 1 ? { id: spec.id } : { filter: { type, unfinished: 'true' } }),
    };
  });
}
