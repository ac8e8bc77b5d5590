/** How events change a task's saved values, mailbox and children. */
import { hasActorState, kindOf } from '../base/task-kind.ts';
import { assert, present } from '../../lib/assert.ts';
import type { EventOf } from '../base/events.ts';
import { introducedIn } from '../../migrations/old-formats.ts';
import type { TaskId } from '../base/ids.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { addGrowth } from '../base/ended-tasks.ts';
import { FAILED_TRIES_KEPT, SUSPENDED_ATTEMPTS_KEPT } from '../base/workflow-bounds.ts';
import {
  addMessage,
  emptyWorkflow,
  isDiverged,
  isStopping,
  removeMessage,
  retireChild,
  setChild,
  setValue,
  wakes,
  wakingMessage,
  removeStart,
  removeValue,
  type Child,
  type ChildMessage,
  type VoteMessage,
  type WorkflowState,
  type StoredMessage,
} from './workflow-state.ts';
import { areSameStates, leadsAfter } from './runs.ts';
import { formatFor } from '../base/format-table.ts';
import { edited, type TextEdit } from '../../lib/text-edit.ts';
import { unpackedPlainStep, withUnpackedTimes } from './step-times.ts';
import type { LoggedValue, NamedValue } from './workflows-model.ts';
import { measureWorkflow, workflowGrowth } from '../base/bytes.ts';
import {
  isLargeValue,
  isStub,
  textIn,
  type EditOutcome,
  type NoValue,
  type StoredValue,
} from '../base/stored-value.ts';
import { withEdit } from '../values/base-edits.ts';
import { withLargeEdit } from '../values/large-edits.ts';
import { appendMoves, noteVisits } from './history.ts';
import { appendEmitted } from '../rooms/series.ts';
import { settleHoldings } from '../values/holders.ts';
import {
  isExtendedMarksRecord,
  isTypeMarksRecord,
  isValuesRecord,
  recordKinds,
  onceStateOf,
} from './step-kinds.ts';
import { freeSlot } from './slotless.ts';
import { addRequest, removeRequest } from '../answers/answer-tables.ts';
import { given } from '../base/fields.ts';
import type { RequestFields } from '../answers/answers-model.ts';
import { arrivalTime } from '../restores/hold.ts';
import { noEffects, withEffects } from './effect-counts.ts';
import { bytesInSnapshot } from '../base/sizes.ts';
import { noteCleanupWaits } from './cleanup-waits.ts';
import { copiedFields } from '../base/message-fields.ts';
import { countUndos } from './undos.ts';
import { senderAfter } from './last-sender.ts';
import { forgetUsedTries } from './used-tries.ts';
import { taskInMemory, isCold } from '../base/cold-tasks.ts';

/** A run whose step keeps failing keeps less of its history, so that 100,000 such runs fit into the default memory. */
const IN_OUTAGE = { fromAttempt: 4, attemptsKept: 2, errorsKept: 3 };

/** Changes the task's durable state, which it creates if need be, and the fleet's byte totals with it. */
export function changeWorkflow(
  state: FleetState,
  task: Task,
  change: (durable: WorkflowState) => void,
): void {
  const before = measureWorkflow(task.durable);
  const durable = (task.durable ??= emptyWorkflow());
  change(durable);
  settleHoldings(state, task);
  addGrowth(state, task, workflowGrowth(before, durable));
}

