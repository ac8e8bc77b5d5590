/** The end of an actor's call, in a report and in the ledger. `src/domain/calls` counts them. */
import type { TaskError } from './task-error.ts';

/** The lengths to which an agent cuts the texts of a rejection. It keeps only the innermost of the causes. */
export const rejectionBounds = { message: 300, word: 100, stack: 600 } as const;

/** Stands for every name that is not a method, since callers can send any number of those. */
export const UNKNOWN_METHOD = '(unknown)';

/** A call whose end the same changes store, as its agent reports it. */
export interface ReportedCall {
  /** Number of its message. */
  readonly number: number;
  /** The time that it took in this attempt. Old records may lack it. */
  readonly tookMs?: number;
  /** The first recorded step or wait that its last run did not reach. The leader reports it, and does not store it. */
  readonly omitted?: string;
  /** Why it was rejected. */
  readonly error?: TaskError;
  /** The actor has no method of its name. */
  readonly isUnknown?: true;
}

/**
 * The leader adds the time of earlier attempts to `tookMs`. It also adds the id of a rejection's group, so that replay does not depend on
 * how a release compares errors.
 */
export interface LoggedCall extends ReportedCall {
  readonly cause?: string;
}
