/**
 * Narrows the validation errors of a discriminated union to the `kind` that the message declares. typebox reports errors for
 * every alternative.
 */
import { isRecord } from '../../domain/base/fields.ts';
import type { TSchema } from './schema.ts';

export interface SchemaError {
  readonly keyword: string;
  /** Location in the schema, such as `#/properties/approval`. */
  readonly schemaPath: string;
  readonly instancePath: string;
  readonly params: object;
  readonly message: string;
}

/** Drops the errors of other kinds. A value of an unknown kind gets an error that lists the valid kinds. */
export function byKind(errors: readonly SchemaError[], schema: TSchema, value: unknown): SchemaError[] {
  return errors.flatMap((error) => judged(error, schema, value) ?? []);
}

/** Walks the error's path through schema and value, checking the kind at each discriminated union. */
function judged(error: SchemaError, schema: TSchema, value: unknown): SchemaError | null {
  const steps = error.schemaPath.split('/').slice(1);
  const names = error.instancePath.split('/').slice(1);
  const path: string[] = [];
  let [inSchema, inValue]: unknown[] = [schema, value];
  while (true) {
    const kinds = kindsOf(inSchema);
    if (kinds !== null) {
      const kind = kinds.indexOf(inner(inValue, 'kind'));
      if (kind === -1) return noKind(error, [...path, 'kind'], kinds);
      // Also drops the union's own error, which says only that no alternative matched.
      if (steps[1] !== String(kind)) return null;
    }
    const step = steps.shift();
    if (step === undefined) return error;
    inSchema = inner(inSchema, step);
    if (step !== 'properties' && step !== 'items') continue;
    if (step === 'properties') inSchema = inner(inSchema, steps.shift() ?? '');
    const name = names.shift() ?? '';
    path.push(name);
    inValue = inner(inValue, name);
  }
}

/** The values of `kind` in a discriminated union, or null if the schema is not one. */
function kindsOf(schema: unknown): unknown[] | null {
  const union = inner(schema, 'anyOf');
  if (!Array.isArray(union)) return null;
  const kinds = union.map((each) => inner(inner(inner(each, 'properties'), 'kind'), 'const'));
  return kinds.includes(undefined) ? null : kinds;
}

function noKind(error: SchemaError, path: readonly string[], allowedValues: unknown[]): SchemaError {
  return { ...error, keyword: 'enum', instancePath: `/${path.join('/')}`, params: { allowedValues } };
}

/** A field of an object or an item of a list, or undefined. */
export function inner(value: unknown, name: string): unknown {
  return isRecord(value) || Array.isArray(value) ? (value as Record<string, unknown>)[name] : undefined;
}
