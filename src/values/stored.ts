/** The type of a value after it has been stored. docs/reference/values.md lists the conversions. */

/** What `T` becomes in the ledger: a `Date` is a string, a `Set` a list, a `Map` an object, and `undefined` is null. An `Error` stays one. */
export type Stored<T> = unknown extends T
  ? T
  : T extends Json
    ? T
    : T extends void
      ? null
      : T extends bigint
        ? number
        : StoredObject<T>;

/** A type that is JSON already stays as it is, however it refers to itself. */
type Json = string | number | boolean | null | readonly Json[] | { readonly [key: string]: Json };

type StoredObject<T> = T extends ArrayBuffer | ArrayBufferView
  ? number[]
  : IsError<T> extends true
    ? StoredError<Omit<T, keyof Error>>
    : T extends { toJSON(): infer Converted }
      ? Stored<Converted>
      : T extends readonly unknown[]
        ? StoredList<T>
        : T extends ReadonlyMap<unknown, infer Value>
          ? { [key: string]: Stored<Value> }
          : T extends ReadonlySet<infer Item>
            ? Stored<Item>[]
            : StoredFields<T>;

/** Any object with a name and a message extends `Error`. */
export type IsError<T> = T extends Error ? ('stack' extends keyof T ? true : false) : false;

type StoredError<Own> = [keyof Own] extends [never] ? Error : Error & StoredFields<Own>;

/** The compiler expands a mapped tuple at once, but an array only on demand, which lets its items be recursive. */
type StoredList<T extends readonly unknown[]> = T[number][] extends T
  ? T extends unknown[]
    ? Stored<T[number]>[]
    : readonly Stored<T[number]>[]
  : { [Index in keyof T]: Stored<T[Index]> };

type StoredFields<T> = {
  [Key in keyof T as T[Key] extends Method ? MethodKey<T[Key], Key> : Key]: StoredField<Required<T>[Key]>;
};

export type Method = (...args: never[]) => unknown;

/** Methods are dropped. A field of type `any` also extends `Method`, and stays. */
export type MethodKey<Value, Key> = unknown extends Value ? Key : never;

/** A field that is undefined is left out, and so still reads as undefined. */
type StoredField<T> = unknown extends T ? T : T extends undefined ? undefined : Stored<T>;
