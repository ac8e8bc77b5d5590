/**
 * Schemas of any library that follows Standard Schema (https://standardschema.dev): zod, valibot, arktype and others.
 * The interface is written here from its specification, so that nobody needs a package for its types.
 */
import { invalidFields, PROBLEMS_MAX, type FieldProblem } from '../domain/model/errors.ts';
import { plain, VALUE_DEPTH_MAX } from '../wire/plain.ts';

/** A schema that takes an `Input` and gives an `Output`: the same, unless it converts or fills in defaults. */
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

interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** No message that NATS takes is larger. */
const BYTES_MAX = 64 * 1024 ** 2;

/** The schema itself may be a function, as those of arktype are. */
export function isStandardSchema(value: unknown): value is StandardSchema {
  return (
    ((typeof value === 'object' && value !== null) || typeof value === 'function') && '~standard' in value
  );
}

/** What the schema makes of a value that has arrived. Throws `INVALID` with every field that it refuses. */
export async function received<Output>(
  schema: StandardSchema<unknown, Output> | null,
  value: unknown,
  field: string,
): Promise<Output> {
  // Without a schema the output is `unknown`.
  if (schema === null) return value as Output;
  const result = await schema['~standard'].validate(value);
  if (result.issues === undefined) return result.value;
  throw invalidFields(result.issues.slice(0, PROBLEMS_MAX).map((issue) => problemIn(issue, field)));
}

/** What arrives when this is sent: that is what a schema has to judge. Throws `INVALID` or `TOO_LARGE` for what cannot be. */
export function asSent(value: unknown, field: string, depthMax = VALUE_DEPTH_MAX): unknown {
  return plain(value ?? null, { field, depthMax, bytesMax: BYTES_MAX });
}

function problemIn({ message, path = [] }: SchemaIssue, field: string): FieldProblem {
  const keys = path.map((each) => String(typeof each === 'object' ? each.key : each));
  return { field: [field, ...keys].join('.'), message: `is refused by its schema: ${message}` };
}
