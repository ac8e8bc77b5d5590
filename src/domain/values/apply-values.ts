/** Keeps the table of large values and its byte count. Nothing here reads the stream. */
import { assert, present } from '../../lib/assert.ts';
import { isLargeValue, type Reference } from './references.ts';
import type { KnownStream, Move, HeldValue, ValueEvents, ValueState } from './values-model.ts';

export function lengthOf(records: readonly Reference[]): number {
  return records.reduce((sum, { length }) => sum + length, 0);
}

/** Does nothing unless the value is large. A value that changes hands must get its new holder before it loses the old one. */
export function holdValue({ values }: ValueState, stored: unknown, holder: string): void {
  if (isLargeValue(stored)) present(values.get(stored.hash), 'value ', stored.hash).holders.add(holder);
}

/** Call when the holder has no further use of the value. */
export function releaseValue(state: ValueState, stored: unknown, holder: string): void {
  // A task's payload and result may be the same value.
  const value = isLargeValue(stored) ? state.values.get(stored.hash) : undefined;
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

export function applyLoss(state: ValueState, { kept }: ValueEvents['values.lost']): void {
  for (const value of state.values.values())
    if (kept === null || value.records.some(({ sequence }) => sequence < kept.first || sequence > kept.last))
      setRecords(state, value, []);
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

export function streamOf({ valueStream }: Pick<ValueState, 'valueStream'>): KnownStream {
  return present(valueStream, 'the value stream');
}

export function changeStream(state: ValueState, changes: Partial<KnownStream>): void {
  state.valueStream = { ...streamOf(state), ...changes };
}

/** The lowest sequence that a live value needs, or Infinity. */
export function lowestLive({ values }: Pick<ValueState, 'values'>): number {
  let lowest = Infinity;
  for (const { records } of values.values())
    for (const { sequence } of records) lowest = Math.min(lowest, sequence);
  return lowest;
}

function refer(state: ValueState, sequence: number): void {
  const { sealed, last } = streamOf(state);
  assert(sequence > sealed, 'a new reference points below the seal');
  if (sequence > last) changeStream(state, { last: sequence });
}

function setRecords(state: ValueState, value: HeldValue, records: readonly Reference[]): void {
  state.liveValueBytes += lengthOf(records) - lengthOf(value.records);
  value.records = records;
}
