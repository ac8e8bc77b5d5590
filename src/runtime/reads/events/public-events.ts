/**
 * Translates ledger events into public events, for both the leader on NATS and HTTP servers. Entries must be passed in order,
 * each after it is committed and applied.
 *
 * The leader's state may be ahead of the entry, so an item takes from the state only what later entries do not change, such as a
 * task's type or an attempt's agent. All processes produce the same events in the same order, so an event's index in its entry
 * identifies it everywhere. They can differ only where the state has lost information; see `recoveries.ts`. Dropping a task or
 * proposal is not published, since its end already was.
 */
import type { EventRow } from '../../../domain/base/feature-model.ts';
import { eventTable, type EventAbout } from '../../../domain/fleet/event-table.ts';
import {
  memberOf,
  type AttemptEnd,
  type Entry,
  type EventOf,
  type LedgerEvent,
} from '../../../domain/base/events.ts';
import type { AgentId, TaskId } from '../../../domain/base/ids.ts';
import type { Attempt, FleetState, Task } from '../../../domain/base/state.ts';
import { TRANSITIONED, type EventKind } from '../../../wire/views/event-kinds.ts';
import type { Format } from '../../../wire/encoding/codec.ts';
import { attemptOf, Recoveries } from './recoveries.ts';
import { masked } from '../../../wire/encoding/error-credentials.ts';
import { encodedFor } from '../../../wire/encoding/json-text.ts';
import { unreadOf } from '../../../domain/workflows/workflow-state.ts';
import { previewInPlaceOf } from '../views/previews.ts';
import { hasAllowList, publicFieldsOfProposal, withPublicFields } from './public-fields.ts';
import { transitionsOf } from '../../../domain/workflows/transitions.ts';
import type { IndexValues } from '../../../domain/base/task-index.ts';
import { noteOf } from '../../../domain/workflows/stored-waits.ts';

/** A public event. Its index is its position in the list that `tell` returns. */
export interface PublicEvent {
  /** Past tense: `task.completed`. */
  readonly kind: EventKind;
  /** `docs/reference/wire.md` lists the main fields. */
  readonly item: Readonly<Record<string, unknown>>;
  /** The agent or voter concerned, or null if there is not exactly one. */
  readonly agent: string | null;
  /** The task's type, or null if the event is not about a task or the task has been dropped. */
  readonly type: string | null;
  /** The task's name, if it has one. */
  readonly name?: string | undefined;
  /** Only of a transition: it also goes to the task's own subject. */
  readonly publishes?: true | undefined;
}

type TaskEvent = EventAbout<'task'>;
export type OutcomeEvent = EventOf<'task.completed' | 'task.failed' | 'task.cancelled'>;

export class PublicEvents {
  readonly #state: () => FleetState;
  readonly #recoveries: Recoveries;

  /** Starts with the entry after the state's sequence, or with the term-start at that sequence. */
  constructor(state: () => FleetState) {
    this.#state = state;
    this.#recoveries = new Recoveries(state);
  }

