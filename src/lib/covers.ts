/**
 * Write `true satisfies Covers<T, 'a' | 'b'>` beside code that handles the fields of `T` one by one. It stops compiling when `T` gains a
 * field, also an optional one, and the error names that field.
 */
export type Covers<T, Handled extends keyof T> = keyof T extends Handled
  ? true
  : { readonly unhandledField: Exclude<keyof T, Handled> };
