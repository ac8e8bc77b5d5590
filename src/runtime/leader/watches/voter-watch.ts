/** Records the agents that have become voters. That takes both a join and a heartbeat, which arrive in either order. */
import type { DecisionContext } from '../../../domain/base/decision.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import type { AgentId } from '../../../domain/base/ids.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { isSample } from '../../../domain/members/sample-agents.ts';
import { admitVoter } from '../../../domain/votes/kept-places.ts';

interface VotingLeader {
  context(): DecisionContext;
  whileLeading(what: string, run: () => void): void;
}

export class VoterWatch {
  readonly #leader: VotingLeader;
  readonly #members: FleetState['members'];
  /** The agents that may have become voters since the last review. */
  readonly #due: Set<AgentId>;

  constructor(leader: VotingLeader, { members }: FleetState) {
    this.#leader = leader;
    this.#members = members;
    this.#due = new Set(members.keys());
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    if (event.type === 'member.joined' || event.type === 'member.resumed') this.#due.add(event.id);
    else if (event.type === 'format.raised') for (const id of this.#members.keys()) this.#due.add(id);
  }

  /** Call when an agent has announced its features. */
  announced(id: AgentId): void {
    this.#due.add(id);
    this.review();
  }

  /** Call before each entry is sealed. A sample agent gives way to the others, so no vote waits for it. */
  review(): void {
    if (this.#due.size === 0) return;
    this.#leader.whileLeading('recording voters', () => {
      const context = this.#leader.context();
      for (const id of this.#due) {
        this.#due.delete(id);
        const member = this.#members.get(id);
        if (member !== undefined && !isSample(member.profile)) admitVoter(context, member);
      }
    });
  }
}
