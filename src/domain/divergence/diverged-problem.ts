/** Finds the diverged tasks by type. A type degrades the fleet once a task has been diverged for longer than a deployment explains. */
import { counted } from '../../lib/counted.ts';
import { firstCharacters } from '../../lib/cut-text.ts';
import { getOrMake } from '../../lib/get-or-make.ts';
import { sumOf } from '../../lib/sum.ts';
import { withFleetOption } from '../../lib/suggestions.ts';
import type { FleetState } from '../base/state.ts';
import { commandText, nameList, type WorkFinding } from '../base/work-problems.ts';
import { neededVersion } from '../versions/task-versions.ts';
import type { DivergedTask } from './divergence-model.ts';
import { departureText, rollbackRemedy } from './divergence-text.ts';

const DEGRADED_AFTER_MS = 60_000;
const DEPARTURE_LENGTH_MAX = 400;

export type DivergedTypes = ReadonlyMap<string, { readonly count: number; readonly oldest: DivergedTask }>;

/** The type with the oldest task comes first. */
export function divergedTypes({ diverged }: FleetState): DivergedTypes {
  const types = new Map<string, { count: number; oldest: DivergedTask }>();
  for (const task of diverged.values()) {
    const type = getOrMake(types, task.type, () => ({ count: 0, oldest: task }));
    type.count += 1;
    if (task.since < type.oldest.since) type.oldest = task;
  }
  return new Map([...types].sort(([, a], [, b]) => a.oldest.since - b.oldest.since));
}

export function divergedText(count: number, types: readonly string[]): string {
  return `${counted(count, 'task')} of ${nameList(types)} cannot follow the deployed code`;
}

/** `now` is ledger time. */
export function divergedProblem(fleet: string, state: FleetState, now: number): WorkFinding | null {
  const lasting = [...divergedTypes(state).values()].filter(
    (each) => now - each.oldest.since >= DEGRADED_AFTER_MS,
  );
  const [count, names] = [sumOf(lasting, (each) => each.count), lasting.map((each) => each.oldest.type)];
  const oldest = lasting[0]?.oldest;
  const task = oldest && state.tasks.peek(oldest.id);
  const divergence = task?.durable?.divergence;
  if (oldest === undefined || task === undefined || divergence === undefined) return null;
  const rollback = withFleetOption(rollbackRemedy({ ...oldest, version: neededVersion(task) }), fleet);
  const departure = firstCharacters(departureText(divergence), DEPARTURE_LENGTH_MAX);
  return {
    subject: oldest.type,
    names,
    count: names.length,
    text: `${divergedText(count, names)}; ${count === 1 ? '' : 'in the oldest, '}${departure}`,
    remedy: `${rollback}; ${commandText(fleet, 'tasks --diverged')} lists the tasks, and ${commandText(fleet, `explain ${oldest.id}`)} has the other remedies`,
  };
}
