/** Lets a request that selects tasks wait for the scans of the cold ones. */
import type { Refusal } from '../../../domain/base/decision.ts';
import { ConclaveError, problemOf } from '../../../domain/base/errors.ts';
import type { Incoming } from '../../../ports.ts';
import type { Leader } from '../leader.ts';

/** Calls `goOn` at once if the query needs no scan or read. Refuses the request if the query fails. */
export function afterSearch<T>(
  leader: Leader,
  message: Incoming,
  query: () => T,
  goOn: (value: T) => void,
): void {
  leader.queries.cold.complete(query, (outcome) => {
    if (leader.phase === 'over') return;
    if ('value' in outcome) goOn(outcome.value);
    else leader.requestQueue.refuse(message, outcome.problem);
  });
}

/** For a decision, which cannot wait: the retryable refusal if the query would have to. */
export function searchNow<T>(query: () => T): { readonly kind: 'found'; readonly value: T } | Refusal {
  try {
    return { kind: 'found', value: query() };
  } catch (error) {
    if (!(error instanceof ConclaveError)) throw error;
    return { kind: 'refused', problem: problemOf(error) };
  }
}
