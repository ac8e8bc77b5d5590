/** A task's error as people read it: one line. */
import type { TaskError } from './events.ts';

/** What the error says, and what its causes say beyond that. */
export function errorText(error: TaskError | null | undefined): string {
  if (error === null || error === undefined) return 'no reason given';
  let text = error.message;
  for (const { message } of error.causes ?? []) if (!text.includes(message)) text += `: ${message}`;
  return text;
}
