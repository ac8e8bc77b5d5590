/**
 * Member counts by state, and averages, as this process sees them. Recomputed on each call, because suspicion changes with time
 * rather than with entries, and a fleet has at most thousands of members.
 */
import type { AgentId } from '../../../domain/base/ids.ts';
import { memberStates, zeroFor } from '../../../domain/base/statuses.ts';
import type { StatusView } from '../../../wire/views/views.ts';
import { loadOf, type Seen } from '../views/views.ts';

export interface Membership {
  readonly agents: StatusView['agents'];
  readonly suspects: readonly AgentId[];
  /** Suspects that send heartbeats but do not answer on their inbox. They are not in `suspects`. */
  readonly deaf: readonly AgentId[];
  readonly dead: readonly AgentId[];
}

/** A member that has not reported its health counts as healthy. */
export function membershipOf(members: Iterable<Seen>): Membership {
  const counts = zeroFor(memberStates);
  const suspects: AgentId[] = [];
  const deaf: AgentId[] = [];
  const dead: AgentId[] = [];
  let present = 0;
  let health = 0;
  let load = 0;
  for (const { member, state, suspicion, heartbeat } of members) {
    counts[state] += 1;
    if (state === 'suspect') (suspicion === 'inbox' ? deaf : suspects).push(member.id);
    if (state === 'dead') dead.push(member.id);
    if (state === 'dead' || state === 'left') continue;
    present += 1;
    health += heartbeat?.health ?? 1;
    load += loadOf(member, heartbeat);
  }
  const agents = {
    total: present + counts.dead,
    ...counts,
    averageHealth: average(health, present),
    averageLoad: average(load, present),
  };
  return { agents, suspects, deaf, dead };
}

/** Rounded to six decimals, so that the average of three times 0.7 is not below 0.7. */
function average(sum: number, count: number): number | null {
  return count === 0 ? null : Math.round((sum / count) * 1e6) / 1e6;
}
