/** What is stored of a step's result, and what the handler gets for that. The first run and a replay read the same record. */
import { ConclaveError } from '../../../domain/base/errors.ts';
import { formatFor } from '../../../domain/base/format-table.ts';
import { VALUE_BYTES_MAX } from '../../../domain/values/references.ts';
import { isError, restored, storedInResult, withoutClasses } from '../../../values/errors/stored-error.ts';
import {
  packedAsJson,
  packedResult,
  unpacked,
  type PackedValue,
  type Unpacking,
} from '../../../values/exact.ts';
import { receivedExactly } from '../../../values/typed-values.ts';
import { plain } from '../../../wire/encoding/plain.ts';
import type { Journal } from '../journal/journal.ts';
import { misuse } from '../journal/names.ts';
import type { Operation } from '../journal/operation.ts';
import type { ErrorClass, StepOptions } from '../steps.ts';

type Step = Pick<StepOptions, 'schema'> & {
  readonly journal: Journal;
  readonly errors: readonly ErrorClass[];
};

export interface StoredResult extends PackedValue {
  /** The JSON has stored errors. */
  readonly hasErrors?: true | undefined;
}

/** Throws `INVALID` or `TOO_LARGE`. */
export function storedResult({ journal, schema }: Step, { name }: Operation, result: unknown): StoredResult {
  const field = `result of step ${name}`;
  const noteLoss = schema === undefined ? journal.noteLosses(field) : undefined;
  if (journal.isExact) return packedResult(result, field, noteLoss);
  let hasErrors: true | undefined;
  const convert = (value: object | bigint): unknown => {
    if (typeof value === 'bigint' || !isError(value)) return noteLoss?.(value);
    if (!journal.recorder.prefer()) return withoutClasses(storedInResult(value));
    hasErrors = true;
    return storedInResult(value);
  };
  try {
    const json = plain(result ?? null, { field, bytesMax: VALUE_BYTES_MAX, convert });
    return { json, hasErrors };
  } catch (error) {
    const isRefused = error instanceof ConclaveError && error.code === 'INVALID';
    if (!isRefused || journal.attempt.reachableFormat < formatFor.exactValues) throw error;
    const partial = packedAsJson(result, field);
    journal.values.keepMarks();
    return partial;
  }
}

/** Without marks and errors, this is the JSON itself. */
export function resultIn(step: Step, operation: Operation, stored: StoredResult): unknown {
  if (stored.hasErrors === true) return restored(stored.json, step.errors);
  return stored.marks === undefined
    ? stored.json
    : unpacked(stored, `result of step ${operation.name}`, unpacking(step, operation));
}

/** The output of the step's schema, which may change the JSON. Rejects with `INVALID`. */
export function parsedResult(step: Step, operation: Operation, stored: StoredResult): Promise<unknown> {
  const sent = stored.hasErrors === true ? { json: restored(stored.json, step.errors) } : stored;
  return receivedExactly(step.schema ?? null, sent, 'result', unpacking(step, operation));
}

/** The use of a part that was not stored is no failure of the business, so it ends the attempt before any `catch` can begin a step. */
function unpacking({ journal, errors }: Step, { name }: Operation): Unpacking {
  return {
    errors,
    onRefused: (error) => {
      const failure = misuse(`step ${name} has run, but the ${error.message}`, 'INVALID', error);
      void journal.attempt.fail(failure, { step: name });
    },
  };
}
