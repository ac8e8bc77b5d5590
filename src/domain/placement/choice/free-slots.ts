/** The agents that have a free slot, in one heap for each class of agents and pool of slots. The least loaded is chosen, and ties rotate. */
import { addedSlots } from '../../hangs/hangs.ts';
import { KeyedHeap } from '../../../lib/heap.ts';
import { fullRolesOf } from '../../base/actor-tasks.ts';
import type { AgentId } from '../../base/ids.ts';
import { usedSlots, type FleetState, type Member } from '../../base/state.ts';
import type { Ability } from '../eligibility/ability.ts';
import { ClassIndex } from '../eligibility/class-index.ts';
import type { QueueNeeds } from '../order/queues.ts';
import type { PlacementOptions } from '../placement-options.ts';
import { SeedSupport } from '../seed-support.ts';
import {
  asQuietAgent,
  isLessLoaded,
  isQuieter,
  leastPenalised,
  type FreeAgent,
  type Penalty,
  type QuietAgent,
} from './free-agent.ts';
import type { Isolation } from './isolation.ts';
import { poolOf, poolsInUse, slotsIn, usedIn, type SlotPool } from '../../base/slots.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';

interface AgentClass {
  readonly ability: Ability;
  readonly poolsInUse: readonly SlotPool[];
  readonly heaps: Readonly<Record<SlotPool, PoolHeaps>>;
  /** The heaps of the types that are not in the pool `tasks`. */
  readonly byType: ReadonlyMap<string, PoolHeaps>;
}

/** The agents of a class that have a free slot in one pool. */
interface PoolHeaps {
  readonly free: KeyedHeap<FreeAgent>;
  /** The same agents, ordered for tasks that must run alone. */
  readonly quiet: KeyedHeap<QuietAgent>;
  /** Agents whose position in `quiet` is stale. They are sorted lazily, because tasks that must run alone are rare. */
  readonly unsorted: Map<AgentId, FreeAgent>;
}

export class FreeSlots {
  readonly classes: ClassIndex<AgentClass>;
  readonly seedSupport = new SeedSupport();
  readonly #state: FleetState;
  readonly #options: PlacementOptions;
  readonly #isolation: Isolation;
  readonly #turns = new Map<AgentId, number>();
  #turn = 0;
  readonly #touched = new Set<AgentId>();
  /** The agents that are reserved for a task that must run alone. Only daemons may use their free slots. */
  readonly #reserved = new Set<AgentId>();
  /** By agent: the type of each daemon for which a slot is kept, because it moves there or is down. */
  readonly #kept = new Map<AgentId, string[]>();

  constructor(state: FleetState, options: PlacementOptions, isolation: Isolation) {
    this.#state = state;
    this.#options = options;
    this.#isolation = isolation;
    this.classes = new ClassIndex(state, options, openClass);
  }

  /** Call when the agent's load or ability may have changed. It takes effect at the next `refresh`. */
  touch(id: AgentId): void {
    this.#touched.add(id);
  }

