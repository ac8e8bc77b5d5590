/** Warns where an outage may have changed the order of a task's ends, and `journal/catch-up.ts` cannot restore it. */
import { waitOf } from '../../../domain/workflows/step-kinds.ts';
import { duration } from '../../../lib/duration.ts';
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import type { OpenWork } from '../journal/open-work.ts';
import type { Operation } from '../journal/operation.ts';

/** A busy fleet is often late by less than this. */
export const REPORTED_LAG_MS_MIN = 10_000;

interface Parts {
  readonly attempt: WorkflowAttempt;
  readonly work: OpenWork;
}

/** A wait that was due at the ledger time `at`, and ends `lagMs` later. */
interface LateEnd {
  readonly operation: Operation;
  readonly at: number;
  readonly lagMs: number;
}

export function warningOfOvertaken(parts: Parts, { operation, at, lagMs }: LateEnd): string | null {
  const { kind, name, wait } = operation;
  const isTimeout = wait?.until === at;
  if (!isTimeout && kind !== 'receive') return null;
  // `warnOfLateMessage` covers a message that passes a late timer.
  const delays = [...parts.work.operations].map(
    (each) => delayOf(each) ?? (isTimeout ? delayOfTimer(each, at) : null),
  );
  const rival = delays.find((each) => each !== null);
  const delay = rival ?? (isTimeout && kind === 'receive' ? delayOfSender(parts.attempt) : null);
  if (delay === null) return null;
  return isTimeout
    ? `the time of ${kind} ${name} was up ${duration(lagMs)} ago, before ${delay}, it may still do its work after the timeout`
    : `the message of ${kind} ${name} came ${duration(lagMs)} ago, before ${delay}, it may still do its work afterwards`;
}

/** An outage may have delayed a task that the handler waits for, and a crash or failure a step that now runs again. This attempt cannot see how late they are. */
function delayOf({ kind, name, lagMs }: Operation): string | null {
  if (kind === 'step' && lagMs === 0)
    return `step ${name} had ended; if a crash or failure has delayed that step`;
  return ['children', 'answer'].includes(waitOf(kind) ?? '')
    ? `the task of ${kind} ${name} had answered; if an outage has delayed that task`
    : null;
}

/** A wait that has begun late takes its full time, which may be days, so the outcome that was due at `at` cannot wait for it. */
function delayOfTimer({ kind, name, lagMs, wait }: Operation, at: number): string | null {
  const { until = Infinity } = wait ?? {};
  const wasDue = lagMs >= REPORTED_LAG_MS_MIN && wait?.isDate !== true && until > at && until - lagMs < at;
  return wasDue ? `${kind} ${name} had ended; since an outage has delayed that branch` : null;
}

function delayOfSender({ saved }: WorkflowAttempt): string | null {
  const [name] = [...saved].find(([, { kind }]) => kind === 'start' || kind === 'send') ?? [];
  return name === undefined
    ? null
    : `the task of ${name} had sent anything; if an outage has delayed that task`;
}

/** Call when work throws `Cancelled`. A cancellation does not wait for late work, such as the messages that came before it. */
export function warnOfLateCancellation(
  attempt: WorkflowAttempt,
  { kind, name, startedAt, lagMs }: Operation,
): void {
  const { at = 0 } = attempt.cancellation ?? {};
  if (lagMs >= REPORTED_LAG_MS_MIN && startedAt - lagMs < at && startedAt >= at)
    attempt.warn(
      `${kind} ${name} throws Cancelled, although it would have begun before the cancellation had no outage delayed it; the cleanup does not know of messages that are still unread`,
      { isAboutReplay: true },
    );
}

/**
 * A timeout that begins after an outage has its full length, because the step before it may only now have asked someone for an answer. So
 * it cannot refuse a message that was stored during the outage, although it would have ended before that message came.
 */
export function warnOfLateMessage({ attempt, work }: Parts, { name }: Operation, sentAt: number): void {
  for (const { wait, lagMs, name: timer } of work.operations) {
    if (wait?.until === undefined || wait.isPause === true || wait.isDate === true) continue;
    const lateMs = sentAt - (wait.until - lagMs);
    if (lateMs <= 0 || lagMs < REPORTED_LAG_MS_MIN) continue;
    attempt.warn(
      `receive ${name} takes a message that would have been ${duration(lateMs)} too late for the timeout of ${timer}, had no outage delayed its beginning; for a fixed deadline, sleep until a date`,
      { isAboutReplay: true },
    );
    return;
  }
}
