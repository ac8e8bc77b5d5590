/** What each ledger event is about, and its public kind. */
import type { EventDescription, EventRow } from '../base/feature-model.ts';
import { featureEventRows } from './models.ts';
import type { ProposalId } from '../base/ids.ts';
import type { EventType, LedgerEvent, EventOf } from '../base/events.ts';

/** One row per event. The events of features have theirs in the feature's model. */
export const eventTable = {
  'term.started': { about: 'term', kind: 'leader.elected' },
  'term.handedOver': { about: 'term', kind: 'leader.lost' },
  'format.raised': { about: 'format', kind: null },
  'member.joined': { about: 'member', kind: 'agent.joined' },
  'member.updated': { about: 'member', kind: 'agent.updated' },
  'member.draining': { about: 'member', kind: 'agent.draining', says: 'is draining' },
  'member.resumed': { about: 'member', kind: 'agent.resumed', says: 'accepts tasks again' },
  'member.left': { about: 'member', kind: 'agent.left' },
  'member.died': { about: 'member', kind: 'agent.died' },
  'member.forgotten': { about: 'member', kind: 'agent.forgotten' },
  'member.removed': { about: 'member', kind: 'agent.removed' },
  'request.accepted': { about: 'request', kind: null },
  'task.submitted': { about: 'task', kind: 'task.submitted' },
  'task.approved': { about: 'task', kind: 'task.approved' },
  'task.defaulted': { about: 'task', kind: 'task.defaulted' },
  'task.due': { about: 'task', kind: 'task.due' },
  'task.assigned': { about: 'task', kind: 'task.assigned' },
  'task.lowered': { about: 'task', kind: 'task.lowered' },
  'task.started': { about: 'task', kind: 'task.started' },
  'task.attemptFailed': { about: 'task', kind: 'task.attemptFailed' },
  'task.attemptLost': { about: 'task', kind: 'task.attemptLost' },
  'task.attemptReturned': { about: 'task', kind: 'task.attemptReturned' },
  'task.attemptResumed': { about: 'task', kind: 'task.attemptResumed' },
  'task.moving': { about: 'task', kind: 'task.moving' },
  'task.stabilized': { about: 'task', kind: 'task.stabilized' },
  'task.cancelling': { about: 'task', kind: 'task.cancelling' },
  'task.retried': { about: 'task', kind: 'task.retried' },
  'task.callDropped': { about: 'task', kind: 'task.callDropped' },
  'task.completed': { about: 'task', kind: 'task.completed' },
  'task.failed': { about: 'task', kind: 'task.failed' },
  'task.cancelled': { about: 'task', kind: 'task.cancelled' },
  'attempt.released': { about: 'attempt', kind: null },
  'attempt.wrote': { about: 'attempt', kind: null },
  'tasks.dropped': { about: 'tasks', kind: null },
  ...featureEventRows,
} as const satisfies Record<EventType, EventRow>;

/** Whether a fleet in this format may record the event. */
export function isAllowedIn(format: number, event: LedgerEvent): boolean {
  const row: EventRow = eventTable[event.type];
  return (row.format ?? format) <= format;
}

/** The event types whose row in `eventTable` matches `Row`. */
type TypesWith<Row> = { [T in EventType]: (typeof eventTable)[T] extends Row ? T : never }[EventType];
export type EventAbout<What extends string> = EventOf<TypesWith<{ readonly about: What }>>;
/** An event that is described by the `says` of its row. */
export type AdminEvent = EventOf<TypesWith<{ readonly says: string }>>;

export function isAdminEvent(event: LedgerEvent): event is AdminEvent {
  return 'says' in eventTable[event.type];
}

/** An event that is described by the `describe` of its row. */
type DescribedEvent = EventOf<TypesWith<{ readonly describe: unknown }>>;

export function isDescribed(event: LedgerEvent): event is DescribedEvent {
  return 'describe' in eventTable[event.type];
}

export function descriptionOf(event: DescribedEvent): EventDescription {
  return (eventTable[event.type].describe as (event: LedgerEvent) => EventDescription)(event);
}

/** The proposal that this event changes, or null if it changes none or several. */
export function proposalOf(event: LedgerEvent): ProposalId | null {
  if (event.type === 'proposal.opened') return event.proposal.id;
  return eventTable[event.type].about === 'proposal' ? (event as EventOf<'proposal.decided'>).id : null;
}
