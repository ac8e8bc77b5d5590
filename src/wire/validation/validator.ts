/** Validates inbound messages. A `MessageValidator` turns bytes into a typed value, or into a problem that names the invalid fields. */
import { Compile, Settings, type Static, type TSchema } from './schema.ts';
import {
  invalid,
  problemOf,
  PROBLEMS_MAX,
  type FieldProblem,
  type Problem,
} from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import type { Headers } from '../../ports.ts';
import { decode, decodeAnswer, DEPTH_MAX } from '../encoding/codec.ts';
import { thinned } from './long-lists.ts';
import { unknownText } from './unknown-name.ts';
import { ID_PATTERN, nameProblem, TYPE_PATTERN } from '../../lib/parse/name.ts';
import { GROUP_PATTERN, GROUP_RULE, SCOPE_PATTERN, SCOPE_PROBLEM } from '../../domain/limits/scope-names.ts';
import { TAG_PATTERN, TAG_RULE } from '../../domain/base/tag-rules.ts';

export type Admitted<T> =
  | { readonly kind: 'ok'; readonly value: T }
  | { readonly kind: 'bad'; readonly problem: Problem };

export interface MessageValidator<T> {
  /** Decodes and checks a message. */
  admit(data: Uint8Array, headers: Headers): Admitted<T>;
  /** Checks a value that is already decoded. */
  check(value: unknown): Admitted<T>;
}

/** An error lists the fields of an object only if it has at most this many. */
const FIELDS_NAMED_MAX = 3;
const TOO_MANY_MARKS =
  'lists too many values that JSON lacks, such as dates: send fewer at a time, or send them as plain data';

// By default typebox stops after 8 errors, several of which may concern the same field.
Settings.Set({ maxErrors: 8 * PROBLEMS_MAX });

/** `depthMax` is the maximum nesting of the message. */
export function validatorFor<S extends TSchema>(
  schema: S,
  depthMax = DEPTH_MAX,
): MessageValidator<Static<S>> {
  return schemaValidator(schema, (data, headers) => decode(data, headers, depthMax));
}

/** A validator for the leader's replies to clients, whose keys may be names that users chose. */
export function replyValidatorFor<S extends TSchema>(schema: S): MessageValidator<Static<S>> {
  return schemaValidator(schema, decodeAnswer);
}

/** A validator for a message with two shapes: `first` applies if `field` is present, otherwise `second`. */
export function validatorForEither<A, B>(
  field: string,
  first: MessageValidator<A>,
  second: MessageValidator<B>,
): MessageValidator<A | B> {
  const has = (value: unknown): boolean => typeof value === 'object' && value !== null && field in value;
  return validatorChosenBy<A | B>((value) => (has(value) ? first : second));
}

/** A validator for a message with several shapes. `choose` gets the decoded message, which may be any value. */
export function validatorChosenBy<T>(choose: (value: unknown) => MessageValidator<T>): MessageValidator<T> {
  return validatorWith((value) => choose(value).check(value), decode);
}

function schemaValidator<S extends TSchema>(schema: S, read: Reading): MessageValidator<Static<S>> {
  // Compiled on first use: compiling every schema up front would take longer than the rest of startup.
  let made: ReturnType<typeof Compile<S>> | undefined;
  return validatorWith((value) => {
    const validator = (made ??= Compile(schema));
    if (validator.Check(value)) return { kind: 'ok', value: value as Static<S> };
    const [, errors] = validator.Errors(thinned(value, [schema]));
    return { kind: 'bad', problem: invalid(fieldsOf(byKind(errors, schema, value), schema)) };
  }, read);
}

type Reading = (data: Uint8Array, headers: Headers) => unknown;

function validatorWith<T>(check: MessageValidator<T>['check'], read: Reading): MessageValidator<T> {
  return {
    check,
    admit(data, headers) {
      try {
        return check(read(data, headers));
      } catch (error) {
        return { kind: 'bad', problem: problemOf(error) };
      }
    },
  };
}

function fieldsOf(errors: readonly SchemaError[], schema: TSchema): FieldProblem[] {
  const fields = new Map<string, FieldProblem>();
  for (const error of errors) {
    for (const each of spread(error, errors, schema))
      if (!fields.has(each.field)) fields.set(each.field, each);
    if (fields.size >= PROBLEMS_MAX) break;
  }
  return [...fields.values()].slice(0, PROBLEMS_MAX);
}

