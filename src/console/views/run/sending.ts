/** Sends a message from a form, and says what became of it. */
import type { Writer } from '../../parts/acting.ts';

/** How long a form waits for an instance to take its event. */
const WAIT_MS = 3_000;

export interface Sent {
  /** Absent once an instance has taken the event. */
  readonly number?: number;
  readonly is_ignored?: boolean;
}

/** Throws the refusal of the instance's schema. */
export function sendEvent(change: Writer, task: string, message: unknown): Promise<Sent> {
  return change<Sent>('POST', `tasks/${encodeURIComponent(task)}/requests?timeout_ms=${WAIT_MS}`, {
    message,
  });
}

/** `name` is the event's. */
export function eventOutcomeText(name: string, sent: Sent): string {
  if (sent.is_ignored === true)
    return `The instance has ignored ${name}: its state has no transition for it.`;
  return 'answer' in sent || 'sequence' in sent
    ? `The instance has taken ${name}.`
    : `The instance has yet to take ${name}, which is stored.`;
}
