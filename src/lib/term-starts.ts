/**
 * Tells whether a ledger still has what a process has seen. A ledger that was restored from a backup uses terms and sequences a second
 * time, but its terms begin at other times. So a term's number and start identify it, however the ledger was restored, and however far
 * it has grown since.
 */

export interface TermId {
  readonly term: number;
  /** The ledger time of the term's first entry. */
  readonly startedAt: number;
}

export interface TermStart extends TermId {
  /** The sequence of the term's first entry. */
  readonly sequence: number;
}

export interface SeenEntry extends TermId {
  /** The sequence of any committed entry of the term. */
  readonly sequence: number;
}

/**
 * The last sequence of a term in the ledger whose latest terms are given, oldest first. It is 0 if that ledger never had the term, and
 * Infinity if the term has not ended. It is null if the list does not tell.
 */
export function lastEntryOf(terms: readonly TermStart[], { term, startedAt }: TermId): number | null {
  const index = terms.findLastIndex((each) => each.term <= term);
  const found = terms[index];
  if (found === undefined) return null;
  // The list may be that of a deposed leader. But ledger time never decreases, so no later term of its ledger can have begun earlier.
  if (found.term < term) return found.startedAt > startedAt ? 0 : null;
  return found.startedAt === startedAt ? (terms[index + 1]?.sequence ?? Infinity) - 1 : 0;
}

/** Whether the terms prove that their ledger lacks the entry. */
export function lacksEntry(terms: readonly TermStart[], seen: SeenEntry): boolean {
  return (lastEntryOf(terms, seen) ?? Infinity) < seen.sequence;
}

/** The terms without their other fields, for a message. */
export function startsOf(terms: readonly TermStart[]): TermStart[] {
  return terms.map(({ term, sequence, startedAt }) => ({ term, sequence, startedAt }));
}
