/**
 * The headers by which a client notices a restore. A request names the latest term that its client has seen. If the leader's term is
 * another one, the reply names that, and says where the client's term ends in the leader's ledger.
 */
import { lastEntryOf, type TermId, type TermStart } from '../../lib/term-starts.ts';

/** `<term>@<startedAt>`, and `0@0` at first. */
export const SEEN_TERM_HEADER = 'Conclave-Seen-Term';
/** `<the seen term> <the leader's term> <the last sequence of the seen term>`. The sequence is left out if it is unknown. */
export const TERM_CHANGE_HEADER = 'Conclave-Term-Change';

interface TermChange {
  /** The header of the request. */
  readonly from: string;
  readonly to: TermId;
  readonly lastEntry: number | null;
}

const termForm = /^(\d{1,15})@(\d{1,15})$/;

export function termText({ term, startedAt }: TermId): string {
  return `${term}@${startedAt}`;
}

/** The header of the reply, or null if it needs none. */
export function termChangeText(seenText: string | undefined, terms: readonly TermStart[]): string | null {
  const [seen, current] = [termIn(seenText), terms.at(-1)];
  if (seen === null || current === undefined) return null;
  const lastEntry = lastEntryOf(terms, seen);
  if (lastEntry === Infinity) return null;
  return `${termText(seen)} ${termText(current)}${lastEntry === null ? '' : ` ${lastEntry}`}`;
}

export function termChangeIn(text: string | undefined): TermChange | null {
  if (text === undefined) return null;
  const [from = '', current, last] = text.split(' ');
  const to = termIn(current);
  return to === null ? null : { from, to, lastEntry: last === undefined ? null : Number(last) };
}

function termIn(text: string | undefined): TermId | null {
  const match = text === undefined ? null : termForm.exec(text);
  return match === null ? null : { term: Number(match[1]), startedAt: Number(match[2]) };
}
