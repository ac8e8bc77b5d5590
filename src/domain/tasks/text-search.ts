/** Case-insensitive text search in a task's error, target and payload. The payload is searched as JSON text, and never parsed. */
import type { ErrorCause } from '../base/events.ts';
import type { Task } from '../base/state.ts';
import { isLargeValue, segmentNeededBy, type Stub } from '../base/stored-value.ts';
import { segmentBytes } from '../values/segments.ts';
import { currentErrorsOf } from '../workflows/failing-steps.ts';

let cached = { text: '', pattern: /(?:)/ };

/** A regular expression avoids a lower-case copy of every payload. It also matches the text as JSON would escape it. */
function patternOf(text: string): RegExp {
  if (text === cached.text) return cached.pattern;
  const forms = new Set([text, JSON.stringify(text).slice(1, -1)]);
  const source = Array.from(forms, (form) => RegExp.escape(form)).join('|');
  cached = { text, pattern: new RegExp(source, 'i') };
  return cached.pattern;
}

/** The task's final error or, while it has not ended, those of its failing steps and its latest attempt. Each is followed by its causes. */
function errorsOf(task: Task): ErrorCause[] {
  const latest = task.error === null && task.endedAt === null ? task.attempts.at(-1)?.error : null;
  const errors = currentErrorsOf(task);
  if (latest !== null && latest !== undefined) errors.push(latest);
  return errors.flatMap((error) => [error, ...(error.causes ?? [])]);
}

/** Searches the message, name and code of the error and of each cause. */
export function errorContains(task: Task, text: string): boolean {
  const pattern = patternOf(text);
  const contains = ({ message, name = '', code = '' }: ErrorCause): boolean =>
    pattern.test(message) || pattern.test(name) || pattern.test(code);
  return errorsOf(task).some(contains);
}

export function taskContains(task: Task, text: string): boolean {
  const pattern = patternOf(text);
  return pattern.test(task.spec.target ?? '') || pattern.test(payloadOf(task)) || errorContains(task, text);
}

export function nameContains({ spec }: Task, text: string): boolean {
  return textContains(spec.options?.name ?? '', text);
}

export function textContains(whole: string, text: string): boolean {
  return patternOf(text).test(whole);
}

/** Characters that `errorContains` reads at most, not counting names and codes. */
export function errorLength(task: Task): number {
  return errorsOf(task).reduce((sum, { message }) => sum + message.length, 0);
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
