/** The schemas and types of the answers to requests. */
import { isRecord } from '../../domain/base/fields.ts';
import type { StandardSchema } from '../../values/standard-schema.ts';

/** The schemas of a task type's answers, by the `type` of the request. */
export type AnswerSchemas = Readonly<Record<string, StandardSchema>>;

/** What `reply` takes for a request of this type, or with `output` what its caller gets. Without a schema it is `unknown`. */
export type AnswerFor<Answers, Type, Side extends 'input' | 'output'> = string extends Type
  ? unknown
  : Type extends string
    ? Answers extends Readonly<Record<Type, StandardSchema<infer Input, infer Output>>>
      ? { input: Input; output: Output }[Side]
      : unknown
    : unknown;

/** The `type` of a message, or null if it has none. */
export type MessageType<Message> = Message extends { readonly type: infer Type } ? Type : null;

/** `schemas` is what the task type has as `answers`. */
export function answerSchemaFor(schemas: unknown, message: unknown): StandardSchema | null {
  const type = isRecord(message) ? message['type'] : undefined;
  const isListed = isRecord(schemas) && typeof type === 'string' && Object.hasOwn(schemas, type);
  return isListed ? (schemas[type] as StandardSchema) : null;
}
