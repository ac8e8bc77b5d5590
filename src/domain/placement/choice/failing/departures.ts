/** What the state does not keep of the agents that have drained, left or died in this term. */
import { isStableDaemon } from '../../../tasks/decide-daemons.ts';
import type { AgentId, Incarnation } from '../../../base/ids.ts';
import type { Attempt, FleetState, Member } from '../../../base/state.ts';

/** An exclusion holds retries for this long after the sound agents have gone. */
export const ABSENCE_MS_MAX = 600_000;

/** An agent that has been up for this long does not crash soon after each start. */
export const UPTIME_MS_MIN = 30_000;

/** Separating daemons may move the one that kills its agents. After this many losses, their backoffs cost more than such a move. */
const LOSSES_BEFORE_SEPARATION = 4;

export class Departures {
  /** Ledger time. An agent that drains and then leaves is absent from the drain on. */
  readonly #absentSince = new Map<AgentId, number>();
  /** The process that died last under each id. */
  readonly #lastDead = new Map<AgentId, Incarnation>();

  /** Call when the agent's status has changed. */
  update({ members, at }: FleetState, id: AgentId): void {
    const member = members.get(id);
    if (member === undefined || member.status === 'alive') this.#absentSince.delete(id);
    else if (!this.#absentSince.has(id)) this.#absentSince.set(id, at);
    if (member === undefined) this.#lastDead.delete(id);
    else if (member.status === 'dead') this.#lastDead.set(id, member.incarnation);
  }

  absentSince({ id, since }: Member): number {
    return this.#absentSince.get(id) ?? since;
  }

  /**
   * Whether the losses among a daemon's failures point to the daemon itself. They were on several agents, or on one that lost it again and
   * again and has then stayed up without it. None of those agents has died without it since.
   * If such a daemon avoided the agents that lost it, it would take down one after another.
   */
  mayKillItsAgents({ members }: FleetState, failures: readonly Attempt[], now: number): boolean {
    const losses = failures.filter(({ end }) => end === 'lost');
    const hasDiedWithoutIt = ({ agent }: Attempt): boolean => {
      const dead = this.#lastDead.get(agent);
      return dead !== undefined && losses.every(({ incarnation }) => incarnation !== dead);
    };
    const [latest] = losses;
    if (latest === undefined) return false;
    const member = members.get(latest.agent);
    const hasRestarted = member?.status === 'alive' && member.incarnation !== latest.incarnation;
    const hasStayedUp = hasRestarted && member.joinedAt + UPTIME_MS_MIN <= now;
    const isSuspect =
      losses.some(({ agent }) => agent !== latest.agent) ||
      (losses.length >= LOSSES_BEFORE_SEPARATION && hasStayedUp);
    return isSuspect && !losses.some(hasDiedWithoutIt);
  }
}

/**
 * Whether the member runs a daemon that was lost together with the one that has these failures, and is not stable yet. Both would return to
 * the emptiest agent and be lost again, although only one of them kills it.
 */
export function runsDaemonLostWith(
  { tasks, at }: FleetState,
  member: Member,
  failures: readonly Attempt[],
): boolean {
  const losses = failures.filter(({ end }) => end === 'lost');
  if (losses.length < LOSSES_BEFORE_SEPARATION) return false;
  return [...member.held].some((id) => {
    const other = tasks.get(id);
    const before = other?.daemon && !isStableDaemon(other, at) ? other.attempts.at(-2) : undefined;
    return before?.end === 'lost' && before.incarnation === losses[0]?.incarnation;
  });
}
