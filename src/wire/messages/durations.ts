/**
 * Normalizes computed durations, such as `deadline - Date.now()` or `base * 1.5`: fractions are rounded, and a delay that has passed
 * becomes zero, which still wins over the delay of a type. The leader does this for every client. The SDK does it too, before it validates a task or a vote itself.
 */
import { isRecord } from '../../domain/base/fields.ts';
import { mapTaskOptions } from '../../domain/tasks/option-fields.ts';
import type { ValueKind } from '../../domain/tasks/option-kinds.ts';

type Mutable = Record<string, unknown>;

/** The fields of a task that are or contain durations. */
const kinds = new Map<string, ValueKind>(
  Object.entries(mapTaskOptions(({ value }) => value)).filter(
    ([, { kind }]) => kind === 'duration' || kind === 'fields' || kind === 'flagOrFields',
  ),
);

/** Changes the task in place. A value that is not a duration is left for validation to reject. */
export function roundTaskDurations(task: Mutable): void {
  for (const name in task) {
    const kind = kinds.get(name);
    if (kind !== undefined) round(task, name, kind);
  }
  if (isRecord(task['approval'])) roundVoteTimeout(task['approval']);
}

/** Changes a proposal or an approval in place. */
export function roundVoteTimeout(vote: Mutable): void {
  round(vote, 'timeoutMs', { kind: 'duration' });
}

function round(holder: Mutable, name: string, kind: ValueKind): void {
  const value = holder[name];
  if ('fields' in kind && isRecord(value))
    for (const [inner, field] of Object.entries(kind.fields)) round(value, inner, field.value);
  if (kind.kind !== 'duration' || typeof value !== 'number' || !Number.isFinite(value)) return;
  if (value > 0) holder[name] = Math.max(1, Math.round(value));
  else if (kind.mayHavePassed === true) holder[name] = 0;
}
