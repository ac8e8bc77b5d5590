/** Finds failed runs that keep their undos, and so may hold what their steps have taken. Each counts until it is retried or cancelled. */
import { counted } from '../../../lib/counted.ts';
import type { Occurrence, WorkSight } from './finding.ts';

/** One finding for each type. There are none until the index is built. */
export function pendingUndos({ catalog }: WorkSight): Occurrence[] {
  if (!catalog.buildDetails()) return [];
  return Array.from(catalog.details.pendingUndos.byType, ([type, ordinals]) => {
    const [first = 0] = ordinals;
    const { spec, endedAt } = catalog.taskAt(first);
    return {
      subject: type,
      text: `${counted(ordinals.size, 'failed run')} of \`${type}\` ${ordinals.size === 1 ? 'has' : 'have'} not been undone`,
      detail: 'a retry continues the run or its undos, and a cancellation undoes it',
      since: endedAt ?? 0,
      ...(ordinals.size === 1 ? { id: spec.id } : { filter: { type, status: 'failed' } }),
    };
  });
}
