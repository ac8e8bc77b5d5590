/**
 * Gives the handler one end at a time, and lets it react before the next. Recorded ends come first, in their recorded order. New ones
 * follow in the order of their ledger times, and get their place in the history before the handler sees them.
 */
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import type { History, RecordedEnd } from './history.ts';
import type { LateBranches } from './late-branches.ts';
import type { Mailbox } from './mailbox.ts';
import type { End, Operation, OpenWait } from './operation.ts';
import { earliestOf } from './wake.ts';

/** An end of this attempt. */
export interface Finished {
  readonly operation: Operation;
  readonly end: End;
  /** Ledger time. */
  readonly at: number;
}

/** An end that has its place. */
export interface PlacedEnd extends Finished {
  readonly order: number;
  /** The oldest step that was still running. */
  readonly beside: string | undefined;
  /** No other work was open. */
  readonly isAlone: boolean;
  isReady: boolean;
}

/** What the delivery asks of the journal. */
export interface DeliveryHost {
  readonly attempt: WorkflowAttempt;
  readonly history: History;
  readonly mailbox: Mailbox;
  readonly late: LateBranches;
  /** Operations whose end the handler has not been given. */
  readonly open: ReadonlySet<Operation>;
  /** Commits outside the outbox, as of `save`, that are not answered yet. */
  readonly saving: number;
  /** Whether waits may end while a step runs. */
  readonly isOrdered: boolean;
  /** Called at every turn. Returns false if nothing may happen now. */
  mayAdvance(): boolean;
  /** Ledger time of the cancellation, if that is to end the operation. */
  cancelledAt(operation: Operation): number | null;
  cancel(operation: Operation): void;
  place(finished: Finished): PlacedEnd;
  readonly replay: { deliver(end: RecordedEnd): void };
  deliver(placed: PlacedEnd): void;
  /** Stores what the open waits have begun. */
  storeBeginnings(): void;
  /** Called when nothing runs and nothing is due. */
  onIdle(waits: readonly OpenWait[]): void;
  fail(error: Error): unknown;
}

/** How long a replay waits for work that ran beside other work, before that counts as removed. */
export const GRACE_MS = 3_000;
/** A shorter pause between the tries of a step is not worth a suspension. */
const HELD_PAUSE_MS_MAX = 1_000;
const POLL_MS = { first: 25, max: 500 };

export class Delivery {
  /** The handler has had nothing to react to since its last turn. */
  isQuiet = false;
  /** Grows whenever something has happened. */
  turns = 0;
  readonly #host: DeliveryHost;
  readonly #waiting = new Map<Operation, () => void>();
  readonly #finished: Finished[] = [];
  readonly #placed: PlacedEnd[] = [];
  /** The wait that is due and works out its end. No other end may come before it. */
  #turn: Operation | null = null;
  #turnAt = 0;
  #isScheduled = false;
  #isStopped = false;
  #grace: 'unused' | 'over' | (() => void) = 'unused';
  #alarm: { readonly at: number; readonly stop: () => void } | null = null;
  #pollMs = POLL_MS.first;
  #stopPoll: (() => void) | null = null;

  constructor(host: DeliveryHost) {
    this.#host = host;
  }

  get waiting(): Iterable<Operation> {
    return this.#waiting.keys();
  }

