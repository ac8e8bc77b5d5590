/**
 * Keeps a task, or the current call of an actor, to the `values` with which it has begun. The same record is a `Date` under one mode and a
 * string under the other, so its payload, messages and steps keep their mode whatever its type says now. What it passes on (its result, its
 * replies and the payload of its successor) follows the type, since the receivers have that type.
 *
 * A task has begun with the `values` that it was submitted with, unless a record says otherwise. So a task of a typed client needs none.
 * No handler follows the records of another language.
 */
import { ConclaveError } from '../../../domain/base/errors.ts';
import {
  isRecordedWork,
  recordKinds,
  VALUES_RECORD,
  valuesRecordOf,
  type ValuesRecord,
} from '../../../domain/workflows/step-kinds.ts';
import { markDivergence, type NamedOperation } from '../../../runtime/agent/attempts/divergence.ts';
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { isExact } from '../../../values/codec.ts';
import type { StepNames } from './names.ts';
import type { PendingChanges } from './pending-changes.ts';
import { StepRecords } from './records.ts';
import { anyTypeRules, untypedRules, type StepRules } from '../../definition/definition.ts';
import type { KeptValues } from '../../definition/context.ts';

/** The part that an SDK in another language saves with its first record. */
const LANGUAGE_RECORD = '(language)';

/** Undefined if the task gets the `values` of its type. `outside` are the steps that a wrapper has begun before the type's handler. */
export function keptValuesOf(
  attempt: WorkflowAttempt,
  type: Pick<StepRules, 'values'>,
  outside: Iterable<string>,
  record = savedRecordOf(attempt) ?? submittedRecordOf(attempt),
): KeptValues | undefined {
  if (isExact(type) === record.isExact || !hasBegun(attempt, new Set(outside))) return undefined;
  return { values: record.isExact ? 'exact' : undefined, temporal: undefined };
}

interface Parts {
  readonly attempt: WorkflowAttempt;
  readonly names: StepNames;
  readonly outbox: PendingChanges;
}

export class ValueMode {
  /** Set by the first operation whose type has other `values` than the task has begun with. */
  kept: KeptValues | undefined;
  readonly #parts: Parts;
  #record: ValuesRecord;
  #isSaved: boolean;
  /** The rules for which `kept` was set. Those of a wrapper come before those of its type. */
  #keptFor: StepRules | undefined;

  constructor(parts: Parts) {
    const saved = savedRecordOf(parts.attempt);
    this.#parts = parts;
    this.#isSaved = saved !== undefined;
    this.#record = saved ?? submittedRecordOf(parts.attempt);
  }

  /** Call before an operation claims its name. Returns the error that ends the attempt if the handler cannot follow the task's records. */
  follow(type: StepRules, operation: NamedOperation): Error | null {
    const { attempt, names } = this.#parts;
    const record = this.#record;
    if (attempt.saved.get(LANGUAGE_RECORD)?.kind === recordKinds.part)
      return divergence(OTHER_LANGUAGE, operation);
    if (this.#keptFor === type) return null;
    this.kept = this.#keptFor = undefined;
    if (isExact(type) === record.isExact) {
      if ((type !== untypedRules && type !== anyTypeRules) || this.#isSaved) return null;
      // A bare handler saves the record before its first step, so a run without one has begun in a typed handler.
      if (hasBegun(attempt, new Set())) return divergence(WITHOUT_TYPE, operation);
      this.#save(record);
      return null;
    }
    if (record.outside.includes(operation.name)) return null;
    const kept = keptValuesOf(attempt, type, names.used, record);
    if (kept === undefined) this.#save({ isExact: isExact(type), outside: [...names.used] });
    else [this.kept, this.#keptFor] = [kept, type];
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
  "another language has written the task's journal; keep that handler until the task has ended, or retry it with fresh";
/** Only a type unpacks a payload, so this handler has already got its JSON. */
const WITHOUT_TYPE =
  'the task has begun with an exact payload, and a handler without a type gets its JSON; make the handler with defineWorkflow, or retry the task with fresh';

function divergence(message: string, instead: NamedOperation): Error {
  return markDivergence(new ConclaveError('CONFLICT', message), { expected: null, instead });
}

function savedRecordOf({ saved }: WorkflowAttempt): ValuesRecord | undefined {
  const record = saved.get(VALUES_RECORD);
  return record?.kind === recordKinds.part ? asRead(record.value as ValuesRecord) : undefined;
}

function asRead(record: ValuesRecord): ValuesRecord {
  return record.isExactByDefault === true ? { ...record, isExact: true } : record;
}

function submittedRecordOf({ isSubmittedExact = false }: WorkflowAttempt): ValuesRecord {
  return { isExact: isSubmittedExact, outside: [] };
}

/** Whether the task has a record of any work but these steps and their inner ones. */
function hasBegun(attempt: WorkflowAttempt, outside: ReadonlySet<string>): boolean {
  if (outside.size === 0)
    return [...attempt.saved.values()].some(
      (each) => isRecordedWork(each) && each.kind !== recordKinds.machine,
    );
  const records = new StepRecords(attempt);
  return [...(records.namesIn(null) ?? [])].some((name) => {
    const { kind, journal } = records.get(name) ?? {};
    return !outside.has(kind === recordKinds.failure ? (journal?.of ?? name) : name);
  });
}
