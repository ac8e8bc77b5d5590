/** Says which messages of which source some failed tasks keep. */
import { getOrMake } from '../../lib/get-or-make.ts';
import type { TaskSpec } from '../base/events.ts';
import type { TaskId } from '../base/ids.ts';
import { isSourceTask } from '../base/source.ts';
import type { FleetState } from '../base/state.ts';

interface RefusedRange {
  readonly source: string;
  count: number;
  /** The lowest and the highest of the sequences that are known. */
  first?: number;
  last?: number;
}

export function refusedAmong({ tasks }: FleetState, ids: readonly TaskId[]): RefusedRange[] {
  const ranges = new Map<string, RefusedRange>();
  for (const id of ids) {
    const spec = tasks.head(id)?.status === 'failed' ? tasks.peek(id)?.spec : undefined;
    if (spec?.source === undefined || isSourceTask(spec)) continue;
    const { source } = spec;
    const range = getOrMake(ranges, source, (): RefusedRange => ({ source, count: 0 }));
    range.count += 1;
    const sequence = sequenceOf(spec);
    if (Number.isNaN(sequence)) continue;
    range.first = Math.min(range.first ?? sequence, sequence);
    range.last = Math.max(range.last ?? sequence, sequence);
  }
  return [...ranges.values()];
}

/** A task that was stored in format 7 has its sequence only in its payload, which may have left memory. The result is then NaN. */
function sequenceOf({ target, payload }: TaskSpec): number {
  return Number(target ?? (typeof payload === 'string' ? /"sequence":(\d+)/.exec(payload)?.[1] : undefined));
}
