/**
 * Which tasks get a grace period before they fail for costing more than a limit allows: those that existed when the limit fell below their
 * cost, and the later children of a workflow run that existed then. Actors, machines and chains of successors may never end, so what they
 * create later is new work.
 *
 * The period lets an operator correct a mistaken limit. It must end, because the limit may be deliberate, and programs handle the failure:
 * a parent falls back to a cheaper child, or a failure hook refunds.
 */
import { chainOf } from '../base/ids.ts';
import type { FleetState, Task } from '../base/state.ts';
import { kindOf } from '../base/task-kind.ts';
import type { FleetLimit, Lowering, Rate } from './limits-model.ts';
import { costOf } from './scopes.ts';
import { peekInMemory } from '../base/cold-tasks.ts';

/** Beyond this many, the oldest two are merged, which lets more tasks wait and fails none. */
const LOWERINGS_MAX = 16;

/** The lowerings of a limit whose rate becomes `rate`, or undefined if it then allows any cost. */
export function loweringsAfter(
  before: FleetLimit | undefined,
  rate: Rate | null,
  change: Omit<Lowering, 'from'>,
): readonly Lowering[] | undefined {
  const [from, to] = [costMaxOf(before?.rate ?? null), costMaxOf(rate)];
  if (to === null) return undefined;
  const all = [...(before?.lowerings ?? []), { from, ...change }];
  const inForce = all.filter((each) => each.from === null || each.from > to);
  if (inForce.length <= LOWERINGS_MAX) return inForce;
  const [oldest, next, ...rest] = inForce as [Lowering, Lowering, ...Lowering[]];
  return [
    { ...next, from: oldest.from, graceEndsAt: Math.max(oldest.graceEndsAt, next.graceEndsAt) },
    ...rest,
  ];
}

/** The lowering whose grace period covers this task, which costs more than the limit allows. Undefined if the task is new work. */
export function loweringFor(state: FleetState, { lowerings }: FleetLimit, task: Task): Lowering | undefined {
  const cost = costOf(task.spec);
  const lowering = lowerings?.findLast(({ from }) => from === null || from >= cost);
  return lowering !== undefined && isEarlierWork(state, task, lowering) ? lowering : undefined;
}

function isEarlierWork(state: FleetState, task: Task, lowering: Lowering): boolean {
  let current = task;
  while (current.ordinal >= lowering.tasksCreated) {
    const { spec, durable } = current;
    if (spec.parent === undefined || durable?.predecessor !== undefined) return false;
    const parent = peekInMemory(state, spec.parent.id);
    // A child that waits must not fail because retention has dropped its parent.
    if (parent === undefined) return chainOf(spec.parent.id) < lowering.tasksCreated;
    if (kindOf(parent) !== 'workflow') return false;
    current = parent;
  }
  return true;
}

/** What one task may cost, or null for any cost. */
function costMaxOf(rate: Rate | null): number | null {
  return rate === null || rate.counts === 'tasks' ? null : rate.starts;
}
