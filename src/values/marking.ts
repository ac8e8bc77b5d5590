/** The input and events of a machine keep values that JSON lacks. Its task type brings the code for that, so other programs load none. */
import { received, type StandardSchema } from './standard-schema.ts';

/** The same symbol in every copy of this package. */
export const markingKey: unique symbol = Symbol.for('conclave.marking');

interface SentTask {
  readonly inputMarks?: string | undefined;
  readonly fromSnapshot?: boolean | undefined;
}

export interface Marking {
  eventMarks(event: unknown): string | undefined;
  /** Throws `INVALID` if the agent would refuse this payload. */
  checkPayload(json: unknown, task: SentTask, field: string): Promise<unknown>;
}

interface MarkingType {
  readonly payload: StandardSchema | null;
  readonly [markingKey]?: Marking;
}

/** The field that goes with a message to a task of this type, if any. */
export function eventMarksFor(
  type: MarkingType | null | undefined,
  message: unknown,
): { readonly eventMarks: string } | null {
  if (type === null || type === undefined) return null;
  const eventMarks = type[markingKey]?.eventMarks(message);
  return eventMarks === undefined ? null : { eventMarks };
}

/** Checks a copy of the task's payload against the schema of its type. Throws `INVALID`. */
export function checkSentPayload(
  type: MarkingType,
  json: unknown,
  task: SentTask,
  field: string,
): Promise<unknown> {
  return type[markingKey]?.checkPayload(json, task, field) ?? received(type.payload, json, field);
}
