/**
 * Reads the message types that a schema lists in its JSON Schema. Validation cannot tell them: a made-up message may fail for another
 * reason than its type. A schema that lists no types, or offers no JSON Schema, rules out none.
 */
import { isRecord } from '../../../domain/base/fields.ts';
import { jsonSchemaOf, type StandardSchema } from '../../../values/standard-schema.ts';

type JsonSchema = Readonly<Record<string, unknown>>;

/** What Zod passes to the option `override`, for each part of a schema. */
interface ZodPart {
  readonly zodSchema: ZodSchema;
  readonly jsonSchema: object;
}
interface ZodSchema {
  readonly _zod: { readonly def: { readonly type: string; readonly in?: ZodSchema } };
}

const zodOptions = {
  // Zod describes `catch` and `preprocess` by their inner schema, although they may accept any value.
  override({ zodSchema, jsonSchema }: ZodPart): void {
    const { def } = zodSchema._zod;
    if (def.type !== 'catch' && def.in?._zod.def.type !== 'transform') return;
    for (const keyword of Object.keys(jsonSchema)) Reflect.deleteProperty(jsonSchema, keyword);
  },
};

const converted = new WeakMap<StandardSchema, JsonSchema>();

/** Whether the schema lists its types, and this is none of them. Null stands for a message without a type. */
export function isRuledOut(schema: StandardSchema, type: string | null): boolean {
  const root = converted.getOrInsertComputed(
    schema,
    () => jsonSchemaOf(schema, schema['~standard'].vendor === 'zod' ? zodOptions : undefined) ?? {},
  );
  const omitsType = (field: JsonSchema): boolean =>
    ('const' in field && field['const'] !== type) ||
    (Array.isArray(field['enum']) && !field['enum'].includes(type));
  return refuses(root, root, ({ required, properties }) =>
    type === null
      ? Array.isArray(required) && required.includes('type')
      : isRecord(properties) && refuses(root, properties['type'], omitsType),
  );
}

/** Whether each alternative of `part` is `null`, or has a condition for which `isRefusal` holds. `outer` ends a cycle of references. */
function refuses(
  root: JsonSchema,
  part: unknown,
  isRefusal: (part: JsonSchema) => boolean,
  outer: readonly unknown[] = [],
): boolean {
  if (!isRecord(part) || outer.includes(part)) return false;
  const { type, $ref, allOf, anyOf, oneOf } = part;
  const inner = (each: unknown): boolean => refuses(root, each, isRefusal, [...outer, part]);
  return (
    type === 'null' ||
    isRefusal(part) ||
    inner(referredBy($ref, root)) ||
    (Array.isArray(allOf) && allOf.some(inner)) ||
    [anyOf, oneOf].some((alternatives) => Array.isArray(alternatives) && alternatives.every(inner))
  );
}

function referredBy(reference: unknown, { $defs }: JsonSchema): unknown {
  const prefix = '#/$defs/';
  const isLocal = typeof reference === 'string' && reference.startsWith(prefix) && isRecord($defs);
  return isLocal ? $defs[reference.slice(prefix.length)] : undefined;
}