function spread(error: SchemaError, errors: readonly SchemaError[], schema: TSchema): FieldProblem[] {
  const path = error.instancePath.replace(/^\//, '').replaceAll('/', '.');
  const under = (name: string): string => (path === '' ? name : `${path}.${name}`);
  const { requiredProperties, additionalProperties } = error.params as Record<string, string[] | undefined>;
  switch (error.keyword) {
    case 'required':
      return (requiredProperties ?? []).map((name) => ({ field: under(name), message: 'is required' }));
    case 'additionalProperties':
      return (additionalProperties ?? []).map((name) => unknownField(under(name), namesAt(schema, error)));
    // A field that the schema forbids.
    case 'boolean':
      return [unknownField(path, namesAt(schema, error))];
    case 'const':
      return [{ field: path, message: `must be ${allowedAt(error.instancePath, errors).join(' or ')}` }];
    case 'enum':
      return [{ field: path, message: `must be one of ${wordsOf(error).join(', ')}` }];
    case 'type': {
      // Listing the fields helps those who wrote a number for an object, as in `backoff: 5000`.
      const names = path === '' ? [] : namesAt(schema, error);
      const fields = names.length === 0 || names.length > FIELDS_NAMED_MAX ? '' : ` with ${names.join(', ')}`;
      return [{ field: path === '' ? 'message' : path, message: error.message + fields }];
    }
    // Only a group excludes a pattern.
    case 'not':
      return [{ field: path, message: `must be ${GROUP_RULE}` }];
    case 'pattern':
      return [{ field: path, message: patternWords(error) }];
    case 'maxLength':
      return [
        {
          field: path || 'message',
          message: /(?:input|event)Marks$/.test(path) ? TOO_MANY_MARKS : error.message,
        },
      ];
    default:
      return [{ field: path === '' ? 'message' : path, message: error.message }];
  }
}

function unknownField(field: string, known: readonly string[]): FieldProblem {
  const name = field.replace(/^.*\./, '');
  return { field, message: unknownText(name, known) };
}

/** The allowed field names of the object that has an unknown field. */
function namesAt(schema: TSchema, { schemaPath }: SchemaError): string[] {
  const steps = schemaPath
    .replace(/\/additionalProperties$/, '')
    .split('/')
    .slice(1);
  const properties = [...steps, 'properties'].reduce<unknown>(inner, schema);
  return isRecord(properties) ? Object.keys(properties) : [];
}

function patternWords({ params }: SchemaError): string {
  const { pattern } = params as { readonly pattern: string | RegExp };
  if (String(pattern) === SCOPE_PATTERN) return SCOPE_PROBLEM;
  if (String(pattern) === GROUP_PATTERN) return `must be ${GROUP_RULE}`;
  if (String(pattern) === TAG_PATTERN) return `must be ${TAG_RULE}`;
  if (String(pattern) === ID_PATTERN) return nameProblem('id');
  return String(pattern) === TYPE_PATTERN ? nameProblem('type') : `must match ${String(pattern)}`;
}

function wordsOf({ params }: SchemaError): readonly unknown[] {
  return (params as { readonly allowedValues: readonly unknown[] }).allowedValues;
}

/** The values that a union of literals allows at this path. typebox reports each literal as a separate error. */
function allowedAt(instancePath: string, errors: readonly SchemaError[]): string[] {
  const words = errors.flatMap((each) =>
    each.keyword === 'const' && each.instancePath === instancePath
      ? JSON.stringify((each.params as { allowedValue: unknown }).allowedValue)
      : [],
  );
  return [...new Set(words)];
}

/**
 * Narrows the validation errors of a discriminated union to the `kind` that the message declares. typebox reports errors for
 * every alternative.
 */
interface SchemaError {
  readonly keyword: string;
  /** Location in the schema, such as `#/properties/approval`. */
  readonly schemaPath: string;
  readonly instancePath: string;
  readonly params: object;
  readonly message: string;
}

/** Drops the errors of other kinds. A value of an unknown kind gets an error that lists the valid kinds. */
function byKind(errors: readonly SchemaError[], schema: TSchema, value: unknown): SchemaError[] {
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
function inner(value: unknown, name: string): unknown {
  return isRecord(value) || Array.isArray(value) ? (value as Record<string, unknown>)[name] : undefined;
}
