/** The type of an exact value after it has been stored. It is apart from `stored.ts`, which pages import without the types of Node. */
import type { KeptWhole } from './kinds.ts';
import type { IsError, Method, MethodKey, Stored } from './stored.ts';

/**
 * What `T` becomes with `values: 'exact'`. Data stays as it is, with its dates, maps, sets, bytes, big integers and `undefined`. An instance
 * of another class has only its fields, or is what its `toJSON` returns. `Exact<T, true>` is for a type with the option `temporal`.
 */
export type Exact<T, KeepsTemporal = false> = unknown extends T
  ? T
  : T extends Data
    ? T
    : T extends void
      ? undefined
      : ExactObject<T, KeepsTemporal>;

interface TemporalValue {
  readonly [Symbol.toStringTag]: `Temporal.${string}`;
}

type Data = boolean | null | KeptWhole | readonly Data[] | { readonly [key: string]: Data };

type ExactObject<T, KeepsTemporal> =
  IsError<T> extends true
    ? T
    : T extends { toJSON(): infer Converted }
      ? [T, KeepsTemporal] extends [TemporalValue, true]
        ? T
        : Stored<Converted>
      : T extends readonly unknown[]
        ? ExactList<T, KeepsTemporal>
        : T extends Map<infer Key, infer Value>
          ? Map<Exact<Key, KeepsTemporal>, Exact<Value, KeepsTemporal>>
          : T extends ReadonlyMap<infer Key, infer Value>
            ? ReadonlyMap<Exact<Key, KeepsTemporal>, Exact<Value, KeepsTemporal>>
            : T extends Set<infer Item>
              ? Set<Exact<Item, KeepsTemporal>>
              : T extends ReadonlySet<infer Item>
                ? ReadonlySet<Exact<Item, KeepsTemporal>>
                : ExactFields<T, KeepsTemporal>;

type ExactList<T extends readonly unknown[], KeepsTemporal> = T[number][] extends T
  ? T extends unknown[]
    ? Exact<T[number], KeepsTemporal>[]
    : readonly Exact<T[number], KeepsTemporal>[]
  : [FieldKeys<T>] extends [never]
    ? { [Index in keyof T]: Exact<T[Index], KeepsTemporal> }
    : Exact<T[number], KeepsTemporal>[] & ExactFields<Pick<T, FieldKeys<T>>, KeepsTemporal>;

/** The names of the fields that an array has beside its items. */
type FieldKeys<T> = Exclude<keyof T, keyof unknown[] | `${number}`>;

type ExactFields<T, KeepsTemporal> = {
  [Key in keyof T as T[Key] extends Method ? MethodKey<T[Key], Key> : Key]: Exact<
    Required<T>[Key],
    KeepsTemporal
  >;
};
