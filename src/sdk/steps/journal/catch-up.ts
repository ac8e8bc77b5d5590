/**
 * Keeps the order of the messages and timers that fell due while no agent ran the task.
 *
 * Suppose that a loop takes bids until a deadline, and records each in a step. After an outage, three bids and the deadline are all due.
 * The deadline must not end during the step for the first bid, because without the outage that step would have ended long before. So
 * each operation knows how late it is, and an overdue wait ends no sooner than it would have, counted from the work that is running.
 */
import { isWait, type TryRecord } from '../../../domain/workflows/step-kinds.ts';
import type { SavedValue, WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import {
  REPORTED_LAG_MS_MIN,
  warningOfOvertaken,
  warnOfLateCancellation,
  warnOfLateMessage,
} from '../warnings/outages.ts';
import type { Mailbox } from './mailbox.ts';
import type { DueWait } from './open-waits.ts';
import type { OpenWork } from './open-work.ts';
import type { PendingWait, Operation } from './operation.ts';

/** Every waking is a little late. That much is no outage. */
const LAG_MS_MIN = 1_000;
/** The attempt keeps its slot while it holds a wait back, so it does that only during short pauses: between a step's tries, or two messages. */
const PAUSE_MS_MAX = 60_000;

interface Parts {
  readonly attempt: WorkflowAttempt;
  readonly work: OpenWork;
}

export class LateWork {
  /** Ledger time until which the latest call of `notHeld` has held the waits back, or null if it has not. */
  heldUntil: number | null = null;
  readonly #parts: Parts;
  /** The types that the latest `receive` took, and the ledger time until which sleeps after it count as pauses. */
  #backlog: { readonly types: NonNullable<PendingWait['types']>; readonly until: number } | undefined;
  #unreadTypes: ReadonlySet<string | null> | undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Call when a wait ends. A message that was there before its wait began would have ended it at that beginning. */
  resumed({ operation, at, isCancelled }: DueWait): void {
    const { attempt } = this.#parts;
    const { kind, wait } = operation;
    const hasOldMessage = kind === 'receive' && !isCancelled && wait?.until !== at && at <= attempt.at;
    if (hasOldMessage) warnOfLateMessage(this.#parts, operation, at);
    if (isCancelled) warnOfLateCancellation(attempt, operation);
    const lagMs = attempt.now() - Math.max(at, operation.startedAt - operation.lagMs);
    const keptMs = this.#isPause(operation) ? operation.lagMs : 0;
    operation.lagMs = keptMs + (lagMs < LAG_MS_MIN ? 0 : lagMs);
    this.#noteLag(operation);
    if (hasOldMessage && operation.lagMs > 0)
      this.#backlog = { types: wait?.types ?? 'any', until: attempt.now() + PAUSE_MS_MAX };
    if (lagMs < REPORTED_LAG_MS_MIN || kind === 'step') return;
    const warning = isCancelled ? null : warningOfOvertaken(this.#parts, { operation, at, lagMs });
    if (warning !== null) attempt.warn(warning, { isAboutReplay: true });
  }

  /** Call for a recorded outcome. If more messages like its own are unread, a failure or a crash has interrupted the work on a backlog. */
  replayed(operation: Operation, { journal }: SavedValue): void {
    if (!isWait(operation.kind)) return;
    const { messages, at } = this.#parts.attempt;
    const message = journal?.message;
    this.#unreadTypes ??= new Set(messages.flatMap((each) => (each.kind === 'sent' ? [each.type] : [])));
    operation.lagMs = message !== undefined && this.#unreadTypes.has(message.type) ? at - message.at : 0;
  }

  /** Call for work without a recorded outcome. What was waiting or pausing, or has been added, was not interrupted. */
  begun(operation: Operation): void {
    const { saved, kind, isAdded } = operation;
    const wasWaiting =
      saved !== undefined && (isWait(kind) || (saved.value as TryRecord | null)?.until !== undefined);
    if (wasWaiting || isAdded) operation.lagMs = 0;
    this.#noteLag(operation);
  }

  /** Call when a parked handler goes on. All of its work was waiting. */
  restart(): void {
    const { work } = this.#parts;
    for (const each of work.operations) each.lagMs = 0;
    this.#backlog = work.lagging = undefined;
  }

  #noteLag(operation: Operation): void {
    if (operation.lagMs > 0) (this.#parts.work.lagging ??= new Set()).add(operation);
  }

  /** No wait ends while the earliest must let late work catch up. The pauses of that work do. */
  notHeld(due: readonly DueWait[], mailbox: Mailbox | undefined): readonly DueWait[] {
    if (due.length === 0) {
      this.heldUntil = null;
      return due;
    }
    const { attempt } = this.#parts;
    const isPause = ({ operation }: DueWait): boolean => this.#isPause(operation);
    const first = due.find((each) => !isPause(each));
    const until =
      first === undefined || attempt.cancellation !== null ? 0 : this.#earliestEndOf(first, mailbox);
    this.heldUntil = until > 0 && until > attempt.now() ? until : null;
    return this.heldUntil === null ? due : due.filter(isPause);
  }

  /** Whether it waits between two tries, or sleeps briefly after a late message, as a throttled loop does. */
  #isPause({ kind, wait, lagMs }: Operation): boolean {
    if (wait?.isPause === true) return true;
    const isBrief = (wait?.until ?? Infinity) <= (this.#backlog?.until ?? 0);
    return kind === 'sleep' && lagMs > 0 && wait?.isDate !== true && isBrief;
  }

  /** Ledger time before which this wait may not end, unless the late work ends first. */
  #earliestEndOf({ operation, at }: DueWait, mailbox: Mailbox | undefined): number {
    const { attempt, work } = this.#parts;
    let until = 0;
    if (at > attempt.at || operation.behaviour.isBackground === true) return until;
    // A sleep holds it back only for the sake of a message that came in time.
    const hasBacklog = (mailbox?.oldest(this.#backlog?.types ?? [])?.at ?? Infinity) < at;
    for (const each of work.lagging ?? []) {
      const { lagMs, state, wait, kind } = each;
      if (!each.isOpen || (state === 'waiting' && kind !== 'step' && kind !== 'sleep'))
        work.lagging?.delete(each);
      const isPausing =
        wait?.isPause === true
          ? (wait.until ?? 0) <= attempt.now() + PAUSE_MS_MAX
          : hasBacklog && this.#isPause(each);
      if (lagMs > 0 && (state === 'running' || state === 'finished' || isPausing))
        until = Math.max(until, at + lagMs);
    }
    // The message may be much older than a recorded sleep, which must not take longer than its own length again.
    const isRecordedSleep = operation.kind === 'sleep' && operation.isFromEarlierAttempt;
    return isRecordedSleep ? Math.min(until, attempt.at + at - operation.startedAt) : until;
  }
}