export function applySaved(state: FleetState, task: Task, event: EventOf<'task.saved'>): void {
  const { id, values = [], read, cancel, votes, started } = event;
  assert(!isEnded(task) && task.attempt === event.attempt, 'only the latest attempt of an open task saves');
  if (event.moves !== undefined) appendMoves(state, task, event.moves, event.isActor ?? hasActorState(task));
  if (event.emitted !== undefined) appendEmitted(state, task, event.emitted);
  changeWorkflow(state, task, (durable) => {
    if (event.moves !== undefined) noteVisits(durable, event.moves);
    for (const logged of values) {
      const plainStep = unpackedPlainStep(task, logged);
      const value = plainStep ?? withUnpackedTimes(task, logged);
      // A new step is progress, so steps do not share one count of retries.
      if (
        state.format >= introducedIn.retriesPerStep &&
        event.keepsFailures !== true &&
        value.kind === 'step' &&
        durable.saved.get(value.name)?.kind !== 'step'
      ) {
        task.failures = 0;
        forgetUsedTries(task);
      }
      if (isValuesRecord(value) && state.format >= introducedIn.exactValues) durable.hasMarks = true;
      if (isTypeMarksRecord(value) && state.format >= introducedIn.typeMarks) durable.hasTypeMarks = true;
      if (isExtendedMarksRecord(value) && state.format >= introducedIn.extendedMarks)
        durable.hasExtendedMarks = true;
      if (onceStateOf(value) !== null && state.format >= introducedIn.atMostOnce) durable.hasOnceStep = true;
      if (value.journal?.mark === 'held' && state.format >= introducedIn.heldSends)
        durable.hasHeldSends = true;
      if (state.format >= formatFor.undos && (value.journal?.undo ?? durable.pendingUndos) !== undefined)
        countUndos(durable, value, durable.saved.get(value.name));
      setValue(
        durable,
        plainStep ?? { at: state.at, ...storedValueOf(durable, value), ...withEarlierErrors(durable, value) },
      );
    }
    if (event.shown !== undefined && durable.seeded > 0) durable.assignedUpTo ??= durable.shown;
    durable.shown = event.shown ?? durable.shown;
    if (event.counted !== undefined)
      durable.effectCounts = withEffects(durable.effectCounts ?? noEffects, event.counted);
    if (event.late !== undefined) {
      durable.late = { name: event.late, attempt: task.attempt };
      if (task.status === 'suspended' && !isDiverged(task)) state.waking.add(id);
    }
    if (read !== undefined && (event.isActor ?? durable.isActor) !== true) {
      const sender = senderAfter(state, task, read);
      if (sender !== durable.lastSender) durable.lastSender = sender;
    }
    if (read !== undefined && durable.idleSince !== undefined) durable.idleSince = undefined;
    if (read !== undefined)
      for (const number of read)
        removeMessage(durable, present(durable.mailbox.get(number), 'unread message of task ', id));
    if (cancel !== undefined)
      for (const key of cancel) giveUp(state, durable, present(durable.children.get(key), 'child ', key));
    if (votes !== undefined) for (const vote of votes) addVote(state, id, durable, vote);
    if (started !== undefined)
      for (const each of started)
        addMessage(durable, { kind: 'started', number: durable.numbered + 1, at: state.at, ...each });
    if (
      durable.cleanup?.isAnnounced === true &&
      event.values?.some(({ kind }) => kind !== recordKinds.part) === true
    )
      durable.cleanup = { ...durable.cleanup, hasSaved: true };
    if (event.cleanupMs !== undefined) durable.cleanupMs = event.cleanupMs;
    durable.commit = event.commit ?? durable.commit;
    durable.note = event.note ?? durable.note;
    const { states = durable.states } = event;
    if (state.format >= introducedIn.enteredTimes && !areSameStates(states, durable.states)) {
      const leads =
        state.format >= formatFor.stateEntries ? leadsAfter(durable, states, state.at) : undefined;
      if (leads !== durable.stateLeads) durable.stateLeads = leads;
      durable.enteredAt = state.at;
    }
    durable.states = states;
    if (event.index !== undefined) durable.index = event.index ?? undefined;
    if (event.isActor === true) durable.isActor = true;
    if (event.endsCall === true) endCall(state, durable);
    if (event.call !== undefined) beginCall(state, durable, event.call);
    if (event.freesSlot === true) freeSlot(state, task);
  });
  // The keys of an actor belong to its calls.
  if (event.isActor === true && task.keySeed !== undefined) {
    task.keySeed = undefined;
    addGrowth(state, task, -bytesInSnapshot.keySeed);
  }
}

