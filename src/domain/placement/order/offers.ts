/**
 * Offers diverged tasks to agents: once to each process that has not declined the task, and to any one when its `offerAt` has come.
 * A task stays suspended until an agent has a slot that placement has left free, so offers come behind all other work.
 *
 * Each process has a cursor of its own into the diverged tasks of each of its types. So a process with corrected code takes the tasks as
 * fast as it runs them, however many others are still declining. Those are paced, since every decline is a replay and an entry.
 *
 * This is the leader's index over the state, rebuilt when a term starts. Who has declined a task is in the state.
 */
import { getOrMake } from '../../../lib/get-or-make.ts';
import { given } from '../../base/fields.ts';
import { memberOf, taskOf, type LedgerEvent } from '../../base/events.ts';
import type { AgentId, TaskId } from '../../base/ids.ts';
import { currentAttempt, type FleetState, type Member, type Task } from '../../base/state.ts';
import { handlesType, hasDeclined } from '../../divergence/apply-divergence.ts';
import type { Scoped } from '../../limits/scopes.ts';
import type { DivergenceRecord } from '../../workflows/workflow-state.ts';
import { requirementOf, type Requirement } from '../eligibility/requirement.ts';
import { awaitsLaterRun, mayFreePassedRun } from '../../schedules/overlap.ts';
import type { Ability } from '../eligibility/ability.ts';
import { takesNow } from '../eligibility/rules.ts';
import { slotsFor } from '../../base/slots.ts';

/** Offers per second, in the whole fleet, to processes that declined their latest one. */
export const PACED_OFFERS_PER_S = 100;
/** Tasks that one call of `make` looks at. */
const LOOKS_MAX = 20_000;
/** A cursor rests between two passes for `min`, or for `perTask` times the number of tasks if that is longer. */
const REST_MS = { min: 250, perTask: 0.1 };

/** What offers need of placement. */
export interface OfferHost {
  /** The agent's ability, if it has a free slot for this type and takes new tasks. */
  readonly freeAbilityOf: (agent: AgentId, type: string) => Ability | undefined;
  /** Whether no pause and no limit holds such a task now. */
  readonly admits: (task: Scoped) => boolean;
  /** Whether the task's data can be read now. */
  readonly isReadable: (task: Task) => boolean;
}

/** A copy of what a pass reads of a task, which may be compressed. */
interface Entry {
  readonly id: TaskId;
  readonly divergence: DivergenceRecord;
  readonly requirement: Requirement;
  readonly scoped: Scoped;
  readonly isWaiting: boolean;
  readonly isScheduled: boolean;
  /** The agent of its open attempt. */
  readonly agent: AgentId | undefined;
}

interface Cursor {
  /** The agent's ability when the cursor last moved. With another, it may take other tasks. */
  ability: Ability;
  /** Null between two passes. It sees the changes of the map. */
  rest: Iterator<Entry> | null;
  /** Ledger time from which another pass may find something, and before which none begins. */
  wantedAt: number;
  restsUntil: number;
  isDeclining: boolean;
}

interface OfType {
  readonly type: string;
  readonly entries: Map<TaskId, Entry>;
  /** The agent that got an offer last comes last, so that the timed offers go round. */
  readonly cursors: Map<AgentId, Cursor>;
}

type Offer = (task: Task, agent: AgentId) => void;

export class Offers {
  /** Ledger time at which to call `make` again, or null if only an event can lead to an offer. */
  nextAt: number | null = null;
  readonly #state: FleetState;
  readonly #host: OfferHost;
  readonly #types = new Map<string, OfType>();
  readonly #typeOf = new Map<TaskId, string>();
  /** By agent: its attempts of tasks that are still diverged. */
  readonly #open = new Map<AgentId, number>();
  /** Ledger time of the next paced offer. */
  #pacedAt = 0;
  #looks = 0;

