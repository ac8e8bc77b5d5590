/** Finds the tasks that have been diverged for longer than a deployment explains. */
import { counted } from '../../lib/counted.ts';
import { firstCharacters } from '../../lib/cut-text.ts';
import { withFleetOption } from '../../lib/suggestions.ts';
import type { FleetState } from '../base/state.ts';
import { commandText, nameList, type WorkFinding } from '../base/work-problems.ts';
import { neededVersion } from '../versions/task-versions.ts';
import type { DivergedTask } from './divergence-model.ts';
import { departureText, rollbackRemedy } from './divergence-text.ts';

const DEGRADED_AFTER_MS = 60_000;
const DEPARTURE_LENGTH_MAX = 400;

/** `now` is ledger time. */
export function divergedProblem(
  fleet: string,
  { diverged, tasks }: FleetState,
  now: number,
): WorkFinding | null {
  const types = new Set<string>();
  let oldest: DivergedTask | undefined;
  let count = 0;
  for (const each of diverged.values()) {
    if (now - each.since < DEGRADED_AFTER_MS) continue;
    count += 1;
    types.add(each.type);
    if (each.since < (oldest?.since ?? Infinity)) oldest = each;
  }
  const task = oldest && tasks.peek(oldest.id);
  const divergence = task?.durable?.divergence;
  if (oldest === undefined || task === undefined || divergence === undefined) return null;
  const rollback = withFleetOption(rollbackRemedy({ ...oldest, version: neededVersion(task) }), fleet);
  const departure = firstCharacters(departureText(divergence), DEPARTURE_LENGTH_MAX);
  return {
    subject: oldest.type,
    count: types.size,
    text: `${counted(count, 'task')} of ${nameList([...types])} cannot follow the deployed code; ${count === 1 ? '' : 'in the oldest, '}${departure}`,
    remedy: `${rollback}; ${commandText(fleet, 'tasks --diverged')} lists the tasks, and ${commandText(fleet, `explain ${oldest.id}`)} has the other remedies`,
  };
}
