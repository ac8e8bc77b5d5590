/** Orders agents for placement. A `FreeAgent` describes an agent that has a free slot. */
import type { AgentId } from '../../base/ids.ts';
import { currentAttempt, slotsBesideDaemons, type FleetState, type Member } from '../../base/state.ts';
import type { KeyedHeap } from '../../../lib/heap.ts';
import { totalSlots } from '../../base/slots.ts';

export interface FreeAgent {
  readonly key: AgentId;
  readonly load: number;
  /** The turn of its last assignment. Among equal loads, the agent that has waited longest is next. */
  readonly turn: number;
}

/** A `FreeAgent` with the fields needed to place a task that must run alone. */
export interface QuietAgent extends FreeAgent {
  /** On a single-slot agent, every task runs alone. */
  readonly hasOneSlot: boolean;
  readonly used: number;
  readonly busySince: number;
}

export function isLessLoaded(a: FreeAgent, b: FreeAgent): boolean {
  if (a.load !== b.load) return a.load < b.load;
  return a.turn === b.turn ? a.key < b.key : a.turn < b.turn;
}

/** Idle agents first, then those likely to be idle soonest: work that has run long is likely to keep running. */
export function isQuieter(a: QuietAgent, b: QuietAgent): boolean {
  if (a.used === 0 || b.used === 0) {
    if (a.used !== b.used) return a.used === 0;
    return a.hasOneSlot === b.hasOneSlot ? isLessLoaded(a, b) : a.hasOneSlot;
  }
  if (a.busySince !== b.busySince) return a.busySince > b.busySince;
  return a.used === b.used ? isLessLoaded(a, b) : a.used < b.used;
}

/** Ledger time of the member's oldest current assignment other than a daemon, or 0 if it has none or a handler has outlived its attempt. */
export function busySince({ tasks }: FleetState, member: Member): number {
  if (member.lingering.size > 0) return 0;
  for (const id of member.held) {
    const task = tasks.get(id);
    if (task !== undefined && task.daemon === undefined) return currentAttempt(task)?.assignedAt ?? 0;
  }
  return 0;
}

export function asQuietAgent(state: FleetState, member: Member, free: FreeAgent): QuietAgent {
  const hasOneSlot = totalSlots(member.profile) === 1;
  return { ...free, hasOneSlot, used: slotsBesideDaemons(member), busySince: busySince(state, member) };
}

/** How much an agent is to be avoided: 0 for not at all, and infinity if it is ruled out. */
export type Penalty = (agent: AgentId) => number;

/** The first of the agents with the lowest finite penalty. The cost grows with the number of agents that have a penalty. */
export function leastPenalised<T extends FreeAgent>(
  heaps: readonly KeyedHeap<T>[],
  penalty: Penalty,
  isBefore: (a: T, b: T) => boolean,
): T | undefined {
  let best: T | undefined;
  let lowest = Infinity;
  const visit = (agent: T): boolean => {
    const own = penalty(agent.key);
    if (own < lowest || (own === lowest && best !== undefined && isBefore(agent, best)))
      [best, lowest] = [agent, own];
    return own > 0;
  };
  for (const heap of heaps) heap.descend(visit);
  return best;
}
