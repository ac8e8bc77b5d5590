/**
 * Which attempts a task's agents have failed or lost, and what a suspension says about its agent.
 *
 * The state has the attempts that failed or timed out. It does not say whether an attempt suspended after a failed try of a step, so the
 * leader notes that as the records of the tries arrive. A new leader learns it from the next failed try.
 */
import type { EventOf } from '../../../base/events.ts';
import type { TaskId } from '../../../base/ids.ts';
import type { Attempt, Member, Task } from '../../../base/state.ts';
import { RETRY_LATER } from '../../../capacity/capacity-wait.ts';
import { isDecline } from '../../../versions/task-versions.ts';
import { recordKinds, retriesLeftIn } from '../../../workflows/step-kinds.ts';
import { hasRunStably } from '../../../base/daemon.ts';

/** Beyond this many tasks, a step's retry is placed like any woken task. */
const TASKS_MAX = 50_000;
/** Only a task's latest failures count. */
const FAILURES_MAX = 16;

export interface FailedAttempt extends Attempt {
  /** Only if it suspended: how many tries of its step had failed in it. */
  readonly tries?: number;
}

interface PausedStep {
  /** The attempt of its latest failed try, and the number of its failed tries in that attempt. */
  readonly attempt: number;
  readonly tries: number;
  readonly error: string;
  /** The step's retries after the one that it waits for. */
  readonly retriesLeft: number;
}

/** `inconclusive` neither extends a streak nor ends it. */
type Outcome =
  | { readonly kind: 'failure'; readonly error: string }
  | { readonly kind: 'success'; readonly after: readonly Attempt[] }
  | { readonly kind: 'inconclusive' };

interface Notes {
  /** By step. Null if `retryAfter` asked for the pause. */
  readonly pauses: Map<string, PausedStep | null>;
  /** The failures up to the task's latest suspension, latest first. */
  failures: readonly FailedAttempt[];
  /** The latest attempt that rejected a call, or went on from a failed step. */
  caughtIn: number;
}

const none: readonly Attempt[] = [];

/**
 * The attempts that have failed, timed out or been lost since the task last suspended, or a daemon last ran stably, latest first. The latest
 * `skipped` are not examined.
 */
export function failedAttemptsOf({ attempts, daemon }: Task, skipped = 0): readonly Attempt[] {
  let found = none;
  for (let i = attempts.length - 1 - skipped; i >= 0 && found.length < FAILURES_MAX; i -= 1) {
    const attempt = attempts[i] as Attempt;
    const { end, error } = attempt;
    if (end === 'suspended' || (daemon !== undefined && hasRunStably(attempt))) break;
    const isError = end === 'failed' && error?.code !== RETRY_LATER && !isDecline(attempt);
    if (isError || end === 'timedOut' || end === 'lost') found = [...found, attempt];
  }
  return found;
}

/** Streaks and exclusions are about agents that are alive, so they take no account of losses. */
export function withoutLosses(failures: readonly Attempt[]): readonly Attempt[] {
  return failures.length === 0 ? failures : failures.filter(({ end }) => end !== 'lost');
}

/** A restart forgives errors, but not losses. */
export function isHeldAgainst({ id, incarnation }: Member, failed: Attempt): boolean {
  return failed.agent === id && (failed.end === 'lost' || failed.incarnation === incarnation);
}

/** The task's own retries after its next attempt. */
export function retriesLeftOf({ spec, failures, daemon }: Task): number {
  return daemon === undefined ? spec.maxRetries - failures : Infinity;
}

export class Outcomes {
  readonly #notes = new Map<TaskId, Notes>();

  get size(): number {
    return this.#notes.size;
  }

  /** Like `failedAttemptsOf`, with the attempts that suspended after a failed try. Empty unless the task's next attempt is a retry. */
  failuresOf(task: Task, skipped = 0): readonly FailedAttempt[] {
    const failed = failedAttemptsOf(task, skipped);
    const notes = this.#notes.size === 0 ? undefined : this.#notes.get(task.spec.id);
    return notes === undefined ? failed : [...failed, ...notes.failures].slice(0, FAILURES_MAX);
  }

  /** Like `retriesLeftOf`, but those of a step if the next attempt is for its retry. The handler may catch the failure of its last try. */
  retriesLeft(task: Task): number {
    const pauses = task.failures === 0 ? this.#notes.get(task.spec.id)?.pauses : undefined;
    const ofSteps = [...(pauses?.values() ?? [])].flatMap((each) => each?.retriesLeft ?? []);
    return ofSteps.length === 0 ? retriesLeftOf(task) : Math.min(...ofSteps);
  }

  saved({ id, attempt, values, calls, endsCall }: EventOf<'task.saved'>): void {
    let hasCaught = calls?.every(({ error }) => error !== undefined) === true;
    for (const { name, kind, value, journal } of values ?? []) {
      // The tries of an inner step never leave their attempt.
      if (journal?.isInner === true) continue;
      if (kind === recordKinds.try) {
        const failed = journal?.errors?.at(-1);
        if (failed === undefined) continue;
        // A pause that `retryAfter` has asked for uses no retry, so the count stays below the number of its try.
        const isAsked = (journal?.tries ?? 0) < (failed.number ?? 1);
        const pauses = this.#notesFor(id)?.pauses;
        const before = pauses?.get(name);
        const tries = (before?.attempt === attempt ? before.tries : 0) + (journal?.errors?.length ?? 1);
        const retriesLeft = retriesLeftIn(value);
        pauses?.set(name, isAsked ? null : { attempt, tries, error: failed.message, retriesLeft });
      } else if (kind === recordKinds.failure) {
        hasCaught = true;
        this.#notes.get(id)?.pauses.delete(journal?.of ?? name);
      } else if (this.#notes.size > 0) this.#notes.get(id)?.pauses.delete(name);
    }
    if (endsCall === true) this.#notes.get(id)?.pauses.clear();
    const notes = hasCaught ? this.#notesFor(id) : undefined;
    if (notes !== undefined) notes.caughtIn = attempt;
  }

  /** Call after the event has been applied. */
  suspended(task: Task, { id, attempt, wake, divergence }: EventOf<'task.suspended'>): Outcome {
    const notes = this.#notes.get(id);
    const before = this.failuresOf(task, 1);
    // A task that waits for no time has abandoned any step that was pausing.
    if (notes === undefined || notes.pauses.size === 0 || wake.at === undefined) {
      const isUnknown = notes === undefined && this.#notes.size >= TASKS_MAX;
      this.forget(id);
      const isClean = divergence === undefined && notes?.caughtIn !== attempt && !isUnknown;
      return isClean ? { kind: 'success', after: before } : { kind: 'inconclusive' };
    }
    const tries = [...notes.pauses.values()].filter((each) => each !== null);
    const own = tries.find((each) => each.attempt === attempt);
    if (own === undefined) {
      notes.failures = tries.length === 0 ? none : before;
      return { kind: 'inconclusive' };
    }
    notes.failures = [{ ...(task.attempts.at(-1) as Attempt), tries: own.tries }, ...before];
    return { kind: 'failure', error: own.error };
  }

  forget(id: TaskId): void {
    this.#notes.delete(id);
  }

  #notesFor(id: TaskId): Notes | undefined {
    if (!this.#notes.has(id) && this.#notes.size < TASKS_MAX)
      this.#notes.set(id, { pauses: new Map(), failures: none, caughtIn: 0 });
    return this.#notes.get(id);
  }
}
