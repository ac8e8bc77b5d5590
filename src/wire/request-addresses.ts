/**
 * Derives from a request's schema which records it names. At any depth, these are addresses:
 * - a task id: a field named `id`, or any value with the schema `Id`;
 * - a task name: the fields `type` and `name` of one object;
 * - a key: the field `idempotencyKey`.
 *
 * The rules err on the side of an address. A needless one costs a lookup or a recall, while a missing one gives a wrong answer.
 */
import { isRecord } from '../domain/base/fields.ts';
import type { Lookup } from '../domain/base/missed-lookups.ts';
import { Id } from './messages/fields.ts';
import type { TSchema } from './validation/schema.ts';

/** Returns nothing for a value that is absent, or that belongs to another member of a union. */
export type AddressFinder = (value: unknown) => Lookup[];

interface Keywords {
  readonly properties?: Readonly<Record<string, TSchema>>;
  readonly items?: TSchema;
  readonly anyOf?: readonly TSchema[];
  readonly minLength?: number;
  readonly maxLength?: number;
}

const findId: AddressFinder = (id) => (typeof id === 'string' ? [{ id }] : []);
const findKey: AddressFinder = (key) => (typeof key === 'string' ? [{ key }] : []);
const findName: AddressFinder = (value) => {
  const { type, name } = isRecord(value) ? value : {};
  return typeof type === 'string' && typeof name === 'string' ? [{ type, name }] : [];
};

/** One finder for each place in the schema that holds addresses, except in the `exempt` top-level fields. */
export function addressFindersOf(schema: TSchema, exempt: readonly string[] = []): AddressFinder[] {
  const { anyOf, items, properties = {} }: Keywords = schema;
  if (isIdSchema(schema)) return [findId];
  if (anyOf !== undefined) return anyOf.flatMap((member) => addressFindersOf(member, exempt));
  if (items !== undefined) return addressFindersOf(items).map(inItems);
  const fields = new Map(Object.entries(properties).filter(([field]) => !exempt.includes(field)));
  const finders = [...fields].flatMap(([field, each]) =>
    findersOfField(field, each).map((find) => inField(field, find)),
  );
  return fields.has('type') && fields.has('name') ? [...finders, findName] : finders;
}

/** Compares the limits, because `Type.Optional` and an added description both copy a schema. */
export function isIdSchema({ minLength, maxLength }: Keywords): boolean {
  const id = Id as Keywords;
  return minLength === id.minLength && maxLength === id.maxLength;
}

function findersOfField(field: string, schema: TSchema): AddressFinder[] {
  if (field === 'id') return [findId];
  return field === 'idempotencyKey' ? [findKey] : addressFindersOf(schema);
}

function inField(field: string, find: AddressFinder): AddressFinder {
  return (value) => (isRecord(value) ? find(value[field]) : []);
}

function inItems(find: AddressFinder): AddressFinder {
  return (value) => (Array.isArray(value) ? value.flatMap(find) : []);
}
