/** Restores the error of a failed child, as the `cause` of its parent's `ChildFailed`, or the `error` of a settled outcome. */
import type { TaskError } from '../../domain/base/events.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { CLASSES, methodReturning } from './marks.ts';
import { defineHidden } from './prototypes.ts';
import { restored } from './stored-error.ts';

/**
 * `thrown` is the stored error as JSON text, if the child sent one. Programs may also use the cause as the plain `TaskError` of the
 * child's outcome. So those fields win and are enumerable, and they are what a result or JSON text gets.
 */
export function childErrorOf(error: TaskError, thrown: string | undefined): Error {
  const cause = restored({ [CLASSES]: ['Error'], ...fieldsIn(thrown) }) as Error;
  for (const [key, value] of Object.entries<unknown>({ ...error }))
    Object.defineProperty(cause, key, { value, enumerable: true, writable: true, configurable: true });
  defineHidden(cause, 'toJSON', methodReturning(error));
  return cause;
}

/** An agent in another language may send any text. */
function fieldsIn(thrown = '{}'): object {
  try {
    const stored: unknown = JSON.parse(thrown);
    return isRecord(stored) ? stored : {};
  } catch {
    return {};
  }
}
