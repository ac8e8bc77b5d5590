/**
 * First assignments in the last minute, by task type and receiver: a retry is no throughput. The receiver is an agent in a small fleet, and a kind of agent in a
 * large one. Built from a state, then updated with every assignment.
 */
import type { EventOf } from '../../../domain/base/events.ts';
import type { AgentId } from '../../../domain/base/ids.ts';
import type { FleetState, Task } from '../../../domain/base/state.ts';
import { MINUTE_MS } from '../../../lib/duration.ts';
import { sumOf } from '../../../lib/sum.ts';
import { lastMinute, WindowedCounter } from '../../../lib/windowed-counter.ts';
import { kindOf } from './kind.ts';

export interface Flow {
  /** Null for the overflow beyond `PAIRS_MAX`. */
  readonly type: string | null;
  readonly to: string | null;
  readonly perMinute: number;
}

/** Maximum pairs of type and receiver that are counted separately. */
const PAIRS_MAX = 5_000;
const counted = { ...lastMinute, empty: () => ({ assigned: 0 }) };

export class Flows {
  /** Receivers are kinds of agents, not agents. */
  readonly isByKind: boolean;
  readonly #state: FleetState;
  /** By type and receiver, joined by a space. A type has no spaces. */
  readonly #pairs = new WindowedCounter({ ...counted, keysMax: PAIRS_MAX });
  readonly #others = new WindowedCounter(counted);

  constructor(state: FleetState, { isByKind }: { readonly isByKind: boolean }) {
    this.isByKind = isByKind;
    this.#state = state;
    const since = state.at - MINUTE_MS;
    for (const task of state.tasks.recent(since))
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
    const from = now - lastMinute.windowMs;
    const flows = Array.from(this.#pairs.keys(), (pair): Flow => {
      const space = pair.indexOf(' ');
      const perMinute = sumOf(this.#pairs.buckets(from, pair), (each) => each.assigned);
      return { type: pair.slice(0, space), to: pair.slice(space + 1), perMinute };
    });
    flows.push({
      type: null,
      to: null,
      perMinute: sumOf(this.#others.buckets(from), (each) => each.assigned),
    });
    return flows.filter(({ perMinute }) => perMinute > 0);
  }

  #count({ spec }: Task, agent: AgentId, at: number): void {
    const member = this.#state.members.get(agent);
    const to = this.isByKind && member !== undefined ? kindOf(member.profile).name : agent;
    const pair = `${spec.type} ${to}`;
    this.#pairs.advance(at);
    const second = this.#pairs.hasCapacityFor(pair) ? this.#pairs.at(at, pair) : this.#others.at(at);
    second.assigned += 1;
  }
}
