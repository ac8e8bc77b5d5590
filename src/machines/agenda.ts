/**
 * Chooses what an instance takes next, so that it sees its messages and timers in the order in which a live actor would.
 *
 * That is the order of their ledger times, unless an actor has started late. Suppose that an order is placed at 0 s and paid at 4 s,
 * and that no agent comes until 60 s. The order starts a promise, which now has a lag of 60 s. If the promise ends at 61 s, a live
 * actor would have seen that end at 1 s, so the end overtakes the payment. Only at 64 s is it certain that nothing from the promise
 * comes before the payment, so the payment waits until then at most. Whatever the promise's end starts inherits its deadline.
 *
 * A wait has a limit, since the promise may never end. It is longer if the current state would ignore the payment: see `catch-up.ts`.
 */
import { ACTOR_MESSAGE, ACTOR_WAIT_MS, LATE_ACTOR_MS } from '../domain/base/actor-tasks.ts';
import { given } from '../domain/base/fields.ts';
import { inTimeOrder } from '../runtime/agent/workflows/time-order.ts';
import type { DelayedActor, MailboxMessage } from '../wire/messages/workflows.ts';
import { longWaitUntil } from './catch-up.ts';
import type { ActorMessage } from './effects.ts';
import type { Lateness, StoredActor, StoredMachine, StoredTimer } from './stored.ts';
import { earliest, nameOfTimer } from './timers.ts';
import type { StepTime } from './tree-model.ts';

/** An actor's task cannot start and answer in less, so waiting for a shorter gap would only cost an attempt. */
const GAP_MS_MIN = 10;
/** The shortest pause before an instance looks again whether its actor has been given an agent. */
const PENDING_PAUSE_MS = 250;

type Subject = { readonly timer: StoredTimer } | { readonly message: MailboxMessage };

export interface AgendaWait {
  readonly wakeAt: number | undefined;
  /** That time has passed, and its timer waits for a source. */
  readonly isHeld?: true;
}

export type NextInput =
  /** `overtaken`: a late actor for which this event has not waited long enough to be sure of their order. */
  | (Subject & { readonly time: StepTime; readonly overtaken?: StoredActor })
  /** Nothing can be taken before this time, or before a new message. */
  | AgendaWait;

interface Item {
  readonly subject: Subject;
  /** Ledger time. */
  readonly at: number;
  readonly late: AwaitedLateness | undefined;
}

/** A lateness as the oldest message or timer waits for it. */
interface AwaitedLateness extends Lateness {
  /** Only in a long wait: what `until` is for other events. Whatever follows inherits this one. */
  readonly shortUntil?: number;
}

type Wait = <Late extends Lateness>(late: Late) => Late & AwaitedLateness;

const shortWait: Wait = (late) => late;

interface LateActor extends AwaitedLateness {
  readonly until: number;
  readonly isPending: boolean;
}

export interface AgendaOptions {
  readonly messages: readonly MailboxMessage[];
  /** Every message up to this ledger time is known. */
  readonly knownUntil: number;
  /** The instance's sources have delivered what was published before this ledger time. */
  readonly deliveredUntil?: number | undefined;
  readonly delayedActors: readonly DelayedActor[];
  /** If false, everything is taken in the order of ledger times. */
  readonly waitsForActors: boolean;
  /** An event that was stored before the instance started has the time of the start. */
  readonly startedAt: number;
  /** Whether an active state has a transition for events of this type. */
  readonly canTake: (stored: StoredMachine, type: string) => boolean;
}

export class Agenda {
  readonly #options: AgendaOptions;
  readonly #unread: Set<MailboxMessage>;
  readonly #events: readonly MailboxMessage[];
  readonly #delayed: ReadonlyMap<string, DelayedActor>;

  constructor(options: AgendaOptions) {
    this.#options = options;
    const messages = inTimeOrder(options.messages);
    this.#unread = new Set(messages);
    this.#events = eventsIn(messages);
    this.#delayed = new Map(options.delayedActors.map((each) => [each.key, each]));
  }

  get firstUnread(): MailboxMessage | undefined {
    const [first] = this.#unread;
    return first;
  }

  /** The field of that name in the stored state. */
  get startedAt(): number | undefined {
    const { startedAt } = this.#options;
    return (this.firstUnread?.at ?? Infinity) < startedAt ? startedAt : undefined;
  }

  remove(message: MailboxMessage): void {
    this.#unread.delete(message);
  }

