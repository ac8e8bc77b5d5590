/**
 * Errors of messages that come in several kinds: a message is judged as the kind that it says it is. The schema library tries
 * all kinds, and tells what is wrong with each.
 */
import { isRecord } from '../domain/model/fields.ts';
import type { TSchema } from './schema.ts';

export interface SchemaError {
  readonly keyword: string;
  /** Where the schema says it: `#/properties/approval`. */
  readonly schemaPath: string;
  readonly instancePath: string;
  readonly params: object;
  readonly message: string;
}

/** Without what other kinds would need. A value of no kind has one error: which kinds there are. */
export function byKind(errors: readonly SchemaError[], schema: TSchema, value: unknown): SchemaError[] {
  return errors.flatMap((error) => judged(error, schema, value) ?? []);
}

/** Follows the error through schema and value, to where the value is one of several kinds. */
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
      // The union itself says no more than that one of its kinds did not fit.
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

/** What `kind` can be in a union of objects that all have one; null: it is none. */
function kindsOf(schema: unknown): unknown[] | null {
  const union = inner(schema, 'anyOf');
  if (!Array.isArray(union)) return null;
  const kinds = union.map((each) => inner(inner(inner(each, 'properties'), 'kind'), 'const'));
  return kinds.includes(undefined) ? null : kinds;
}

function noKind(error: SchemaError, path: readonly string[], allowedValues: unknown[]): SchemaError {
  return { ...error, keyword: 'enum', instancePath: `/${path.join('/')}`, params: { allowedValues } };
}

/** A field of an object, or an item of a list; undefined: there is none. */
export function inner(value: unknown, name: string): unknown {
  return isRecord(value) || Array.isArray(value) ? (value as Record<string, unknown>)[name] : undefined;
}
