/**
 * Moves a source to a higher version that only adds subjects, since the lower one would pass over their messages for good.
 *
 * Such a takeover is provisional while agents of the former version remain: the source returns to them if the new ones leave, and
 * `departures.ts` decides how soon they skip the added subjects. Afterwards the rule of all tasks applies, by which no lower version
 * gets it.
 */
import { coversSubject } from '../../lib/subject-filter.ts';
import type { DecisionContext } from '../base/decision.ts';
import { readersOf, type SourceReader } from '../base/source-readers.ts';
import { currentAttempt, isEnded, type Task } from '../base/state.ts';
import { takeBack } from '../tasks/decide-attempts.ts';
import { ranVersion } from '../versions/task-versions.ts';
import { decideDeparture } from './departures.ts';
import type { StoredSource, SourceTakeover } from './sources-model.ts';

/** Call before placement. */
export function decideTakeover(context: DecisionContext, { name, task: id, takeover }: StoredSource): void {
  const task = context.state.tasks.peek(id);
  if (task === undefined || isEnded(task) || task.status === 'cancelling') return;
  const readers = readersOf(context.state, name);
  if (takeover !== undefined) settle(context, task, takeover, readers);
  begin(context, task, readers);
}

function begin(context: DecisionContext, task: Task, readers: readonly SourceReader[]): void {
  const { type: id } = task.spec;
  const earlier = context.state.sources.get(id)?.takeover;
  const attempt = currentAttempt(task);
  const holder = attempt?.end === null ? attempt.agent : null;
  const lowest = Math.max(ranVersion(task), earlier?.to ?? 0);
  // A task without an agent must not go to the narrower version in the first place.
  const candidates = readers.filter(({ agent, version }) =>
    holder === null ? version >= lowest : agent === holder,
  );
  for (const former of candidates) {
    const wider = readers.findLast((each) => onlyAddsSubjects(each, former));
    if (wider === undefined) continue;
    context.emit({
      type: 'source.versioned',
      id,
      takeover: { from: earlier?.from ?? former.version, to: wider.version },
    });
    if (holder !== null) takeBack(context, task);
    return;
  }
}

/** Makes the takeover final, undoes it, or leaves it as it is. */
function settle(
  context: DecisionContext,
  task: Task,
  { from, to }: SourceTakeover,
  readers: readonly SourceReader[],
): void {
  const { type: id } = task.spec;
  const former = readers.findLast(({ version }) => version >= from && version < to);
  if (former === undefined || ranVersion(task) > to) {
    context.emit({ type: 'source.versioned', id });
  } else if (task.status === 'pending' && former === readers.at(-1)) {
    const { version } = former;
    decideDeparture(context, task, to);
    if (ranVersion(task) > version) context.emit({ type: 'task.lowered', id: task.spec.id, version });
    context.emit({
      type: 'source.versioned',
      id,
      ...(version > from && { takeover: { from, to: version } }),
      fallback: { version: to, attempt: task.attempt + 1 },
    });
  }
}

function onlyAddsSubjects(next: SourceReader, former: SourceReader): boolean {
  return (
    next.version > former.version &&
    next.stream === former.stream &&
    covers(next, former) &&
    !covers(former, next)
  );
}

function covers(wide: SourceReader, narrow: SourceReader): boolean {
  return narrow.subjects.every((subject) => wide.subjects.some((filter) => coversSubject(filter, subject)));
}
