/** Case-insensitive text search in a task's error, target and payload. The payload is searched as JSON text, and never parsed. */
import type { ErrorCause, TaskError } from '../base/events.ts';
import type { Task } from '../base/state.ts';
import { isLargeValue, segmentNeededBy, type Stub } from '../base/stored-value.ts';
import { segmentBytes } from '../values/segments.ts';

let cached = { text: '', pattern: /(?:)/ };

/** A regular expression avoids a lower-case copy of every payload. It also matches the text as JSON would escape it. */
function patternOf(text: string): RegExp {
  if (text === cached.text) return cached.pattern;
  const forms = new Set([text, JSON.stringify(text).slice(1, -1)]);
  const source = Array.from(forms, (form) => RegExp.escape(form)).join('|');
  cached = { text, pattern: new RegExp(source, 'i') };
  return cached.pattern;
}

/** The task's final error or, while it has not ended, that of its latest attempt. */
function errorOf(task: Task): TaskError | null {
  return task.error ?? (task.endedAt === null ? (task.attempts.at(-1)?.error ?? null) : null);
}

/** Searches the message, name and code of the error and of each cause. */
export function errorContains(task: Task, text: string): boolean {
  const error = errorOf(task);
  if (error === null) return false;
  const pattern = patternOf(text);
  const contains = ({ message, name = '', code = '' }: ErrorCause): boolean =>
    pattern.test(message) || pattern.test(name) || pattern.test(code);
  return contains(error) || error.causes?.some(contains) === true;
}

export function taskContains(task: Task, text: string): boolean {
  const pattern = patternOf(text);
  return pattern.test(task.spec.target ?? '') || pattern.test(payloadOf(task)) || errorContains(task, text);
}

export function nameContains({ spec }: Task, text: string): boolean {
  return patternOf(text).test(spec.options?.name ?? '');
}

/** Characters that `errorContains` reads at most, not counting names and codes. */
export function errorLength(task: Task): number {
  const error = errorOf(task);
  if (error === null) return 0;
  return (error.causes ?? []).reduce((sum, { message }) => sum + message.length, error.message.length);
}

/** Characters that `taskContains` reads at most. A payload that has moved is read with the rest of its segment. */
export function taskLength(task: Task): number {
  const moved = segmentNeededBy(task.spec.payload);
  const segment = moved === undefined ? undefined : task.segments?.find(({ id }) => id === moved);
  const payloadLength = segment === undefined ? payloadOf(task).length : segmentBytes(segment);
  return (task.spec.target?.length ?? 0) + payloadLength + errorLength(task);
}

function payloadOf({ spec: { payload } }: Task): string {
  if (typeof payload === 'string') return payload === 'null' ? '' : payload;
  if (isLargeValue(payload)) return payload.preview;
  payload satisfies Stub | null;
  return '';
}