type OpenedVote = NonNullable<EventOf<'task.saved'>['votes']>[number];

function addVote(state: FleetState, task: TaskId, durable: WorkflowState, vote: OpenedVote): void {
  const { key, id: proposal } = vote;
  const { type } = present(state.proposals.get(proposal), 'proposal ', proposal).spec;
  addChild(durable, { ...vote, kind: 'vote', type });
  state.voteOwners.set(proposal, { proposal, task, key });
}

/** The call may have effects from now on, so the next actor of the name must not run it again if this one is cancelled. */
function beginCall(state: FleetState, durable: WorkflowState, number: number): void {
  const message = durable.mailbox.get(number);
  assert(message?.kind === 'sent', 'an actor begins a call that it was not sent');
  removeStart(durable, message);
  durable.call = number;
  if (state.format >= introducedIn.droppedCalls) durable.callAt = state.at;
}

/** Leaves a plain actor with only its state and its unread calls. */
export function endCall(state: FleetState, durable: WorkflowState): void {
  for (const child of durable.children.values()) giveUp(state, durable, child);
  if (durable.mailbox.size > durable.sent)
    for (const message of durable.mailbox.values())
      if (message.kind !== 'sent') removeMessage(durable, message);
  for (const value of durable.saved.values())
    if (value.kind !== recordKinds.machine) removeValue(durable, value);
  if (durable.repairs !== undefined) delete durable.repairs;
  if (durable.hasOnceStep === true) delete durable.hasOnceStep;
  if (durable.pendingUndos !== undefined) delete durable.pendingUndos;
  if (durable.isUndone === true) delete durable.isUndone;
  if (durable.callDroppedAt !== undefined) delete durable.callDroppedAt;
  if (durable.hasHeldSends === true) delete durable.hasHeldSends;
  if (durable.callAt !== undefined) durable.callAt = undefined;
  if (durable.call !== undefined) durable.call = undefined;
}

/** The record of a step's tries passes its errors on: to the next such record, and to the step's result or failure. */
function withEarlierErrors(
  { saved, retry }: WorkflowState,
  { name, kind, journal }: LoggedValue,
): Pick<LoggedValue, 'journal'> | null {
  if (journal === undefined) return null;
  const earlier = saved.get(kind === recordKinds.failure ? (journal.of ?? name) : name)?.journal?.errors;
  if (earlier === undefined) return null;
  // Causes make an error about three times as large.
  const longFrom = journal.errors?.at(-1)?.causes === undefined ? FAILED_TRIES_KEPT : IN_OUTAGE.errorsKept;
  const isLongOutage = retry !== undefined && (journal.tries ?? 0) > longFrom;
  const kept = isLongOutage ? IN_OUTAGE.errorsKept : FAILED_TRIES_KEPT;
  return {
    journal: { ...journal, errors: [...earlier, ...(journal.errors ?? [])].slice(-kept) },
  };
}

function storedValueOf({ saved }: WorkflowState, logged: LoggedValue): NamedValue<StoredValue> {
  if (logged.copies === undefined) return logged;
  const { copies, bytes, large, ...named } = logged;
  const value = afterEdit(saved.get(named.name)?.value, { text: named.value, copies }, { bytes, large });
  assert(value !== null, 'an edit does not apply to the saved value');
  return Object.assign(named, { value });
}

function afterEdit(
  before: StoredValue | NoValue,
  edit: TextEdit,
  { bytes, large }: { readonly bytes: number | undefined; readonly large: EditOutcome | undefined },
): StoredValue | null {
  if (isLargeValue(before)) return large === undefined ? null : withLargeEdit(before, edit, large);
  if (isStub(before)) return bytes === undefined ? null : withEdit(before, edit, bytes);
  const text = textIn(before);
  return text === undefined ? null : edited(text, edit);
}

