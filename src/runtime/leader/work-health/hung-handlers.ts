/** Finds agents whose slots, or those of one pool, are all held by handlers that were told to stop and did not. */
import type { AgentId } from '../../../domain/base/ids.ts';
import { isPresent, type FleetState, type Member, type Task } from '../../../domain/base/state.ts';
import { nameList, type WorkFinding } from '../../../domain/base/work-problems.ts';
import { isListening } from '../../../domain/base/source.ts';
import { freeIn, poolOf, poolsInUse, poolTexts, type SlotPool } from '../../../domain/base/slots.ts';
import { lingeringTasksOf } from '../../../domain/limits/lingering.ts';
import { lingeringIn } from '../../../domain/base/pool-counts.ts';

/** A handler gets this long to react to its abort signal. */
const ABORT_GRACE_MS = 5_000;

interface Blocked {
  /** The oldest handler that holds a slot. When it returns, the agent has made progress. */
  readonly handler: string;
  readonly since: number;
}

export class HungHandlers {
  #blocked = new Map<AgentId, Blocked>();

  /** `now`: monotonic. Costs one pass over the members. */
  check(state: FleetState, now: number): WorkFinding | null {
    const before = this.#blocked;
    this.#blocked = new Map();
    const hung: AgentId[] = [];
    const [pools, types] = [new Set<string>(), new Set<string>()];
    for (const member of state.members.values()) {
      const [blocked] = poolsInUse(member.profile).flatMap((pool) => {
        const handler = blockingHandler(state, member, pool);
        return handler === undefined ? [] : { handler, pool };
      });
      if (blocked === undefined) continue;
      const { handler, pool } = blocked;
      const known = before.get(member.id);
      const since = known?.handler === handler ? known.since : now;
      this.#blocked.set(member.id, { handler, since });
      if (now - since < ABORT_GRACE_MS) continue;
      hung.push(member.id);
      for (const { type } of lingeringTasksOf(state, member)) types.add(type);
      if (member.profile.pools !== undefined) pools.add(poolTexts[pool]);
    }
    const [subject] = hung;
    if (subject === undefined) return null;
    const isOne = hung.length === 1;
    const others = hung.some((id) => state.members.get(id)?.daemons !== undefined)
      ? ', apart from those of running daemons'
      : '';
    const which = pools.size === 0 ? '' : ` for ${[...pools].join(' or ')}`;
    return {
      subject,
      names: [...types, ...hung],
      count: hung.length,
      text: `handlers that timed out or were cancelled still hold every slot${which} of ${isOne ? 'agent' : 'agents'} ${nameList(hung)}${others}`,
      remedy: `restart ${isOne ? 'the agent' : 'these agents'}, and make the handlers stop when their \`signal\` aborts`,
    };
  }
}

/** Undefined if the pool has a free slot, or a handler whose result is still wanted. */
function blockingHandler(state: FleetState, member: Member, pool: SlotPool): string | undefined {
  if (!isPresent(member) || freeIn(member, pool) > 0) return undefined;
  const { tasks } = state;
  const held = [...member.held].filter((id) => {
    const task = tasks.get(id);
    return !keepsItsSlot(task) && poolOf(member.profile, task?.spec.type ?? '') === pool;
  });
  if (held.some((id) => tasks.get(id)?.status !== 'cancelling')) return undefined;
  const [lingering] = lingeringIn(state, member, pool);
  const [cancelling] = held;
  return lingering ?? cancelling;
}

/** A listener or a daemon never ends by itself. */
function keepsItsSlot(task: Task | undefined): boolean {
  return isListening(task?.spec) || (task?.daemon !== undefined && task.status !== 'cancelling');
}
