/** The type of an exact value after it has been stored. It is apart from `stored.ts`, which pages import without the types of Node. */
import type { KeptWhole } from './kinds.ts';
import type { IsError, Method, MethodKey, Stored } from './stored.ts';

/**
 * What `T` becomes with `values: 'exact'`. Data stays as it is, with its dates, maps, sets, bytes, big integers and `undefined`. An instance
 * of another class has only its fields, or is what its `toJSON` returns.
 */
export type Exact<T> = unknown extends T
  ? T
  : T extends Data
    ? T
    : T extends void
      ? undefined
      : ExactObject<T>;

type Data = boolean | null | KeptWhole | readonly Data[] | { readonly [key: string]: Data };

type ExactObject<T> =
  IsError<T> extends true
    ? T
    : T extends { toJSON(): infer Converted }
      ? Stored<Converted>
      : T extends readonly unknown[]
        ? ExactList<T>
        : T extends Map<infer Key, infer Value>
          ? Map<Exact<Key>, Exact<Value>>
          : T extends ReadonlyMap<infer Key, infer Value>
            ? ReadonlyMap<Exact<Key>, Exact<Value>>
            : T extends Set<infer Item>
              ? Set<Exact<Item>>
              : T extends ReadonlySet<infer Item>
                ? ReadonlySet<Exact<Item>>
                : ExactFields<T>;

type ExactList<T extends readonly unknown[]> = T[number][] extends T
  ? T extends unknown[]
    ? Exact<T[number]>[]
    : readonly Exact<T[number]>[]
  : [FieldKeys<T>] extends [never]
    ? { [Index in keyof T]: Exact<T[Index]> }
    : Exact<T[number]>[] & ExactFields<Pick<T, FieldKeys<T>>>;

/** The names of the fields that an array has beside its items. */
type FieldKeys<T> = Exclude<keyof T, keyof unknown[] | `${number}`>;

type ExactFields<T> = {
  [Key in keyof T as T[Key] extends Method ? MethodKey<T[Key], Key> : Key]: Exact<Required<T>[Key]>;
};
