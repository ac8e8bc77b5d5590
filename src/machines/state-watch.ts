/**
 * Waits until an instance is in a state. It listens to the events of stored states and reads the instance once. Since events can be
 * lost, it also reads it again at growing intervals. A state counts only if it includes this client's latest message to the instance.
 */
import { errorText } from '../domain/base/error-text.ts';
import { ConclaveError, errorOf } from '../domain/base/errors.ts';
import { endStatuses, isOneOf } from '../domain/base/statuses.ts';
import { getOrMake } from '../lib/get-or-make.ts';
import type { Subscription, TimerHandle } from '../ports.ts';
import type { Item } from '../sdk/requests/event-subscription.ts';
import { readWorkflow } from '../sdk/fleet/named.ts';
import type { FleetSession } from '../sdk/fleet/session.ts';
import { isFinal } from '../sdk/requests/pending-results.ts';
import { plainAwait } from '../sdk/requests/awaiter.ts';
import type { WorkflowView } from '../wire/messages/send.ts';
import { MACHINE, statePaths, type StoredMachine } from './stored.ts';
import { limitWait, type WaitForOptions } from './wait-limit.ts';

export interface StateWait extends WaitForOptions {
  readonly type: string;
  readonly name: string;
  /** Dotted paths of the states that must all be active. With none, any stored state will do. */
  readonly paths: readonly string[];
  /** Whether an instance in these states may have ended. */
  readonly mayBeDone: (states: readonly string[]) => boolean;
  /** The task to which the caller has just sent an event. Its next stored state is on its way, which usually saves the read. */
  readonly sentTo?: string | undefined;
}

/** How long the state that follows a sent event may take before the instance is read, if the subscription is new and may miss it. */
const SENT_PAUSE_MS = 250;
const FIRST_PAUSE_MS = 1_000;
const PAUSE_MS_MAX = 15_000;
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

/** Null unless this client listens to stored states. While it stays the same, the client has missed none. */
export function listeningMark(session: FleetSession): number | null {
  return feeds.get(session)?.mark ?? null;
}

/** The subscriptions that all waits of one client share. They exist only while something waits. */
class Feed {
  readonly #session: FleetSession;
  /** By task id. Null is for those that have not found their task yet, and hear every event. */
  readonly #watches = new Map<string | null, Set<Watch>>();
  #subscriptions: Subscription[] = [];
  /** Grows with each event, and each time that it subscribes. */
  #changes = 0;
  /** An event has arrived since it subscribed, so the leader knows that it has a subscriber. */
  isHearing = false;

