/**
 * A task's `defaultsMark` says how its options relate to its type's defaults:
 *
 * - `applied`: the submitter has evaluated the type's function, so neither the leader nor an agent adds anything.
 * - `settings`: its `maxRetries` is only its client's setting, over which the type's default wins.
 *
 * A report has the field. A client's request has its marks in a header, as one letter for each task or message, of which the last repeats.
 */
import { isRecord } from '../../domain/base/fields.ts';

const marks = new Map([
  ['a', 'applied'],
  ['s', 'settings'],
]);

type Marked = { defaultsMark?: unknown };

/** The tasks of a submit, a schedule or a send, in order. A message without `orStart` has an undefined one. */
function tasksIn(operation: string, body: unknown): readonly unknown[] {
  if (!isRecord(body)) return [];
  const listed = (field: string): readonly unknown[] => (Array.isArray(body[field]) ? body[field] : [body]);
  if (operation === 'submit') return listed('tasks');
  if (operation === 'schedule') return [body['task']];
  return operation === 'send'
    ? listed('messages').map((each) => (isRecord(each) ? each['orStart'] : undefined))
    : [];
}

const hasMark = (task: unknown): task is Marked =>
  typeof task === 'object' && task !== null && 'defaultsMark' in task;

/** The header for a request, or null if it has no marks. */
export function defaultsHeaderOf(operation: string, body: unknown): string | null {
  const tasks = tasksIn(operation, body);
  if (!tasks.some(hasMark)) return null;
  const letters = tasks.map((task) =>
    hasMark(task) && typeof task.defaultsMark === 'string' ? task.defaultsMark[0] : '-',
  );
  return letters.slice(0, letters.findLastIndex((letter) => letter !== letters.at(-1)) + 2).join('');
}

/** Changes the task in place. */
export function removeDefaultsMark(task: object | undefined): void {
  if (hasMark(task)) delete task.defaultsMark;
}

/** Gives the tasks of a decoded request the marks of its header, in place. */
export function restoreDefaultsMarks(operation: string, body: unknown, header: string | undefined): void {
  if (header === undefined) return;
  tasksIn(operation, body).forEach((task, i) => {
    const defaultsMark = marks.get(header[i] ?? header.at(-1) ?? '');
    if (defaultsMark !== undefined && isRecord(task)) Object.assign(task, { defaultsMark });
  });
}