  /** Takes the next turn once the handler has done what it can do without waiting. */
  poke(): void {
    this.isQuiet = false;
    this.turns += 1;
    if (this.#isScheduled || this.#isStopped) return;
    this.#isScheduled = true;
    this.#host.attempt.afterMicrotasks(() => {
      this.#isScheduled = false;
      this.#advance();
    });
  }

  /** Resolves when the wait is due. */
  park(operation: Operation, wait: OpenWait): Promise<void> {
    operation.wait = wait;
    if (this.#turn === operation) this.#turn = null;
    this.poke();
    return new Promise((resolve) => this.#waiting.set(operation, resolve));
  }

  /** `at`: when it ended, unless it is a wait that was due. */
  finish(operation: Operation, end: End, at: number): void {
    // Nothing can come before the result of a step that is alone, so its commit need not wait for a turn.
    const { open, history } = this.#host;
    if (end.stored === 'first' && open.size === 1 && history.isAtEnd(0) && this.#finished.length === 0) {
      this.#placed.push(this.#host.place({ operation, end, at }));
      return;
    }
    const hasTurn = this.#turn === operation;
    this.forget(operation);
    if (hasTurn) this.#placed.push(this.#host.place({ operation, end, at: this.#turnAt }));
    else this.#finished.push({ operation, end, at });
  }

  forget(operation: Operation): void {
    this.#waiting.delete(operation);
    operation.wait = null;
    if (this.#turn === operation) this.#turn = null;
    this.poke();
  }

  /** The caller takes over the ends that have no place yet. */
  takeFinished(): Finished[] {
    return this.#finished.splice(0);
  }

  /** Call when the handler has asked for recorded work: it may be about to ask for more. */
  renewGrace(): void {
    if (typeof this.#grace === 'function') this.#grace();
    this.#grace = 'unused';
  }

  /** Whether to go on waiting for the handler to ask for something. */
  isPatient(): boolean {
    const host = this.#host;
    if (host.late.isAwaiting) {
      host.late.await((error) => (error === null ? this.poke() : void host.fail(error)));
      return true;
    }
    if (this.#grace === 'unused')
      this.#grace = host.attempt.setTimer(GRACE_MS, 'local', () => {
        this.#grace = 'over';
        this.poke();
      });
    return this.#grace !== 'over';
  }

  stop(): void {
    this.#isStopped = true;
    this.renewGrace();
    this.#alarm?.stop();
    this.#stopPoll?.();
  }

  #advance(): void {
    const host = this.#host;
    const { history } = host;
    if (this.#isStopped || !host.mayAdvance()) return;
    if (history.hasAsked && history.peek() === null && !this.isPatient()) history.removeBlockers();
    const recorded = history.peek();
    if (recorded !== null) {
      if (recorded.outcome !== null) host.replay.deliver(recorded);
      return;
    }
    if (this.#turn !== null) return;
    if (this.#waiting.size === 0) {
      this.#placeFinished(Infinity, Infinity);
      this.isQuiet = !this.#deliverNext();
      return;
    }
    const waits = Array.from(this.#waiting.keys(), ({ wait }) => wait as OpenWait);
    if ((host.attempt.cancellation?.at ?? 0) > host.mailbox.horizon) {
      this.#fetch();
      return;
    }
    const isBusy = host.open.size + host.saving > waits.length || waits.some((wait) => this.#holdsSlot(wait));
    const needsMessages = host.isOrdered && waits.some(({ arrivedAt }) => arrivedAt !== undefined);
    const horizon = host.isOrdered && isBusy && !needsMessages ? host.attempt.now() : host.mailbox.horizon;
    const due = this.#earliestDue(horizon);
    this.#placeFinished(due?.at ?? Infinity, needsMessages ? horizon : Infinity);
    if (this.#deliverNext()) return;
    if (this.#placed.length === 0 && due !== null && !history.hasAsked && !this.#isHeld(due.operation, true))
      this.#resume(due.operation, due.at);
    else if (isBusy) this.#watch(waits, needsMessages, horizon);
    else if (due === null) this.#rest(waits, horizon);
  }

  /** Returns false if the next end is not stored yet, or there is none. */
  #deliverNext(): boolean {
    const [next] = this.#placed;
    if (next?.isReady !== true) return false;
    this.#placed.shift();
    this.#host.deliver(next);
    this.poke();
    return true;
  }

  #holdsSlot({ isPause, until = Infinity }: OpenWait): boolean {
    return isPause === true && until - this.#host.attempt.now() <= HELD_PAUSE_MS_MAX;
  }

  #earliestDue(horizon: number): { readonly operation: Operation; readonly at: number } | null {
    const host = this.#host;
    let due = null;
    for (const operation of this.#waiting.keys()) {
      const { until = Infinity, arrivedAt } = operation.wait as OpenWait;
      // Without an order, only the record of its beginning lets every attempt agree that its time is up.
      const isUp = until <= horizon && (host.isOrdered || operation.saved !== undefined);
      const at = Math.min(
        arrivedAt?.() ?? Infinity,
        isUp ? until : Infinity,
        host.cancelledAt(operation) ?? Infinity,
      );
      if (at < (due?.at ?? Infinity)) due = { operation, at };
    }
    return due;
  }

  /** Places the ends that came before `dueAt`, as far as no message up to their time can be missing. */
  #placeFinished(dueAt: number, horizon: number): void {
    const host = this.#host;
    const count =
      this.#finished.length === 0
        ? 0
        : this.#finished.findIndex(
            ({ operation, at }) =>
              host.open.has(operation) && (at >= dueAt || at > horizon || this.#isHeld(operation, false)),
          );
    for (const each of this.#finished.splice(0, count === -1 ? Infinity : count))
      if (host.open.has(each.operation)) this.#placed.push(host.place(each));
    while (this.#placed[0] !== undefined && !host.open.has(this.#placed[0].operation)) this.#placed.shift();
  }

  /** Whether a new end must let recorded work go first that the handler has yet to ask for. */
  #isHeld(operation: Operation, isWait: boolean): boolean {
    const { history } = this.#host;
    if (operation.saved === undefined) return history.holdsRepeatedSteps && this.isPatient();
    const hasEnds = history.pendingOrder > operation.after && operation.saved.journal !== undefined;
    if (!hasEnds && !(isWait && history.unaskedWaits.size > 0)) return false;
    if (history.hasAsked || this.isPatient()) return true;
    if (hasEnds) history.removeAfter(operation.after);
    return false;
  }

  #resume(operation: Operation, at: number): void {
    const host = this.#host;
    const resume = this.#waiting.get(operation);
    const isCancelled = host.cancelledAt(operation) === at;
    if (isCancelled || operation.wait?.isPause !== true) this.#turn = operation;
    this.#turnAt = at;
    this.#pollMs = POLL_MS.first;
    if (isCancelled) {
      host.cancel(operation);
      return;
    }
    this.#waiting.delete(operation);
    operation.wait = null;
    resume?.();
    this.poke();
  }

  /** Every branch waits. */
  #rest(waits: readonly OpenWait[], horizon: number): void {
    const host = this.#host;
    const { history } = host;
    const isIncomplete = ({ saved, after }: Operation): boolean =>
      saved?.journal !== undefined && (history.pendingOrder > after || history.unaskedWaits.size > 0);
    const expectsMore = host.late.isAwaiting || [...this.#waiting.keys()].some(isIncomplete);
    this.isQuiet = true;
    if (expectsMore && this.isPatient()) this.#watch(waits, true, horizon);
    else host.onIdle(waits);
  }

  /** The attempt goes on, so it must itself notice what ends its waits. */
  #watch(waits: readonly OpenWait[], needsMessages: boolean, horizon: number): void {
    const host = this.#host;
    const { attempt, mailbox } = host;
    this.isQuiet = true;
    host.storeBeginnings();
    if (!host.isOrdered || mailbox.isFetching) return;
    const now = attempt.now();
    // A time that is already behind the horizon belongs to a wait that is held back.
    const until = earliestOf(waits.filter((wait) => (wait.until ?? Infinity) > horizon));
    const isBehind = (this.#finished[0]?.at ?? 0) > horizon || until <= now;
    if (needsMessages && isBehind) {
      this.#fetch();
      return;
    }
    if (needsMessages)
      this.#stopPoll ??= attempt.setTimer(this.#pollMs, 'local', () => {
        this.#stopPoll = null;
        this.#pollMs = Math.min(POLL_MS.max, 2 * this.#pollMs);
        this.#fetch();
      });
    if (until >= (this.#alarm?.at ?? Infinity)) return;
    this.#alarm?.stop();
    const stop = attempt.setTimer(until - now, 'ledger', () => {
      this.#alarm = null;
      this.poke();
    });
    this.#alarm = { at: until, stop };
  }

  #fetch(): void {
    const { mailbox } = this.#host;
    if (mailbox.isFetching) return;
    void mailbox.fetch().then(() => this.poke());
  }
}
