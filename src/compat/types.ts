/** Types that are as wide as they were in 0.1.0, so that its programs compile. */
import type { EventPattern } from '../wire/views/event-kinds.ts';

/** Parsed JSON, which may be read without narrowing. */
export type UncheckedJson = ReturnType<typeof JSON.parse>;

/**
 * A literal must be a known pattern. Any other string is accepted, and checked at run time: only for a type that is not
 * a literal does `Record` have no required key.
 */
export type CheckedPattern<Kind extends string> = Kind extends EventPattern | '*.*' | '*.>'
  ? Kind
  : { readonly '>': true } extends Record<Kind, true>
    ? Kind
    : EventPattern;