export function addChild(durable: WorkflowState, child: Omit<Child, 'status' | 'message'>): void {
  assert(!durable.children.has(child.key), 'a task has two children with one key');
  setChild(durable, { ...child, status: 'open', message: null });
}

export function applyMessaged(state: FleetState, event: EventOf<'task.messaged'>): void {
  const { id, number, messageType: type, data, start, request } = event;
  const task = present(state.tasks.get(id), 'task ', id);
  const isKeptForRetry = task.status === 'failed' && state.format >= introducedIn.messageBacklogs;
  assert(!isEnded(task) || isKeptForRetry, 'a message is sent to a task that has ended');
  const message = {
    kind: 'sent',
    number,
    at: event.routed?.at ?? event.dueAt ?? arrivalTime(state, state.at),
    type,
    data,
    ...copiedFields('mailbox', event),
    ...(request !== undefined && { isRequest: true as const }),
    ...(start !== undefined && { start }),
    ...(event.keySeed !== undefined && { keySeed: event.keySeed }),
    ...(event.keySalt !== undefined && { keySalt: event.keySalt }),
    ...senderOf(state, task, event),
  } as const;
  if (request !== undefined) addRequest(state, { id, number, ...request });
  changeWorkflow(state, task, (durable) => {
    assert(number === durable.numbered + 1, 'the numbers of messages have a gap');
    deliver(state, id, durable, message);
  });
  if (request !== undefined) listRequest(state, request, task, event.cancellable);
}

/** A new actor looks like a workflow, so only a machine is known not to need this. */
function senderOf(
  { format }: FleetState,
  task: Task,
  event: EventOf<'task.messaged'>,
): { readonly from: TaskId } | null {
  const from = event.setBy ?? event.from ?? event.id;
  return from === event.id || format < introducedIn.callTraces || kindOf(task) === 'machine'
    ? null
    : { from };
}

/** A task lists its open requests among its children. Does nothing for the request of a client. */
export function listRequest(
  state: FleetState,
  { ticket, caller }: RequestFields,
  callee: Task,
  cancellable?: false,
): void {
  if (caller === undefined) return;
  const { id, type } = callee.spec;
  const hasUndo = ({ saved }: WorkflowState): boolean => saved.get(caller.key)?.journal?.undo === 'pending';
  changeWorkflow(state, present(state.tasks.get(caller.id), 'task ', caller.id), (durable) =>
    addChild(durable, {
      key: caller.key,
      kind: 'request',
      id,
      type,
      ticket,
      ...given({ cancellable: cancellable ?? (hasUndo(durable) ? ('awaited' as const) : undefined) }),
    }),
  );
}

export function deliver(state: FleetState, id: TaskId, durable: WorkflowState, message: StoredMessage): void {
  addMessage(durable, message);
  if (wakes(durable, message)) state.waking.add(id);
}

/**
 * Call when the attempt has ended. A task that suspends has made progress, so its earlier failures and losses are forgotten. One that
 * diverges has made none, so it neither uses a retry nor gets one back.
 */