  /** Call after an event of the member. One that returns after it was forgotten is a new agent. */
  memberChanged(id: AgentId): void {
    if (!this.#state.members.has(id)) this.#turns.delete(id);
    this.touch(id);
  }

  refresh(): void {
    if (this.#touched.size === 0) return;
    for (const id of this.#touched) this.#refreshOne(id);
    this.#touched.clear();
  }

  /** Keeps a slot of the agent for a daemon of this type. Returns the function that frees it. */
  keepSlot(agent: AgentId, type: string): () => void {
    const types = getOrMake(this.#kept, agent, (): string[] => []);
    types.push(type);
    this.touch(agent);
    return () => {
      types.splice(types.indexOf(type), 1);
      if (types.length === 0) this.#kept.delete(agent);
      this.touch(agent);
    };
  }

  /** Sends the agent behind those with the same load. */
  endTurn(agent: AgentId): void {
    this.#turn += 1;
    this.#turns.set(agent, this.#turn);
  }

  /** Call after an assignment. Most change only the agent's free slots, and need no full refresh. */
  tookSlot(id: AgentId): void {
    const member = this.#state.members.get(id);
    const agentClass = this.classes.of(id);
    if (member?.apart !== null || agentClass === undefined || fullRolesOf(member).length > 0) this.touch(id);
    else this.#enter(member, agentClass, this.isOpen(member));
  }

  /** Whether the member takes new tasks. */
  isOpen({ id, status }: Member): boolean {
    return status === 'alive' && this.#options.isEligible(id);
  }

  /** Undefined unless the agent has a free slot for this type. */
  freeAbilityOf(id: AgentId, type: string): Ability | undefined {
    this.refresh();
    const agentClass = this.classes.of(id);
    return agentClass && heapsFor(agentClass, type).free.get(id) && agentClass.ability;
  }

  /** Undefined unless this agent can take such a task now. */
  freeFor(id: AgentId, needs: QueueNeeds): FreeAgent | undefined {
    const agentClass = this.classes.of(id);
    return agentClass && this.classes.matching(needs).includes(agentClass)
      ? heapsFor(agentClass, needs.requirement.type).free.get(id)
      : undefined;
  }

  freeForDaemon(id: AgentId, needs: QueueNeeds): FreeAgent | undefined {
    this.refresh();
    const agentClass = this.classes.of(id);
    if (agentClass === undefined || !this.classes.matching(needs).includes(agentClass)) return undefined;
    const pool = poolOf(agentClass.ability, needs.requirement.type);
    const reserved = this.#reserved.has(id) ? this.#state.members.get(id) : undefined;
    return reserved === undefined ? agentClass.heaps[pool].free.get(id) : this.#freeIn(reserved, pool);
  }

  /** Of the agents that can take such a task now, the best of those with the lowest penalty. */
  best(needs: QueueNeeds, penalty: Penalty | undefined): FreeAgent | undefined {
    if (needs.isAlone) {
      const quietest = this.quietest(needs, penalty);
      return quietest !== undefined && this.#isolation.mayReserve(quietest) ? quietest : undefined;
    }
    const { features, agent } = needs.requirement;
    const best = firstAmong(this.classes.matching(needs), 'free', needs, penalty, isLessLoaded);
    if (best !== undefined || this.#reserved.size === 0 || features?.includes('daemons') !== true)
      return best;
    this.refresh();
    const reserved = new KeyedHeap(isLessLoaded);
    for (const id of this.#reserved) {
      const free = (agent ?? id) === id ? this.freeForDaemon(id, needs) : undefined;
      if (free !== undefined) reserved.set(free);
    }
    return penalty === undefined ? reserved.peek() : leastPenalised([reserved], penalty, isLessLoaded);
  }

  quietest(needs: QueueNeeds, penalty: Penalty | undefined): QuietAgent | undefined {
    const classes = this.classes.matching(needs);
    for (const each of classes) {
      const { quiet, unsorted } = heapsFor(each, needs.requirement.type);
      for (const [id, free] of unsorted) {
        const member = this.#state.members.get(id);
        if (member !== undefined) quiet.set(asQuietAgent(this.#state, member, free));
      }
      unsorted.clear();
    }
    return firstAmong(classes, 'quiet', needs, penalty, isQuieter);
  }

  #refreshOne(id: AgentId): void {
    const member = this.#state.members.get(id);
    const before = this.classes.of(id);
    const agentClass = member && this.classes.update(member);
    if (before !== undefined && before !== agentClass)
      for (const pool of before.poolsInUse) close(before.heaps[pool], id);
    const isOpen = member !== undefined && this.isOpen(member);
    this.#isolation.update(id, member, isOpen);
    this.#reserved.delete(id);
    this.seedSupport.update(id, member, agentClass?.ability.features);
    if (member !== undefined && agentClass !== undefined) this.#enter(member, agentClass, isOpen);
    else this.classes.forget(id);
  }

  #enter(member: Member, agentClass: AgentClass, isOpen: boolean): void {
    const { id, apart } = member;
    if (isOpen && apart !== null) this.#reserved.add(id);
    for (const pool of agentClass.poolsInUse) {
      const heaps = agentClass.heaps[pool];
      const free = isOpen && apart === null ? this.#freeIn(member, pool) : undefined;
      if (free === undefined) close(heaps, id);
      else {
        heaps.free.set(free);
        heaps.unsorted.set(id, free);
      }
    }
  }

  /** Undefined if every slot of the pool is used or kept. */
  #freeIn(member: Member, pool: SlotPool): FreeAgent | undefined {
    const { id, profile } = member;
    // Runs twice for each task, and most agents have one pool.
    const hasPools = profile.pools !== undefined;
    const added = this.#state.hangs.size === 0 ? 0 : addedSlots(this.#state, member, pool);
    const slots = (hasPools ? slotsIn(profile, pool) : profile.slots) + added;
    const kept = this.#kept.get(id)?.filter((type) => poolOf(profile, type) === pool).length ?? 0;
    const used = (hasPools ? usedIn(member, pool) : usedSlots(member)) + kept;
    if (used >= slots) return undefined;
    return {
      key: id,
      load: Math.max(this.#options.loadOf(id), used / slots),
      turn: this.#turns.get(id) ?? 0,
    };
  }
}

function openClass(ability: Ability): AgentClass {
  const heaps = { tasks: emptyHeaps(), workflows: emptyHeaps(), actors: emptyHeaps() };
  const pooled = Object.values(ability.pools ?? {}).flat();
  const byType = new Map(pooled.map((type) => [type, heaps[poolOf(ability, type)]]));
  return { ability, poolsInUse: poolsInUse(ability), heaps, byType };
}

function heapsFor({ byType, heaps }: AgentClass, type: string): PoolHeaps {
  return byType.get(type) ?? heaps.tasks;
}

function emptyHeaps(): PoolHeaps {
  return { free: new KeyedHeap(isLessLoaded), quiet: new KeyedHeap(isQuieter), unsorted: new Map() };
}

/** The first agent in these heaps of the classes. A task that names its agent gets only that one. */
function firstAmong<Name extends 'free' | 'quiet', Agent extends FreeAgent>(
  classes: readonly {
    readonly heaps: { readonly tasks: Record<Name, KeyedHeap<Agent>> };
    readonly byType: ReadonlyMap<string, Record<Name, KeyedHeap<Agent>>>;
  }[],
  name: Name,
  { requirement: { type, agent: only } }: QueueNeeds,
  penalty: Penalty | undefined,
  isBefore: (a: Agent, b: Agent) => boolean,
): Agent | undefined {
  if (penalty !== undefined)
    return leastPenalised(
      classes.map(({ byType, heaps }) => (byType.get(type) ?? heaps.tasks)[name]),
      penalty,
      isBefore,
    );
  let best: Agent | undefined;
  for (const { byType, heaps } of classes) {
    const heap = (byType.get(type) ?? heaps.tasks)[name];
    const agent = only === undefined ? heap.peek() : heap.get(only);
    if (agent !== undefined && (best === undefined || isBefore(agent, best))) best = agent;
  }
  return best;
}

function close({ free, quiet, unsorted }: PoolHeaps, id: AgentId): void {
  free.remove(id);
  quiet.remove(id);
  unsorted.delete(id);
}
