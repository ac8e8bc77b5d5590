/**
 * How the start and the end of a task or vote change other tasks: its parent, its children and the tasks of its name. These are
 * effects of `apply`, so that no decision that ends a task can forget them, and a child's result is written to the ledger only once.
 * What needs an event of its own is left in `waking` and `orphans` for `decide-follow-ups.ts`.
 */
import { forgetSeries } from '../rooms/series.ts';
import { ACTOR_ERROR, runningRoleOf } from '../base/actor-tasks.ts';
import { FORMAT_3_SAVED_BYTES_MAX, introducedIn } from '../../migrations/old-formats.ts';
import { assert, present } from '../../lib/assert.ts';
import { truncated } from '../../lib/cut-text.ts';
import type { EventOf, TaskError, TaskSpec } from '../base/events.ts';
import { LARGE_VALUE_HINT, valueBytes } from '../base/value-bytes.ts';
import type { EndStatus, FleetState, Task } from '../base/state.ts';
import { abandonChildren, addChild, changeWorkflow, tellOwner, type ToldEnd } from './apply-workflow.ts';
import { ballotsWithin } from './ask-ballots.ts';
import { WORKFLOW_BOUNDS, IN_MEMORY_BYTES_MAX, INLINE_RESULTS_BYTES_MAX } from '../base/workflow-bounds.ts';
import {
  addMessage,
  isAwaitedBy,
  messagesToPassOn,
  removeMessage,
  taskBytesOf,
  type ChildMessage,
  type WorkflowState,
} from './workflow-state.ts';
import { holderOf, leavesNameUnused, nameKeyOf, nameRecordOf } from './names.ts';
import { formatFor } from '../base/format-table.ts';
import { given } from '../base/fields.ts';
import {
  isLargeValue,
  type JsonText,
  type NoValue,
  type StoredValue,
  type Stub,
} from '../base/stored-value.ts';
import { fullBytes } from '../base/stored-bytes.ts';
import { dropChain } from './chains.ts';
import { awaitChild, noteStopped } from './stops.ts';
import { moveRequest } from '../answers/answer-tables.ts';
import type { MessagePlace } from '../base/request-fields.ts';
import { forgetRequests } from './apply-requests.ts';

/** Length of a child's error message if its parent has no capacity for the whole error. */
const SHORT_ERROR_LENGTH = 200;

/** Is told of each unread message that goes to the next task of a name. */
type OnPassed = (state: FleetState, from: MessagePlace, to: MessagePlace) => void;

export function hasRelations({ spec, durable }: Task): boolean {
  return durable !== undefined || spec.parent !== undefined || spec.options?.name !== undefined;
}

/** The spec of a task that the unread messages of its predecessor start. */
export function restartedSpec(state: FleetState, spec: TaskSpec): TaskSpec {
  const previous = state.tasks.get(present(nameRecordOf(state, spec), 'name of task ', spec.id).latest);
  const [first] = messagesToPassOn(previous?.durable);
  return { ...spec, payload: present(first?.start, 'message that starts task ', spec.id).payload };
}

/** Call when the task has been added to the state. */
export function relateNew(
  state: FleetState,
  task: Task,
  event: EventOf<'task.submitted'>,
  onPassed: OnPassed,
): void {
  const { id, type, parent, options } = task.spec;
  if (parent !== undefined) {
    const owner = present(state.tasks.get(parent.id), 'parent ', parent.id);
    changeWorkflow(state, owner, (durable) => {
      addChild(durable, {
        key: parent.key,
        kind: 'child',
        id,
        type,
        ...given({ cancellable: parent.cancellable }),
      });
      if (parent.actor === 'promise' && state.format >= formatFor.begunPromises)
        durable.hasBegunPromise = true;
    });
    // The parent's attempt had not heard of the cancellation yet.
    if (isAwaitedBy(owner.durable?.cleanup, parent)) awaitChild(state, owner, { id, key: parent.key });
  }
  if (options?.name === undefined) return;
  const key = nameKeyOf(type, options.name);
  const record = state.names.get(key);
  const burstAt = event.burstAt ?? state.at;
  if (event.isQueued === true) {
    assert(record?.next === null, 'a task waits for a name that is free, or for which another waits');
    state.names.set(key, { ...record, next: id, burstAt });
    return;
  }
  assert((holderOf(state, task.spec)?.status ?? 'failed') === 'failed', 'two open tasks have one name');
  const previous = record === undefined ? undefined : state.tasks.get(record.latest);
  state.names.set(key, {
    key,
    latest: id,
    next: null,
    burstAt,
    ...(record?.series && { series: record.series }),
    ...(previous && useOfName(state, previous)),
  });
  if (previous !== undefined) succeed(state, previous, task, event.isRestart === true, onPassed);
}

/** What the record of a name remembers when the name passes on from this task. */
function useOfName(state: FleetState, previous: Task): { readonly wasUsed: true } | null {
  return state.format < introducedIn.usedNames || leavesNameUnused(state, previous)
    ? null
    : { wasUsed: true };
}

/** Call when the task has ended and is in its retention queue. */
export function relateEnded(state: FleetState, task: Task, onPassed: OnPassed, thrown?: string): void {
  const { id } = task.spec;
  if (state.orphans.size > 0) state.orphans.delete(id);
  const tell = (): void => tellParent(state, task, thrown);
  if (!noteStopped(state, task, tell)) tell();
  // A failed task may be retried, and then still wants its children.
  if (task.status !== 'failed') abandonChildren(state, task);
  const record = nameRecordOf(state, task.spec);
  if (record?.next === id) state.names.set(record.key, { ...record, next: null });
  if (record?.latest !== id || record.next === null) return;
  const next = present(state.tasks.get(record.next), 'task ', record.next);
  state.names.set(record.key, { ...record, latest: record.next, next: null, ...useOfName(state, task) });
  succeed(state, task, next, false, onPassed);
  if ((next.dueAt ?? 0) <= state.at) state.waking.add(record.next);
}

