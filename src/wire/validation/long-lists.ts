/**
 * Prepares an invalid message for the listing of its errors. typebox checks a list's items before its length, and keeps memory for each
 * item after the last error that it reports. It skips the holes of a list, so a copy with holes has the same length and indexes.
 */
import { isRecord } from '../../domain/base/fields.ts';
import { PROBLEMS_MAX } from '../../domain/base/errors.ts';
import { put } from '../../lib/reserved-keys.ts';
import { Compile } from './schema.ts';

interface Schema {
  readonly type?: string | readonly string[];
  readonly anyOf?: readonly Schema[];
  readonly items?: Schema;
  readonly maxItems?: number;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly patternProperties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: boolean;
}

/** A list or an object with more parts keeps only its first invalid ones. */
const PARTS_MAX = 1_000;
/** Stands for an unknown field, and for a key that matches no pattern. */
const nothing: Schema = { anyOf: [] };
const anything: Schema = {};

const validators = new WeakMap<Schema, { Check(value: unknown): boolean }>();

/** A list above its `maxItems` loses all items. `schemas` are the alternatives that apply. Returns `value` itself if nothing is left out. */
export function thinned(value: unknown, schemas: readonly object[]): unknown {
  const type = Array.isArray(value) ? 'array' : isRecord(value) ? 'object' : null;
  const fitting =
    type === null ? [] : schemas.flatMap(alternativesOf).filter((each) => [each.type].flat().includes(type));
  if (fitting.length === 0) return value;
  return Array.isArray(value) ? thinnedList(value, fitting) : thinnedFields(value as object, fitting);
}

function alternativesOf(schema: Schema): Schema[] {
  return schema.anyOf?.flatMap(alternativesOf) ?? [schema];
}

function thinnedList(list: readonly unknown[], schemas: readonly Schema[]): unknown {
  const copy: unknown[] = Object.assign([], { length: list.length });
  const items = schemas.flatMap((each) =>
    list.length > (each.maxItems ?? Infinity) ? [] : (each.items ?? anything),
  );
  if (items.length === 0) return copy;
  const kept =
    list.length <= PARTS_MAX
      ? list.keys().toArray()
      : items.flatMap((item) => firstOf(list.keys(), (i) => !isValid(list[i], item)));
  for (const i of kept) copy[i] = thinned(list[i], items);
  const isSame = list.length <= PARTS_MAX ? kept.every((i) => copy[i] === list[i]) : kept.length === 0;
  return isSame ? list : copy;
}

function thinnedFields(value: object, schemas: readonly Schema[]): unknown {
  const fields = value as Readonly<Record<string, unknown>>;
  const names = Object.keys(fields);
  const invalid =
    names.length <= PARTS_MAX
      ? []
      : schemas.flatMap((each) =>
          firstOf(names.values(), (name) => !isValid(fields[name], schemaOf(each, name))),
        );
  const declared = (): string[] =>
    schemas.flatMap(({ properties = {} }) => Object.keys(properties)).filter((name) => name in fields);
  const copy = {};
  let isSame = invalid.length === 0;
  for (const name of isSame ? names : [...declared(), ...invalid]) {
    const field = thinned(
      fields[name],
      schemas.map((each) => schemaOf(each, name)),
    );
    isSame &&= field === fields[name];
    put(copy, name, field);
  }
  return isSame ? value : copy;
}

function schemaOf(
  { properties = {}, patternProperties = {}, additionalProperties }: Schema,
  name: string,
): Schema {
  const declared = Object.hasOwn(properties, name)
    ? properties[name]
    : Object.entries(patternProperties).find(([pattern]) => new RegExp(pattern, 'u').test(name))?.[1];
  return declared ?? (additionalProperties === false ? nothing : anything);
}

function firstOf<Key>(keys: IteratorObject<Key>, isInvalid: (key: Key) => boolean): Key[] {
  return keys.filter(isInvalid).take(PROBLEMS_MAX).toArray();
}

function isValid(value: unknown, schema: Schema): boolean {
  return schema !== nothing && validators.getOrInsertComputed(schema, () => Compile(schema)).Check(value);
}