  /** The time of a step that nothing late has caused. */
  timeAt(ledgerTime: number): StepTime {
    const { startedAt, waitsForActors } = this.#options;
    const at = Math.max(ledgerTime, startedAt);
    return { at, liveAt: at, fired: [], lastEventAt: this.#events.at(-1)?.at ?? 0, waitsForActors };
  }

  next(stored: StoredMachine): NextInput {
    const { knownUntil, waitsForActors, deliveredUntil = Infinity } = this.#options;
    const [message, timer] = [this.firstUnread, earliest(stored.timers)];
    // A timer after `knownUntil` must wait, since an earlier message may have been stored since then.
    const isDue = timer !== undefined && timer.at <= (message?.at ?? knownUntil);
    const subject = isDue ? { timer } : message && { message };
    if (subject === undefined) return { wakeAt: timer?.at };
    const wait = this.#waitOf(subject, stored);
    const actors = waitsForActors ? this.#lateActors(stored, subject, wait) : new Map<string, LateActor>();
    const oldest = itemOf(subject, actors);
    let first = oldest;
    if (waitsForActors)
      for (const rival of this.#rivalsOf(oldest, stored, actors, wait))
        if (liveTimeOf(rival) < liveTimeOf(first)) first = rival;
    let wakeAt = first === oldest ? 0 : first.at;
    for (const actor of actors.values()) wakeAt = Math.max(wakeAt, this.#endOfWait(first, actor));
    if (wakeAt > knownUntil) return { wakeAt };
    if (first.at > deliveredUntil && isTimeout(first.subject)) return { wakeAt: first.at, isHeld: true };
    const overtaken = actors.size === 0 ? undefined : this.#overtakenBy(first, stored, actors);
    return { time: this.#timeOf(first, oldest), ...first.subject, ...(overtaken && { overtaken }) };
  }

  #waitOf(oldest: Subject, stored: StoredMachine): Wait {
    if ('timer' in oldest || senderOf(oldest.message) !== undefined) return shortWait;
    const canTake = (event: MailboxMessage): boolean =>
      event.kind === 'sent' && this.#options.canTake(stored, event.type ?? '');
    return (late) =>
      late.until === undefined || canTake(oldest.message)
        ? late
        : { ...late, shortUntil: late.until, until: longWaitUntil(late.until, this.#events, canTake) };
  }

  /** An event that was stored after the actor began is left out: its sender has seen that actor run. */
  #overtakenBy(
    item: Item,
    stored: StoredMachine,
    actors: ReadonlyMap<string, LateActor>,
  ): StoredActor | undefined {
    if ('timer' in item.subject || senderOf(item.subject.message) !== undefined) return undefined;
    return stored.actors.find(({ key }) => {
      const actor = actors.get(key);
      if (actor === undefined || item.at > actor.at + actor.lagMs) return false;
      return this.#endOfWait(item, { ...actor, until: Infinity }) > this.#options.knownUntil;
    });
  }

  /** By key, the running actors whose messages may overtake the oldest message or timer. */
  #lateActors({ actors, timers }: StoredMachine, oldest: Subject, wait: Wait): Map<string, LateActor> {
    const { at } = 'timer' in oldest ? oldest.timer : oldest.message;
    // A deadline that was itself set late leaves a promise or task its whole time, as long as that holds up no event.
    const isOnlyDeadline =
      'timer' in oldest &&
      oldest.timer.late?.lagMs === 0 &&
      !this.#events.some((each) => this.#unread.has(each));
    const found = new Map<string, LateActor>();
    for (const { key, late, end, kind } of actors) {
      const delayed = end === undefined ? this.#withDelay(late, this.#delayed.get(key), at) : undefined;
      if (delayed === undefined) continue;
      // A listener normally runs for as long as its state lasts, so every ignored event would wait the whole time.
      const actor: LateActor = kind === 'listener' ? delayed : wait(delayed);
      let until =
        isOnlyDeadline && kind !== 'listener' ? Math.max(actor.until, at + actor.lagMs) : actor.until;
      if (until < at) continue;
      // An actor must not overtake its own timeout.
      for (const timer of timers)
        if (
          timer.late?.at === actor.at &&
          timer.late.lagMs > 0 &&
          timer.at > at &&
          !mayOvertake(timer, at, wait)
        )
          until = Math.min(until, timer.at);
      // A separate task may have sent any event that was stored since it began, and its end must come after those.
      const mayBeItsOwn =
        kind === undefined ? this.#events.find((each) => each.at > actor.at + actor.lagMs) : undefined;
      found.set(key, { ...actor, until: Math.min(until, (mayBeItsOwn?.at ?? Infinity) - 1) });
    }
    return found;
  }

  /** Adds the time that the actor's task has waited for an agent, or has lost with one, to the lag with which it was submitted. */
  #withDelay(
    late: Lateness | undefined,
    delayed: DelayedActor | undefined,
    oldestAt: number,
  ): LateActor | undefined {
    if (delayed === undefined) return late && { until: 0, ...late, isPending: false };
    const { knownUntil } = this.#options;
    const { submittedAt, since, isPending } = delayed;
    // If the instance itself got an agent at once, it is not an outage that holds its actor back.
    if (isPending && late === undefined && knownUntil - oldestAt < LATE_ACTOR_MS) return undefined;
    const { at = submittedAt, until = submittedAt + ACTOR_WAIT_MS } = late ?? {};
    const lagMs = (isPending ? knownUntil : since) - at;
    return { ...late, at, lagMs, until: until + since - submittedAt, isPending };
  }

  *#rivalsOf(
    oldest: Item,
    stored: StoredMachine,
    actors: ReadonlyMap<string, LateActor>,
    wait: Wait,
  ): Iterable<Item> {
    for (const timer of stored.timers) {
      const { at, late } = timer;
      if (late === undefined || oldest.at > late.at + late.lagMs) continue;
      if (hasOutlivedActors(timer, stored))
        yield { subject: { timer }, at: at - late.lagMs, late: { ...wait(late), lagMs: 0 } };
      else if (mayOvertake(timer, oldest.at, wait)) yield { subject: { timer }, at, late: wait(late) };
    }
    if (actors.size > 0) for (const message of this.#unread) yield itemOf({ message }, actors);
  }

  /** The ledger time from which no further message of this actor would come before the item. */
  #endOfWait(item: Item, actor: LateActor): number {
    const gapMs = liveTimeOf(item) - actor.at;
    if (gapMs < GAP_MS_MIN || item.late === actor) return 0;
    return Math.min(
      actor.at + actor.lagMs + Math.max(gapMs, actor.isPending ? PENDING_PAUSE_MS : 0),
      actor.until,
    );
  }

  /**
   * The message of a late actor takes its earlier time only if it overtakes something. Otherwise the delays that it sets, such as a
   * backoff or the time to answer an email that the actor has just sent, get their full length.
   */
  #timeOf(item: Item, oldest: Item): StepTime {
    const { subject, late } = item;
    const isWaitedFor = late !== undefined && (late.lagMs === 0 || item.at <= (late.until ?? 0));
    const { until, shortUntil, fired = [] } = isWaitedFor ? late : {};
    const inherited =
      shortUntil === undefined
        ? { until }
        : { until: Math.min(shortUntil, until ?? shortUntil), isInLongWait: true as const };
    const liveAt = isWaitedFor ? liveTimeOf(item) : item.at;
    const time = this.timeAt((oldest.late?.lagMs ?? 0) === 0 ? liveAt : item.at);
    return Object.assign(time, isWaitedFor && given({ liveAt, ...inherited }), {
      fired: 'timer' in subject ? [...new Set([...fired, nameOfTimer(subject.timer)])] : fired,
    });
  }
}

