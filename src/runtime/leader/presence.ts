/**
 * What a leader knows of one member: when it was heard, whether its inbox answers, and where its `member` chart stands.
 *
 * The chart has an actor from when the member is first missed: until then it is as the ledger says. To make one for each costs
 * a leader that takes over a thousand agents a quarter of a second on an idle core, in which nobody hears it.
 */
import { createActor, type ActorRefFrom } from 'xstate';
import type { memberMachine } from '../../../actors/member.ts';
import type { MemberEvent } from '../../domain/members/apply-member.ts';
import { present } from '../../lib/assert.ts';
import type { Hearing, Reach } from '../../domain/members/failure-detector.ts';
import type { AgentId } from '../../domain/model/ids.ts';
import type { FleetState } from '../../domain/model/state.ts';
import type { Clock, Subscription } from '../../ports.ts';
import type { Inspector } from '../messaging/inspector.ts';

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
  /** When its inbox answered last; null: not in this term. */
  answeredAt: number | null = null;
  /** Heard since this term started. */
  isHeard = false;
  /** Not heard since the broker was found again. */
  isAway: boolean;
  /** It has joined, and has said nothing since: it opens its inbox when it reads that it is in, which takes a busy process seconds. */
  isArriving = false;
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

  /** It was heard since its inbox fell silent, so it lives: from then on only silence means death. */
  get beatsOn(): boolean {
    return this.unansweredSince !== null && this.lastHeardAt > this.unansweredSince;
  }

  /** Its actor, which is made when it is needed for the first time, and then stands where the ledger says. */
  chart(): ActorRefFrom<typeof memberMachine> {
    if (this.#actor !== null) return this.#actor;
    const id = this.#id;
    const { clock, inspector, state, machine } = this.#options;
    const member = present(state.members.get(id), `member ${id}`);
    const actor = createActor(machine, { clock, id });
    actor.start();
    actor.send({ type: 'member.joined', id, incarnation: member.incarnation, profile: member.profile });
    if (member.status === 'draining') actor.send({ type: 'member.draining', id });
    if (member.status === 'left') actor.send({ type: 'member.left', id });
    if (member.status === 'dead') actor.send({ type: 'member.died', id, reason: '' });
    this.#actor = actor;
    this.#shown = inspector.show('member', actor, id);
    return actor;
  }

  /** A ledger event of this member was applied; an actor that is made later begins behind it. */
  observe(event: MemberEvent): void {
    this.#actor?.send(event);
  }

  heard(now: number): void {
    this.isAway = false;
    this.lastHeardAt = now;
    this.unreachableSince = null;
    this.isHeard = true;
    this.isArriving = false;
  }

  /** It gets a full timeout, as if it had just been heard. */
  grace(now: number): void {
    this.lastHeardAt = now;
    this.unreachableSince = null;
    if (this.unansweredSince !== null) this.unansweredSince = now;
  }

  close(): void {
    this.#shown?.close();
    this.#actor?.stop();
  }
}
