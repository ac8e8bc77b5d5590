/** Finds schemas that do more than check. Only their input is stored, and they run again in every attempt and in every successor. */
import { isRecord } from '../../../domain/base/fields.ts';
import { received, type StandardSchema } from '../../../values/standard-schema.ts';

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

/** Undefined for an output that is no JSON, which therefore is not compared. */
function jsonOf(value: unknown): string | undefined {
  try {
    return JSON.stringify(value);
  } catch {
    return undefined;
  }
}
