/**
 * Waits for a state that the leader cannot watch, because the machine has more states or longer paths than a save reports. Public events
 * tell of each save. Since they can be lost, the instance is also read at growing intervals.
 */
import { errorOf } from '../domain/base/errors.ts';
import { isInState } from '../domain/workflows/runs.ts';
import type { Subscription } from '../ports.ts';
import { Timeout } from '../runtime/messaging/timeout.ts';
import type { FleetSession } from '../sdk/fleet/session.ts';
import { untilAborted } from '../lib/until-aborted.ts';
import type { Item } from '../sdk/requests/event-subscription.ts';

/** What one read of the instance shows. */
export interface Reading {
  readonly isReached: boolean;
  /** The awaited message has left the mailbox. */
  readonly isTaken: boolean;
}

export interface WantedStates {
  readonly id: string;
  readonly states: readonly string[];
  /** Number of the message that a state must include. */
  readonly message: number | undefined;
}

interface StatePoll extends WantedStates {
  /** Reads the instance, and throws if it has ended in another state. Null: only listen. */
  readonly read: (() => Promise<Reading>) | null;
  readonly signal: AbortSignal | undefined;
}

interface Listener {
  readonly hear: (item: Item) => void;
  readonly fail: (error: Error) => void;
}

const FIRST_PAUSE_MS = 250;
const PAUSE_MS_MAX = 15_000;
const feeds = new WeakMap<FleetSession, Feed>();

export async function pollStates(session: FleetSession, poll: StatePoll): Promise<void> {
  const { id, states: wanted, message = 0, signal } = poll;
  const pause = new Timeout(session.clock);
  let listening: Subscription | undefined;
  /** The instance has taken the message, so all further saves count. */
  let isTaken = message === 0;
  let isOver = false;
  const reached = new Promise<void>((resolve, fail) => {
    const read = (): Promise<void> | undefined =>
      poll.read?.().then((found) => {
        isTaken ||= found.isTaken;
        if (found.isReached) resolve();
      }, fail);
    const readRepeatedly = async (pauseMs: number): Promise<void> => {
      await read();
      if (!isOver) pause.set(pauseMs, () => void readRepeatedly(Math.min(2 * pauseMs, PAUSE_MS_MAX)));
    };
    const hear = (item: Item): void => {
      const { states, lastRead } = item as { states?: string[]; lastRead?: number };
      // An instance takes its messages in order.
      isTaken ||= (lastRead ?? 0) >= message;
      if (states === undefined || (!isTaken && lastRead === undefined)) void read();
      else if (isTaken && wanted.every((path) => isInState(states, path))) resolve();
    };
    // Subscribe first, so that no state falls between the read and the events.
    listening = feeds.getOrInsertComputed(session, () => new Feed(session)).listen(id, { hear, fail });
    void readRepeatedly(FIRST_PAUSE_MS);
  });
  try {
    await untilAborted(reached, signal);
  } finally {
    isOver = true;
    pause.clear();
    listening?.close();
  }
}

/** The subscriptions that all polls of one client share. They exist only while something waits. */
class Feed {
  readonly #session: FleetSession;
  readonly #byTask = new Map<string, Set<Listener>>();
  #subscriptions: Subscription[] = [];

  constructor(session: FleetSession) {
    this.#session = session;
    session.onClose((why) => {
      for (const listeners of this.#byTask.values()) for (const { fail } of listeners) fail(errorOf(why));
    });
  }

  listen(id: string, listener: Listener): Subscription {
    if (this.#byTask.size === 0)
      this.#subscriptions = ['task.saved', 'task.completed', 'task.failed', 'task.cancelled'].map((kind) =>
        this.#session.onItems(kind, (item) => {
          for (const { hear } of this.#byTask.get(String(item['id'])) ?? []) hear(item);
        }),
      );
    const listeners = this.#byTask.getOrInsertComputed(id, () => new Set()).add(listener);
    return {
      close: () => {
        listeners.delete(listener);
        if (listeners.size === 0) this.#byTask.delete(id);
        if (this.#byTask.size === 0) for (const each of this.#subscriptions.splice(0)) each.close();
      },
    };
  }
}
