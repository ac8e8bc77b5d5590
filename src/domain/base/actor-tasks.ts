/** Child tasks that stand for the actors of a statechart. Format 4. */

/**
 * - `promise`: runs even if its parent has stopped it before it began. A lost attempt uses no retry.
 * - `listener`: a callback or observable. Like a promise, and it is told of messages while it runs, for as long as its parent wants.
 * - `machine`: another statechart, which takes its unread messages before it is cancelled.
 */
export const actorRoles = ['promise', 'listener', 'machine'] as const;
export type ActorRole = (typeof actorRoles)[number];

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
 * Promises that an agent runs without using a slot. If each took one, it could keep its own instance from taking the timeout that
 * should end it.
 */
export const FREE_PROMISES = 100;
/** Listeners that an agent runs without using a slot. Its heartbeats list them all. */
export const FREE_LISTENERS = 5_000;

/** Whether a message of this type is one of XState's own, which agents before release 0.4.0 would drop. */
export function isXStateType(type: string | null): boolean {
  return type?.startsWith('xstate.') === true;
}

/** `promise` or `listener` if the task runs such an actor. */
export function runningRoleOf(spec: {
  readonly parent?: { readonly actor?: ActorRole };
}): 'promise' | 'listener' | undefined {
  const role = spec.parent?.actor;
  return role === 'machine' ? undefined : role;
}

/** How many slots these attempts leave free, given how many of them run promises and listeners. */
export function slotlessOf({
  promises = 0,
  listeners = 0,
}: {
  readonly promises?: number;
  readonly listeners?: number;
}): number {
  return Math.min(listeners, FREE_LISTENERS) + Math.min(promises, FREE_PROMISES);
}
