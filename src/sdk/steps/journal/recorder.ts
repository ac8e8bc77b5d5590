/**
 * Writes the records of an attempt's operations. Below ledger format 4 it writes only what release 0.3.0 reads, until something needs
 * more.
 */
import type { JournalEntry } from '../../../domain/workflows/workflows-model.ts';
import { failureName, recordKinds } from '../../../domain/workflows/step-kinds.ts';
import { ConclaveError } from '../../../domain/base/errors.ts';
import { FORMAT_UNKNOWN, formatFor } from '../../../domain/base/format-table.ts';
import { given } from '../../../domain/base/fields.ts';
import type { WorkflowAttempt, SavedValue } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import type { History } from './history.ts';
import type { EndRecord, Operation, Value } from './operation.ts';
import type { PendingChanges } from './pending-changes.ts';

/** An end's place in the task's history. */
export interface Place {
  readonly order: number;
  /** Ledger time. */
  readonly at: number;
  readonly beside: string | undefined;
  /** No other work was open. */
  readonly isAlone: boolean;
}

export class Recorder {
  /** Whether records get a journal entry. */
  isOrdered: boolean;
  /** What needs a format that the leader may refuse. */
  required: string | null = null;
  readonly #attempt: WorkflowAttempt;
  readonly #history: History;
  readonly #outbox: PendingChanges;
  /** What inner steps have saved in this attempt, for the next try of their outer step. */
  #inner: Map<string, SavedValue> | undefined;
  #lastOrder: number;
  /** The order of the last step while the task has saved nothing but steps in a row, and otherwise null. */
  #rowOrder: number | null;

  constructor(attempt: WorkflowAttempt, history: History, outbox: PendingChanges) {
    const { format, reachableFormat } = attempt;
    this.#attempt = attempt;
    this.#history = history;
    this.#outbox = outbox;
    this.#lastOrder = history.lastOrder;
    // Only a journal entry raises the format, and keeps the task from agents that do not know its generation.
    this.#rowOrder =
      format >= formatFor.journal && attempt.generation === 0 && !history.hasEntries ? 0 : null;
    // The first save raises a new fleet anyway. One in format 3 may be in a rolling upgrade, and is raised only on demand.
    this.isOrdered =
      format >= formatFor.journal || (format < formatFor.workflows && reachableFormat >= formatFor.journal);
  }

  /** Orders the records from now on, if the fleet allows it. */
  prefer(): boolean {
    return (this.isOrdered ||= this.#attempt.reachableFormat >= formatFor.journal);
  }

  /** Like `prefer`. If the leader may refuse, it is asked before the next effect. Returns the error if it cannot even be asked. */
  require(what: string): Error | null {
    if (this.prefer()) return null;
    if (this.#attempt.format === FORMAT_UNKNOWN)
      return new ConclaveError(
        'CONFLICT',
        `${what} needs ledger format ${formatFor.journal}, and the leader runs an older release: upgrade every electable agent`,
      );
    this.isOrdered = true;
    this.required = what;
    this.#outbox.add({ shown: this.#attempt.shown }, 'beforeEffects');
    return null;
  }

  savedUnder(name: string): SavedValue | undefined {
    return this.#inner?.get(name) ?? this.#attempt.saved.get(name);
  }

  /** The name under which this use of a step's name has its record, if it has any. */
  recordNameOf({ name, use }: Operation): string {
    if (!this.#history.hasFailures && this.#inner === undefined) return name;
    const failure = failureName(name, use);
    return this.savedUnder(failure) === undefined ? name : failure;
  }

  /** Call when the leader has refused the record of an operation's beginning. */
  refused({ name }: Operation): void {
    this.#inner?.delete(name);
  }

  /** What a `save` adds to its value. */
  checkpoint(after: number): Pick<Value, 'journal'> {
    this.#rowOrder = null;
    return this.isOrdered ? { journal: { after } } : {};
  }

  nextOrder(): number {
    return (this.#lastOrder += 1);
  }

  /** The record of work that has begun. */
  open(operation: Operation, value: unknown, more: Partial<JournalEntry> = {}): Value {
    const { name, kind } = operation;
    const record = { name, kind: kind === 'step' ? recordKinds.try : kind, value };
    return this.#noted(
      operation,
      this.isOrdered ? { ...record, journal: { ...this.#entry(operation), ...more } } : record,
    );
  }

  ended(
    operation: Operation,
    { value, isFailure, isEarlier, message, tries, mark, hasErrors }: EndRecord,
    { order, at, beside, isAlone }: Place,
  ): Value {
    const { name, kind, use, startedAt } = operation;
    const tookMs = Math.max(0, at - startedAt);
    if (!this.isOrdered || isEarlier === true) return this.#noted(operation, { name, kind, value, tookMs });
    // Values without an entry come first, in the order of their saves, so a plain step at the start needs none.
    const isPlain = kind === 'step' && (isFailure ?? tries ?? hasErrors) === undefined;
    if (isPlain && isAlone && order - 1 === this.#rowOrder) {
      this.#rowOrder = order;
      return { name, kind, value, tookMs };
    }
    const journal = Object.assign(
      this.#entry(operation),
      given({ order, beside, message, tries, mark, hasErrors }),
    );
    if (isFailure !== true) return this.#noted(operation, { name, kind, value, tookMs, journal });
    const failure = { name: failureName(name, use), kind: recordKinds.failure, value, tookMs };
    return this.#noted(operation, { ...failure, journal: { ...journal, of: name } });
  }

  #entry(operation: Operation): JournalEntry {
    const { scope, startedAt } = operation;
    this.#rowOrder = null;
    // New work that comes before recorded work was added by a deployment, and did not run beside it.
    if (operation.saved === undefined)
      operation.after = Math.max(operation.after, this.#history.pendingOrder);
    const { after } = operation;
    return scope === null
      ? { after, startedAt }
      : { after, startedAt, of: scope.operation.name, isInner: true };
  }

  #noted({ scope }: Operation, record: Value): Value {
    if (scope !== null)
      (this.#inner ??= new Map<string, SavedValue>()).set(record.name, {
        ...record,
        value: structuredClone(record.value),
        stored: null,
      });
    return record;
  }
}
