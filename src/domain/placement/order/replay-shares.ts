/**
 * A replay that is going to diverge first stalls for seconds, in a slot. Woken tasks are old and so go first, and a thousand of them would
 * hold up all other work for minutes. So the replays of the types that have diverged on a process share half of its slots.
 *
 * Only the leader's memory has this. A new leader learns it again from the next divergence.
 */
import { getOrMake } from '../../../lib/get-or-make.ts';
import { taskOf, type LedgerEvent } from '../../base/events.ts';
import type { AgentId, TaskId } from '../../base/ids.ts';
import { currentAttempt, type FleetState, type Task } from '../../base/state.ts';
import { slotsFor } from '../../base/slots.ts';

interface Share {
  /** The types that have diverged on the process. */
  readonly types: Set<string>;
  /** The open attempts that replay a task of those types. */
  readonly replays: Set<TaskId>;
  /** Its latest assignment was such a replay. */
  hadLastTurn: boolean;
}

export class ReplayShares {
  readonly #state: FleetState;
  readonly #shares = new Map<AgentId, Share>();

  constructor(state: FleetState) {
    this.#state = state;
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    const hasDiverged = event.type === 'task.suspended' && event.divergence !== undefined;
    if (this.#shares.size === 0 && !hasDiverged) return;
    if (event.type === 'member.left' || event.type === 'member.died') this.#shares.delete(event.id);
    const id = taskOf(event);
    const task = id === null ? undefined : this.#state.tasks.peek(id);
    const attempt = task && currentAttempt(task);
    if (task === undefined || attempt === undefined) return;
    if (hasDiverged) this.#noteDivergence(attempt.agent, task.spec.type);
    const share = this.#shares.get(attempt.agent);
    if (share === undefined) return;
    if (attempt.end !== null) share.replays.delete(task.spec.id);
    if (event.type !== 'task.assigned') return;
    share.hadLastTurn = isCounted(share, task, task.attempt);
    if (share.hadLastTurn) share.replays.add(task.spec.id);
  }

  /** Whether other work goes before this pending task on this agent. A single slot is shared by taking turns. */
  wouldExceed(agent: AgentId, task: Task): boolean {
    const share = this.#shares.get(agent);
    if (share === undefined || !isCounted(share, task, task.attempt + 1)) return false;
    const member = this.#state.members.get(agent);
    const slots = member === undefined ? 1 : slotsFor(member.profile, task.spec.type);
    return slots === 1 ? share.hadLastTurn : share.replays.size >= slots >> 1;
  }

  #noteDivergence(agent: AgentId, type: string): void {
    const share = getOrMake(this.#shares, agent, (): Share => ({
      types: new Set(),
      replays: new Set(),
      hadLastTurn: true,
    }));
    if (share.types.has(type)) return;
    share.types.add(type);
    for (const id of this.#state.members.get(agent)?.held ?? []) {
      const task = this.#state.tasks.get(id);
      if (task !== undefined && isCounted(share, task, task.attempt)) share.replays.add(id);
    }
  }
}

function isCounted({ types }: Share, { spec }: Task, attempt: number): boolean {
  return attempt > 1 && types.has(spec.type);
}
