/** Keeps the table of large values and its byte count. Nothing here reads the stream. */
import { assert, present } from '../../lib/assert.ts';
import type { KnownStream, Move, HeldValue, SequenceRange, ValueEvents, ValueState } from './values-model.ts';
import { taskBytes } from '../base/bytes.ts';
import { addGrowth } from '../base/ended-tasks.ts';
import type { TaskId } from '../base/ids.ts';
import type { FleetState } from '../base/state.ts';
import { largeValueNeededBy, type NoValue, type Reference, type StoredValue } from '../base/stored-value.ts';
import { evictColdLogs } from './cold-logs.ts';
import { countParts } from './segments.ts';

export function lengthOf(records: readonly Reference[]): number {
  return records.reduce((sum, { length }) => sum + length, 0);
}

/** Does nothing unless it needs a large value. A value that changes hands must get its new holder before it loses the old one. */
export function holdValue({ values }: ValueState, stored: StoredValue | NoValue, holder: string): void {
  const large = largeValueNeededBy(stored);
  if (large !== undefined) present(values.get(large.hash), 'value ', large.hash).holders.add(holder);
}

/** Call when the holder has no further use of the value. */
export function releaseValue(state: ValueState, stored: StoredValue | NoValue, holder: string): void {
  const large = largeValueNeededBy(stored);
  // A task's payload and result may be the same value.
  const value = large === undefined ? undefined : state.values.get(large.hash);
  if (value?.holders.delete(holder) !== true || value.holders.size > 0) return;
  setRecords(state, value, []);
  state.values.delete(value.hash);
}

export function applyStored(state: ValueState, { hash, bytes, records }: ValueEvents['value.stored']): void {
  const value = state.values.get(hash) ?? { hash, bytes, records: [], holders: new Set<string>() };
  state.values.set(hash, value);
  for (const { sequence } of records) refer(state, sequence);
  setRecords(state, value, records);
}

export function applyMove(state: ValueState, { hash, index, from, to }: Move): void {
  const value = present(state.values.get(hash), 'value ', hash);
  assert(value.records[index]?.sequence === from, 'a record is moved from where it is not');
  refer(state, to);
  value.records = value.records.map((each, i) => (i === index ? { ...each, sequence: to, offset: 0 } : each));
}

/** Whether the stream lacks any of these. `kept` is what it has. */
export function lacksAny(
  kept: SequenceRange | null,
  records: readonly Pick<Reference, 'sequence'>[],
): boolean {
  return records.some(({ sequence }) => kept === null || sequence < kept.first || sequence > kept.last);
}

export function applyLoss(state: FleetState, { kept }: ValueEvents['values.lost']): void {
  for (const value of state.values.values()) if (lacksAny(kept, value.records)) setRecords(state, value, []);
  for (const pack of state.packs.values()) if (lacksAny(kept, [pack])) evictColdLogs(state, pack.sequence);
  if (lacksAny(kept, [...state.packs.values()]))
    for (const task of state.tasks.values())
      if (task.segments?.some(({ parts }) => lacksAny(kept, parts)) === true)
        loseSegments(state, task.spec.id, (parts) => lacksAny(kept, parts));
  if (kept === null) {
    state.valueStream = null;
    return;
  }
  // The stream will use the lost sequences again, and no earlier release may cover them.
  const { last } = kept;
  const { sealed, released, releases } = streamOf(state);
  changeStream(state, {
    last,
    sealed: Math.min(sealed, last),
    released: Math.min(released, last),
    releases: releases.map(({ upTo, at }) => ({ upTo: Math.min(upTo, last), at })),
  });
}

export function applyGivenUp(state: FleetState, { needs }: ValueEvents['values.givenUp']): void {
  for (const need of needs) {
    const { sequence, offset } = need.part;
    if ('value' in need) setRecords(state, present(state.values.get(need.value), 'value ', need.value), []);
    else if ('pack' in need) evictColdLogs(state, need.pack);
    else
      loseSegments(state, need.task, (parts) =>
        parts.some((each) => each.sequence === sequence && each.offset === offset),
      );
  }
}

function loseSegments(state: FleetState, id: TaskId, isLost: (parts: readonly Reference[]) => boolean): void {
  const own = present(state.tasks.get(id), 'task ', id);
  const before = taskBytes(own);
  own.segments = (own.segments ?? []).map((segment) => {
    if (!isLost(segment.parts)) return segment;
    countParts(state, segment.parts, -1);
    return { ...segment, parts: [] };
  });
  addGrowth(state, own, taskBytes(own) - before);
  // No decision holds a task, and all of them at once might not fit into memory.
  state.tasks.compress();
}

export function streamOf({ valueStream }: Pick<ValueState, 'valueStream'>): KnownStream {
  return present(valueStream, 'the value stream');
}

export function changeStream(state: ValueState, changes: Partial<KnownStream>): void {
  state.valueStream = { ...streamOf(state), ...changes };
}

/** The lowest sequence that a live record has, or Infinity. */
export function lowestLive({ values, packs, blocks, indexRecords }: FleetState): number {
  let lowest = Infinity;
  for (const sequence of packs.keys()) lowest = Math.min(lowest, sequence);
  for (const { records } of values.values())
    for (const { sequence } of records) lowest = Math.min(lowest, sequence);
  for (const table of [blocks, indexRecords])
    for (const { record } of table.values()) lowest = Math.min(lowest, record.sequence);
  return lowest;
}

/** Call for each new reference. */
export function refer(state: ValueState, sequence: number): void {
  const { sealed, last } = streamOf(state);
  assert(sequence > sealed, 'a new reference points below the seal');
  if (sequence > last) changeStream(state, { last: sequence });
}

function setRecords(state: ValueState, value: HeldValue, records: readonly Reference[]): void {
  state.liveValueBytes += lengthOf(records) - lengthOf(value.records);
  value.records = records;
}
