/** Records the copies that compaction has made of blocks and index records. */
import { present } from '../../lib/assert.ts';
import type { DecisionContext } from '../base/decision.ts';
import { bytesInEntry } from '../base/sizes.ts';
import type { FleetState } from '../base/state.ts';
import type { Reference } from '../base/stored-value.ts';
import { refer } from '../values/apply-values.ts';
import type { ArchiveMove } from './archive-model.ts';

/** A copy is garbage if its original has been dropped or rewritten meanwhile. */
export function decideArchiveMoves(context: DecisionContext, copies: readonly ArchiveMove[]): void {
  const { state } = context;
  const sealed = state.valueStream?.sealed ?? Infinity;
  const moves = copies.filter(
    ({ table, id, from, to }) => state[table].get(id)?.record.sequence === from && to > sealed,
  );
  if (moves.length === 0) return;
  context.mayBreak?.(moves.length * bytesInEntry.reference);
  context.emit({ type: 'archive.moved', moves });
}

export function applyArchiveMove(state: FleetState, { table, id, to }: ArchiveMove): void {
  const descriptors: Map<number, { readonly record: Reference }> = state[table];
  const before = present(descriptors.get(id), 'a moved record of the archive');
  refer(state, to);
  descriptors.set(id, { ...before, record: { ...before.record, sequence: to } });
}
