/**
 * The indexed values of the tasks that have one type, version and set of fields, as columns. A scan of half a million rows reads a few
 * dense arrays, and takes milliseconds. Following each task to its values would miss the processor's cache several times.
 */
import type { StoredIndexValue, TaskIndex } from '../../../domain/base/task-index.ts';
import { testOf, type ResolvedWhere } from '../../../domain/tasks/where.ts';
import { Bitmap } from '../../../lib/bitmap.ts';
import { BlockMap } from '../../../lib/block-map.ts';

/** Equal texts share one string, so that a scan compares few distinct objects. A field with more texts gains little from that. */
const SHARED_TEXTS_MAX = 4_096;

interface Column {
  readonly values: StoredIndexValue[];
  readonly texts: Map<string, string>;
}

export class FieldTable {
  /** An index of one of its tasks, whose version and fields all have. */
  readonly sample: TaskIndex;
  /** The ordinals of its tasks. */
  readonly members = new Bitmap();
  /** By row. The rows are in no order. */
  readonly #ordinals: number[] = [];
  readonly #columns = new Map<string, Column>();
  readonly #rows = new BlockMap<number>();

  constructor(sample: TaskIndex) {
    this.sample = sample;
    for (const field in sample.values) this.#columns.set(field, { values: [], texts: new Map() });
  }

  add(ordinal: number, { values }: TaskIndex): void {
    this.members.set(ordinal);
    this.#rows.set(ordinal, this.#ordinals.push(ordinal) - 1);
    for (const [field, column] of this.#columns) column.values.push(shared(column, values[field] ?? null));
  }

  /** The last row takes its place. */
  remove(ordinal: number): void {
    const row = this.#rows.get(ordinal) as number;
    const last = this.#ordinals.pop() as number;
    this.members.clear(ordinal);
    if (last !== ordinal) this.#rows.set((this.#ordinals[row] = last), row);
    this.#rows.delete(ordinal);
    for (const { values } of this.#columns.values()) {
      const value = values.pop() as StoredIndexValue;
      if (last !== ordinal) values[row] = value;
    }
  }

  /** Sets the ordinals of the rows that meet the conditions, whose fields it must have. */
  select(conditions: ResolvedWhere['conditions'], found: Bitmap): void {
    const ordinals = this.#ordinals;
    const isOut = new Uint8Array(ordinals.length);
    for (const condition of conditions) {
      const [values, holds] = [this.#valuesOf(condition.field), testOf(condition)];
      for (let row = 0; row < isOut.length; row += 1)
        if (isOut[row] === 0 && !holds(values[row] as StoredIndexValue)) isOut[row] = 1;
    }
    for (let row = 0; row < isOut.length; row += 1) if (isOut[row] === 0) found.set(ordinals[row] as number);
  }

  /** Adds one to the count of this field's value for each of its tasks that is among `selected`. */
  count(field: string, selected: Bitmap, counts: Map<StoredIndexValue, number>): void {
    const [ordinals, values] = [this.#ordinals, this.#valuesOf(field)];
    for (let row = 0; row < values.length; row += 1) {
      const value = values[row] as StoredIndexValue;
      if (selected.has(ordinals[row] as number)) counts.set(value, (counts.get(value) ?? 0) + 1);
    }
  }

  #valuesOf(field: string): readonly StoredIndexValue[] {
    return this.#columns.get(field)?.values ?? [];
  }
}

function shared({ texts }: Column, value: StoredIndexValue): StoredIndexValue {
  if (typeof value !== 'string') return value;
  return texts.size < SHARED_TEXTS_MAX ? texts.getOrInsert(value, value) : (texts.get(value) ?? value);
}
