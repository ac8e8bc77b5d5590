/**
 * Leader directives: the heartbeat interval and the list of standbys, broadcast to all agents. They are soft state, derived from the
 * members and their heartbeats and never stored in the ledger. They are repeated periodically, so an agent that misses them gets
 * the next ones, and their absence shows that there is no leader.
 */
import { FORMAT_UNKNOWN } from '../../domain/base/format-table.ts';
import type { AgentId, Incarnation } from '../../domain/base/ids.ts';
import { intervalFor } from '../../domain/settings/pace.ts';
import {
  backoffAfter,
  challengeBy,
  looked,
  noBackoff,
  SETBACKS_FORGOTTEN_MS,
  type Backoff,
  type PreemptionState,
  type Successor,
} from '../../domain/leadership/preemption.ts';
import { scoreOf } from '../../domain/leadership/score.ts';
import type { Settings } from '../../domain/settings/settings.ts';
import { chooseStandbys, isCrowd, placesFor, type Eligible } from '../../domain/leadership/standbys.ts';
import { isPresent, type FleetState, type Member } from '../../domain/base/state.ts';
import { contentTypes, encode } from '../../wire/encoding/codec.ts';
import type { DirectivesMessage } from '../../wire/messages/heartbeats.ts';
import { payloadToFollow } from './max-payload.ts';
import type { ReceivedHeartbeat, Roster } from './roster.ts';
import type { Dependencies } from '../messaging/dependencies.ts';
import { Timeout } from '../messaging/timeout.ts';
import { startsOf } from '../../lib/term-starts.ts';
import { storedValuesOf } from '../../domain/settings/stored-settings.ts';
import { brokerLimitOf } from '../messaging/sealing.ts';

export interface DirectivesOptions extends Dependencies {
  readonly settings: Settings;
  readonly state: FleetState;
  readonly roster: Pick<Roster, 'get' | 'silenceMs'>;
  readonly author: { readonly term: number; readonly id: AgentId; readonly incarnation: Incarnation };
  /** The interval prescribed before this term. */
  readonly presentMs: number;
  /** The setbacks that the previous leader has counted. */
  readonly directedSetbacks: () => number;
  readonly nearness: { isNear(id: AgentId): boolean };
  readonly ledgerNow: () => number;
  /** This leader's own score. */
  readonly score: () => number;
  /** Whether this leader has `whileLeading`. */
  readonly hasWhileLeading: boolean;
  /** The member's state as the leader sees it: alive, suspect, draining and so on. */
  readonly memberState: (id: AgentId) => string;
  /** A standby has outranked this leader for long enough that it should hand over. */
  readonly onOutranked: () => void;
}

/** How often the standbys are reviewed per repetition. */
const LOOKS = 4;
const headers = { 'Content-Type': contentTypes.json };

export class Directives {
  readonly #options: DirectivesOptions;
  #intervalMs: number;
  /** Best first. Null until first chosen in this term. */
  #standbys: readonly Eligible[] | null = null;
  #preemption: PreemptionState;
  #backoff: Backoff;
  #looks = 0;
  /** Agents that have joined since the latest repetition. */
  #joins = 0;
  #isCrowded = false;
  /** Agents that joined since the last review and have sent no heartbeat yet. */
  readonly #unheard = new Set<AgentId>();
  readonly #timer: Timeout;

  constructor(options: DirectivesOptions) {
    this.#options = options;
    this.#timer = new Timeout(options.clock);
    this.#intervalMs = options.presentMs;
    this.#preemption = { since: options.clock.now(), outscored: 0 };
    const { settings, state, nearness, author, directedSetbacks } = options;
    this.#backoff =
      settings.leadNearLedger === 1
        ? backoffAfter(state.previousHandover, nearness.isNear(author.id), directedSetbacks())
        : noBackoff;
  }

  /** The heartbeat interval prescribed to agents. */
  get heartbeatIntervalMs(): number {
    return this.#intervalMs;
  }

  /** Whether a standby has `whileLeading` and this leader has not, so that a handover is to come. */
  get owesHandover(): boolean {
    const isBetter = ({ hasLeaderWork, isDraining }: Eligible): boolean =>
      hasLeaderWork === true && !isDraining;
    return !this.#options.hasWhileLeading && this.#standbys?.some(isBetter) === true;
  }

  start(): void {
    this.#timer.set(this.#options.settings.heartbeatIntervalMs / LOOKS, () => this.start());
    this.#look();
  }

  /** Fills a free standby place as soon as an agent joins, since the leader could fail at any moment. */
  joined(id: AgentId): void {
    this.#joins += 1;
    this.#isCrowded ||= isCrowd(this.#joins, false);
    this.#unheard.add(id);
    this.#fillVacancy();
  }

