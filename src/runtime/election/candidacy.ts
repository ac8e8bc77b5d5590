/**
 * Ranks a process in an election: its rivals and their scores, whether it comes first, and how long it waits for higher-ranked
 * candidates. The ranking is only advisory; a claim must still win the compare-and-set on the ledger.
 */
import { doubledMs } from '../../lib/backoff.ts';
import type { Candidate, ElectionCause } from '../../domain/base/events.ts';
import { FORMAT_FLOOR } from '../../domain/base/format-table.ts';
import type { AgentId } from '../../domain/base/ids.ts';
import { outranks, ranked } from '../../domain/leadership/score.ts';
import { presentMember, type FleetState } from '../../domain/base/state.ts';
import type { DirectivesMessage } from '../../wire/messages/heartbeats.ts';
import type { LedgerTime } from '../ledger/ledger-time.ts';
import type { LeaderParts } from '../leader/options.ts';

type Shared = 'clock' | 'id' | 'incarnation' | 'roster' | 'score' | 'hasWhileLeading';

/** A candidate as it describes itself, so that both sides come to the same order. */
export interface Rival extends Candidate {
  readonly isNear?: boolean | undefined;
  readonly hasLeaderWork?: boolean | undefined;
}

export interface CandidacyOptions extends Pick<LeaderParts, Shared> {
  readonly ledgerTime: LedgerTime;
  readonly state: () => FleetState;
  readonly lacksDirectory: () => boolean;
  /** Default: no agent is near the ledger. */
  readonly isNear?: (id: AgentId) => boolean;
  /** The latest leader directives. */
  readonly directives: () => DirectivesMessage | null;
  /** Overrides the order of candidates. Tests use it to shuffle them. */
  readonly rank?: ((candidates: readonly Candidate[]) => readonly Candidate[]) | undefined;
}

/** Initial delay between claims based on suspicion. It doubles with each claim, and resets after `BACKOFF_MS_MAX` without one. */
const BACKOFF_MS = 250;
const BACKOFF_MS_MAX = 30_000;
/** Delay per higher-ranked candidate: long enough for that candidate's announcement to arrive. */
const STEP_MS = 100;
/** Extra delay for an agent that should not lead, so that others go first. */
export const HANDOVER_PATIENCE_MS = 1_000;

export class Candidacy {
  readonly #options: CandidacyOptions;
  /** Earliest time of the next claim, after backoff. */
  #nextClaimAt = 0;
  #doublings = 0;

  constructor(options: CandidacyOptions) {
    this.#options = options;
  }