/** The events from outside. */
export function eventsIn(messages: readonly MailboxMessage[]): MailboxMessage[] {
  return messages.filter((message) => senderOf(message) === undefined);
}

/** A message that was published in time must beat a delay, and a reminder too. */
function isTimeout(subject: Subject): boolean {
  return 'timer' in subject || (subject.message.kind === 'sent' && subject.message.dueAt !== undefined);
}

/** Key of the actor that the message is from, or undefined for an event from outside. */
function senderOf(message: MailboxMessage): string | undefined {
  if (message.kind !== 'sent') return message.key;
  return message.type === ACTOR_MESSAGE ? (message.data as ActorMessage).from : undefined;
}

function itemOf(subject: Subject, actors: ReadonlyMap<string, LateActor>): Item {
  if ('timer' in subject) return { subject, at: subject.timer.at, late: subject.timer.late };
  const { at } = subject.message;
  const actor = actors.get(senderOf(subject.message) ?? '');
  return { subject, at, late: at <= (actor?.until ?? 0) ? actor : undefined };
}

/** When a live actor would have got it. */
function liveTimeOf({ at, late }: Item): number {
  return late === undefined ? at : Math.max(late.at, at - late.lagMs);
}

/** A late timer overtakes only what was stored before it was set. A later event may be the very answer that it gives time for. */
function mayOvertake({ at, late }: StoredTimer, otherAt: number, wait: Wait): boolean {
  return late !== undefined && otherAt <= late.at + late.lagMs && at <= (wait(late).until ?? 0);
}

/** Whether a constant delay counts from the agent's clock only for the sake of actors that have all ended since. */
function hasOutlivedActors(timer: StoredTimer, { actors }: StoredMachine): boolean {
  const { until, fired = [] } = timer.late ?? {};
  if (until === undefined || fired.includes(nameOfTimer(timer))) return false;
  return actors.every(({ end, kind }) => end !== undefined || kind === 'machine' || kind === 'logic');
}
