/**
 * Aborts the signals of a cancelled workflow. That of a running step is aborted after its grace. So is the handler's, or else with the
 * first `Cancelled`.
 *
 * The handler's signal is aborted at the same place in every attempt. A handler that calls `signal.throwIfAborted()` begins its cleanup
 * although no step has thrown `Cancelled`. Without a record of that place, a replay would pass the same call, and go on with its ordinary work.
 */
import { CANCEL_GRACE_MS } from '../../../domain/base/workflow-bounds.ts';
import { recordKinds } from '../../../domain/workflows/step-kinds.ts';
import type { Operation, StepTry } from './operation.ts';
import type { AttemptParts } from './attempt-parts.ts';

const RECORD_NAME = '(signal aborted)';
const STOPPED_NAME = '(step stopped)';

interface AbortRecord {
  /** Ledger time of the cancellation. A task that has expired may be retried, and then cancelled. */
  readonly at: number;
  /** The id of the operation whose outcome the handler had got last, or null if it had got none. */
  readonly after: string | null;
}

export class SignalTiming {
  /** The operation whose outcome the handler has got last. */
  latest: Operation | undefined;
  readonly #parts: AttemptParts;
  /** Where an earlier attempt has aborted the signal, until this one has too. */
  #recorded: AbortRecord | undefined;
  /** Of the handler's signal. Once it is `renewed`, the context has another. */
  #state: 'open' | 'overdue' | 'aborted' | 'renewed' = 'open';
  #hasStoppedStep: boolean;
  /** The functions that stop the timers of running tries. */
  #timers: Map<StepTry, () => void> | undefined;

  constructor(parts: AttemptParts) {
    const { cancellation, saved } = parts.attempt;
    const recordOf = (name: string): AbortRecord | undefined => {
      const record = cancellation === null ? undefined : (saved.get(name)?.value as AbortRecord | undefined);
      return record?.at === cancellation?.at ? record : undefined;
    };
    this.#parts = parts;
    this.#recorded = recordOf(RECORD_NAME);
    this.#hasStoppedStep = recordOf(STOPPED_NAME) !== undefined;
  }

  /** Whether the handler or a step has taken a signal that was aborted, so that its result may be of half the work. */
  get hasStoppedWork(): boolean {
    return this.#hasStoppedStep || this.#parts.attempt.hasStoppedHandler === true;
  }

  /** Call for a running try that the cancellation concerns. */
  limit(current: StepTry): void {
    const { attempt, cancellation } = this.#parts;
    const abort = (): void => {
      if (current.state === 'running') current.abort(cancellation.error());
    };
    const { operation } = current;
    const leftMs = cancellation.seeksOutcome(operation)
      ? cancellation.outcomeDeadline(operation) - attempt.now()
      : 0;
    if (operation.behaviour.stopsAtOnce === true) abort();
    else
      (this.#timers ??= new Map<StepTry, () => void>()).set(
        current,
        attempt.setTimer(Math.max(CANCEL_GRACE_MS, leftMs), 'ledger', abort),
      );
  }

  /** Call when the function of a try has ended. */
  tryEnded(current: StepTry): void {
    this.#timers?.get(current)?.();
    this.#timers?.delete(current);
  }

  /** Call for a try that has returned a result after the cancellation aborted the signal that it had taken. */
  stepStopped(): void {
    if (!this.#hasStoppedStep) this.#record(STOPPED_NAME);
    this.#hasStoppedStep = true;
  }

  /** Call when the handler's own grace is over. */
  graceEnded(): void {
    if (this.#state === 'open') this.#state = 'overdue';
  }

  /** Call between two turns. Returns whether it has aborted the signal, to which the handler may now react. */
  abortIfDue(): boolean {
    const { attempt, cancellation, work } = this.#parts;
    if (this.#state === 'aborted' || this.#state === 'renewed') return false;
    if (this.#recorded === undefined || this.#recorded.after !== (this.latest?.id ?? null)) {
      // A refund that is under way may be using it.
      if (
        this.#state === 'open' ||
        [...work.operations].some((each) => each.isCompensation || each.isShielded)
      )
        return false;
      this.#record(RECORD_NAME);
    }
    this.#state = 'aborted';
    attempt.abortSignal(cancellation.error());
    return true;
  }

  /** Call when the handler gets `Cancelled`. Its cleanup finds a new signal in the context. */
  renew(): void {
    const { attempt, cancellation } = this.#parts;
    if (this.#state === 'renewed') return;
    this.#state = 'renewed';
    attempt.abortSignal(cancellation.error(), { renews: true });
  }

  /** Call when the handler begins work that the cancellation spares. */
  renewIfAborted(): void {
    if (this.#state === 'aborted') this.renew();
  }

  stop(): void {
    for (const stop of this.#timers?.values() ?? []) stop();
  }

  /** The record goes with the next write, and so precedes any cleanup. */
  #record(name: string): void {
    const { attempt, names, outbox, records } = this.#parts;
    if (attempt.cancellation === null || !names.reserveSpare(name)) return;
    const value: AbortRecord = { at: attempt.cancellation.at, after: this.latest?.id ?? null };
    const part = { name, kind: recordKinds.part, value, journal: { after: records.lastOrder } };
    outbox.add({ values: [part] }, 'lazily');
  }
}