  /** Whether the process may campaign now, given that it has caught up and can append. */
  mayCampaign(isLeaderAlive: boolean): boolean {
    const { clock, id, incarnation, state } = this.#options;
    if (clock.now() < this.#nextClaimAt || !this.#knowsTheTime()) return false;
    if (state().removed.has(incarnation) || this.#isOldFleetLive()) return false;
    // A non-member or draining agent may campaign only while there is no leader (ledger rule 1 in docs/internals/design.md).
    return !isLeaderAlive || (this.#isMember() && state().members.get(id)?.status === 'alive');
  }

  /** The ranked candidates: this process and the standbys heard recently. Another leader counts only after a `trigger`. */
  candidates(): Candidate[] {
    const { id, score, roster, state } = this.#options;
    const { leader, handover } = state();
    const others = roster
      .candidates()
      .filter((each) => each.id !== id && (handover === 'trigger' || each.id !== leader?.id));
    return ranked([...others, { id, score: score() }]).sort(
      (a, b) =>
        this.#byDirectory(a.id, b.id) ||
        Number(this.#hasLeaderWork(b.id)) - Number(this.#hasLeaderWork(a.id)) ||
        Number(this.isNear(b.id)) - Number(this.isNear(a.id)),
    );
  }

  delayMs(): number {
    const patience = this.#isReluctant() ? HANDOVER_PATIENCE_MS : 0;
    return patience + this.#rank() * STEP_MS;
  }

  /** Whether the agent is near the ledger, which counts more than any score. */
  isNear(agent: AgentId): boolean {
    return this.#options.isNear?.(agent) ?? false;
  }

  /** Whether this process lets that candidate go first. */
  yieldsTo({ isNear = false, hasLeaderWork = false, ...from }: Rival): boolean {
    const { id, score } = this.#options;
    const order =
      this.#byDirectory(from.id, id) ||
      Number(this.#hasLeaderWork(id)) - Number(hasLeaderWork) ||
      Number(this.isNear(id)) - Number(isNear);
    return this.#isReluctant() || (order === 0 ? outranks(from, { id, score: score() }) : order < 0);
  }

  /** Whether this process knows every rival's score and ranks first. */
  isKnownBest(): boolean {
    const { roster } = this.#options;
    if (roster.listeningMs < 2 * roster.intervalMs) return false;
    const heard = new Set(this.candidates().map((each) => each.id));
    for (const rival of this.#rivals()) if (!heard.has(rival)) return false;
    return this.#isMember() && this.#rank() === 0;
  }

  /** Call before each claim. */
  backOff(cause: ElectionCause): void {
    if (cause !== 'leader.gone' && cause !== 'leader.silent') return;
    const now = this.#options.clock.now();
    const isQuiet = now - this.#nextClaimAt > BACKOFF_MS_MAX;
    this.#doublings = isQuiet ? 0 : this.#doublings + 1;
    this.#nextClaimAt =
      now + doubledMs({ doublings: this.#doublings, baseMs: BACKOFF_MS, maxMs: BACKOFF_MS_MAX });
  }

  /** The live electable members in the ledger, except the last leader and those that it ordered to sleep. */
  *#rivals(): Iterable<AgentId> {
    const { state, directives } = this.#options;
    const { members, leader, term } = state();
    const ordered = directives();
    const named = ordered?.term === term && !ordered.hasRoom ? new Set(ordered.standbys) : null;
    for (const member of members.values()) {
      const isNamed = named?.has(member.id) ?? true;
      if (isNamed && member.profile.electable && member.status === 'alive' && member.id !== leader?.id)
        yield member.id;
    }
  }

  /** Whatever their scores and places, a candidate that has the archive's directory comes before one that is still loading it. */
  #byDirectory(a: AgentId, b: AgentId): number {
    const { id, roster, lacksDirectory } = this.#options;
    const lacks = (agent: AgentId): boolean =>
      agent === id ? lacksDirectory() : roster.get(agent)?.lacksDirectory === true;
    return Number(lacks(a)) - Number(lacks(b));
  }

  /**
   * A term of this process raises an old ledger's format, which stops every standby that cannot read it. So it leaves the election to
   * those.
   */
  #isOldFleetLive(): boolean {
    const { roster, state } = this.#options;
    if (state().format >= FORMAT_FLOOR) return false;
    const isOld = ({ id }: Candidate): boolean => (roster.get(id)?.format ?? FORMAT_FLOOR) < FORMAT_FLOOR;
    return roster.candidates().some(isOld);
  }

  #hasLeaderWork(agent: AgentId): boolean {
    const { id, roster, hasWhileLeading } = this.#options;
    return (agent === id ? hasWhileLeading : roster.get(agent)?.hasLeaderWork) === true;
  }

  #isMember(): boolean {
    return presentMember(this.#options.state(), this.#options) !== undefined;
  }

  /** True if ledger time is known from the fleet, or if no other agent can supply it and the wall clock must do. */
  #knowsTheTime(): boolean {
    const { roster, ledgerTime, state } = this.#options;
    const isFirst = state().sequence === 0;
    if (ledgerTime.isAnchored || isFirst || isDeserted(state())) return true;
    return roster.listeningMs > 1.5 * roster.intervalMs;
  }

  /** An agent that is draining, or handed over other than on `trigger`, lets others go first whatever its score (ledger rule 10). */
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

/** Every agent has left gracefully, so none can supply ledger time. */
function isDeserted({ handover, members }: FleetState): boolean {
  return handover === 'leave' && [...members.values()].every(({ status }) => status === 'left');
}
