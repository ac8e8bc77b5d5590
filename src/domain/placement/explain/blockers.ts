/** Follows a suspended task's open children and requests down to the one that holds it up. */
import { isCold } from '../../base/cold-tasks.ts';
import type { ProposalId } from '../../base/ids.ts';
import type { FleetState, Proposal, Task } from '../../base/state.ts';
import { awaitedChildren, awaitedTaskOf } from '../../workflows/awaited-tasks.ts';
import { isDiverged } from '../../workflows/workflow-state.ts';
import { failingStepsOf } from '../../workflows/failing-steps.ts';

/** Bounds the work of one explanation. */
const VISITED_MAX = 5_000;
/** Bounds its reads. No cold task is pending, failing or running, so any of them is much like the others. */
const COLD_PER_PARENT_MAX = 8;
const COLD_MAX = 64;
/** Bounds its length. Children are nested less deeply, but a chain of requests has no limit. */
const DEPTH_MAX = 100;

export interface Blocker {
  readonly task: Task;
  /** The name under which the task before it waits for it. */
  readonly key: string;
}

interface Lookups {
  /** No agent could ever take this pending task. */
  readonly isUnplaceable: (task: Task) => boolean;
  readonly readCold: (ids: readonly string[]) => readonly (Task | undefined)[];
}

interface Chain {
  /** From the awaited task downwards. */
  readonly tasks: readonly Blocker[];
  readonly rank: number;
}

/**
 * A child or the recipient of a request, what that one waits for, and so on. Of several, the chain is chosen whose end is least likely to go on by itself, and then the
 * oldest. Empty if the task waits for no other task.
 */
export function blockersOf(
  state: FleetState,
  root: Task,
  { isUnplaceable, readCold }: Lookups,
): readonly Blocker[] {
  let [visited, coldLeft] = [0, COLD_MAX];
  // Requests to workflows and machines can form a cycle.
  const path = new Set([root]);
  const below = (task: Task): Chain | null => {
    let best: Chain | null = null;
    const children = awaitedChildren(task);
    // One child of each parent is always read, so that a chain is followed to its end.
    const coldIds = children
      .flatMap(({ kind, id }) => (kind === 'child' && isCold(state, id) ? id : []))
      .slice(0, Math.max(1, Math.min(COLD_PER_PARENT_MAX, coldLeft)));
    coldLeft -= coldIds.length;
    const cold = new Map(readCold(coldIds).map((each, i) => [coldIds[i], each]));
    for (const awaited of children) {
      const { kind, key } = awaited;
      if (kind === 'vote') continue;
      if ((visited += 1) > VISITED_MAX) break;
      const child = cold.get(awaited.id) ?? awaitedTaskOf(state, awaited);
      if (child === undefined) continue;
      if (path.has(child) || path.size > DEPTH_MAX) continue;
      path.add(child);
      const [own, deeper] = [rankOf(state, child, isUnplaceable), below(child)];
      path.delete(child);
      const chain =
        deeper === null || (own === ranks.vote && own <= deeper.rank)
          ? { tasks: [{ task: child, key }], rank: own }
          : { tasks: [{ task: child, key }, ...deeper.tasks], rank: deeper.rank };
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
      if (failingStepsOf(task).length > 0) return ranks.retry;
      return task.dueAt === null ? ranks.message : ranks.time;
    default:
      return ranks.running;
  }
}
