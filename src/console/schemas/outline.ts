/** Reads a user's JSON Schema for a form. An agent may announce any object as a schema, so no keyword is trusted to have its type. */
import { isRecord } from '../../domain/base/fields.ts';
import type { ValueSchema } from '../../domain/types/announced-type.ts';

/** Bounds on what is followed, since a schema may refer to itself. */
const DEPTH_MAX = 8;
const VALUES_MAX = 200;
const FIELDS_NAMED = 12;

/** A schema, or one of its alternatives. References are resolved in `root`. */
export interface Form {
  readonly root: ValueSchema;
  readonly part: ValueSchema;
}

/** The alternative for messages of this `type`, if the schema has one. Otherwise the whole schema. */
export function formOf(root: ValueSchema | undefined, type?: unknown): Form | undefined {
  if (root === undefined) return undefined;
  const part = alternativesOf(root, root).find((each) => typesOf(root, each).includes(type));
  return { root, part: part ?? root };
}

/** The values that the schema allows for the field `type`. */
export function messageTypesOf(root: ValueSchema | undefined): string[] {
  const types = root && alternativesOf(root, root).flatMap((each) => typesOf(root, each));
  return [...new Set(types)].filter((each) => typeof each === 'string');
}

/** A value to start from. It has only the required fields, so that the schema's defaults apply to the others. */
function starterOf({ root, part }: Form): unknown {
  let valuesLeft = VALUES_MAX;
  const valueOf = (given: unknown, depth: number): unknown => {
    valuesLeft -= 1;
    if (depth > DEPTH_MAX || valuesLeft < 0) return null;
    const alternatives = alternativesOf(root, given);
    const schema = alternatives.find(({ type }) => type !== 'null') ?? { type: 'null' };
    if ('const' in schema) return schema['const'];
    if ('default' in schema) return schema['default'];
    const [listed] = [...listIn(schema['examples']), ...listIn(schema['enum'])];
    if (listed !== undefined) return listed;
    const properties = recordIn(schema['properties']);
    switch ([schema['type']].flat().find((type) => type !== 'null')) {
      case 'object':
        return Object.fromEntries(
          listIn(schema['required']).map((name) => [name, valueOf(properties[String(name)], depth + 1)]),
        );
      case 'array':
        return listIn(schema['prefixItems']).map((item) => valueOf(item, depth + 1));
      case 'string':
        return '';
      case 'number':
      case 'integer':
        return 0;
      case 'boolean':
        return false;
      default:
        return null;
    }
  };
  return valueOf(part, 0);
}

/** The fields besides `type` from which a message of this type starts. */
export function starterFields(root: ValueSchema | undefined, type: string): object {
  const form = messageTypesOf(root).includes(type) ? formOf(root, type) : undefined;
  const { type: _, ...fields } = recordIn(form && starterOf(form));
  return fields;
}

/** The starting value as the text of a field. Empty without a form. */
export function starterText(form: Form | undefined): string {
  const value = form === undefined ? null : starterOf(form);
  return value === null ? '' : JSON.stringify(value, null, 2);
}

/** Such as `amount: number, note?: string`. Undefined if the schema says nothing that short. */
export function outlineOf({ root, part }: Form, omitted?: string): string | undefined {
  const [only, ...others] = alternativesOf(root, part);
  if (only === undefined || others.length > 0 || !isRecord(only['properties'])) return kindsOf(root, part);
  const required = listIn(only['required']);
  const fields = Object.entries(only['properties'])
    .filter(([name]) => name !== omitted)
    .map(([name, field]) => `${name}${required.includes(name) ? '' : '?'}: ${kindsOf(root, field) ?? 'any'}`);
  const more = fields.length > FIELDS_NAMED ? ', …' : '';
  return fields.length === 0 ? 'no fields' : fields.slice(0, FIELDS_NAMED).join(', ') + more;
}

function kindsOf(root: ValueSchema, schema: unknown): string | undefined {
  const kinds = alternativesOf(root, schema).flatMap((each) => {
    const values = allowedBy(each);
    const isShort = values.length > 0 && values.length <= 5;
    return isShort ? values.map((value) => JSON.stringify(value)) : [each['format'] ?? each['type']].flat();
  });
  const isKnown = kinds.length > 0 && kinds.every((kind) => typeof kind === 'string');
  return isKnown ? [...new Set(kinds)].join(' | ') : undefined;
}

function typesOf(root: ValueSchema, { properties }: ValueSchema): unknown[] {
  return alternativesOf(root, recordIn(properties)['type']).flatMap(allowedBy);
}

function allowedBy(schema: ValueSchema): readonly unknown[] {
  return 'const' in schema ? [schema['const']] : listIn(schema['enum']);
}

/** Follows references and unions. */
function alternativesOf(root: ValueSchema, schema: unknown, seen = new Set<unknown>()): ValueSchema[] {
  if (!isRecord(schema) || seen.has(schema)) return [];
  seen.add(schema);
  const { $ref: reference, anyOf, oneOf } = schema;
  const parts = typeof reference === 'string' ? [targetOf(root, reference)] : listIn(anyOf ?? oneOf);
  return parts.length === 0 ? [schema] : parts.flatMap((part) => alternativesOf(root, part, seen));
}

/** Undefined unless the reference is a JSON Pointer into the schema itself. */
function targetOf(root: ValueSchema, reference: string): unknown {
  const [document, ...path] = reference.split('/');
  if (document !== '#') return undefined;
  return path.reduce<unknown>(
    (parent, key) => recordIn(parent)[key.replaceAll('~1', '/').replaceAll('~0', '~')],
    root,
  );
}

function listIn(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

function recordIn(value: unknown): ValueSchema {
  return isRecord(value) ? value : {};
}
