/** The error with which a handler asks to run its task again later. */
import { invalidField } from '../../../domain/base/errors.ts';
import { YEAR_MS, fullDuration } from '../../../lib/duration.ts';
import type { Deferral } from '../../../domain/reports/retry-later.ts';
import { PAUSE_NAME_LENGTH_MAX } from '../../../wire/messages/work.ts';
import { checkNames } from '../../../wire/validation/unknown-name.ts';
import { recogniseAcrossCopies } from '../../../lib/across-copies.ts';

export interface RetryLaterOptions {
  /** Time until the next attempt, at most a year. A negative time means now. */
  readonly afterMs: number;
  /**
   * Work to pause for the same time, so that other tasks do not run into the same obstacle: the task's own `type:NAME`, its group, or
   * `capability:NAME` for a capability that it requires. Default none.
   */
  readonly pause?: string | undefined;
  /** The reason, shown with the attempt and the pause. Default: `retry in 30 s`, for example. */
  readonly message?: string | undefined;
}

/** Throw this from a handler to run the task again after `afterMs`, without using a retry. The constructor throws `INVALID`. */
export class RetryLater extends Error {
  static {
    recogniseAcrossCopies(this, 'RetryLater');
  }

  override readonly name = 'RetryLater';
  /** Time until the next attempt, rounded and at least 0. */
  readonly afterMs: number;
  /** The work to pause for that time, if any. */
  readonly pause: string | undefined;

  constructor(options: RetryLaterOptions) {
    checkNames<RetryLaterOptions>(options, { afterMs: true, pause: true, message: true });
    const { afterMs, pause, message } = options;
    if (!Number.isFinite(afterMs) || afterMs > YEAR_MS)
      throw invalidField('afterMs', `must be a number of milliseconds up to a year, not ${String(afterMs)}`);
    if (pause !== undefined && (typeof pause !== 'string' || pause.length > PAUSE_NAME_LENGTH_MAX))
      throw invalidField('pause', 'must be the name of a pause, like type:ask');
    super(message ?? `retry in ${fullDuration(afterMs)}`);
    this.afterMs = Math.max(0, Math.round(afterMs));
    this.pause = pause;
  }
}

/** A field, so that a stored copy of the error has it too. */
const STEP_FAILURE = 'isStepFailure';

/** The error of a step that cannot run again. A `RetryLater` becomes a copy that defers nothing, wherever it is thrown. */
export function withoutDeferral(thrown: unknown): unknown {
  const deferral = deferralOf(thrown);
  if (deferral === null) return thrown;
  const { message, stack } = thrown as RetryLater;
  return Object.assign(new RetryLater({ ...deferral, message }), thrown, { stack, [STEP_FAILURE]: true });
}

/** What a handler asked for by throwing this value, or null if it is not a `RetryLater`. */
export function deferralOf(thrown: unknown): Deferral | null {
  try {
    if (!(thrown instanceof RetryLater) || STEP_FAILURE in thrown) return null;
    const { afterMs, pause } = thrown;
    return pause === undefined ? { afterMs } : { afterMs, pause };
  } catch {
    // `instanceof` throws on a revoked proxy.
    return null;
  }
}
