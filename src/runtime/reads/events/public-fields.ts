/** Which fields of ledger events are published as they are. Nothing else is, and a field without a decision here does not compile. */
import type { EventOf, EventType, ProposalSpec } from '../../../domain/base/events.ts';
import { publicMessageFields } from '../../../domain/base/message-fields.ts';
import { publicProposalFields } from '../../../domain/base/proposal-fields.ts';
import type { eventTable } from '../../../domain/fleet/event-table.ts';

type PublishedType = {
  [Type in EventType]: (typeof eventTable)[Type]['kind'] extends null ? never : Type;
}[EventType];

/** `public-events.ts` builds the items of the other published events field by field. */
type ListedType = Exclude<
  PublishedType,
  | 'term.started'
  | 'term.handedOver'
  | 'member.joined'
  | 'proposal.opened'
  | 'task.submitted'
  | 'task.completed'
  | 'task.failed'
  | 'task.cancelled'
>;

type AllowList<Fields> = Readonly<Record<keyof Fields, boolean>>;

const requested = { id: true, by: true, reason: true };
const ofAttempt = { id: true, attempt: true };

const allowLists: { readonly [Type in ListedType]: AllowList<Omit<EventOf<Type>, 'type'>> } = {
  'ballot.cast': {
    id: true,
    voter: true,
    isPerson: true,
    team: true,
    decision: true,
    reason: true,
    seat: true,
    choice: true,
    by: true,
  },
  'broker.recovered': { since: true, durationMs: true, part: true, observer: true },
  'limit.set': { ...requested, running: true, rate: false, graceMs: false },
  'limit.removed': requested,
  'member.updated': { ...requested, profile: true },
  'member.draining': requested,
  'member.resumed': requested,
  'member.left': { id: true },
  'member.died': { id: true, reason: true },
  'member.forgotten': { id: true, isResumable: false },
  'member.removed': { ...requested, incarnation: false, refusedUntil: false },
  'proposal.decided': { id: true, outcome: true },
  'schedule.set': { ...requested, nextAt: true, definition: false },
  'schedule.removed': requested,
  'schedule.ticked': { id: true, nextAt: true, tickAt: true, task: true },
  'schedule.triggered': { ...requested, task: true },
  'schedule.skipped': { id: true, nextAt: true, cause: true, count: true, firstAt: true, lastAt: true },
  'source.moved': { ...requested, stream: true, position: true },
  'source.removed': requested,
  'task.approved': { id: true, notBefore: true },
  'task.defaulted': { id: true, notBefore: true, changes: false },
  'task.due': { id: true, isExtra: true },
  'task.assigned': { ...ofAttempt, agent: true, version: true, agentVersion: true, dropsSeeds: true },
  'task.lowered': { ...requested, version: true },
  'task.started': { ...ofAttempt, since: true },
  'task.attemptFailed': {
    isPatient: false,
    isInvalid: false,
    ...ofAttempt,
    end: true,
    error: true,
    retryAt: true,
    blame: true,
    isDeferred: true,
    lingers: true,
  },
  'task.attemptLost': { ...ofAttempt, reason: true, loss: true, retryAt: true },
  'task.moving': { ...ofAttempt, cause: true, to: true, stopBy: true },
  'task.attemptReturned': { ...ofAttempt, reason: true, needsVersion: true, proposal: true, lingers: true },
  'task.attemptResumed': ofAttempt,
  'task.stabilized': ofAttempt,
  'task.cancelling': { ...requested, stopBy: true },
  'task.retried': {
    ...requested,
    fresh: true,
    skip: true,
    dropped: true,
    from: true,
    only: true,
    finishes: true,
    isWithParent: true,
    proposal: true,
  },
  'task.callDropped': { ...requested, call: true, stopped: true, undoes: false },
  // Saved values and messages may be large. Tickets and answers are for their callers alone.
  'task.saved': {
    ...ofAttempt,
    cleanupMs: true,
    keepsFailures: true,
    note: true,
    states: true,
    late: true,
    lastRead: true,
    counted: true,
    commit: false,
    index: false,
    values: false,
    read: false,
    cancel: false,
    votes: false,
    started: false,
    moves: false,
    places: false,
    publishes: false,
    shown: false,
    freesSlot: false,
    answers: false,
    accepted: false,
    call: false,
    endsCall: false,
    calls: false,
    emitted: false,
    isActor: false,
    awaits: false,
  },
  'task.suspended': {
    ...ofAttempt,
    wake: true,
    note: true,
    waits: false,
    unlistedWaits: false,
    missedCleanup: true,
    divergence: true,
  },
  'task.woken': { id: true, cause: true },
  'task.messaged': {
    ...publicMessageFields,
    id: true,
    number: true,
    messageType: true,
    cancellable: true,
    by: true,
    setBy: true,
    data: false,
    start: false,
    request: false,
  },
  'task.cleanupStarted': { ...requested, expiry: true, cleanupMs: false, isAnnounced: false, failed: false },
  'task.dismissed': requested,
  'task.cleanupHeld': { id: true, cause: true },
  'task.descendantsCancelled': requested,
  'task.messageDelayed': {
    ...publicMessageFields,
    id: true,
    once: true,
    minVersion: true,
    dueAt: true,
    everyMs: true,
    to: true,
    messageType: true,
    cause: true,
    data: false,
    start: false,
  },
  'task.messageDropped': { id: true, cause: true, to: true, messageType: true },
  'task.tagged': { id: true, tags: true },
  'work.paused': { ...requested, until: true },
  'work.resumed': requested,
};

export function hasAllowList(event: EventOf<EventType>): event is EventOf<ListedType> {
  return event.type in allowLists;
}

/** Adds the event's public fields to `item`, in the event's order. */
export function withPublicFields(
  item: Record<string, unknown>,
  event: EventOf<ListedType>,
): Record<string, unknown> {
  return withAllowed(item, event, allowLists[event.type]);
}

export function publicFieldsOfProposal(proposal: ProposalSpec): Record<string, unknown> {
  return withAllowed({}, proposal, publicProposalFields);
}

function withAllowed(
  item: Record<string, unknown>,
  source: object,
  allowList: Readonly<Record<string, boolean>>,
): Record<string, unknown> {
  for (const name in source) if (allowList[name] === true) item[name] = source[name as keyof object];
  return item;
}
