/** Runs are the tasks that people follow one by one: those that have a name or keep state, such as workflows and instances. */
import { currentAttempt, waitingSince, type Task } from '../base/state.ts';
import type { WorkflowState } from './workflow-state.ts';

/**
 * Ledger time at which the task got to where it is: the states of its statechart or, without one, its status. Data that was stored below format 4
 * does not have the former, so the last waking stands in for it. A task that waits for another attempt counts from `waitingSince`, which
 * a failed or lost attempt does not reset.
 */
export function enteredAtOf(task: Task): number {
  const { status, endedAt, durable } = task;
  if (endedAt !== null) return endedAt;
  if (status === 'suspended' || (durable?.states.length ?? 0) > 0)
    return durable?.enteredAt ?? waitingSince(task);
  const isPlaced = status === 'assigned' || status === 'running' || status === 'cancelling';
  return (isPlaced ? currentAttempt(task)?.assignedAt : undefined) ?? waitingSince(task);
}

export function areSameStates(a: readonly string[], b: readonly string[]): boolean {
  return a === b || (a.length === b.length && a.every((state, i) => state === b[i]));
}

/** Whether one of these leaf states is the state at `path`, or lies inside it. */
export function isInState(states: readonly string[], path: string): boolean {
  return states.some((each) => isAtOrInside(each, path));
}

function isAtOrInside(state: string, path: string): boolean {
  return state.startsWith(path) && (state.length === path.length || state[path.length] === '.');
}

/** The `stateLeads` of an instance that moves to `states` at this time. A state that stays active keeps its time of entry. */
export function leadsAfter(
  before: Pick<WorkflowState, 'states' | 'enteredAt' | 'stateLeads'>,
  states: readonly string[],
  at: number,
): readonly number[] | undefined {
  if (!states.some((state) => before.states.includes(state))) return undefined;
  const elapsed = at - (before.enteredAt ?? at);
  const leads = states.map((state) => {
    const place = before.states.indexOf(state);
    return place < 0 ? 0 : elapsed + (before.stateLeads?.[place] ?? 0);
  });
  return leads.some((lead) => lead > 0) ? leads : undefined;
}

/** The `stateLeads` that go with `enteredAtOf`. */
export function stateLeadsOf({ endedAt, durable }: Task): readonly number[] | undefined {
  return endedAt === null ? durable?.stateLeads : undefined;
}

/** How long before `enteredAtOf` the latest of the states at or inside these paths was entered. It is 0 if there is no such state. */
export function leadIn(
  states: readonly string[],
  leads: readonly number[] | undefined,
  paths: readonly string[],
): number {
  if (leads === undefined) return 0;
  let least = Infinity;
  for (const [place, state] of states.entries())
    if (paths.some((path) => isAtOrInside(state, path))) least = Math.min(least, leads[place] ?? 0);
  return least === Infinity ? 0 : least;
}

export function withAncestors(states: readonly string[]): Set<string> {
  const all = new Set(states);
  for (const state of states)
    for (let dot = state.indexOf('.'); dot > 0; dot = state.indexOf('.', dot + 1))
      all.add(state.slice(0, dot));
  return all;
}
