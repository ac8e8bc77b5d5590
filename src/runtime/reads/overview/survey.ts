/** One pass over all agents for the overview: free capacity by ability, slot usage by kind, and the dead and suspect agents. */
import {
  abilityOf,
  type Ability,
  type Announcements,
} from '../../../domain/placement/eligibility/ability.ts';
import { usedSlots } from '../../../domain/base/state.ts';
import type { Seen } from '../views/views.ts';
import { kindOf } from './kind.ts';
import { freeIn, poolsInUse, totalSlots, type SlotPool } from '../../../domain/base/slots.ts';

/** Agents that can take the same tasks. */
export interface Able {
  readonly ability: Ability;
  /** The id of one of them. */
  readonly id: string;
  /** The plural name of their kind, or null if they are of several kinds. */
  kind: string | null;
  /** Number that are alive, suspect or draining. */
  present: number;
  /** Number that accept tasks now. */
  alive: number;
  /** The pools in which one of those has a free slot. */
  readonly freePools: Set<SlotPool>;
}

export interface KindSums {
  readonly name: string;
  agents: number;
  slots: number;
  running: number;
  suspect: number;
  dead: number;
  /** Agent counts, indexed by used slots and by total slots. */
  readonly byUsed: number[];
  readonly bySlots: number[];
}

export interface Survey {
  /** All that have not left. */
  readonly members: readonly Seen[];
  readonly able: readonly Able[];
  readonly kinds: readonly KindSums[];
  readonly dead: readonly Seen[];
  readonly suspects: readonly Seen[];
}

export function surveyOf(everybody: Iterable<Seen>, announcements: Announcements): Survey {
  const members: Seen[] = [];
  const dead: Seen[] = [];
  const suspects: Seen[] = [];
  const able = new Map<string, Able>();
  const kinds = new Map<string, KindSums>();
  for (const seen of everybody) {
    if (seen.state === 'left') continue;
    members.push(seen);
    countKind(kinds, seen);
    if (seen.state === 'dead') dead.push(seen);
    else countAble(able, seen, abilityOf(seen.member, announcements));
    if (seen.state === 'suspect') suspects.push(seen);
  }
  return { members, able: [...able.values()], kinds: [...kinds.values()], dead, suspects };
}

function countAble(able: Map<string, Able>, { member, state }: Seen, ability: Ability): void {
  const { plural } = kindOf(member.profile);
  const none = (): Able => ({
    ability,
    id: member.id,
    kind: plural,
    present: 0,
    alive: 0,
    freePools: new Set(),
  });
  const found = able.getOrInsertComputed(ability.key, none);
  found.present += 1;
  if (found.kind !== plural) found.kind = null;
  if (state !== 'alive') return;
  found.alive += 1;
  for (const pool of poolsInUse(member.profile)) if (freeIn(member, pool) > 0) found.freePools.add(pool);
}

function countKind(kinds: Map<string, KindSums>, { member, state }: Seen): void {
  const sums = kinds.getOrInsertComputed(kindOf(member.profile).name, noSums);
  sums.agents += 1;
  if (state === 'dead' || state === 'suspect') {
    sums[state] += totalSlots(member.profile);
    return;
  }
  const used = usedSlots(member);
  // A draining agent has no free slots.
  const slots = state === 'draining' ? used : Math.max(used, totalSlots(member.profile));
  sums.running += used;
  sums.slots += slots;
  sums.byUsed[used] = (sums.byUsed[used] ?? 0) + 1;
  sums.bySlots[slots] = (sums.bySlots[slots] ?? 0) + 1;
}

function noSums(name: string): KindSums {
  return { name, agents: 0, slots: 0, running: 0, suspect: 0, dead: 0, byUsed: [], bySlots: [] };
}
