/**
 * Which members are there, as the leader sees it: a live `member` actor moves by beats, probes and the clock (DESIGN §6).
 * Suspicion stays here; only a death is decided, through `onDead`. What is known of each is a `Presence`.
 */
import type { MemberEvent } from '../../domain/members/apply-member.ts';
import { duration } from '../../lib/duration.ts';
import { isDeaf, judge } from '../../domain/members/failure-detector.ts';
import type { AgentId } from '../../domain/model/ids.ts';
import type { Settings } from '../../domain/settings/settings.ts';
import { isPresent, type Member } from '../../domain/model/state.ts';
import type { Subscription } from '../../ports.ts';
import type { Suspicion } from '../../wire/views.ts';
import type { Beat } from '../heartbeats/roster.ts';
import { Presence, type PresenceOptions } from './presence.ts';
import { Timeout } from '../messaging/timeout.ts';

export interface LivenessOptions extends PresenceOptions {
  readonly settings: Settings;
  /** How often agents are to beat now. */
  readonly intervalMs: () => number;
  /** What the member's last beat announced; null: none of this incarnation was heard. */
  readonly announced: (member: Member) => number | null;
  readonly self: AgentId;
  /** How long ago this process found the broker again when the term begins; Infinity: it has never lost it. */
  readonly reconnectedMs: number;
  /** The previous term ended because too many were silent at once: those still silent now are dead. */
  readonly isAfterCutOff: boolean;
  /** Before each look: whether we could hear anybody now. */
  readonly canHear: () => boolean;
  readonly probe: (id: AgentId) => void;
  readonly onDead: (member: Member, reason: string) => void;
  /** It beats, and has not answered its inbox for too long: what it was not given yet is for others. */
  readonly onDeaf: (member: Member) => void;
  /** Its eligibility for work may have changed. */
  readonly onChanged: (id: AgentId) => void;
  /** Over half of the members would be lost at once: it is probably us who are cut off. */
  readonly onCutOff: () => void;
}

/** Looks per heartbeat interval. */
const LOOKS = 4;
/** When a broker is back, so many agents a second find it again at least. */
const RETURNS_PER_SECOND = 100;
/** On a busy machine they need longer: as long as one comes back within this time of another, more may follow. */
const RETURN_GAP_MS = 1_000;

export class Liveness {
  readonly #options: LivenessOptions;
  readonly #charts: PresenceOptions;
  readonly #watched = new Map<AgentId, Presence>();
  readonly #deaths: number[] = [];
  readonly #watchers: Subscription;
  readonly #timer: Timeout;
  #lastLookAt: number;
  /** Until then the others may be on their way back to the broker, as we were: their silence says nothing yet. */
  #returningUntil: number;
  #isCutOff = false;

