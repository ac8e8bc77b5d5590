/** Looks up the latest task of a chain, which every earlier id of the chain addresses. */
import { chainOf, parseTaskId, type TaskId } from '../base/ids.ts';
import type { FleetState, Task } from '../base/state.ts';
import type { Chain } from './lifetime-model.ts';

type ChainState = Pick<FleetState, 'tasks' | 'chains' | 'genesis'>;

/** The task with this id or, if it was continued, its latest successor. Undefined if that is not kept. */
export function latestOf(state: ChainState, id: TaskId): Task | undefined {
  const task = state.tasks.get(id);
  if (task !== undefined && task.durable?.successor === undefined) return task;
  const chain = chainWith(state, id);
  return chain === undefined ? undefined : state.tasks.get(chain.latest);
}

/** `latestOf` for reading only: a compressed task is returned as a copy, and stays compressed. */
export function peekLatestOf(state: ChainState, id: TaskId): Task | undefined {
  const task = state.tasks.peek(id);
  if (task !== undefined && task.durable?.successor === undefined) return task;
  const chain = chainWith(state, id);
  return chain === undefined ? undefined : state.tasks.peek(chain.latest);
}

/** The task with this id or, once that has been dropped, its latest successor. */
export function keptOrLatest(state: ChainState, id: TaskId): Task | undefined {
  return state.tasks.get(id) ?? latestOf(state, id);
}

/** The id of `latestOf`, or the given one if there is no such task. */
export function latestIdOf(state: ChainState, id: TaskId): TaskId {
  return keptSuccessorOf(state, id) ?? id;
}

/** The id of the latest task of this one's chain, if that is another task and is kept. It decompresses nothing. */
export function keptSuccessorOf(state: ChainState, id: TaskId): TaskId | undefined {
  const latest = chainWith(state, id)?.latest;
  return latest === id ? undefined : latest;
}

/** The same for all ids of a chain. */
export function firstIdOf(state: ChainState, id: TaskId): TaskId {
  return chainWith(state, id)?.first ?? id;
}

/** Call before the task is dropped. */
export function dropChain({ chains }: ChainState, { spec, durable, reduced }: Task): void {
  if ((durable?.predecessor ?? reduced) !== undefined && durable?.successor === undefined)
    chains.delete(chainOf(spec.id));
}

function chainWith({ chains, genesis }: ChainState, id: TaskId): Chain | undefined {
  const ordinal = chains.size === 0 ? undefined : parseTaskId(id, genesis)?.ordinal;
  const chain = ordinal === undefined ? undefined : chains.get(ordinal);
  return chain !== undefined && chain.first <= id && id <= chain.latest ? chain : undefined;
}
