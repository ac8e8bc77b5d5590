/** Ledger formats that this release writes. `format.ts` describes how a fleet moves between them. */

/** The format of a fleet that was never raised, and of an agent whose heartbeat names none. Format 1 is read, never written. */
export const FORMAT_BASE = 2;
export const FORMAT_LATEST = 4;
