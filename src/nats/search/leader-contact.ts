/** Tells from a process's ordinary traffic whether it reaches a leader. Sends nothing. */
import type { AgentId } from '../../domain/base/ids.ts';
import type { Bus, Clock, RequestOutcome } from '../../ports.ts';
import type { Subjects } from '../../wire/subjects.ts';
import { numberAt, parseObject } from '../streams/jetstream-api.ts';
import { isServed } from './probes.ts';
import { leaderSubjectsOf } from '../../wire/messages/leader-probe.ts';

/** An unanswered request counts for this long, so a client that has given up stops searching. */
const unansweredMs = 30_000;
const directivesMissedMin = 2;
/** Assumed until the first directives arrive. */
const usualRepeatMs = 1_000;

export class LeaderContact {
  /** When a leader was last heard, in monotonic time. */
  heardAt = -Infinity;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #subjects: Subjects;
  readonly #ofLeader: RegExp;
  #unanswered: { readonly subject: string; readonly at: number } | null = null;
  /** Only for an agent. */
  #directives: { readonly probeSubject: string; readonly at: number; readonly data: Uint8Array } | null =
    null;

  constructor(clock: Pick<Clock, 'now'>, subjects: Subjects) {
    this.#clock = clock;
    this.#subjects = subjects;
    this.#ofLeader = leaderSubjectsOf(subjects.fleet);
  }

  /** An idle agent sends no requests, but misses the leader's directives. The subscription ends with the bus. */
  expectDirectives(bus: Pick<Bus, 'subscribe'>, id: AgentId): void {
    const probeSubject = this.#subjects.agent('join', id);
    this.#directives = { probeSubject, at: this.#clock.now(), data: new Uint8Array(0) };
    bus.subscribe(this.#subjects.agent('orders', '*'), ({ data }) => {
      this.heardAt = this.#clock.now();
      this.#directives = { probeSubject, at: this.heardAt, data };
    });
  }

  observe(subject: string, outcome: RequestOutcome): void {
    const isForbidden = outcome.kind === 'timeout' && outcome.why !== undefined;
    if (isForbidden || !this.#ofLeader.test(subject)) return;
    // A call that fails asks for the status, which a standby may answer, and which the permissions may lack.
    const failing = this.#failingSubject();
    if (failing !== null && failing !== subject && subject === this.#subjects.api('status')) return;
    const at = this.#clock.now();
    this.#unanswered = isServed(outcome) ? null : { subject, at };
    if (this.#unanswered === null) this.heardAt = at;
  }

  /** The subject on which to probe for a leader, or null if none is missed. */
  missedOn(): string | null {
    if (this.#directives === null) return this.#failingSubject();
    const { probeSubject, at, data } = this.#directives;
    const repeatMs = numberAt(parseObject(data) ?? {}, 'repeatMs') ?? usualRepeatMs;
    return this.#clock.now() - at >= directivesMissedMin * repeatMs ? probeSubject : this.#failingSubject();
  }

  #failingSubject(): string | null {
    const latest = this.#unanswered;
    return latest !== null && this.#clock.now() - latest.at < unansweredMs ? latest.subject : null;
  }
}
