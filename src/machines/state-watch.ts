/**
 * Waits until an instance is in a state. It listens to the events of stored states and reads the instance once. Since events can be
 * lost, it also reads it again at growing intervals.
 */
import { errorText } from '../domain/base/error-text.ts';
import { ConclaveError, errorOf } from '../domain/base/errors.ts';
import { endStatuses, isOneOf } from '../domain/base/statuses.ts';
import { fullDuration } from '../lib/duration.ts';
import { getOrMake } from '../lib/get-or-make.ts';
import type { Clock, Subscription, TimerHandle } from '../ports.ts';
import type { Item } from '../sdk/requests/event-subscription.ts';
import type { FleetSession } from '../sdk/fleet/session.ts';
import { isFinal } from '../sdk/requests/pending-results.ts';
import { plainAwait } from '../sdk/requests/awaiter.ts';
import type { WorkflowView } from '../wire/messages/send.ts';
import { MACHINE, statePaths, type StoredMachine } from './stored.ts';

export interface StateWait {
  readonly type: string;
  readonly name: string;
  /** Dotted paths of the states that must all be active. With none, any stored state will do. */
  readonly paths: readonly string[];
  /** Whether an instance in these states may have ended. */
  readonly mayBeDone: (states: readonly string[]) => boolean;
  /** The task to which the caller has just sent an event. Its next stored state is on its way, which usually saves the read. */
  readonly sentTo?: string | undefined;
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** How long the state that follows a sent event may take before the instance is read. */
const SENT_PAUSE_MS = 250;
const FIRST_PAUSE_MS = 1_000;
const PAUSE_MS_MAX = 15_000;
/** A longer timer would fire early. */
const TIMER_MS_MAX = 2 ** 31 - 1;
/** Reads that nobody awaits directly. */
const background = { timeoutMs: 120_000, wait: plainAwait };

export function storedIn({ saved }: Pick<WorkflowView, 'saved'>): StoredMachine | undefined {
  return saved.find(({ name }) => name === MACHINE)?.value as StoredMachine | undefined;
}

const feeds = new WeakMap<FleetSession, Feed>();

export function untilInState(session: FleetSession, wanted: StateWait): Promise<void> {
  session.checkOpen();
  wanted.signal?.throwIfAborted();
  const feed = getOrMake(feeds, session, () => new Feed(session));
  return session.wait(
    new Promise((resolve, reject) => new Watch(session, feed, wanted, { resolve, reject }).start()),
  );
}

/** The subscriptions that all waits of one client share. They exist only while something waits. */
class Feed {
  readonly #session: FleetSession;
  /** By task id. Null is for those that have not found their task yet, and hear every event. */
  readonly #watches = new Map<string | null, Set<Watch>>();
  #subscriptions: Subscription[] = [];

