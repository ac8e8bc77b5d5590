/**
 * Support for any library that implements Standard Schema (https://standardschema.dev), such as zod, valibot and arktype. The
 * interface is declared here from the specification to avoid a dependency.
 */
import { invalidFields, PROBLEMS_MAX, type FieldProblem } from '../domain/base/errors.ts';
import { plain, VALUE_DEPTH_MAX, type PlainOptions, copyOfPlain } from '../wire/encoding/plain.ts';
import { isRecord } from '../domain/base/fields.ts';
import { processWide } from '../lib/process-wide.ts';

/** `Input` and `Output` differ only if the schema converts values or fills in defaults. */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** The upper bound of a NATS message's size. */
const BYTES_MAX = 64 * 1024 ** 2;

const mismatches = processWide('mismatches', () => new WeakSet<Error>());

/** The schema itself may be a function, as those of arktype are. */
export function isStandardSchema(value: unknown): value is StandardSchema {
  return (
    ((typeof value === 'object' && value !== null) || typeof value === 'function') && '~standard' in value
  );
}

/** The part of Standard JSON Schema that describes a schema's input. */
interface JsonSchemaOffer {
  readonly jsonSchema?: {
    input(options: { readonly target: string; readonly libraryOptions?: object | undefined }): unknown;
  };
}

/** By vendor, the options with which a part that JSON Schema cannot describe, such as a date, allows any value. */
const lenientOptions: Readonly<Record<string, object>> = {
  zod: { unrepresentable: 'any' },
  valibot: { errorMode: 'ignore' },
  arktype: { fallback: ({ base }: { readonly base: unknown }): unknown => base },
};

/** The JSON Schema of the values that a schema takes. Undefined if its library offers none, or cannot convert any of it. */
export function jsonSchemaOf(
  schema: StandardSchema | null | undefined,
  options?: object,
): Readonly<Record<string, unknown>> | undefined {
  try {
    const offer = schema?.['~standard'] as JsonSchemaOffer | undefined;
    const libraryOptions = { ...lenientOptions[schema?.['~standard'].vendor ?? ''], ...options };
    const converted = offer?.jsonSchema?.input({ target: 'draft-2020-12', libraryOptions });
    const saysAnything = isRecord(converted) && Object.keys(converted).some((key) => key !== '$schema');
    return saysAnything ? (asSent(converted, 'schema') as Record<string, unknown>) : undefined;
  } catch {
    // No value is validated by the conversion, so none is refused for lack of it.
    return undefined;
  }
}

/** Validates a received value and returns the schema's output. Throws `INVALID`, listing the rejected fields. */
export async function received<Output>(
  schema: StandardSchema<unknown, Output> | null,
  value: unknown,
  field: string,
): Promise<Output> {
  // Without a schema the output is `unknown`.
  if (schema === null) return value as Output;
  return outputOf(await schema['~standard'].validate(value), field);
}

/** Throws like `received`. */
export function outputOf<Output>(result: SchemaResult<Output>, field: string): Output {
  if (result.issues === undefined) return result.value;
  const error = invalidFields(result.issues.slice(0, PROBLEMS_MAX).map((issue) => problemIn(issue, field)));
  mismatches.add(error);
  throw error;
}

/** Whether a schema has found issues in a value. An error that the schema itself throws, as in an outage, says nothing about the value. */
export function isMismatch(thrown: unknown): thrown is Error {
  return thrown instanceof Error && mismatches.has(thrown);
}

/** Returns the value as the receiver will see it, for schema validation. Throws `INVALID` or `TOO_LARGE` if it cannot be sent. */
export function asSent(
  value: unknown,
  field: string,
  depthMax = VALUE_DEPTH_MAX,
  convert?: PlainOptions['convert'],
  mendsText?: PlainOptions['mendsText'],
): unknown {
  return plain(value ?? null, {
    field,
    depthMax,
    bytesMax: BYTES_MAX,
    mendsText,
    ...(convert && { convert }),
  });
}

function problemIn(issue: SchemaIssue, field: string): FieldProblem {
  return {
    field: [field, ...keysOf(issue)].join('.'),
    message: `does not match its schema: ${issue.message}`,
  };
}

/** The path to the value that the issue is about. */
export function keysOf({ path = [] }: SchemaIssue): string[] {
  return path.map((each) => String(typeof each === 'object' ? each.key : each));
}

/** The schema gets the exact value, and the JSON only if it refuses that. If it refuses both, the error is about the exact value. */
export async function receivedOrJson<Output>(
  schema: StandardSchema<unknown, Output> | null,
  { exact, json }: Record<'exact' | 'json', unknown>,
  field: string,
): Promise<Output> {
  try {
    return await received(schema, exact, field);
  } catch (refusal) {
    // A schema that was written for JSON may also throw at another value, as `z.preprocess((text) => text.trim(), …)` does.
    return await received(schema, copyOfPlain(json), field).catch(() => Promise.reject(refusal as Error));
  }
}
