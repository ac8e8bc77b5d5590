/** A message that the schema of its recipient has refused is kept as the payload of a failed task of the type `TYPE:refused`. */
import type { TaskId } from './ids.ts';
import type { Attachments } from './message-fields.ts';

export const REFUSED_SUFFIX = ':refused';
const TYPE_LENGTH_MAX = 63;

/** What a retry needs, beside the payload, to deliver the message again. */
export interface KeptMessage extends Attachments {
  /** The task that has refused it, and the type of that task. */
  readonly id: TaskId;
  readonly type: string;
  readonly messageType: string | null;
  /** The sender's version of the recipient's type, if it is above 1. */
  readonly version?: number;
  /** Its sender has got the refusal as the answer. */
  readonly wasRequest?: true;
}

/** No agent handles this type, so two long names may share it. */
export function refusedMessageTypeOf(recipientType: string): string {
  return recipientType.slice(0, TYPE_LENGTH_MAX - REFUSED_SUFFIX.length) + REFUSED_SUFFIX;
}
