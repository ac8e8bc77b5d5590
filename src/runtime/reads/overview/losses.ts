/** Attempts lost with a dead agent whose tasks are still waiting. A historical view also shows all that its entry lost. */
import { partsOfKey, type FleetState, type Member, type Task } from '../../../domain/base/state.ts';
import type { OverviewView } from '../../../wire/views/overview.ts';
import type { Seen } from '../views/views.ts';

export type LossRow = OverviewView['losses'][number];

/** Maximum lost attempts examined per agent. */
const LOST_MAX = 1_000;

/** The attempts that an agent lost when it died, among the tasks still retained. */
export function lostBy({ lost }: Member, { tasks }: FleetState): { task: Task; attempt: number }[] {
  return [...lost].slice(0, LOST_MAX).flatMap((key) => {
    const { id, attempt } = partsOfKey(key);
    const task = tasks.get(id);
    return task === undefined ? [] : [{ task, attempt }];
  });
}

export function lossRows(
  dead: readonly Seen[],
  types: ReadonlySet<string | null>,
  { state, isPast }: { readonly state: FleetState; readonly isPast: boolean },
): LossRow[] {
  return dead.flatMap(({ member }) => {
    const isNew = isPast && member.since === state.at;
    const byType = new Map<string | null, number>();
    for (const { task, attempt } of lostBy(member, state)) {
      if (!(isNew || (task.status === 'pending' && task.attempt === attempt))) continue;
      const type = types.has(task.spec.type) ? task.spec.type : null;
      byType.set(type, (byType.get(type) ?? 0) + 1);
    }
    return Array.from(byType, ([type, attempts]) => ({ type, agent: member.id, attempts }));
  });
}
