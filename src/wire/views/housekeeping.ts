/** Identifies the ledger lines that are only the leader's housekeeping. A separate file, so the console need not load schemas. */
import type { LineView } from './history.ts';

/** A routine line without a subject, or a count of output. A pause has no subject either, but is not routine. */
export function isHousekeeping({ about, tone, kind }: Pick<LineView, 'about' | 'tone' | 'kind'>): boolean {
  return (about === null && tone === 'plain') || kind === 'attempt.wrote';
}
