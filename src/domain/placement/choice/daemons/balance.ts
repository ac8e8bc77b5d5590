/**
 * Chooses the next move that spreads the daemons of one type over the agents, in proportion to their slots for it.
 *
 * The shares follow the Sainte-Laguë method: an agent's nth daemon weighs (n − ½) / slots. A new daemon goes where it weighs least, and one
 * moves only if it would weigh less elsewhere. Every move lowers the total weight, so the moves end, and none undoes another.
 */
import type { AgentId } from '../../../base/ids.ts';
import type { Member, Task } from '../../../base/state.ts';
import type { QueueNeeds } from '../../order/queues.ts';
import { addTo, type DaemonsOfType } from './daemon-index.ts';
import { slotsFor } from '../../../base/slots.ts';

export interface PlannedMove {
  readonly task: Task;
  readonly from: AgentId;
  readonly to: Member;
}

export interface MoveRules {
  readonly type: string;
  /** The agents that may give up or receive a daemon. */
  readonly members: readonly Member[];
  /** Called only for an agent that has less than its share. */
  readonly mayReceive: (member: Member, needs: QueueNeeds) => boolean;
  readonly mayMove: (task: Task, to: Member) => boolean;
  /** False for an agent that has joined too recently. */
  readonly isReady: (member: Member) => boolean;
}

export function weightOf(nth: number, { profile }: Member, type: string): number {
  return (nth - 0.5) / slotsFor(profile, type);
}

/** Sets aside the shares of the agents that are not ready yet. Otherwise their daemons would first move to the others. */
export function nextMove(daemons: DaemonsOfType, rules: MoveRules): PlannedMove | undefined {
  const mayReceive: MoveRules['mayReceive'] = (member, needs) =>
    rules.isReady(member) && rules.mayReceive(member, needs);
  if (bestMove(daemons, { ...rules, mayReceive }) === undefined) return undefined;
  const planned = { ...daemons, counts: new Map(daemons.counts), working: new Map(daemons.working) };
  const setAside = new Set<Task>();
  const mayMove: MoveRules['mayMove'] = (task, to) => !setAside.has(task) && rules.mayMove(task, to);
  for (;;) {
    const move = bestMove(planned, { ...rules, mayMove });
    if (move === undefined || rules.isReady(move.to)) return move;
    setAside.add(move.task);
    addTo(planned.working, move.from, -1);
    addTo(planned.counts, move.to.id, 1);
  }
}

/** The heaviest daemon that can move, with the agent on which it would be lightest. */
function bestMove({ counts, working, movable }: DaemonsOfType, rules: MoveRules): PlannedMove | undefined {
  const lastWeight = (member: Member): number => weightOf(working.get(member.id) ?? 0, member, rules.type);
  const nextWeight = (member: Member): number =>
    weightOf((counts.get(member.id) ?? 0) + 1, member, rules.type);
  const donors = rules.members
    .filter(({ id }) => working.has(id))
    .sort((a, b) => lastWeight(b) - lastWeight(a));
  const lightestFirst = rules.members.toSorted((a, b) => nextWeight(a) - nextWeight(b));
  let best: PlannedMove | undefined;
  let heaviest = 0;
  for (const { needs, byAgent } of movable.values()) {
    let receivers: Member[] | undefined;
    for (const donor of donors) {
      const [weight, tasks] = [lastWeight(donor), byAgent.get(donor.id)];
      if (weight <= heaviest) break;
      if (tasks === undefined) continue;
      const isLighter = (member: Member): boolean => nextWeight(member) < weight;
      receivers =
        receivers?.filter(isLighter) ??
        lightestFirst.filter((each) => isLighter(each) && rules.mayReceive(each, needs));
      const found = firstAllowed(tasks, receivers, rules);
      if (found !== undefined) [best, heaviest] = [{ ...found, from: donor.id }, weight];
    }
  }
  return best;
}

function firstAllowed(
  tasks: ReadonlySet<Task>,
  receivers: readonly Member[],
  { mayMove }: MoveRules,
): Omit<PlannedMove, 'from'> | undefined {
  for (const to of receivers) for (const task of tasks) if (mayMove(task, to)) return { task, to };
  return undefined;
}