  constructor(state: FleetState, host: OfferHost) {
    this.#state = state;
    this.#host = host;
    for (const id of state.diverged.keys()) this.#refresh(id);
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    if (this.#typeOf.size + this.#state.diverged.size === 0) return;
    const [id, member] = [taskOf(event), memberOf(event)];
    if (id !== null && (this.#typeOf.has(id) || this.#state.diverged.has(id))) this.#refresh(id);
    if (mayFreePassedRun(this.#state, event))
      for (const { cursors } of this.#types.values())
        for (const cursor of cursors.values()) cursor.wantedAt = 0;
    if (member !== null && event.type !== 'attempt.released')
      for (const { cursors } of this.#types.values()) cursors.delete(member);
  }

  /** Call after placement. `offer` must emit the assignment or end the task. `capacity` returns how many more events fit in the open entry. */
  make(now: number, capacity: () => number, offer: Offer): void {
    this.nextAt = null;
    this.#looks = LOOKS_MAX;
    for (const ofType of this.#types.values()) {
      this.#addCursors(ofType);
      for (const agent of Array.from(ofType.cursors.keys())) {
        const member = this.#state.members.get(agent) as Member;
        while (capacity() > 0) {
          const task = this.#next(ofType, member, now);
          if (task === null) break;
          offer(task, agent);
        }
      }
    }
  }

  #addCursors({ type, cursors }: OfType): void {
    for (const member of this.#state.members.values()) {
      const ability = cursors.has(member.id) ? undefined : this.#host.freeAbilityOf(member.id, type);
      if (ability !== undefined && handlesType(member, type))
        cursors.set(member.id, { ability, rest: null, wantedAt: 0, restsUntil: 0, isDeclining: false });
    }
  }

  /** The next task to offer to this member now, or null. */
  #next({ type, entries, cursors }: OfType, member: Member, now: number): Task | null {
    const cursor = cursors.get(member.id) as Cursor;
    const ability = this.#host.freeAbilityOf(member.id, type);
    // A replay that stalls keeps its slot for a while, and work that comes meanwhile must find one.
    const share = Math.max(1, slotsFor(member.profile, type) >> 1);
    if (ability === undefined || (this.#open.get(member.id) ?? 0) >= share) return null;
    if (ability !== cursor.ability) Object.assign(cursor, { ability, wantedAt: 0 });
    for (;;) {
      const at = Math.max(
        cursor.rest === null ? Math.max(cursor.wantedAt, cursor.restsUntil) : 0,
        cursor.isDeclining ? this.#pacedAt : 0,
        this.#looks > 0 ? 0 : now + 1,
      );
      if (at > now) {
        if (at < (this.nextAt ?? Infinity)) this.nextAt = at;
        return null;
      }
      if (cursor.rest === null) Object.assign(cursor, { rest: entries.values(), wantedAt: Infinity });
      this.#looks -= 1;
      const step = (cursor.rest as Iterator<Entry>).next();
      if (step.done === true) {
        cursor.rest = null;
        cursor.restsUntil = now + Math.max(REST_MS.min, Math.ceil(REST_MS.perTask * entries.size));
        continue;
      }
      const task = this.#offerable(step.value, member, cursor, now);
      if (task === null) continue;
      // Up to a tenth of a second's offers may go into one entry.
      if (cursor.isDeclining) this.#pacedAt = Math.max(this.#pacedAt, now - 100) + 1_000 / PACED_OFFERS_PER_S;
      cursors.delete(member.id);
      cursors.set(member.id, cursor);
      return task;
    }
  }

  /** The entry's task if the member is to get it now. Otherwise notes in the cursor when that may change without an event of the task. */
  #offerable(entry: Entry, member: Member, cursor: Cursor, now: number): Task | null {
    const { id, divergence, requirement } = entry;
    if (!entry.isWaiting || (requirement.agent ?? member.id) !== member.id) return null;
    if (divergence.offerAt > now && hasDeclined(divergence, member)) {
      cursor.wantedAt = Math.min(cursor.wantedAt, divergence.offerAt);
      return null;
    }
    if (!takesNow(cursor.ability, requirement)) return null;
    if (entry.isScheduled && awaitsLaterRun(this.#state, id)) return null;
    const task = this.#host.admits(entry.scoped) ? this.#state.tasks.get(id) : undefined;
    // A child's large result changes what its parent requires, without an event of the parent.
    if (task !== undefined && this.#host.isReadable(task))
      return takesNow(cursor.ability, offered(task)) ? task : null;
    cursor.wantedAt = now;
    return null;
  }

  #refresh(id: TaskId): void {
    const task = this.#state.tasks.peek(id) as Task;
    const { type } = task.spec;
    const ofType = getOrMake(this.#types, type, () => ({ type, entries: new Map(), cursors: new Map() }));
    const { entries, cursors } = ofType;
    const before = entries.get(id);
    const entry = this.#state.diverged.has(id) ? entryOf(task) : undefined;
    this.#countOpen(before?.agent, -1);
    this.#countOpen(entry?.agent, 1);
    const answering = before?.agent === undefined ? undefined : cursors.get(before.agent);
    if (entry !== undefined) {
      entries.set(id, entry);
      this.#typeOf.set(id, type);
      if (!entry.isWaiting) return;
      if (answering !== undefined) answering.isDeclining = true;
      for (const cursor of cursors.values()) cursor.wantedAt = 0;
      return;
    }
    // Its code follows these tasks, so the next one need not wait for a rest if a limit has just held it.
    if (answering !== undefined) Object.assign(answering, { isDeclining: false, restsUntil: 0 });
    entries.delete(id);
    this.#typeOf.delete(id);
    if (entries.size === 0) this.#types.delete(type);
  }

  #countOpen(agent: AgentId | undefined, change: 1 | -1): void {
    if (agent === undefined) return;
    const count = (this.#open.get(agent) ?? 0) + change;
    if (count > 0) this.#open.set(agent, count);
    else this.#open.delete(agent);
  }
}

function offered(task: Task): Requirement {
  return { ...requirementOf(task), isOffer: true };
}

function entryOf(task: Task): Entry {
  const { id, type, requiredCapabilities, options } = task.spec;
  const attempt = currentAttempt(task);
  return {
    id,
    divergence: task.durable?.divergence as DivergenceRecord,
    requirement: offered(task),
    scoped: { type, requiredCapabilities, ...given({ options }) },
    isWaiting: task.status === 'suspended',
    isScheduled: task.spec.tick !== undefined,
    agent: attempt?.end === null ? attempt.agent : undefined,
  };
}
