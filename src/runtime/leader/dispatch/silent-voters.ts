/** Repeats the requests that the voters of an electorate have not answered. `seating.ts` does that for panels. */
import type { AgentId, ProposalId } from '../../../domain/base/ids.ts';
import { isPresent, type FleetState, type Proposal } from '../../../domain/base/state.ts';
import { VOTER_SILENCE_MS } from '../../../domain/votes/silence.ts';
import type { Clock } from '../../../ports.ts';
import { Timeout } from '../../messaging/timeout.ts';

/** A voter measures its silence from when it got the request, and ignores a repetition that comes earlier. */
const REPEAT_MS = VOTER_SILENCE_MS + 15_000;

/** The present voters of the electorate that have no ballot. */
export function awaitedVoters({ members }: FleetState, { spec, ballots }: Proposal): AgentId[] {
  return spec.electorate.flatMap(({ id, isKept }) => {
    const member = isKept === true ? undefined : members.get(id as AgentId);
    return member === undefined || !isPresent(member) || ballots.has(id) || spec.outsiders.includes(id)
      ? []
      : member.id;
  });
}

export class SilentVoters {
  readonly #state: FleetState;
  readonly #clock: Clock;
  readonly #ask: (agent: AgentId, id: ProposalId) => void;
  readonly #timers = new Map<ProposalId, Timeout>();

  constructor(state: FleetState, clock: Clock, ask: (agent: AgentId, id: ProposalId) => void) {
    this.#state = state;
    this.#clock = clock.ledgerClock ?? clock;
    this.#ask = ask;
  }

  /** Call when a voter is asked. */
  asked({ spec: { id, deadlineAt } }: Proposal): void {
    if (this.#timers.has(id) || deadlineAt - this.#state.at <= REPEAT_MS) return;
    const timer = new Timeout(this.#clock);
    this.#timers.set(id, timer);
    timer.set(REPEAT_MS, () => {
      this.#timers.delete(id);
      const proposal = this.#state.proposals.get(id);
      if (proposal?.status !== 'open') return;
      for (const agent of awaitedVoters(this.#state, proposal)) {
        this.#ask(agent, id);
        this.asked(proposal);
      }
    });
  }

  close(id: ProposalId): void {
    this.#timers.get(id)?.clear();
    this.#timers.delete(id);
  }

  stop(): void {
    for (const id of this.#timers.keys()) this.close(id);
  }
}
