/** Finds schemas that do more than check. Only their input is stored, and they run again in every attempt and in every successor. */
import { isRecord } from '../../../domain/base/fields.ts';
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { received, type StandardSchema } from '../../../values/standard-schema.ts';

interface Sample {
  readonly input: unknown;
  /** The fields that the schema has filled in. */
  readonly fields: readonly string[];
  readonly output: unknown;
}

/** Null once the schema needs no further check. */
const samples = new WeakMap<StandardSchema, Sample | null>();

/**
 * Call when a schema has turned `input` into `output`. The first input that it fills in is validated twice more, which shows a random
 * default. It is validated once again with the second such input, which shows a default that is the time.
 */
export function warnOfUnstableDefaults(
  schema: StandardSchema,
  { input, output }: { readonly input: unknown; readonly output: unknown },
  attempt: Pick<WorkflowAttempt, 'warn'>,
): void {
  const known = samples.get(schema);
  if (known === null || !isRecord(input) || !isRecord(output)) return;
  const fields = Object.keys(output).filter((field) => !(field in input));
  if (fields.length === 0) return;
  const sample = known ?? { input: structuredClone(input), fields, output: outputOf(schema, input) };
  const [first, second] = [sample.output, outputOf(schema, sample.input)];
  const field =
    isRecord(first) && isRecord(second)
      ? sample.fields.find((each) => jsonOf(first[each]) !== jsonOf(second[each]))
      : undefined;
  samples.set(schema, known === undefined && field === undefined ? sample : null);
  if (field !== undefined)
    attempt.warn(
      `a schema fills in ${field} with another value each time, and runs again in every attempt; have the sender or a step give that value`,
      { isAboutReplay: true },
    );
}

/** `current` is the handler's payload, `given` the JSON that it has passed to `continueAsNew`, and `next` what the schema makes of that. */
export type SuccessorPayloads = Readonly<Record<'current' | 'given' | 'next', unknown>>;

/** The field that the handler passes on as it got it, and that the schema changes each time. One that only trims a text does not. */
export async function convertedAgain(
  schema: StandardSchema,
  { current, given, next }: SuccessorPayloads,
): Promise<string | undefined> {
  const [before, passed, after] = [fieldsOf(current), fieldsOf(given), fieldsOf(next)];
  const changed = [...after].filter(
    ([field, json]) =>
      passed.has(field) && passed.get(field) === before.get(field) && passed.get(field) !== json,
  );
  if (changed.length === 0) return undefined;
  // These fields have been converted twice. Only a schema that is seen to leave them alone now is harmless.
  const again = fieldsOf(
    await Promise.try(() => received(schema, structuredClone(next), 'payload')).catch(() => null),
  );
  return changed.find(([field, json]) => again.get(field) !== json)?.[0];
}

export function warningOfRemovedField({ given, next }: SuccessorPayloads): string | null {
  const field =
    isRecord(given) && isRecord(next) ? Object.keys(given).find((each) => !(each in next)) : undefined;
  return field === undefined
    ? null
    : `the successor does not get payload.${field}, which the payload's schema removes; add that field to the schema`;
}

function fieldsOf(payload: unknown): Map<string, string | undefined> {
  if (!isRecord(payload)) return new Map([['payload', jsonOf(payload)]]);
  return new Map(Object.entries(payload).map(([field, value]) => [`payload.${field}`, jsonOf(value)]));
}

/** Null if the schema now refuses the input, throws, or is asynchronous. */
function outputOf(schema: StandardSchema, input: unknown): unknown {
  try {
    const result = schema['~standard'].validate(structuredClone(input));
    if (!(result instanceof Promise)) return result.issues === undefined ? result.value : null;
    result.catch(() => undefined);
    return null;
  } catch {
    return null;
  }
}

/** Undefined for an output that is no JSON, which therefore is not compared. */
function jsonOf(value: unknown): string | undefined {
  try {
    return JSON.stringify(value);
  } catch {
    return undefined;
  }
}