  /** A new member's first heartbeat says whether it reads the fleet's format, and so whether it can stand by. */
  heard(id: AgentId): void {
    if (this.#unheard.delete(id)) this.#fillVacancy();
  }

  /** Publishes the directives now, because the format or the settings in them have changed. */
  repeat(): void {
    if (this.#timer.isSet && this.#standbys !== null) this.#say(this.#standbys);
  }

  close(): void {
    this.#timer.clear();
  }

  #fillVacancy(): void {
    if (!this.#timer.isSet || this.#standbys === null) return;
    if (this.#standbys.length < this.#places) this.#appoint();
  }

  /** Publishes at once if the set of standbys changed, and otherwise once per repetition. */
  #look(): void {
    const isRepetition = this.#looks % LOOKS === 0;
    this.#looks += 1;
    this.#unheard.clear();
    if (isRepetition) {
      this.#pace();
      this.#isCrowded = isCrowd(this.#joins, this.#isCrowded);
      this.#joins = 0;
    }
    const standbys = this.#appoint(isRepetition);
    if (isRepetition) this.#yield(standbys);
  }

  /** Chooses the standbys, and publishes the directives if they changed or a repetition is due. */
  #appoint(isRepetition = false): readonly Eligible[] {
    const before = this.#standbys;
    const standbys = this.#choose();
    this.#standbys = standbys;
    if (isRepetition || before === null || !isSame(before, standbys)) this.#say(standbys);
    return standbys;
  }

  /** Number of standbys currently allowed. */
  get #places(): number {
    return placesFor(this.#isCrowded, this.#options.settings);
  }

  #choose(): Eligible[] {
    const { state } = this.#options;
    const present = this.#standbys === null ? null : new Set(this.#standbys.map(({ id }) => id));
    const eligible = [...state.members.values()].flatMap((member) => this.#eligible(member, present) ?? []);
    return chooseStandbys(eligible, this.#places);
  }

  /** `present` holds the current standbys. If it is null, heartbeats show whom the previous leader named. */
  #eligible(member: Member, present: ReadonlySet<AgentId> | null): Eligible | null {
    const { author, memberState, state, roster, settings, nearness } = this.#options;
    const { id, profile } = member;
    if (!profile.electable || !isPresent(member) || id === author.id) return null;
    const seen = memberState(id);
    // Keep a suspect standby: busy processes are often briefly suspect, and replacing them each time would add load.
    if (seen === 'suspect' && present?.has(id) !== true) return null;
    const heartbeat = this.#heartbeatOf(member);
    // A silent agent may keep its tasks, but not its place.
    if (
      heartbeat !== undefined &&
      roster.silenceMs(heartbeat) >= settings.deadAfterIntervals * heartbeat.intervalMs
    )
      return null;
    // An agent that cannot read the ledger would exit as soon as it followed it.
    if ((heartbeat?.format ?? FORMAT_UNKNOWN) < state.format) return null;
    return {
      id,
      priority: profile.priority,
      score: scoreOf(heartbeat ?? { priority: profile.priority, health: 1, load: 0 }),
      isDraining: seen === 'draining',
      hasLeaderWork: heartbeat?.hasLeaderWork === true,
      isNear: heartbeat !== undefined && nearness.isNear(id),
      isStandby: present === null ? heartbeat?.isStandby === true : present.has(id),
    };
  }

  #heartbeatOf({ id, incarnation }: Member): ReceivedHeartbeat | undefined {
    const heartbeat = this.#options.roster.get(id);
    return heartbeat?.incarnation === incarnation ? heartbeat : undefined;
  }

  #pace(): void {
    const { state, settings } = this.#options;
    let agents = 0;
    for (const member of state.members.values()) if (isPresent(member)) agents += 1;
    this.#intervalMs = intervalFor({ agents, presentMs: this.#intervalMs }, settings);
  }

  #say(standbys: readonly Eligible[]): void {
    const { bus, subjects, settings, author, state, ledgerNow } = this.#options;
    const directives: DirectivesMessage = {
      incarnation: author.incarnation,
      term: author.term,
      fencingToken: state.fencingToken,
      terms: startsOf(state.terms.slice(-2)),
      heartbeatIntervalMs: this.#intervalMs,
      repeatMs: settings.heartbeatIntervalMs,
      standbys: standbys.map(({ id }) => id),
      hasRoom: standbys.length < this.#places,
      entryBytesMax: Math.floor(payloadToFollow(settings, brokerLimitOf(bus)) / 2),
      format: state.format,
      ...(state.settings.length > 0 && { settings: storedValuesOf(state) }),
      ledgerAt: ledgerNow(),
      ...(this.#backoff.setbacks > 0 && { setbacks: this.#backoff.setbacks }),
    };
    bus.publish({ subject: subjects.agent('orders', author.id), data: encode(directives, 'json'), headers });
  }

  /** Preemption. */
  #yield(standbys: readonly Eligible[]): void {
    const { clock, settings, score, nearness, author, state, hasWhileLeading, onOutranked } = this.#options;
    const now = clock.now();
    const isNear = nearness.isNear(author.id);
    if (isNear && now - this.#preemption.since >= SETBACKS_FORGOTTEN_MS) this.#backoff = noBackoff;
    const successors = standbys.filter(({ isDraining }) => !isDraining).map((each) => this.#successor(each));
    const challenge = challengeBy(successors, {
      isNear,
      tenures: this.#backoff.tenures,
      hasLeaderWork: hasWhileLeading,
      handover: state.previousHandover,
    });
    const { preemption, givesWay } = looked(this.#preemption, { now, own: score(), ...challenge }, settings);
    this.#preemption = preemption;
    if (givesWay) onOutranked();
  }

  #successor({ id, score, isNear }: Eligible): Successor {
    const { state, memberState } = this.#options;
    const member = state.members.get(id);
    const heartbeat = member && this.#heartbeatOf(member);
    return {
      score,
      isReady: heartbeat?.isStandby === true && heartbeat.lacksDirectory !== true,
      // A suspect standby keeps its place, but may have gone down with its server.
      isNear: isNear && memberState(id) === 'alive',
      hasLeaderWork: heartbeat?.hasLeaderWork === true && memberState(id) === 'alive',
      ranksByNearness: heartbeat?.serverName !== undefined,
    };
  }
}

function isSame(a: readonly Eligible[], b: readonly Eligible[]): boolean {
  return a.length === b.length && a.every(({ id }) => b.some((each) => each.id === id));
}
