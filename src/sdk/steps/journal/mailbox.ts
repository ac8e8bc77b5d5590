/** The unread messages that an attempt knows of: those of its assignment, and those that it has fetched since. */
import { getOrMake } from '../../../lib/get-or-make.ts';
import type { Listener, WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { inTimeOrder } from '../../../runtime/agent/workflows/time-order.ts';
import type { MailboxMessage } from '../../../wire/messages/workflows.ts';

export type MessageOf<Kind extends MailboxMessage['kind']> = Extract<MailboxMessage, { readonly kind: Kind }>;
type ReceivedMessage = MessageOf<'sent'>;

export class Mailbox implements Listener {
  /** Ledger time up to which it has every message. */
  completeUntil = 0;
  /** Ledger time up to which it has what the task's sources deliver. */
  deliveredUntil = Infinity;
  /** Grows with each message that it gains. */
  revision = 0;
  /** Number of the latest message, once the attempt has fetched any. */
  shown: number | undefined;
  /** The leader will tell of the next message. */
  isWatched = false;
  /** The leader has told of a message since the latest fetch began. */
  hasNews = false;
  /** Keys of the open children and votes. */
  readonly open = new Set<string>();
  /** By key. */
  readonly children = new Map<string, MessageOf<'child'>>();
  readonly votes = new Map<string, MessageOf<'vote'>>();
  readonly starts = new Map<string, MessageOf<'started'>>();
  readonly #attempt: WorkflowAttempt;
  /** Sets, which keep the order and remove in constant time. */
  readonly #sent = new Set<ReceivedMessage>();
  readonly #sentByType = new Map<string | null, Set<ReceivedMessage>>();
  /** The place of each, if that is not the order of their numbers. */
  #places: Map<ReceivedMessage, number> | null = null;
  readonly #onNews: () => void;
  #fetching: Promise<void> | null = null;

  constructor(attempt: WorkflowAttempt, onNews: () => void) {
    this.#onNews = onNews;
    this.#attempt = attempt;
    this.#load();
  }

  /** Call in the next attempt of a parked handler. Its open waits refer to the collections, which therefore change in place. */
  reload(): void {
    for (const each of [this.open, this.children, this.votes, this.starts, this.#sent, this.#sentByType])
      each.clear();
    this.shown = undefined;
    this.isWatched = this.hasNews = false;
    this.#load();
  }

  get isFetching(): boolean {
    return this.#fetching !== null;
  }

  /** Fetches the messages that were stored since. A fetch that is under way is shared. `heldAt`: see `OpenWaits`. */
  fetch(heldAt?: number): Promise<void> {
    return (this.#fetching ??= this.#fetch(heldAt));
  }

  onMessage(): void {
    this.hasNews = true;
    this.#onNews();
  }

  oldest(types: 'any' | readonly string[]): ReceivedMessage | undefined {
    if (types === 'any') return this.#sent.values().next().value;
    let oldest: ReceivedMessage | undefined;
    const placeOf = (sent: ReceivedMessage): number => this.#places?.get(sent) ?? sent.number;
    for (const type of types) {
      const first = this.#sentByType.get(type)?.values().next().value;
      if (first !== undefined && (oldest === undefined || placeOf(first) < placeOf(oldest))) oldest = first;
    }
    return oldest;
  }

  take(sent: ReceivedMessage): void {
    this.#sent.delete(sent);
    this.#sentByType.get(sent.type)?.delete(sent);
  }

  /**
   * Call when a commit has replaced or cancelled a reminder. If that was this task's own and had become due, the leader has taken it out of
   * the mailbox. Only the leader knows which task an address means, so this asks what is still unread.
   */
  async dropReminder(name: string): Promise<void> {
    await this.#fetching;
    const due = [...this.#sent].filter(({ reminder }) => reminder === name);
    if (due[0] === undefined) return;
    const { messages } = await this.#attempt.fetchMessages(due[0].number - 1);
    const unread = new Set(messages.map(({ number }) => number));
    for (const each of due) if (!unread.has(each.number)) this.take(each);
  }

  async #fetch(heldAt: number | undefined): Promise<void> {
    const attempt = this.#attempt;
    const askedAt = Math.max(attempt.now(), attempt.cancellation?.at ?? 0);
    attempt.listen(this);
    this.hasNews = false;
    const later = await attempt.fetchMessages(this.shown ?? attempt.shown, heldAt);
    const { messages, at, isWatched, deliveredUntil = Infinity } = later;
    this.isWatched = isWatched;
    this.deliveredUntil = deliveredUntil;
    this.#addAll(messages);
    this.shown = messages.at(-1)?.number ?? this.shown;
    this.completeUntil = Math.max(this.completeUntil, at, askedAt);
    this.#fetching = null;
  }

  #load(): void {
    const { at, open, messages, deliveredUntil = Infinity } = this.#attempt;
    this.completeUntil = at;
    this.deliveredUntil = deliveredUntil;
    this.#places = null;
    for (const key of open) this.open.add(key);
    this.#addAll(messages);
  }

  #addAll(messages: readonly MailboxMessage[]): void {
    for (const message of messages) this.#add(message);
    if (!messages.some((each) => each.kind === 'sent' && each.routed !== undefined)) return;
    const sent = [...this.#sent];
    const sorted = inTimeOrder(sent);
    if (sorted === sent) return;
    // A later message has a higher number than any of these places.
    this.#places = new Map(sorted.map((each, place) => [each, place]));
    for (const each of sorted) this.take(each);
    for (const each of sorted) this.#add(each);
  }

  #add(message: MailboxMessage): void {
    this.revision += 1;
    if (message.kind === 'sent') {
      this.#sent.add(message);
      getOrMake(this.#sentByType, message.type, () => new Set<ReceivedMessage>()).add(message);
    } else if (message.kind === 'started') this.starts.set(message.key, message);
    else {
      this.open.delete(message.key);
      if (message.kind === 'child') this.children.set(message.key, message);
      else this.votes.set(message.key, message);
    }
  }
}
