/** Asks the voters of an electorate again after their vote function has failed. `seating.ts` does that for panels. */
import type { EventOf } from '../../../domain/base/events.ts';
import type { AgentId, ProposalId } from '../../../domain/base/ids.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { doubledMs } from '../../../lib/backoff.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';
import type { Clock } from '../../../ports.ts';
import { Timeout } from '../../messaging/timeout.ts';

/** How long an agent is not asked for a vote in which it has failed this many times. */
export function pauseAfterErrors(errors: number): number {
  return doubledMs({ doublings: errors - 1, baseMs: 250, maxMs: 300_000 });
}

export class FailedVoters {
  readonly #state: FleetState;
  readonly #clock: Clock;
  readonly #ask: (agent: AgentId, id: ProposalId) => void;
  readonly #pauses = new Map<ProposalId, Map<string, Timeout>>();

  constructor(state: FleetState, clock: Clock, ask: (agent: AgentId, id: ProposalId) => void) {
    this.#state = state;
    this.#clock = clock.ledgerClock ?? clock;
    this.#ask = ask;
  }

  failed({ id, agent }: EventOf<'seat.failed'>): void {
    const proposal = this.#state.proposals.get(id);
    if (proposal?.status !== 'open' || proposal.spec.panel !== undefined) return;
    const errors = proposal.seatErrors?.find(({ seat }) => seat === agent)?.count ?? 1;
    const pauses = getOrMake(this.#pauses, id, () => new Map<string, Timeout>());
    const pause = getOrMake(pauses, agent, () => new Timeout(this.#clock));
    pause.set(pauseAfterErrors(errors), () => this.#ask(agent as AgentId, id));
  }

  /** Whether the agent waits out the backoff after an error. */
  isBackingOff(agent: AgentId, id: ProposalId): boolean {
    return this.#pauses.get(id)?.get(agent)?.isSet === true;
  }

  close(id: ProposalId): void {
    for (const pause of this.#pauses.get(id)?.values() ?? []) pause.clear();
    this.#pauses.delete(id);
  }

  stop(): void {
    for (const id of this.#pauses.keys()) this.close(id);
  }
}
