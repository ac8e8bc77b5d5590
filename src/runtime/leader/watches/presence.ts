/**
 * What a leader knows about one member: when it was last heard, whether its inbox answers, and its `member` chart's state.
 *
 * The chart's actor is created only when the member is first missed; until then its state is the ledger's. Creating actors for a
 * thousand agents would block a new leader for a quarter of a second on an idle core.
 */
import { createActor, type ActorRefFrom } from 'xstate';
import type { memberMachine } from '../../../../actors/member.ts';
import type { MemberEvent } from '../../../domain/members/apply-member.ts';
import { present } from '../../../lib/assert.ts';
import type { Hearing, Reach } from '../../../domain/members/failure-detector.ts';
import type { AgentId } from '../../../domain/base/ids.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import type { Clock, Subscription } from '../../../ports.ts';
import type { Inspector } from '../../messaging/inspector.ts';

export interface PresenceOptions {
  readonly clock: Clock;
  readonly state: FleetState;
  readonly inspector: Inspector;
  readonly machine: typeof memberMachine;
}

export class Presence implements Hearing, Reach {
  lastHeardAt: number;
  intervalMs: number;
  unreachableSince: number | null = null;
  unansweredSince: number | null = null;
  /** When its inbox last answered, or null if it has not in this term. */
  answeredAt: number | null = null;
  /** Heard since this term started. */
  isHeard = false;
  /** Not heard since this process reconnected to the broker. */
  isAway: boolean;
  /** Joined but not heard since. It opens its inbox on reading the join reply, which can take a busy process seconds. */
  isArriving = false;
  /** The broker has reported no responders since it was last heard, so it is not merely busy. */
  isAbsent = false;
  readonly #id: AgentId;
  readonly #options: PresenceOptions;
  #actor: ActorRefFrom<typeof memberMachine> | null = null;
  #shown: Subscription | null = null;

  constructor(
    options: PresenceOptions,
    of: { readonly id: AgentId; readonly now: number; readonly intervalMs: number; readonly isAway: boolean },
  ) {
    this.#options = options;
    this.#id = of.id;
    this.lastHeardAt = of.now;
    this.intervalMs = of.intervalMs;
    this.isAway = of.isAway;
  }

  get state(): string {
    if (this.#actor === null) return this.#options.state.members.get(this.#id)?.status ?? 'unknown';
    const { value } = this.#actor.getSnapshot();
    return typeof value === 'string' ? value : (Object.values(value)[0] as string);
  }

  /** Heard since its inbox stopped answering. It is alive, so from then on only missing heartbeats can mean death. */
  get beatsOn(): boolean {
    return this.unansweredSince !== null && this.lastHeardAt > this.unansweredSince;
  }

  /** The member's actor, created on first use in the state that the ledger records. */
  chart(): ActorRefFrom<typeof memberMachine> {
    if (this.#actor !== null) return this.#actor;
    const id = this.#id;
    const { inspector, state, machine } = this.#options;
    const member = present(state.members.get(id), `member ${id}`);
    // The chart's actions find the member by the actor's id.
    const actor = createActor(machine, { ...inspector.actorOptions('member'), id });
    actor.start();
    actor.send({ type: 'member.joined', id, incarnation: member.incarnation, profile: member.profile });
    if (member.status === 'draining') actor.send({ type: 'member.draining', id });
    if (member.status === 'left') actor.send({ type: 'member.left', id });
    if (member.status === 'dead') actor.send({ type: 'member.died', id, reason: '' });
    this.#actor = actor;
    this.#shown = inspector.show('member', actor, id);
    return actor;
  }

  /** Call after a member event is applied. An actor created later starts from a state that includes the event. */
  observe(event: MemberEvent): void {
    this.#actor?.send(event);
  }

  heard(now: number): void {
    this.isAway = false;
    this.isAbsent = false;
    this.lastHeardAt = now;
    this.unreachableSince = null;
    this.isHeard = true;
    this.isArriving = false;
  }

  /** Restarts its timeout, as if it had just been heard. */
  grace(now: number): void {
    this.isAbsent = false;
    this.lastHeardAt = now;
    this.unreachableSince = null;
    if (this.unansweredSince !== null) this.unansweredSince = now;
  }

  close(): void {
    this.#shown?.close();
    this.#actor?.stop();
  }
}
