/**
 * Keeps a task to the `values` with which it has begun. The same record gives a `Date` to one handler and a string to the other, so the
 * other cannot follow it.
 *
 * A task has begun with the `values` that it was submitted with, unless a record says otherwise. So a task of a typed client needs none.
 * For the same reason, no handler follows the records of another language.
 */
import { ConclaveError } from '../../../domain/base/errors.ts';
import {
  isStepKind,
  recordKinds,
  VALUES_RECORD,
  valuesRecordOf,
  type ValuesRecord,
} from '../../../domain/workflows/step-kinds.ts';
import { markDivergence, type NamedOperation } from '../../../runtime/agent/attempts/divergence.ts';
import type { JournalParts } from './sequencer.ts';

/** The part that an SDK in another language saves with its first record. */
const LANGUAGE_RECORD = '(language)';

export class ValueMode {
  readonly #parts: JournalParts;
  #record: ValuesRecord;
  #isSaved: boolean;

  constructor(parts: JournalParts) {
    const { saved, isSubmittedExact = false } = parts.attempt;
    const record = saved.get(VALUES_RECORD);
    this.#parts = parts;
    this.#isSaved = record?.kind === recordKinds.part;
    this.#record = this.#isSaved
      ? (record?.value as ValuesRecord)
      : { isExact: isSubmittedExact, outside: [] };
  }

  /** Call before an operation claims its name. Returns the error that ends the attempt if the task has begun with other values. */
  follow(isExact: boolean, operation: NamedOperation): Error | null {
    if (this.#parts.attempt.saved.get(LANGUAGE_RECORD)?.kind === recordKinds.part)
      return markDivergence(new ConclaveError('CONFLICT', OTHER_LANGUAGE), {
        expected: null,
        instead: operation,
      });
    if (isExact === this.#record.isExact || this.#record.outside.includes(operation.name)) return null;
    const { names, records } = this.#parts;
    const outside = [...names.used];
    for (const name of records.namesIn(null) ?? []) {
      const { kind, journal } = records.get(name) ?? {};
      const step = kind === recordKinds.failure ? (journal?.of ?? name) : name;
      if (outside.includes(step)) continue;
      const expected = { kind: isStepKind(kind) ? kind : 'step', name: step } as const;
      return markDivergence(new ConclaveError('CONFLICT', changeText(isExact)), {
        expected,
        instead: operation,
      });
    }
    this.#save({ isExact, outside });
    return null;
  }

  /** Call before a record with marks in a type without exact values. The leader then keeps the task from agents that would ignore them. */
  keepMarks(): void {
    if (!this.#isSaved) this.#save(this.#record);
  }

  #save(record: ValuesRecord): void {
    [this.#record, this.#isSaved] = [record, true];
    this.#parts.outbox.add({ values: [valuesRecordOf(record)] }, 'lazily');
  }
}

const OTHER_LANGUAGE =
  'another language has written the records of the task; keep that handler until the task has ended, or retry it with fresh';

function changeText(isExact: boolean): string {
  const change = isExact
    ? "has begun without values: 'exact', and its handler now has that option"
    : "has begun with values: 'exact', and its handler now lacks that option";
  return `the task ${change}; keep the earlier handler beside one with a higher version, or retry the task with fresh`;
}
