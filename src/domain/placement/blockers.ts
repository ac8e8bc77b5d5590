/** Follows a suspended task's open children down to the one that holds it up. */
import type { ProposalId, TaskId } from '../base/ids.ts';
import { isEnded, type FleetState, type Proposal, type Task } from '../base/state.ts';
import { latestOf } from '../workflows/chains.ts';
import { isDiverged, type Child } from '../workflows/workflow-state.ts';

/** Bounds the work of one explanation. */
const VISITED_MAX = 5_000;

interface Chain {
  /** From a child downwards. */
  readonly tasks: readonly Task[];
  readonly rank: number;
}

/**
 * A child, a child of that one, and so on. Of several, the chain is chosen whose end is least likely to go on by itself, and then the
 * oldest. Empty if the task waits for no child task. `isUnplaceable`: no agent could ever take this pending task.
 */
export function blockersOf(
  state: FleetState,
  root: Task,
  isUnplaceable: (task: Task) => boolean,
): readonly Task[] {
  let visited = 0;
  const below = (task: Task): Chain | null => {
    let best: Chain | null = null;
    for (const { kind, id } of awaitedChildren(task)) {
      if (kind !== 'child') continue;
      if ((visited += 1) > VISITED_MAX) break;
      const child = latestOf(state, id as TaskId);
      // A listener runs for as long as its state lasts, and nobody waits for its end.
      if (child === undefined || isEnded(child) || child.spec.parent?.actor === 'listener') continue;
      const [own, deeper] = [rankOf(state, child, isUnplaceable), below(child)];
      const chain =
        deeper === null || (own === ranks.vote && own <= deeper.rank)
          ? { tasks: [child], rank: own }
          : { tasks: [child, ...deeper.tasks], rank: deeper.rank };
      if (chain.rank < (best?.rank ?? Infinity)) best = chain;
    }
    return best;
  };
  return below(root)?.tasks ?? [];
}

/** Of the open votes that would wake the task, the one whose deadline comes first. */
export function awaitedVote({ proposals }: FleetState, task: Task): Proposal | undefined {
  return awaitedChildren(task)
    .flatMap(({ kind, id }) => (kind === 'vote' ? (proposals.get(id as ProposalId) ?? []) : []))
    .sort((a, b) => a.spec.deadlineAt - b.spec.deadlineAt)[0];
}

function awaitedChildren({ status, durable }: Task): Child[] {
  if (status !== 'suspended' || durable === undefined || durable.wake?.children === 'none') return [];
  return [...durable.children.values()].filter((child) => child.status === 'open');
}

const ranks = { unplaceable: 0, retry: 1, vote: 2, message: 3, queued: 4, running: 5, time: 6 };

function rankOf(state: FleetState, task: Task, isUnplaceable: (task: Task) => boolean): number {
  if (isDiverged(task)) return ranks.unplaceable;
  switch (task.status) {
    case 'pending':
      return isUnplaceable(task) ? ranks.unplaceable : ranks.queued;
    case 'scheduled':
      return task.attempt > 0 ? ranks.retry : ranks.time;
    case 'awaiting_approval':
      return ranks.vote;
    case 'suspended':
      if (awaitedVote(state, task) !== undefined) return ranks.vote;
      return task.dueAt === null ? ranks.message : ranks.time;
    default:
      return ranks.running;
  }
}
