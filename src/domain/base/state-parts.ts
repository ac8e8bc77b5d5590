/** The fields that features add to the fleet's state. Each says how it starts, and how it is copied, saved and restored. */
import type { Column, RowCodec } from './rows.ts';

export interface StatePart<T> extends Column<T> {
  readonly initial: () => T;
  /** The copy must share nothing that `apply` changes in place. */
  readonly copy: (value: T) => T;
}

export const counter: StatePart<number> = {
  initial: () => 0,
  copy: (value) => value,
  write: (value) => value,
  read: (fields) => fields.count(),
};

/** A set of ids or names. Snapshots and copies keep its order. */
export function orderedSet<Id extends string>(): StatePart<Set<Id>> {
  return {
    initial: () => new Set(),
    copy: (ids) => new Set(ids),
    write: (ids) => [...ids],
    read: (fields) => new Set(fields.texts<Id>()),
  };
}

export interface RecordMapOptions<Key, T> {
  readonly keyOf: (record: T) => Key;
  readonly row: RowCodec<T>;
  /** `shared` if `apply` replaces a record instead of changing it. */
  readonly copy: 'shared' | ((record: T) => T);
}

/** Records by id or name. Snapshots and copies keep their order. */
export function recordMap<Key, T>({ keyOf, row, copy }: RecordMapOptions<Key, T>): StatePart<Map<Key, T>> {
  return {
    initial: () => new Map(),
    copy: (records) =>
      new Map(copy === 'shared' ? records : Array.from(records, ([key, each]) => [key, copy(each)])),
    write: (records) => Array.from(records.values(), (record) => row.write(record)),
    read: (fields) => new Map(fields.list(row.read).map((record) => [keyOf(record), record])),
  };
}
