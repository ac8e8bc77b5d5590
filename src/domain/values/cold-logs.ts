/**
 * The long logs of a cold row stay in their packs, so a recall neither reads nor writes them. The row has their references, and the state
 * only counts their bytes in each pack. Evicting those bytes needs no row: a reference into such a pack is ignored from then on.
 */
import { assert, present } from '../../lib/assert.ts';
import type { Task } from '../base/state.ts';
import type { Reference } from '../base/stored-value.ts';
import { isLog, logKinds, tailOf } from './logs.ts';
import { countParts, segmentsOf, streamBytesOf, type LogKind, type Segment } from './segments.ts';
import type { Pack, ValueState } from './values-model.ts';

type Part = Pick<Reference, 'sequence' | 'length'>;
type Packs = Pick<ValueState, 'packs'>;

/** Shorter segments are read into the row. `apply` depends on this, so a change needs a new ledger format. */
const INLINED_BYTES_MAX = 1_024;

/** The segments that stay in the stream when the task becomes a row: all those of its logs, or none. */
export function keptLogsOf(task: Task): readonly Segment[] {
  const segments = task.segments?.filter(isLog) ?? [];
  if (segments.length === 0 || streamBytesOf({ segments }) > INLINED_BYTES_MAX) return segments;
  return logKinds.some((kind) => hasHole(task, kind)) ? segments : [];
}

/** A tail cannot have a hole. */
function hasHole(task: Task, kind: LogKind): boolean {
  const segments = segmentsOf(task, kind);
  return segments.some(
    ({ first, count }, i) => first + count !== (segments[i + 1] ?? tailOf(task, kind)).first,
  );
}

/** The live bytes of the pack that belong to tasks in memory. */
export function bytesInMemoryOf(pack: Pack | undefined): number {
  return (pack?.liveBytes ?? 0) - (pack?.coldBytes ?? 0);
}

/** Whether a row can refer to this part. */
export function isKeptForRows({ packs }: Packs, { sequence }: Pick<Part, 'sequence'>): boolean {
  const pack = packs.get(sequence);
  return pack !== undefined && pack.isEvicted !== true;
}

/** Those segments of a row that have not been evicted. */
export function intactLogs(state: Packs, segments: readonly Segment[]): Segment[] {
  return segments.filter(({ parts }) => parts.every((part) => isKeptForRows(state, part)));
}

/** Call when a row takes over these live parts (1), or gives them back (-1). */
export function countColdParts({ packs }: Packs, parts: readonly Part[], sign: 1 | -1): void {
  for (const { sequence, length } of parts) {
    const { coldBytes: before = 0, ...pack } = present(packs.get(sequence), 'a pack');
    const coldBytes = before + sign * length;
    assert(pack.isEvicted !== true && coldBytes >= 0, 'the logs of cold rows are miscounted');
    packs.set(sequence, coldBytes === 0 ? pack : { ...pack, coldBytes });
  }
}

/** Returns the segments that the recalled task has. What is left of a segment in several packs becomes garbage. */
export function recallLogs(state: ValueState, segments: readonly Segment[]): Segment[] {
  const intact = intactLogs(state, segments);
  for (const segment of segments) {
    const parts = segment.parts.filter((part) => isKeptForRows(state, part));
    countColdParts(state, parts, -1);
    if (!intact.includes(segment)) countParts(state, parts, -1);
  }
  return intact;
}

/** All rows lose what they have in this pack. Tasks in memory lose nothing. */
export function evictColdLogs(state: ValueState, sequence: number): void {
  const found = state.packs.get(sequence);
  if (found?.coldBytes === undefined) return;
  const { coldBytes: length, ...pack } = found;
  state.packs.set(sequence, { ...pack, isEvicted: true });
  countParts(state, [{ sequence, length }], -1);
}
