/**
 * How a process stands in an election: who its rivals are, with scores, whether it comes first, and how long it lets
 * the better ones go before it. Nothing here is binding; whoever claims still has to win the ledger.
 */
import type { Candidate, ElectionCause } from '../../domain/model/events.ts';
import type { AgentId } from '../../domain/model/ids.ts';
import { outranks, ranked } from '../../domain/leadership/score.ts';
import { presentMember, type FleetState } from '../../domain/model/state.ts';
import type { OrdersMessage } from '../../wire/messages.ts';
import type { LedgerTime } from '../ledger/ledger-time.ts';
import type { LeaderParts } from '../leader/options.ts';

type Shared = 'clock' | 'id' | 'incarnation' | 'roster' | 'score';

export interface CandidacyOptions extends Pick<LeaderParts, Shared> {
  readonly ledgerTime: LedgerTime;
  readonly state: () => FleetState;
  /** What a leader ordered last. */
  readonly orders: () => OrdersMessage | null;
  /** Order in which candidates stand; the tests shuffle it. */
  readonly rank?: ((candidates: readonly Candidate[]) => readonly Candidate[]) | undefined;
}

/** The time between two claims out of suspicion. It doubles each time, and begins anew after a quiet time of the longest. */
const BACKOFF_MS = 250;
const BACKOFF_MS_MAX = 30_000;
/** How long a candidate waits for each better one: its announcement arrives sooner. */
const STEP_MS = 100;
/** How long an agent that should not lead lets others go first. */
export const HANDOVER_PATIENCE_MS = 1_000;

export class Candidacy {
  readonly #options: CandidacyOptions;
  /** Own claims out of suspicion keep a growing distance. */
  #nextClaimAt = 0;
  #backoffMs = BACKOFF_MS;

  constructor(options: CandidacyOptions) {
    this.#options = options;
  }

  /** Now; a process that has caught up and can append. */
  mayStand(isLeaderAlive: boolean): boolean {
    const { clock, id, incarnation, state } = this.#options;
    if (clock.now() < this.#nextClaimAt || !this.#knowsTheTime()) return false;
    if (state().removed.has(incarnation)) return false;
    // Not (yet) a member, or draining: only while nobody leads (rule 1).
    return !isLeaderAlive || (this.#isMember() && state().members.get(id)?.status === 'alive');
  }

  /** Everybody who may stand, with scores: the living that were heard lately, and ourselves. */
  candidates(): Candidate[] {
    const { id, score, roster, state } = this.#options;
    const { leader, handover } = state();
    const others = roster
      .candidates()
      .filter((each) => each.id !== id && (handover === 'trigger' || each.id !== leader?.id));
    return ranked([...others, { id, score: score() }]);
  }

  delayMs(): number {
    const patience = this.#isReluctant() ? HANDOVER_PATIENCE_MS : 0;
    return patience + this.#rank() * STEP_MS;
  }

  /** Whether it lets this one go first. */
  yieldsTo(from: Candidate): boolean {
    const { id, score } = this.#options;
    return this.#isReluctant() || outranks(from, { id, score: score() });
  }

  /** Knows the score of everybody who may stand, and comes first. */
  isKnownBest(): boolean {
    const { roster } = this.#options;
    if (roster.listeningMs < 2 * roster.intervalMs) return false;
    const heard = new Set(this.candidates().map((each) => each.id));
    for (const rival of this.#rivals()) if (!heard.has(rival)) return false;
    return this.#isMember() && this.#rank() === 0;
  }

  /** Before a claim. */
  backOff(cause: ElectionCause): void {
    if (cause !== 'leader.gone' && cause !== 'leader.silent') return;
    const now = this.#options.clock.now();
    const isQuiet = now - this.#nextClaimAt > BACKOFF_MS_MAX;
    this.#backoffMs = isQuiet ? BACKOFF_MS : Math.min(BACKOFF_MS_MAX, this.#backoffMs * 2);
    this.#nextClaimAt = now + this.#backoffMs;
  }

  /** The living that may stand as far as the ledger knows, without those whom the last leader let sleep. */
  *#rivals(): Iterable<AgentId> {
    const { state, orders } = this.#options;
    const { members, leader, term } = state();
    const ordered = orders();
    const named = ordered?.term === term && !ordered.hasRoom ? new Set(ordered.standbys) : null;
    for (const member of members.values()) {
      const isNamed = named?.has(member.id) ?? true;
      if (isNamed && member.profile.electable && member.status === 'alive' && member.id !== leader?.id)
        yield member.id;
    }
  }

  #isMember(): boolean {
    return presentMember(this.#options.state(), this.#options) !== undefined;
  }

  /** Has it from the ledger or from the others; or nobody is there to ask, and the wall clock has to do. */
  #knowsTheTime(): boolean {
    const { roster, ledgerTime, state } = this.#options;
    const isFirst = state().sequence === 0;
    if (ledgerTime.isAnchored || isFirst || isDeserted(state())) return true;
    return roster.listeningMs > 1.5 * roster.intervalMs;
  }

  /** Draining, or handed over because it should not lead: whatever its score, the others go first (rule 10). */
  #isReluctant(): boolean {
    const { id, incarnation, state } = this.#options;
    const { leader, handover, members } = state();
    const shouldNot = leader?.incarnation === incarnation && handover !== null && handover !== 'trigger';
    return shouldNot || members.get(id)?.status === 'draining';
  }

  #rank(): number {
    const { id, rank } = this.#options;
    const candidates = this.candidates();
    const order = rank?.(candidates) ?? candidates;
    return order.findIndex((each) => each.id === id);
  }
}

/** The last agent has left in order: nobody is there who could say what time it is (ADR 0009). */
function isDeserted({ handover, members }: FleetState): boolean {
  return handover === 'leave' && [...members.values()].every(({ status }) => status === 'left');
}
