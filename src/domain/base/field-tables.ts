/** Copies that follow a table with one row for each field of a record. */

/** The fields whose rows have this value in this column. */
type FieldsWith<Table, Column extends keyof Table[keyof Table], Value> = {
  [Name in keyof Table]: Table[Name][Column] extends Value ? Name : never;
}[keyof Table];

/** In the order of the table. */
export function fieldsWith<Table extends object, Column extends keyof Table[keyof Table], const Value>(
  table: Table,
  column: Column,
  value: Value,
): FieldsWith<Table, Column, Value>[] {
  const names = Object.keys(table) as FieldsWith<Table, Column, Value>[];
  return names.filter((name) => table[name][column] === value);
}

/** Those of the fields that are not undefined, in the order of `names`. */
export function picked<T, Name extends keyof T>(source: T, names: readonly Name[]): Pick<T, Name> {
  const copy = {} as Pick<T, Name>;
  for (const name of names) if (source[name] !== undefined) copy[name] = source[name];
  return copy;
}

/** The other fields, in their own order. */
export function omitted<T, Name extends keyof T>(source: T, names: readonly Name[]): Omit<T, Name> {
  const copy = {} as T;
  for (const name in source) if (!names.includes(name as keyof T as Name)) copy[name] = source[name];
  return copy;
}

/** Where a snapshot may have a field. An `added` one is shared by the copies of a state and stored as JSON, so it is optional and immutable. */
export type Placing<Value> = undefined extends Value
  ? NonNullable<Value> extends ReadonlyMap<unknown, unknown> | ReadonlySet<unknown> | unknown[]
    ? never
    : 'column' | 'added'
  : 'column' | 'derived';

/** `derived`: the code of the copy computes the field. */
export type CopyRule = 'keep' | 'drop' | 'derived';

export function recordOf<Key extends string, Value>(
  keys: readonly Key[],
  valueOf: (key: Key) => Value,
): Record<Key, Value> {
  return Object.fromEntries(keys.map((key) => [key, valueOf(key)])) as Record<Key, Value>;
}
