/** The policy of a step's tries: whether another follows a failed one, and when. */
import { errorText } from '../../../domain/base/error-text.ts';
import type { FailureClass } from '../../../domain/base/failure-class.ts';
import {
  FIRST_PAUSE_MS,
  isExhausted,
  PATIENT_PAUSE_MS_MAX,
  retriesAfterNext,
  withFailedTry,
} from '../../../domain/base/patience.ts';
import { defaultSettings } from '../../../domain/settings/settings.ts';
import { worstClassIn, type TryRecord } from '../../../domain/workflows/step-kinds.ts';
import { backoffMs } from '../../../lib/backoff.ts';
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { isAnswer, isOrWraps } from '../../../values/errors/answers.ts';
import { DoNotRetry } from '../../../values/errors/do-not-retry.ts';
import { isLibraryStep, mergedDefaults } from '../../options/step-defaults.ts';
import type { Journal } from '../journal/journal.ts';
import type { Finality, Operation } from '../journal/operation.ts';
import type { ErrorClass, StepDefaults, StepOptions } from '../steps.ts';
import { waitMs } from './options.ts';
import { taskErrorOf } from '../../../runtime/agent/attempts/task-error.ts';

/** JSON has no infinity. */
const RETRIES_LEFT_MAX = 99;

export type TryPause = Required<Pick<TryRecord, 'until'>> &
  Pick<TryRecord, 'retriesLeft' | 'isFixed' | 'isAsked'> & {
    /** The try does not count, so the next one has its number. Not stored. */
    readonly isExcused?: true;
  };

/** A step that gets no further try. Without a finality, an outer step or the task may run it again. */
interface LastTry {
  readonly finality: Finality | undefined;
}

interface ThrownTry {
  readonly journal: Journal;
  readonly operation: Operation;
  /** The step's own options, with the classes of its type among its `errors`. */
  readonly own: Omit<StepOptions, 'errors'> & { readonly errors: readonly ErrorClass[] };
  /** The `steps` of its type, if they are meant for this step. */
  readonly defaults: StepDefaults | undefined;
  readonly error: unknown;
  readonly failureClass: FailureClass;
  readonly number: number;
  /** If the try has come early: the pause that it has interrupted. */
  readonly interrupted: TryPause | undefined;
}

/** A record without `since` does not say whether its pause was asked for. */
export function mayEndEarly({ tryCount }: Operation, { isFixed }: TryPause): boolean {
  return isFixed !== true && tryCount?.since !== undefined;
}

/** Gives the operation the count of its saved tries. Returns the pause that follows them, and whether a try comes before its end. */
export function resumeTries(
  attempt: WorkflowAttempt,
  operation: Operation,
): { readonly pause?: TryPause; readonly isEarly?: boolean } {
  const { value, journal } = operation.saved ?? {};
  const { until, retriesLeft = 0, isFixed, isAsked, since, uncounted, invalid } = value as TryRecord;
  operation.tryCount = { since, uncounted, invalid };
  operation.worstClass = worstClassIn(value, journal?.tries);
  const pause =
    until === undefined
      ? undefined
      : { until, retriesLeft, ...(isFixed && { isFixed }), ...(isAsked && { isAsked }) };
  const isEarly =
    pause !== undefined &&
    attempt.retry !== undefined &&
    pause.until > attempt.now() &&
    mayEndEarly(operation, pause);
  if (attempt.retry === 'manual') operation.tryCount = { uncounted: journal?.tries };
  return pause === undefined ? {} : { pause, isEarly };
}

/** Counts the try, and decides what follows it. Throws what `retryAfter` throws. */
export function afterFailure(failed: ThrownTry): TryPause | LastTry {
  const { journal, operation, own, defaults, error, failureClass, number, interrupted } = failed;
  const { attempt, failures } = journal;
  const now = attempt.now();
  const options = defaults === undefined ? own : mergedDefaults(defaults, own);
  const { retries, backoff } = options;
  const isOfLibrary = isLibraryStep(own);
  const last = (finality: Finality | undefined): LastTry => ({
    finality: isOfLibrary ? undefined : finality,
  });
  const isForbidden = isOfLibrary ? error instanceof DoNotRetry : isOrWraps(error, [DoNotRetry]);
  if (isForbidden || failures.blame(error)?.isStored === true) return last('answer');
  const inner = failures.finalityOf(error);
  const isAnswered = !isOfLibrary && (inner === 'answer' || isAnswer(error, own.errors));
  // Only the step's own `retryAfter` knows better than `errors`.
  const asked = (isAnswered ? own : options).retryAfter?.(error);
  if (asked !== undefined && asked !== false)
    return { until: now + waitMs(asked, 'result of retryAfter'), isFixed: true, isAsked: true };
  if (asked === false || isAnswered) return last('answer');
  if (attempt.isLeaving) return afterFailureWhileLeaving(failed);
  const isPatient = defaults !== undefined && retries === undefined;
  if (isPatient && inner === 'counted') return last(inner);
  const { since = now, uncounted = 0, invalid } = operation.tryCount ?? {};
  if (interrupted !== undefined && attempt.retry === 'now') {
    operation.tryCount = { since, uncounted: uncounted + 1, invalid };
    return interrupted;
  }
  const tries = number - uncounted;
  const count = retries ?? 0;
  const isInvalid = isPatient && failureClass === 'invalidRequest';
  const used = withFailedTry({ tries: tries - 1, since, invalid }, now, isInvalid);
  if (isPatient && isExhausted(used, now)) return last('exhausted');
  if (!isPatient && tries > count) return last((defaults ?? retries) === undefined ? inner : 'counted');
  operation.tryCount = { ...operation.tryCount, since, invalid: used.invalid };
  const { firstMs: baseMs = defaults === undefined ? defaultSettings.retryBackoffMs : FIRST_PAUSE_MS } =
    backoff ?? {};
  const { maxMs = Math.max(baseMs, isPatient ? PATIENT_PAUSE_MS_MAX : defaultSettings.retryBackoffMsMax) } =
    backoff ?? {};
  const until =
    now + backoffMs({ failures: used.invalid ?? tries, baseMs, maxMs, randomness: attempt.randomness() });
  const retriesLeft = isPatient ? retriesAfterNext(used, until) : Math.min(count - tries, RETRIES_LEFT_MAX);
  if (!isOfLibrary) {
    attempt.logFailedTry({
      step: operation.name,
      error: errorText(taskErrorOf(error)),
      isFirst: tries === 1,
      isPatient,
      nextTryAt: until,
    });
  }
  return { until, retriesLeft, ...((backoff !== undefined || isOfLibrary) && { isFixed: true }) };
}

/** The next try is left to another agent, except in an inner step, which cannot end its attempt. */
function afterFailureWhileLeaving({ journal: { attempt }, operation }: ThrownTry): TryPause {
  return { until: attempt.now() + (operation.scope === null ? 0 : FIRST_PAUSE_MS), isExcused: true };
}