  constructor(session: FleetSession) {
    this.#session = session;
    session.onClose((why) => {
      for (const watch of [...this.#watches.values()].flatMap((each) => [...each])) watch.fail(errorOf(why));
    });
  }

  add(id: string | null, watch: Watch): void {
    if (this.#watches.size === 0)
      this.#subscriptions = ['task.saved', 'task.failed', 'task.cancelled'].map((kind) =>
        this.#session.onItems(kind, (item) => {
          for (const each of this.#watches.get(String(item['id'])) ?? []) each.hear(item);
          for (const each of this.#watches.get(null) ?? []) each.hear(item);
        }),
      );
    getOrMake(this.#watches, id, () => new Set()).add(watch);
  }

  remove(id: string | null, watch: Watch): void {
    const watches = this.#watches.get(id);
    watches?.delete(watch);
    if (watches?.size === 0) this.#watches.delete(id);
    if (this.#watches.size === 0) for (const each of this.#subscriptions.splice(0)) each.close();
  }
}

interface Settlers {
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

class Watch {
  readonly #session: FleetSession;
  readonly #feed: Feed;
  readonly #wanted: StateWait;
  readonly #settlers: Settlers;
  #id: string | null = null;
  /** Events of any task that arrived during the first read. */
  #early: Item[] = [];
  #pauseMs = FIRST_PAUSE_MS;
  #pause: TimerHandle | null = null;
  #deadline: TimerHandle | null = null;
  #isOver = false;

  constructor(session: FleetSession, feed: Feed, wanted: StateWait, settlers: Settlers) {
    this.#session = session;
    this.#feed = feed;
    this.#wanted = wanted;
    this.#settlers = settlers;
  }

  start(): void {
    const { timeoutMs, signal, sentTo } = this.#wanted;
    // A short wait must read at once, or it could expire although the instance is in the state.
    if (sentTo !== undefined && (timeoutMs ?? Infinity) > 4 * SENT_PAUSE_MS) this.#id = sentTo;
    // Subscribe first, so that no state falls between the read and the events.
    this.#feed.add(this.#id, this);
    signal?.addEventListener('abort', this.#onAbort);
    if (timeoutMs !== undefined && timeoutMs !== Infinity) this.#expireIn(timeoutMs);
    if (this.#id === null) void this.#read();
    else this.#readIn(SENT_PAUSE_MS);
  }

  hear(item: Item): void {
    const states = item['states'] as readonly string[] | undefined;
    if (this.#id === null) this.#early.push(item);
    else if (states !== undefined && this.#matches(states)) this.#succeed();
    else if (states === undefined || this.#wanted.mayBeDone(states)) void this.#read();
  }

  fail(error: unknown): void {
    this.#stop();
    this.#settlers.reject(error);
  }

  readonly #onAbort = (): void => this.fail(this.#wanted.signal?.reason);

  /** A simulation that skips idle time advances only this one. */
  get #deadlineClock(): Pick<Clock, 'setTimeout' | 'clearTimeout'> {
    const { clock } = this.#session;
    return clock.ledgerClock ?? clock;
  }

  get #title(): string {
    return `${this.#wanted.type} ${this.#wanted.name}`;
  }

  #expireIn(ms: number): void {
    const { timeoutMs = ms, paths } = this.#wanted;
    const expire = (): void => {
      if (ms > TIMER_MS_MAX) this.#expireIn(ms - TIMER_MS_MAX);
      else
        this.fail(
          new ConclaveError(
            'TIMEOUT',
            `${this.#title} did not reach ${paths.join(', ')} within ${fullDuration(timeoutMs)}`,
          ),
        );
    };
    this.#deadline = this.#deadlineClock.setTimeout(expire, Math.min(ms, TIMER_MS_MAX));
  }

  #succeed(): void {
    this.#stop();
    this.#settlers.resolve();
  }

  #stop(): void {
    this.#isOver = true;
    this.#feed.remove(this.#id, this);
    this.#wanted.signal?.removeEventListener('abort', this.#onAbort);
    if (this.#pause !== null) this.#session.clock.clearTimeout(this.#pause);
    if (this.#deadline !== null) this.#deadlineClock.clearTimeout(this.#deadline);
  }

  #matches(states: readonly string[]): boolean {
    return this.#wanted.paths.every((path) =>
      states.some((leaf) => leaf === path || leaf.startsWith(`${path}.`)),
    );
  }

  async #read(): Promise<void> {
    const { caller } = this.#session;
    const { type, name } = this.#wanted;
    try {
      const address = this.#id === null ? { type, name } : { id: this.#id };
      await this.#judge(await caller.call('workflow', { ...address, value: MACHINE }, background));
    } catch (error) {
      if (isFinal(error)) this.fail(error);
    }
    if (this.#isOver || this.#pause !== null) return;
    this.#readIn(this.#pauseMs);
    this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MS_MAX);
  }

  #readIn(ms: number): void {
    this.#pause = this.#session.clock.setTimeout(() => {
      this.#pause = null;
      void this.#read();
    }, ms);
  }

  async #judge(view: WorkflowView): Promise<void> {
    if (this.#isOver) return;
    const { id, status } = view;
    if (this.#id === null) {
      this.#feed.add(id, this);
      this.#feed.remove(null, this);
      this.#id = id;
      for (const item of this.#early.splice(0)) if (item['id'] === id) this.hear(item);
    }
    const stored = storedIn(view);
    const states = stored === undefined ? null : statePaths(stored.snapshot.value);
    if (states !== null && this.#matches(states)) this.#succeed();
    else if (isOneOf(endStatuses, status)) {
      const { outcomes } = await this.#session.caller.call('outcomes', { ids: [id] }, background);
      const error = outcomes[0]?.error;
      const where = states === null ? 'before its first state' : `in state ${states.join(', ')}`;
      const why = error === undefined ? '' : `: ${errorText(error)}`;
      this.fail(
        new ConclaveError('ALREADY_ENDED', `${this.#title} is ${status} ${where}${why}`, { cause: error }),
      );
    }
  }
}
