/** The clock of a schedule, which also bounds when its tasks may start. */

export interface Cron {
  /** Five fields, separated by single spaces. A field of seconds may precede them. */
  readonly cron: string;
  readonly timezone: string;
}

export type Timing = Cron | { readonly everyMs: number };

/** The NATS server's clock, as a leader last recorded it. */
export interface ServerClock {
  /** Server time minus ledger time. */
  readonly offsetMs: number;
  /** The term in which it was read. Ledger time can jump between terms, so the offset holds only in this one. */
  readonly term: number;
  /** Server time at which it was read. */
  readonly readAt: number;
  /** Ledger time at which the clock last went back by more than a day, or null. */
  readonly wentBackAt: number | null;
  readonly wentBackMs: number;
}

export function isCron(timing: Timing): timing is Cron {
  return 'cron' in timing;
}

/** Converts a ledger time to the clock of a schedule with this timing. */
export function timeFor(timing: Timing, clock: ServerClock | null, ledgerAt: number): number {
  return isCron(timing) ? ledgerAt + (clock?.offsetMs ?? 0) : ledgerAt;
}
