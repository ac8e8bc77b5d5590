/** The schemas of the task options, derived from `src/domain/tasks/options.ts`. */
import { assertNever } from '../../lib/assert.ts';
import { given } from '../../domain/base/fields.ts';
import { mapTaskOptions } from '../../domain/tasks/option-fields.ts';
import { YEAR_MS } from '../../lib/duration.ts';
import type { ValueKind } from '../../domain/tasks/option-kinds.ts';
import type { TaskOptionValues } from '../../domain/tasks/options.ts';
import { storedOptionNames, viewNameOf, type ViewedOptions } from '../../domain/tasks/stored-options.ts';
import { Type, type OptionalSchemas, type TSchema } from '../validation/schema.ts';
import { TYPE_PATTERN } from '../../lib/parse/name.ts';
import { OWN_TAGS_MAX, TAG_LENGTH_MAX, TAG_PATTERN } from '../../domain/base/tag-rules.ts';

export function schemaOf(value: ValueKind, description: string): TSchema {
  switch (value.kind) {
    case 'integer':
      return Type.Integer({ minimum: value.min, maximum: value.max, description });
    case 'duration':
      if (value.min !== undefined) return Type.Integer({ minimum: value.min, maximum: YEAR_MS, description });
      return Type.Number({
        ...(value.mayHavePassed ? {} : { exclusiveMinimum: 0 }),
        maximum: YEAR_MS,
        description,
      });
    case 'time':
      return Type.Union([Type.String({ maxLength: 64 }), Type.Number()], { description });
    case 'fields': {
      const fields = Object.entries(value.fields).map(
        ([name, field]) => [name, Type.Optional(schemaOf(field.value, field.help))] as const,
      );
      return Type.Object(Object.fromEntries(fields), { additionalProperties: false, description });
    }
    case 'flagOrFields':
      return Type.Union([Type.Boolean(), schemaOf({ ...value, kind: 'fields' }, description)], {
        description,
      });
    case 'text':
      return Type.String({
        ...given({ minLength: value.min, maxLength: value.max, pattern: value.pattern }),
        ...(value.except === undefined ? {} : { not: { type: 'string', pattern: value.except } }),
        description,
      });
    case 'strings':
      return Type.Record(Type.String(), Type.String(), { description });
    case 'flag':
      return Type.Boolean({ description });
    case 'name':
      return Type.String({ pattern: TYPE_PATTERN, description });
    case 'names':
      return Type.Array(Type.String({ pattern: TYPE_PATTERN }), { maxItems: 256, description });
    case 'tags':
      return Type.Array(Type.String({ maxLength: TAG_LENGTH_MAX, pattern: TAG_PATTERN }), {
        maxItems: OWN_TAGS_MAX,
        description,
      });
    default:
      return assertNever(value);
  }
}

/** The options in a request. */
export const optionSchemas = mapTaskOptions(({ value, help }) =>
  Type.Optional(schemaOf(value, help)),
) as OptionalSchemas<TaskOptionValues>;

/** The stored options in a task view. */
export const viewedOptionSchemas = Object.fromEntries(
  storedOptionNames.map((name) => [viewNameOf(name), optionSchemas[name]]),
) as OptionalSchemas<ViewedOptions>;

const inheritedTags = Type.Optional(
  Type.Array(Type.String(), { description: 'the tags that it has from its ancestors; `tags` has its own' }),
);

/** Adds the stored options to the fields of a view. If this does not compile, give the option whose name is taken a `viewName`. */
export function withViewedOptions<Fields extends object>(
  fields: Fields & { readonly [TypeName in keyof ViewedOptions]?: never },
): Fields & typeof viewedOptionSchemas & { inheritedTags: typeof inheritedTags } {
  return { ...fields, ...viewedOptionSchemas, inheritedTags };
}
