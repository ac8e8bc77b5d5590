/**
 * Inputs and events on their way to an instance. They travel as the JSON that every reader gets. The marks of `serialize.ts` go beside
 * that JSON as one text, which the leader stores unread.
 */
import { ConclaveError, invalidField, invalidFields } from '../domain/base/errors.ts';
import type { ErrorClass } from './errors/error-class.ts';
import { asSent, received, type StandardSchema } from './standard-schema.ts';
import { withoutStarts } from './addresses.ts';
import type { Mark } from './marks.ts';
import { serialize } from './serialize.ts';
import { deserialize } from './deserialize.ts';
import { ADDRESS_KEY } from '../wire/messages/send.ts';
import type { WriteSite } from './contract.ts';
import type { UseRules } from './uses.ts';
import { receivedJson } from './json-mismatch.ts';

export interface SentValue {
  readonly json: unknown;
  readonly marks: string | undefined;
  readonly field: string;
}

/** A reference travels as an address, which needs no mark. */
export const withAddresses: WriteSite = {
  referenceIn: (value) => ('getSnapshot' in value && 'send' in value ? { json: null } : undefined),
};

/**
 * Undefined for plain data. Throws `INVALID` for a function, and leaves all else that cannot be sent to the code that sends the JSON.
 * That includes marks that are too long, so a replay never fails at a message which is already stored.
 */
export function marksOf(value: unknown, field: string, rules: UseRules): string | undefined {
  let marks: readonly Mark[];
  try {
    marks = serialize(value ?? null, field, rules, withAddresses).marks ?? [];
  } catch {
    refuseFunctions(value, field);
    return undefined;
  }
  return marks.every(([, kind]) => kind === 'same') ? undefined : JSON.stringify(marks);
}

function refuseFunctions(value: unknown, field: string): void {
  try {
    asSent(value, field);
  } catch (error) {
    const found =
      error instanceof ConclaveError ? error.fields.filter(({ message }) => message === 'is a function') : [];
    const message =
      'is a function, which cannot be sent to an agent: send a name or plain data, and give the machine the code with setup() or machine.provide()';
    if (found.length > 0) throw invalidFields(found.map((each) => ({ ...each, message })));
  }
}

/** Any client can write marks. Like the JSON, they must not refer to an actor, or make an address that starts a task. */
export function marksIn(text: string): Mark[] {
  const marks = withoutStarts(JSON.parse(text) as Mark[]);
  const isInAddress = (step: unknown): boolean => step === 'orStart' || step === ADDRESS_KEY;
  return marks.filter(([path, kind]) => kind !== 'actor' && !path.map(String).some(isInAddress));
}

/** The value as it was sent. With `only`, the other marks are left out. Throws `INVALID`. */
export function withMarks(
  { json, marks, field }: SentValue,
  errors: readonly ErrorClass[],
  only?: Mark[1],
): unknown {
  if (marks === undefined) return json;
  try {
    const applied = marksIn(marks).filter(([, kind]) => (only ?? kind) === kind);
    return deserialize({ value: withoutStarts(json), marks: applied }, field, { errors });
  } catch (error) {
    if (error instanceof ConclaveError) throw error;
    throw invalidField(
      field,
      'has marks that do not fit its JSON: leave inputMarks and eventMarks to the SDK',
    );
  }
}

/** Returns the output of the schema. One that accepts the JSON gets the JSON, as it does from any other client. Throws `INVALID`. */
export async function receivedWithMarks<Output>(
  schema: StandardSchema<unknown, Output> | null,
  sent: SentValue,
  errors: readonly ErrorClass[],
): Promise<Output> {
  if (sent.marks === undefined) return receivedJson(schema, sent.json, sent.field, { mayBeExact: false });
  if (schema !== null) {
    const result = await schema['~standard'].validate(structuredClone(sent.json));
    if (result.issues === undefined) return result.value;
    // A schema that converts a date from text may still need an `undefined` where the JSON has null.
    const withGaps = await schema['~standard'].validate(withMarks(sent, errors, 'undefined'));
    if (withGaps.issues === undefined) return withGaps.value;
  }
  return received(schema, withMarks(sent, errors), sent.field);
}
