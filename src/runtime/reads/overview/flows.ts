/**
 * First assignments in the last minute, by task type and receiver: a retry is no throughput. The receiver is an agent in a small fleet, and a kind of agent in a
 * large one. Built from a state, then updated with every assignment.
 */
import type { EventOf } from '../../../domain/base/events.ts';
import type { AgentId } from '../../../domain/base/ids.ts';
import type { FleetState, Task } from '../../../domain/base/state.ts';
import { kindOf } from './kind.ts';
import { LastMinute } from '../last-minute.ts';

export interface Flow {
  /** Null for the overflow beyond `PAIRS_MAX`. */
  readonly type: string | null;
  readonly to: string | null;
  readonly perMinute: number;
}

/** Maximum pairs of type and receiver that are counted separately. */
const PAIRS_MAX = 5_000;
const MINUTE_MS = 60_000;
const SWEEP_MS = 5_000;

export class Flows {
  /** Receivers are kinds of agents, not agents. */
  readonly isByKind: boolean;
  readonly #state: FleetState;
  readonly #byType = new Map<string, Map<string, LastMinute>>();
  readonly #others = new LastMinute();
  #pairs = 0;
  /** Ledger time of the last sweep for idle pairs. */
  #sweptAt = 0;

  constructor(state: FleetState, { isByKind }: { readonly isByKind: boolean }) {
    this.isByKind = isByKind;
    this.#state = state;
    const since = state.at - MINUTE_MS;
    for (const task of state.tasks.values())
      for (const { attempt, agent, assignedAt } of task.attempts)
        if (attempt === 1 && assignedAt > since) this.#count(task, agent, assignedAt);
  }

  /** Call after the event has been applied. */
  assigned({ id, agent, attempt }: EventOf<'task.assigned'>): void {
    const task = attempt === 1 ? this.#state.tasks.get(id) : undefined;
    if (task !== undefined) this.#count(task, agent, this.#state.at);
  }

  /** The flows with an assignment in the last minute. `now` is ledger time. */
  read(now: number): Flow[] {
    const flows: Flow[] = [];
    for (const [type, receivers] of this.#byType) {
      for (const [to, minute] of receivers) {
        const perMinute = minute.sum(now);
        if (perMinute > 0) flows.push({ type, to, perMinute });
      }
    }
    const perMinute = this.#others.sum(now);
    return perMinute > 0 ? [...flows, { type: null, to: null, perMinute }] : flows;
  }

  #count({ spec }: Task, agent: AgentId, at: number): void {
    const member = this.#state.members.get(agent);
    const to = this.isByKind && member !== undefined ? kindOf(member.profile).name : agent;
    this.#minuteOf(spec.type, to, at).add(at);
  }

  #minuteOf(type: string, to: string, at: number): LastMinute {
    const known = this.#byType.get(type)?.get(to);
    if (known !== undefined) return known;
    if (this.#pairs >= PAIRS_MAX && at - this.#sweptAt >= SWEEP_MS) this.#sweep(at);
    if (this.#pairs >= PAIRS_MAX) return this.#others;
    const minute = new LastMinute();
    const receivers = this.#byType.get(type) ?? new Map<string, LastMinute>();
    this.#byType.set(type, receivers.set(to, minute));
    this.#pairs += 1;
    return minute;
  }

  #sweep(at: number): void {
    this.#sweptAt = at;
    for (const [type, receivers] of this.#byType) {
      for (const [to, minute] of receivers) {
        if (minute.sum(at) > 0) continue;
        receivers.delete(to);
        this.#pairs -= 1;
      }
      if (receivers.size === 0) this.#byType.delete(type);
    }
  }
}
