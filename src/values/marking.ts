/** The input and events of a machine keep values that JSON lacks. Its task type brings the code for that, so other programs load none. */
import type { StandardSchema } from './standard-schema.ts';
import { arriving, exactMessage, isExact, receivedExactly } from './typed-values.ts';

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

/** The fields that carry a message to a task of this type, unless that is its JSON alone. Throws `INVALID` or `TOO_LARGE`. */
export function markedMessageFor(
  type: MarkingType | null | undefined,
  message: unknown,
): ReturnType<typeof exactMessage> | ReturnType<typeof eventMarksFor> {
  return isExact(type) && message !== undefined ? exactMessage(message) : eventMarksFor(type, message);
}

/** The field that goes with a message to a machine or an actor of this type, if any. */
export function eventMarksFor(
  type: MarkingType | null | undefined,
  message: unknown,
): { readonly eventMarks: string } | null {
  if (type === null || type === undefined) return null;
  const eventMarks = type[markingKey]?.eventMarks(message);
  return eventMarks === undefined ? null : { eventMarks };
}

/** Checks the payload, as it is sent, against the schema of its type. Throws `INVALID`. */
export function checkSentPayload(
  type: MarkingType,
  payload: unknown,
  task: SentTask,
  field: string,
): Promise<unknown> {
  const sent = arriving(payload);
  return type[markingKey]?.checkPayload(sent.json, task, field) ?? receivedExactly(type.payload, sent, field);
}
