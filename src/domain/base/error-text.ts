/** Formats a task's error for display. */
import type { TaskError } from './events.ts';

/** The error's message, followed by the messages of its causes that it does not already contain. */
export function errorText(error: TaskError | null | undefined): string {
  if (error === null || error === undefined) return 'no reason given';
  let text = error.message;
  for (const { message } of error.causes ?? []) if (!text.includes(message)) text += `: ${message}`;
  return text;
}

/** Begins the explanation of a cancelled task whose cleanup threw or was cut off. `conclave task` shows it as a warning. */
export const UNFINISHED_CLEANUP = 'was cancelled without finishing its cleanup';
