/** Child tasks that stand for the actors of a statechart. */

/**
 * - `promise`: runs even if its parent has stopped it before it began. A lost attempt uses no retry.
 * - `listener`: a callback or observable. Like a promise, and it is told of messages while it runs, for as long as its parent wants.
 * - `machine`: another statechart, which takes its unread messages before it is cancelled.
 */
export const actorRoles = ['promise', 'listener', 'machine'] as const;
export type ActorRole = (typeof actorRoles)[number];
export type RunningRole = Exclude<ActorRole, 'machine'>;

/** The type of a machine's promises and listeners is its own with this ending. */
export const ACTOR_SUFFIX = ':actor';

/** The type of the messages between an instance and its actors elsewhere. No client can send it. */
export const ACTOR_MESSAGE = 'xstate.actor';
/** The one event of XState's own that a client may send. */
export const ROUTE_EVENT = 'xstate.route';
/** The saved value in which a promise or listener keeps what it has thrown. */
export const ACTOR_ERROR = 'error';

/** How long a stopped actor has to start and to take its last messages. */
export const STOPPED_ACTOR_MS = 3_600_000;
/**
 * How many listeners an agent runs without using a slot, and how many promises and asynchronous actions. If each took one, it could
 * keep its own instance from taking the timeout that should end it. They are bounded because heartbeats list them all.
 */
export const SLOTLESS_MAX = 5_000;
/** The bound of `SlotlessCounts.promises`. */
const SLOTLESS_PROMISES_MAX = 100;

/** An actor is late if it begins this long after the event that started it. Less is the ordinary cost of running it as a task. */
export const LATE_ACTOR_MS = 50;
/** The longest time that an event waits for a late actor, that an actor waits for its turn to start, and that a stopped promise has to settle. */
export const ACTOR_WAIT_MS = 10_000;
/** Instead of `ACTOR_WAIT_MS`, for an event that the instance would ignore before the actor has ended. */
export const LONG_ACTOR_WAIT_MS = 600_000;
/** Characters of the marks of one input or event: see `src/values/sent-values.ts`. */
export const MARKS_LENGTH_MAX = 65_536;
/** In place of a message's marks: they are in its text, where only the value's own limit applies. */
export const MARKS_IN_TEXT = '';

/** Whether a message of this type is one of XState's own. */
export function isXStateType(type: string | null): boolean {
  return type?.startsWith('xstate.') === true;
}

/** `promise` or `listener` if the task runs such an actor. */
export function runningRoleOf(spec: {
  readonly parent?: { readonly actor?: ActorRole };
}): RunningRole | undefined {
  const role = spec.parent?.actor;
  return role === 'machine' ? undefined : role;
}

/** How many of an agent's attempts may run without a slot, by kind. A count of zero is absent. */
export interface SlotlessCounts {
  /** Only while a ledger of format 4 is replayed. */
  promises?: number;
  listeners?: number;
  /** Promises, and instances that await an asynchronous action. */
  waits?: number;
}

/** How many of these attempts use no slot. */
export function slotlessOf({ promises = 0, listeners = 0, waits = 0 }: Readonly<SlotlessCounts>): number {
  return (
    Math.min(promises, SLOTLESS_PROMISES_MAX) +
    Math.min(listeners, SLOTLESS_MAX) +
    Math.min(waits, SLOTLESS_MAX)
  );
}

const noRoles: readonly RunningRole[] = [];

/** The roles of which an agent takes no more. Actors beyond the bounds use slots, but never the last one, which their instances need. */
export function fullRolesOf(
  member: Readonly<SlotlessCounts> & { readonly profile: { readonly slots: number } },
): readonly RunningRole[] {
  const { listeners = 0, waits = 0, profile } = member;
  const hasAllPromises = waits >= SLOTLESS_MAX;
  const hasAllListeners = listeners >= SLOTLESS_MAX;
  if (!hasAllPromises && !hasAllListeners) return noRoles;
  const inSlots = listeners + waits - slotlessOf(member);
  if (inSlots + 1 < profile.slots) return noRoles;
  if (hasAllPromises && hasAllListeners) return ['promise', 'listener'];
  return [hasAllPromises ? 'promise' : 'listener'];
}