/** Puts the outcome of this task into its parent's mailbox. */
export function tellParent(state: FleetState, task: Task, thrown?: string): void {
  const { id, parent } = task.spec;
  if (parent !== undefined)
    tellOwner(state, parent.id, parent.key, id, (durable) => endOfChild(task, durable, state.format, thrown));
}

/** Call before the task is dropped. */
export function relateDropped(state: FleetState, task: Task): void {
  abandonChildren(state, task);
  dropChain(state, task);
  forgetRequests(state, task.spec.id);
  const record = nameRecordOf(state, task.spec);
  if (record?.latest !== task.spec.id) return;
  state.names.delete(record.key);
  forgetSeries(state, record.series);
}

export function relateDecided(
  state: FleetState,
  { id, outcome }: EventOf<'proposal.decided'>,
  choice: string | undefined,
): void {
  const owner = state.voteOwners.get(id);
  if (owner === undefined) return;
  state.voteOwners.delete(id);
  state.orphans.delete(id);
  tellOwner(state, owner.task, owner.key, id, (durable) => {
    const end = { kind: 'vote', id, status: outcome } as const;
    if (state.format < introducedIn.ballotsInMessages) return end;
    const proposal = present(state.proposals.get(id), 'proposal ', id);
    return {
      ...end,
      ...(choice !== undefined && { choice }),
      ballots: ballotsWithin(proposal, WORKFLOW_BOUNDS.bytes - taskBytesOf(durable)),
    };
  });
}

function endOfChild(
  { spec, status, result, error, durable, attempts }: Task,
  parent: WorkflowState,
  format: number,
  reported: string | undefined,
): ToldEnd<ChildMessage> {
  const { id } = spec;
  const end = { kind: 'child', id, status: status as EndStatus } as const;
  const bytes = format < introducedIn.longWorkflows ? FORMAT_3_SAVED_BYTES_MAX : WORKFLOW_BOUNDS.bytes;
  // A task that is full can still learn of results as small as `null`.
  const totalCapacity = Math.max(SHORT_ERROR_LENGTH, bytes - taskBytesOf(parent));
  const capacity = Math.min(
    totalCapacity,
    Math.max(SHORT_ERROR_LENGTH, IN_MEMORY_BYTES_MAX - parent.endBytes),
  );
  const hasCapacityFor = (value: StoredValue | NoValue, moreBytes = 0): boolean =>
    isLargeValue(value)
      ? value.bytes + moreBytes <= totalCapacity
      : valueBytes(value satisfies JsonText | Stub | NoValue) + moreBytes <= capacity;
  if (error !== null) {
    const thrown =
      runningRoleOf(spec) === undefined ? asResult(reported, parent) : durable?.saved.get(ACTOR_ERROR)?.value;
    const fits = thrown !== undefined && hasCapacityFor(thrown, valueBytes(error));
    const isExhausted = attempts.at(-1)?.blame?.isExhausted;
    return {
      ...end,
      error: errorWithin(error, capacity),
      ...(fits && { result: thrown }),
      ...(isExhausted && { isExhausted }),
    };
  }
  if (status !== 'completed') return end;
  if (hasCapacityFor(result)) return { ...end, result };
  const limit =
    fullBytes(result) > totalCapacity
      ? `${bytes} bytes`
      : `${IN_MEMORY_BYTES_MAX} bytes outside the value stream`;
  const message = `the result of task ${id} would take its parent past ${limit}; ${LARGE_VALUE_HINT}`;
  return { ...end, status: 'failed', error: { message, code: 'TOO_LARGE' } };
}

/** In a wide fan-out that fails, only the first errors are kept whole. */
function asResult(thrown: string | undefined, { endBytes }: WorkflowState): JsonText | undefined {
  return thrown === undefined || endBytes > INLINE_RESULTS_BYTES_MAX ? undefined : JSON.stringify(thrown);
}

function errorWithin({ message, name, code, causes }: TaskError, capacity: number): TaskError {
  const kind = { ...(name === undefined ? {} : { name }), ...(code === undefined ? {} : { code }) };
  const whole = { message, ...kind, ...(causes === undefined ? {} : { causes }) };
  return valueBytes(whole) <= capacity ? whole : { message: truncated(message, SHORT_ERROR_LENGTH), ...kind };
}

/** The name has passed from a task that has ended. The unread messages that were sent with `orStart` go with it. */
function succeed(
  state: FleetState,
  previous: Task,
  next: Task,
  isRestart: boolean,
  onPassed: OnPassed,
): void {
  abandonChildren(state, previous);
  const messages = messagesToPassOn(previous.durable);
  if (messages.length === 0) return;
  changeWorkflow(state, next, (durable) => {
    messages.forEach((message, i) => {
      // A message starts at most one task. Otherwise a handler that reads nothing would be started for ever.
      const { start: _, ...starter } = message;
      addMessage(durable, { ...(isRestart && i === 0 ? starter : message), number: durable.numbered + 1 });
      const from = { id: previous.spec.id, number: message.number };
      const to = { id: next.spec.id, number: durable.numbered };
      moveRequest(state, from, to);
      onPassed(state, from, to);
    });
  });
  changeWorkflow(state, previous, (durable) => {
    for (const message of messages) removeMessage(durable, message);
    durable.passedOn += messages.length;
  });
}
