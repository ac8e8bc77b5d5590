/** The error of a call that was refused or never answered, which says whether a write may have taken effect. */
import {
  ConclaveError,
  errorKinds,
  errorOf,
  namingFleet,
  inDoubt,
  notApplied,
  type Problem,
} from '../../domain/base/errors.ts';
import type { Answered } from '../../runtime/messaging/answered.ts';
import { isRead, subjectOf, type OperationName } from '../../wire/operations.ts';

type Unanswered = Exclude<Answered<unknown>, { readonly kind: 'answer' }>;

interface Call {
  readonly operation: OperationName;
  /** Number of tries that may have taken effect without a reply. */
  readonly triesInDoubt: number;
}

export function mayPass({ code, isLasting }: Problem): boolean {
  return errorKinds[code].isRetryable && isLasting !== true;
}

/** The error says whether an unanswered write may have taken effect. */
export function withFate(why: Problem, { operation, triesInDoubt }: Call): ConclaveError {
  if (isRead(operation)) return errorOf(why);
  return triesInDoubt > 0 ? inDoubt(why) : notApplied(why);
}

export function failure(outcome: Unanswered, call: Call, fleet: string, fault: string | null): ConclaveError {
  const { operation } = call;
  switch (outcome.kind) {
    case 'refused': {
      const { code, message } = outcome.problem;
      // A permission may have been withdrawn after an earlier try.
      if (code === 'FORBIDDEN' && call.triesInDoubt > 0) return withFate(outcome.problem, call);
      // A retryable refusal does not reveal whether an earlier try took effect, so a write in doubt reports `TIMEOUT`.
      if (call.triesInDoubt === 0 || isRead(operation) || !mayPass(outcome.problem))
        return errorOf(namingFleet(outcome.problem, fleet));
      return withFate({ code: 'TIMEOUT', message }, call);
    }
    case 'noResponders': {
      // Standbys also answer `trigger`, so no responders means no electable agent.
      if (operation === 'trigger') {
        const message = `fleet ${fleet} has no electable agent: ${fault ?? 'start one'}`;
        return new ConclaveError('NOBODY_ELECTABLE', message);
      }
      const why = fault ?? 'is an electable agent running? If one has exited, its log says why';
      return withFate({ code: 'NO_LEADER', message: `fleet ${fleet} has no leader: ${why}` }, call);
    }
    case 'offline':
      return withFate({ code: 'NO_NATS', message: 'the connection to NATS is down' }, call);
    case 'unusable': {
      const message = `the reply to ${subjectOf(operation)} from fleet ${fleet} is not from a compatible leader: ${outcome.why.message}`;
      return new ConclaveError('TIMEOUT', message);
    }
    case 'timeout': {
      const why = fault === null ? '' : `, since ${fault}`;
      const message = `timed out waiting for a reply to ${subjectOf(operation)} from fleet ${fleet}${why}`;
      return withFate({ code: 'TIMEOUT', message }, call);
    }
  }
}
