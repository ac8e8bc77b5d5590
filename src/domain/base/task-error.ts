/** An error as the ledger stores it. It is apart from `events.ts`, so that the models of features can use it. */

export interface ErrorCause {
  /** Never empty. */
  readonly message: string;
  /** Name of the error's class: `TypeError`. */
  readonly name?: string;
  readonly code?: string;
}

export interface TaskError extends ErrorCause {
  /** The chain of causes, nearest first. */
  readonly causes?: readonly ErrorCause[];
  /** Stack trace: one line per frame, innermost first. */
  readonly stack?: string;
}