export function suspend(state: FleetState, task: Task, event: EventOf<'task.suspended'>): void {
  const { wake, note, missedCleanup = false } = event;
  if (event.divergence === undefined) task.failures = 0;
  task.interruptions = task.falseDeaths = 0;
  const isInOutage =
    wake.isRetry === true && task.durable?.retry !== undefined && task.attempt > IN_OUTAGE.fromAttempt;
  const kept = isInOutage ? IN_OUTAGE.attemptsKept : SUSPENDED_ATTEMPTS_KEPT;
  if (task.attempts.length > kept) task.attempts = task.attempts.slice(-kept);
  for (const attempt of task.attempts) if (attempt.loss !== null) attempt.loss = 'excused';
  task.dueAt = wake.at ?? null;
  const durable = (task.durable ??= emptyWorkflow());
  durable.wake = wake;
  durable.note = note ?? null;
  if (event.waits !== undefined) durable.waits = event.waits;
  if (event.unlistedWaits !== undefined) durable.unlistedWaits = event.unlistedWaits;
  if (event.divergence !== undefined) return;
  forgetUsedTries(task);
  if (durable.retry !== undefined) durable.retry = undefined;
  noteCleanupWaits(state, durable);
  if (
    state.format >= introducedIn.enteredTimes &&
    durable.states.length === 0 &&
    durable.idleSince === undefined
  )
    durable.enteredAt = state.at;
  if ((durable.late?.attempt ?? Infinity) < task.attempt) delete durable.late;
  const isTimeUp = (wake.at ?? Infinity) <= state.at && wake.isHeld !== true;
  const isDue = isTimeUp || durable.late !== undefined || missedCleanup;
  if (isDue || wakingMessage(durable) !== undefined) state.waking.add(task.spec.id);
}

/** Call when the task leaves the status `suspended`. */
export function endSuspension(state: FleetState, task: Task): void {
  state.waking.delete(task.spec.id);
  task.dueAt = null;
  if (task.durable === undefined) return;
  task.durable.wake = task.durable.note = null;
  if (task.durable.waits !== undefined) task.durable.waits = undefined;
  if (task.durable.unlistedWaits !== undefined) task.durable.unlistedWaits = undefined;
  if (task.durable.idleUntil !== undefined) task.durable.idleUntil = undefined;
}

/** Leaves the task's open children and votes for the leader to cancel. */
export function abandonChildren(state: FleetState, task: Task): void {
  if (task.durable === undefined || task.durable.open === 0) return;
  changeWorkflow(state, task, (durable) => {
    for (const child of durable.children.values()) if (child.status === 'open') giveUp(state, durable, child);
  });
}

/** Frees the child's key. The task will not hear of its outcome. */
export function giveUp(state: FleetState, durable: WorkflowState, child: Child): void {
  if (child.message !== null) {
    removeMessage(durable, present(durable.mailbox.get(child.message), 'end of child ', child.key));
    return;
  }
  const ended: Child = { ...child, status: child.kind === 'vote' ? 'withdrawn' : 'cancelled' };
  setChild(durable, ended);
  retireChild(durable, ended);
  if (child.ticket !== undefined) {
    // The callee keeps the message, and nobody gets its answer.
    removeRequest(state, present(state.openRequests.byTicket.get(child.ticket), 'request ', child.key));
    return;
  }
  const task = taskInMemory(state, child.id as TaskId);
  // An awaited child stays open after its end, until its descendants have ended too.
  if (
    task === undefined
      ? child.kind === 'vote' || isCold(state, child.id)
      : !isStopping(task) && !isEnded(task)
  )
    state.orphans.add(child.id);
}

export type ToldEnd<Message> = Omit<Message, 'number' | 'at' | 'key'>;

/** Tells nothing if the owner gave the child up, or has been told before: a failed child that is retried ends twice. */
export function tellOwner(
  state: FleetState,
  ownerId: Task['spec']['id'],
  key: string,
  id: string,
  endOf: (durable: WorkflowState) => ToldEnd<ChildMessage> | ToldEnd<VoteMessage>,
): void {
  const owner = taskInMemory(state, ownerId);
  const child = owner?.durable?.children.get(key);
  if (owner === undefined || child?.id !== id || child.status !== 'open') return;
  changeWorkflow(state, owner, (durable) => {
    const message = {
      ...endOf(durable),
      number: durable.numbered + 1,
      at: arrivalTime(state, state.at),
      key,
    };
    setChild(durable, { ...child, status: message.status, message: message.number });
    deliver(state, ownerId, durable, message);
  });
}