  /**
   * Returns the entry's public events in order, possibly none. A task event whose kind `isHeard` rejects is replaced by null,
   * which preserves the indexes. A transition that goes to its task's own subject is never replaced.
   */
  tell(entry: Entry): PublicEvent[];
  tell(entry: Entry, isHeard: (kind: EventKind) => boolean): (PublicEvent | null)[];
  tell(entry: Entry, isHeard: (kind: EventKind) => boolean = always): (PublicEvent | null)[] {
    const told: (PublicEvent | null)[] = [];
    for (const event of entry.events) {
      if (isOfTask(event) && !isHeard(event.type)) told.push(null);
      else this.#tellEvent(event, entry, told);
      if (event.type === 'task.saved' && event.places !== undefined) {
        if (event.publishes === true || isHeard(TRANSITIONED)) tellTransitions(event, this.#state(), told);
        else for (let i = 1; i < event.places.length; i += 1) told.push(null);
      }
      const recovery = this.#recoveries.observe(event, entry.at);
      if (recovery !== null)
        told.push({ kind: 'recovery.completed', item: { ...recovery }, agent: recovery.agent, type: null });
    }
    return told;
  }

  #tellEvent(event: LedgerEvent, entry: Entry, told: (PublicEvent | null)[]): void {
    switch (event.type) {
      case 'term.started':
        told.push(...this.#lost(event, entry), elected(event, entry));
        break;
      case 'term.handedOver': {
        const item = { leader: entry.leader, term: entry.term, reason: event.reason };
        told.push({ kind: 'leader.lost', item, agent: entry.leader, type: null });
        break;
      }
      case 'member.joined': {
        const { id, profile } = event;
        told.push({ kind: 'agent.joined', item: { id, profile }, agent: id, type: null });
        break;
      }
      case 'proposal.opened': {
        const { proposal } = event;
        const item = {
          ...publicFieldsOfProposal(proposal),
          voters: (proposal.panel?.seats ?? proposal.electorate).length,
        };
        told.push({ kind: event.type, item, agent: proposal.proposer, type: null });
        break;
      }
      case 'limit.set': {
        const { type: kind, rate } = event;
        const item = {
          ...withPublicFields({}, event),
          starts: rate?.starts ?? null,
          perMs: rate?.perMs ?? null,
          ...(rate?.counts !== undefined && { counts: rate.counts }),
        };
        told.push({ kind, item, agent: null, type: null });
        break;
      }
      case 'ballot.cast':
        told.push({ kind: event.type, item: withPublicFields({}, event), agent: event.voter, type: null });
        break;
      default:
        if (isOfTask(event)) told.push(tellTask(event, this.#state(), entry.at));
        else if (hasAllowList(event)) {
          const { publish }: EventRow = eventTable[event.type];
          const item = Object.assign(withPublicFields({}, event), publish?.(event as never));
          told.push({ kind: eventTable[event.type].kind, item, agent: memberOf(event), type: null });
        }
    }
  }

  /** Reports the loss of the previous leader, unless it handed over: a leader that died or froze cannot report it. */
  #lost({ cause }: EventOf<'term.started'>, entry: Entry): PublicEvent[] {
    const { previousLeader, previousHandover } = this.#state();
    if (previousLeader === null || previousHandover !== null) return [];
    const item = { leader: previousLeader.id, term: entry.term - 1, cause };
    return [{ kind: 'leader.lost', item, agent: previousLeader.id, type: null }];
  }
}

/** Names of saved values in one item. */
const NAMES_LISTED = 10;

const always = (): boolean => true;

/** A hot path, so each item is built in one step. */
function tellTask(event: TaskEvent, state: FleetState, at: number): PublicEvent {
  const kind = event.type;
  if (kind === 'task.submitted') {
    const { id, type, priority, target, parent, options } = event.task;
    const item: Record<string, unknown> = { id, type, priority, target };
    if (parent !== undefined) item['parent'] = parent.id;
    if (event.predecessor !== undefined) item['predecessor'] = event.predecessor;
    if (options?.name !== undefined) item['name'] = options.name;
    return { kind, item, agent: null, type, name: options?.name };
  }
  const task = state.tasks.get(event.id);
  const type = task?.spec.type ?? null;
  const name = task?.spec.options?.name;
  if (isOutcome(event)) {
    const item = Object.assign(outcomeOf(event, { task, at, format: 'json' }), { type });
    return { kind, item, agent: item.agent, type, name };
  }
  const agent = agentOf(event, task);
  const item = withPublicFields({ type }, event);
  if (kind === 'task.saved') addSummary(item, event);
  if (kind === 'task.suspended' && event.waits !== undefined) item['note'] = noteOf(event);
  if (agent !== null) item['agent'] = agent;
  return { kind, item, agent, type, name };
}

function tellTransitions(
  event: EventOf<'task.saved'>,
  state: FleetState,
  told: (PublicEvent | null)[],
): void {
  const { id, places = [], publishes } = event;
  const task = state.tasks.get(id);
  const [type, name, agent] = [task?.spec.type ?? null, task?.spec.options?.name, agentOf(event, task)];
  for (const { from, to, formerIndex, index } of transitionsOf(places)) {
    const item = {
      id,
      type,
      name: name ?? null,
      from,
      to,
      formerIndex: unlessEmpty(formerIndex),
      index: unlessEmpty(index),
      agent,
    };
    told.push({ kind: TRANSITIONED, item, agent, type, name, publishes });
  }
}

function unlessEmpty(values: IndexValues): IndexValues | null {
  return Object.keys(values).length === 0 ? null : values;
}

/** Saved values and messages may be large, so the item only names and counts them. */
function addSummary(item: Record<string, unknown>, event: EventOf<'task.saved'>): void {
  const { values = [], read = [], states, lastRead } = event;
  item['names'] = values.slice(0, NAMES_LISTED).map(({ name }) => name);
  item['saved'] = values.length;
  item['read'] = read.length;
  if (states !== undefined && read.length > 0) item['lastRead'] = lastRead ?? Math.max(...read);
}

/** Whether the event ends a task. */
export function isOutcome(event: LedgerEvent): event is OutcomeEvent {
  return event.type === 'task.completed' || event.type === 'task.failed' || event.type === 'task.cancelled';
}

function isOfTask(event: LedgerEvent): event is TaskEvent {
  return eventTable[event.type].about === 'task';
}

function elected(event: EventOf<'term.started'>, { leader, term }: Entry): PublicEvent {
  const { cause, candidates, durationMs, by } = event;
  const item = { leader, term, cause, candidates, durationMs, ...(by === undefined ? {} : { by }) };
  return { kind: 'leader.elected', item, agent: leader, type: null };
}

interface Outcome {
  readonly [field: string]: unknown;
  readonly id: TaskId;
  readonly agent: AgentId | null;
}

/** A task's outcome as of this event. A failed task may have been retried since, so use the attempt that ended at `at`. */
export function outcomeOf(event: OutcomeEvent, ending: Ending): Outcome {
  const outcome = endOf(event, ending);
  const unread = unreadOf(ending.task?.durable);
  return unread === 0 ? outcome : { ...outcome, unread };
}

interface Ending {
  readonly task: Task | undefined;
  readonly at: number;
  readonly format: Format;
}

function endOf(event: OutcomeEvent, { task, at, format }: Ending): Outcome {
  const { id } = event;
  switch (event.type) {
    case 'task.completed': {
      const { attempt } = event;
      const result = encodedFor(format, masked(event.result));
      const agent = attemptOf(task, attempt)?.agent ?? null;
      const outcome = { id, status: 'completed', result, agent, attempt };
      const resultPreview = previewInPlaceOf(event.result);
      if (resultPreview !== null) return { ...outcome, resultPreview };
      return event.successor === undefined ? outcome : { ...outcome, successor: event.successor };
    }
    case 'task.failed': {
      const { end, error } = event;
      const last = task?.attempts.findLast((each) => isEnd(each, end, at));
      return { id, status: 'failed', error, agent: last?.agent ?? null, attempt: last?.attempt ?? 0 };
    }
    case 'task.cancelled': {
      const agent = task?.attempts.at(-1)?.agent ?? null;
      const { unfinished } = event;
      return {
        id,
        status: 'cancelled',
        agent,
        attempt: task?.attempt ?? 0,
        ...(unfinished && { unfinished }),
      };
    }
  }
}

/** `end` is null if the task failed while waiting. */
function isEnd(attempt: Attempt, end: AttemptEnd | null, at: number): boolean {
  if (end === null) return attempt.endedAt !== null && attempt.endedAt <= at;
  return attempt.end === end && attempt.endedAt === at;
}

/** The agent of the attempt that the event concerns. */
function agentOf(event: Exclude<TaskEvent, OutcomeEvent>, task: Task | undefined): AgentId | null {
  if (event.type === 'task.assigned') return event.agent;
  if (event.type === 'task.cancelling') return task?.attempts.at(-1)?.agent ?? null;
  return 'attempt' in event ? (attemptOf(task, event.attempt)?.agent ?? null) : null;
}