  constructor(options: LivenessOptions) {
    this.#options = options;
    this.#lastLookAt = options.clock.now();
    this.#timer = new Timeout(options.clock);
    this.#returningUntil = this.#lastLookAt + this.#returnMs() - options.reconnectedMs;
    // Once for all: to provide a chart with its actions costs a hundred times what an actor of it does.
    const machine = options.machine.provide({
      actions: {
        probe: ({ self }) => {
          options.probe(self.id as AgentId);
        },
        declareDead: ({ self }) => {
          this.#declareDead(self.id as AgentId);
        },
      },
    });
    this.#charts = { ...options, machine };
    for (const member of options.state.members.values()) this.#watch(member);
    this.#watchers = options.inspector.onWatch(() => {
      for (const watched of this.#watched.values()) watched.chart();
    });
    this.#arm();
  }

  /** A member's ledger event was applied. */
  observe(event: MemberEvent): void {
    const watched = this.#watched.get(event.id);
    if (event.type === 'member.joined' && watched === undefined) {
      const member = this.#options.state.members.get(event.id);
      if (member !== undefined) this.#watch(member).isArriving = true;
      return;
    }
    if (watched === undefined) return;
    if (event.type === 'member.joined') {
      this.#rejoined(watched, event.id);
      watched.unansweredSince = null;
      watched.isArriving = true;
    }
    watched.observe(event);
    if (event.type !== 'member.forgotten' && event.type !== 'member.removed') return;
    watched.close();
    this.#watched.delete(event.id);
  }

  heard(beat: Beat): void {
    const watched = this.#watched.get(beat.id);
    const member = this.#options.state.members.get(beat.id);
    if (watched === undefined || member?.incarnation !== beat.incarnation) return;
    watched.intervalMs = beat.intervalMs;
    this.#hear(watched);
    // It lives, but whether work reaches it only its inbox can tell.
    if (watched.unansweredSince === null) this.#send(beat.id, watched, 'answered');
  }

  /** It asks to be let in, and is in: the answer has not reached it yet, which takes a busy process seconds. */
  asksAgain(id: AgentId): void {
    const watched = this.#watched.get(id);
    if (watched !== undefined) watched.lastHeardAt = this.#options.clock.now();
  }

  /** A sign of life on the path that assignments take. */
  answered(id: AgentId): void {
    const watched = this.#watched.get(id);
    if (watched === undefined) return;
    this.#hear(watched);
    watched.unansweredSince = null;
    watched.answeredAt = watched.lastHeardAt;
    this.#send(id, watched, 'answered');
  }

  /** What was sent to its inbox then was not answered; if something that was sent later was, it says nothing. */
  unanswered(id: AgentId, sentAt: number): void {
    const watched = this.#watched.get(id);
    if (watched === undefined || (watched.answeredAt !== null && watched.answeredAt > sentAt)) return;
    watched.unansweredSince ??= this.#options.clock.now();
  }

  /** Why it is suspect: its beats are late, or it beats and its inbox is silent. Null: it is not. */
  suspicionOf(id: AgentId): Suspicion | null {
    const watched = this.#watched.get(id);
    if (watched === undefined || this.stateOf(id) !== 'suspect') return null;
    return watched.beatsOn ? 'inbox' : 'beats';
  }

  /** Members that beat and do not answer their inbox, so many at the most. */
  deaf(max: number): AgentId[] {
    const found: AgentId[] = [];
    for (const id of this.#watched.keys()) {
      if (found.length >= max) break;
      if (this.suspicionOf(id) === 'inbox') found.push(id);
    }
    return found;
  }

  /** The broker says that nobody is there. */
  unreachable(id: AgentId): void {
    const watched = this.#watched.get(id);
    if (watched === undefined || watched.isArriving) return;
    this.unanswered(id, this.#options.clock.now());
    if (watched.beatsOn) {
      if (this.stateOf(id) === 'alive') this.#send(id, watched, 'missed');
      return;
    }
    // Said again, the next look probes again: a probe of its own for each answer would breed probes without end.
    const isNews = watched.unreachableSince === null;
    watched.unreachableSince ??= this.#options.clock.now();
    if (isNews) this.#send(id, watched, 'missed');
  }

  /** Everybody gets a full timeout: after a gap of our own, silence says nothing about them. */
  graceForAll(): void {
    for (const watched of this.#watched.values()) watched.grace(this.#options.clock.now());
  }

  /** The broker is back, or we are. */
  reconnected(): void {
    this.#returningUntil = this.#options.clock.now() + this.#returnMs();
    for (const watched of this.#watched.values()) watched.isAway = true;
    this.graceForAll();
  }

  stateOf(id: AgentId): string {
    return this.#watched.get(id)?.state ?? 'unknown';
  }

  stop(): void {
    this.#timer.clear();
    this.#watchers.close();
    for (const watched of this.#watched.values()) watched.close();
    this.#watched.clear();
  }

  #watch(member: Member): Presence {
    const { clock, inspector } = this.#options;
    const presence = new Presence(this.#charts, {
      id: member.id,
      now: clock.now(),
      intervalMs: this.#intervalOf(member),
      isAway: this.#isReturning,
    });
    this.#watched.set(member.id, presence);
    if (inspector.isWatched) presence.chart();
    return presence;
  }

  /** Perhaps another process, which has announced nothing yet. */
  #rejoined(watched: Presence, id: AgentId): void {
    const member = this.#options.state.members.get(id);
    if (member !== undefined) watched.intervalMs = this.#intervalOf(member);
    watched.grace(this.#options.clock.now());
  }

  #intervalOf(member: Member): number {
    return this.#options.announced(member) ?? this.#options.intervalMs();
  }

  #hear(watched: Presence): void {
    const now = this.#options.clock.now();
    if (watched.isAway && this.#isReturning)
      this.#returningUntil = Math.max(this.#returningUntil, now + RETURN_GAP_MS);
    watched.heard(now);
  }

  get #isReturning(): boolean {
    return this.#options.clock.now() < this.#returningUntil;
  }

  #returnMs(): number {
    return (this.#options.state.members.size * 1_000) / RETURNS_PER_SECOND;
  }

  #arm(): void {
    this.#timer.set(this.#options.settings.heartbeatIntervalMs / LOOKS, () => {
      this.#arm();
      this.#look();
    });
  }

  #look(): void {
    const { clock, settings, state, canHear } = this.#options;
    const now = clock.now();
    const gap = now - this.#lastLookAt;
    this.#lastLookAt = now;
    if (gap > settings.heartbeatIntervalMs || !canHear()) this.graceForAll();
    if (this.#isReturning) this.graceForAll();
    for (const [id, watched] of this.#watched) {
      const member = state.members.get(id);
      if (member === undefined || !isPresent(member)) continue;
      if (this.#isDeaf(watched) && this.stateOf(id) !== 'alive') this.#options.onDeaf(member);
      const verdict = judge(watched, now, settings);
      if (verdict === 'late' || this.#isToBeAsked(id, watched)) this.#send(id, watched, 'missed');
      if (verdict === 'silent') {
        this.#send(id, watched, 'missed');
        this.#send(id, watched, 'silent');
      }
    }
  }

  /** A suspect whose inbox is silent is asked until it answers: its beats do not clear it. */
  #isToBeAsked(id: AgentId, watched: Presence): boolean {
    const isSuspect = this.stateOf(id) === 'suspect';
    return isSuspect ? watched.unansweredSince !== null : this.#isDeaf(watched);
  }

  #isDeaf(watched: Presence): boolean {
    return watched.beatsOn && isDeaf(watched, this.#options.clock.now());
  }

  #send(id: AgentId, watched: Presence, type: 'missed' | 'answered' | 'silent'): void {
    const before = this.stateOf(id);
    // Nothing to the chart, and most of what a leader hears. `unknown`: what was found out about one member may have ended
    // the leader, and the look at all of them goes on.
    if (before === 'unknown' || (type === 'answered' && before === 'alive')) return;
    watched.chart().send({ type });
    const after = this.stateOf(id);
    if (before === after) return;
    this.#options.onChanged(id);
  }

  #declareDead(id: AgentId): void {
    const { clock, state, settings, intervalMs, onDead, onCutOff, self } = this.#options;
    const member = state.members.get(id);
    const watched = this.#watched.get(id);
    if (member === undefined || watched === undefined || !isPresent(member) || id === self || this.#isCutOff)
      return;
    const now = clock.now();
    const timeoutMs = settings.deadAfterIntervals * intervalMs();
    if (watched.isHeard || !this.#options.isAfterCutOff) {
      while ((this.#deaths[0] ?? now) < now - timeoutMs) this.#deaths.shift();
      if (this.#isMassDeath(now)) {
        this.#isCutOff = true;
        onCutOff();
        return;
      }
      this.#deaths.push(now);
    }
    const { unreachableSince: since } = watched;
    onDead(
      member,
      since === null ? 'was silent until the timeout' : `was not there for ${duration(now - since)}`,
    );
  }

  /** Would this death, with those of the last timeout and those that are about to follow, take over half? */
  #isMassDeath(now: number): boolean {
    const { state, settings, self } = this.#options;
    let others = 0;
    let silent = 0;
    for (const [id, watched] of this.#watched) {
      const member = state.members.get(id);
      if (member === undefined || !isPresent(member) || id === self) continue;
      others += 1;
      // Beats are not in step: who fell silent at the same moment is found so within one interval.
      if (judge(watched, now + watched.intervalMs, settings) === 'silent') silent += 1;
    }
    const lost = silent + this.#deaths.length;
    return lost >= 2 && lost > (others + this.#deaths.length) / 2;
  }
}