  constructor(session: FleetSession) {
    this.#session = session;
    session.onClose((why) => {
      for (const watch of [...this.#watches.values()].flatMap((each) => [...each])) watch.fail(errorOf(why));
    });
  }

  get mark(): number | null {
    return this.#watches.size === 0 ? null : this.#changes;
  }

  add(id: string | null, watch: Watch): void {
    if (this.#watches.size === 0) {
      this.#changes += 1;
      this.#subscriptions = ['task.saved', 'task.failed', 'task.cancelled'].map((kind) =>
        this.#session.onItems(kind, (item) => {
          this.#changes += 1;
          this.isHearing ||= kind === 'task.saved';
          for (const each of this.#watches.get(String(item['id'])) ?? []) each.hear(item);
          for (const each of this.#watches.get(null) ?? []) each.hear(item);
        }),
      );
    }
    getOrMake(this.#watches, id, () => new Set()).add(watch);
  }

  remove(id: string | null, watch: Watch): void {
    const watches = this.#watches.get(id);
    watches?.delete(watch);
    if (watches?.size === 0) this.#watches.delete(id);
    if (this.#watches.size > 0) return;
    this.isHearing = false;
    for (const each of this.#subscriptions.splice(0)) each.close();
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
  #limit: Subscription | null = null;
  /** Number of the message that a state must include, or 0. */
  #message = 0;
  /** The instance has taken that message, so all further events count. */
  #isTaken = false;
  #isOver = false;

  constructor(session: FleetSession, feed: Feed, wanted: StateWait, settlers: Settlers) {
    this.#session = session;
    this.#feed = feed;
    this.#wanted = wanted;
    this.#settlers = settlers;
  }

  start(): void {
    const { type, name, paths, timeoutMs = Infinity, sentTo } = this.#wanted;
    // A short wait must read at once, or it could expire although the instance is in the state.
    if (sentTo !== undefined && timeoutMs > 4 * SENT_PAUSE_MS) {
      const message = this.#session.sends.latestTo({ id: sentTo, type, name });
      if (message !== null) [this.#id, this.#message] = [sentTo, message];
    }
    // A busy client hears the state, however late. Its reads would only slow down a busy fleet further.
    const sentPauseMs = this.#feed.isHearing ? Math.min(FIRST_PAUSE_MS, timeoutMs / 4) : SENT_PAUSE_MS;
    // Subscribe first, so that no state falls between the read and the events.
    this.#feed.add(this.#id, this);
    const text = (timeout: string): string =>
      `${this.#title} did not reach ${paths.join(', ')} within ${timeout}`;
    this.#limit = limitWait(this.#session.clock, this.#wanted, text, (error) => this.fail(error));
    if (this.#id === null) void this.#read();
    else this.#readIn(sentPauseMs);
  }

  hear(item: Item): void {
    if (this.#id === null) {
      this.#early.push(item);
      return;
    }
    const { states, read = 0, lastRead } = item as { states?: string[]; read?: number; lastRead?: number };
    // An instance takes its messages in order.
    this.#isTaken ||= (lastRead ?? 0) >= this.#message;
    // A leader of release 0.3.0 does not say which messages were read.
    const isUnsure = !this.#isTaken && read > 0 && lastRead === undefined;
    if (states !== undefined && this.#isTaken && this.#matches(states)) this.#succeed();
    else if (states === undefined || isUnsure || this.#wanted.mayBeDone(states)) void this.#read();
  }

  fail(error: unknown): void {
    this.#stop();
    this.#settlers.reject(error);
  }

  get #title(): string {
    return `${this.#wanted.type} ${this.#wanted.name}`;
  }

  #succeed(): void {
    this.#stop();
    this.#settlers.resolve();
  }

  #stop(): void {
    this.#isOver = true;
    this.#feed.remove(this.#id, this);
    this.#limit?.close();
    if (this.#pause !== null) this.#session.clock.clearTimeout(this.#pause);
  }

  #matches(states: readonly string[]): boolean {
    return this.#wanted.paths.every((path) =>
      states.some((leaf) => leaf === path || leaf.startsWith(`${path}.`)),
    );
  }

  async #read(): Promise<void> {
    try {
      const first = this.#id === null ? await this.#find() : null;
      const isEnough = first !== null && (this.#message === 0 || first.totals.messages === 0);
      if (!this.#isOver) await this.#judge(isEnough ? first : await this.#readById());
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

  /** The view lists the awaited message if it is unread. */
  #readById(): Promise<WorkflowView> {
    const message = this.#message === 0 ? undefined : this.#message;
    return this.#session.caller.call('workflow', { id: this.#id ?? '', value: MACHINE, message }, background);
  }

  /** Finds the task that has the name, and the message to await. */
  async #find(): Promise<WorkflowView> {
    const { caller, sends } = this.#session;
    const { type, name, paths } = this.#wanted;
    const view = await caller.call('workflow', { type, name, value: MACHINE }, background);
    const { id } = view;
    const known = paths.length === 0 ? 0 : sends.latestTo({ id, type, name });
    this.#message = known ?? (view.totals.messages === 0 ? 0 : await this.#lastUnread(id));
    if (this.#isOver) return view;
    this.#feed.add(id, this);
    this.#feed.remove(null, this);
    this.#id = id;
    const early = this.#early.splice(0).filter((item) => item['id'] === id);
    for (const item of known === null ? [] : early) this.hear(item);
    // A message may have been taken since the first view.
    return known === null && view.totals.messages > 0 ? this.#readById() : view;
  }

  /** Any unread message may be this client's. Returns 0 if there is none. */
  async #lastUnread(id: string): Promise<number> {
    const { messages } = await readWorkflow(this.#session, { id }, { preview: 0 });
    return messages.findLast(({ kind }) => kind === 'sent')?.number ?? 0;
  }

  async #judge(view: WorkflowView): Promise<void> {
    if (this.#isOver) return;
    const { id, status, messages } = view;
    const stored = storedIn(view);
    const states = stored === undefined ? null : statePaths(stored.snapshot.value);
    const isIn = states !== null && this.#matches(states);
    // A final state was stored after every message, even one that it leaves unread.
    const isAfter = messages.length === 0 || status === 'completed';
    // The message has also left the mailbox if a cancelled instance has passed it on.
    const isDoubtful = status === 'cancelled' && this.#message > 0 && !this.#isTaken;
    if (isAfter && !isDoubtful) this.#isTaken = true;
    if (isIn && isAfter && !isDoubtful) this.#succeed();
    else if (isOneOf(endStatuses, status)) {
      const { outcomes } = await this.#session.caller.call('outcomes', { ids: [id] }, background);
      const { error, unread } = outcomes[0] ?? {};
      const where = states === null ? 'before its first state' : `in state ${states.join(', ')}`;
      const when = isIn ? ', before it took the latest event' : '';
      const why = error === undefined ? '' : `: ${errorText(error)}`;
      const text = `${this.#title} is ${status} ${where}${when}${why}`;
      if (isIn && isAfter && unread === undefined) this.#succeed();
      else this.fail(new ConclaveError('ALREADY_ENDED', text, { cause: error }));
    }
  }
}
