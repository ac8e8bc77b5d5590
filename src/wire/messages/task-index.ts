/** The schemas of a task's indexed fields. */
import {
  INDEX_ERROR_MAX,
  INDEX_FIELD_PATTERN,
  INDEX_FIELDS_MAX,
  INDEX_TEXT_MAX,
} from '../../domain/base/task-index.ts';
import { Type } from '../validation/schema.ts';

export const IndexFieldSchema = Type.String({ pattern: INDEX_FIELD_PATTERN.source });
export const IndexValueSchema = Type.Union([
  Type.String({ maxLength: INDEX_TEXT_MAX }),
  Type.Number(),
  Type.Boolean(),
  Type.Null(),
]);

export const TaskIndexSchema = Type.Object(
  {
    version: Type.Integer({ minimum: 1, maximum: Number.MAX_SAFE_INTEGER }),
    values: Type.Record(IndexFieldSchema, IndexValueSchema, {
      maxProperties: INDEX_FIELDS_MAX,
      additionalProperties: false,
    }),
    error: Type.Optional(Type.String({ maxLength: INDEX_ERROR_MAX })),
  },
  { additionalProperties: false },
);
