/** Hands a task back with the defaults that its type gives it. */
import { errorOf, invalidField, renamed } from '../../../domain/base/errors.ts';
import { isRecord } from '../../../domain/base/fields.ts';
import { DefaultsSchema } from '../../../wire/messages/announced-types.ts';
import { roundTaskDurations } from '../../../wire/messages/durations.ts';
import { plain } from '../../../wire/encoding/plain.ts';
import { validatorFor } from '../../../wire/validation/validator.ts';
import { finalIfLasting } from './lasting-refusals.ts';
import type { RunningAttempt } from './running-attempt.ts';

const validator = validatorFor(DefaultsSchema);

/** Returns whether it has ended the attempt. Throws `INVALID`. */
export function giveDefaults(
  { id, attempt, assignment: { needsDefaults: own = [] } }: RunningAttempt,
  journal: () => NonNullable<RunningAttempt['durable']>,
  defaults: unknown,
): boolean {
  // As in a typed submit, a function that returns nothing gives no options.
  if (defaults === undefined || defaults === null) return false;
  if (!isRecord(defaults) || defaults instanceof Promise)
    throw finalIfLasting(invalidField('defaults', 'must return an object of task options'));
  const added = Object.entries(defaults).filter(
    ([name, value]) => value !== undefined && !own.includes(name),
  );
  if (added.length === 0) return false;
  const copy = plain(Object.fromEntries(added)) as Record<string, unknown>;
  roundTaskDurations(copy);
  const checked = validator.check(copy);
  if (checked.kind === 'bad')
    throw finalIfLasting(renamed(errorOf(checked.problem), (field) => `defaults.${field}`));
  journal().handlerEnded({ kind: 'returned', id, attempt, defaults: checked.value });
  return true;
}
