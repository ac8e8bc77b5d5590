/**
 * A voter's error as an abstention whose reason has a prefix. Old formats stored errors so, and an agent that does not send `isError`
 * still reports them so. The current format stores them as `seat.failed`.
 */
import type { Ballot } from '../domain/base/proposal.ts';

const ERROR_PREFIX = 'error: ';

export function errorReason(message: string): string {
  return ERROR_PREFIX + message;
}

export function errorIn(reason: string | null): string {
  return reason?.startsWith(ERROR_PREFIX) === true ? reason.slice(ERROR_PREFIX.length) : (reason ?? '');
}

export function isErrorBallot({ decision, reason }: Pick<Ballot, 'decision' | 'reason'>): boolean {
  return decision === 'abstain' && reason?.startsWith(ERROR_PREFIX) === true;
}
