/**
 * Group commit for one term. Events are applied at once to the speculative state and collected into entries, with one append in
 * flight at a time (ledger rule 3 in docs/internals/design.md). A reply or effect waits until every event applied before it was
 * computed has been acknowledged.
 */
import { bytesInEntry } from '../../domain/base/sizes.ts';
import { apply, beginEntry } from '../../domain/fleet/apply.ts';
import { assert } from '../../lib/assert.ts';
import { isAllowedIn } from '../../domain/fleet/event-table.ts';
import type { Entry, LedgerEvent } from '../../domain/base/events.ts';
import { encodeEntry } from '../../wire/encoding/entry.ts';
import { AppendTimes } from '../ledger/append-times.ts';
import type { WriteOutcome } from '../ledger/appender.ts';
import type { LeaderOptions } from './options.ts';
import { Timeout } from '../messaging/timeout.ts';

interface OpenEntry {
  readonly at: number;
  readonly events: LedgerEvent[];
  inputBytes: number;
  /** The encryption key that stores after its last event. */
  keyId: string;
  readonly waiters: (() => void)[];
}

type Shared = 'clock' | 'replica' | 'appender' | 'charts' | 'settings' | 'author' | 'log' | 'ledgerNow';

export interface CommitterOptions extends Pick<LeaderOptions, Shared> {
  /** Called for each event, right after it is applied. */
  readonly onApplied: (event: LedgerEvent) => void;
  /** Called before an entry is sent: the last chance to add events to it. */
  readonly onSeal: () => void;
  /** Called when an entry is committed, before its waiters run. */
  readonly onCommitted: (entry: Entry, sequence: number) => void;
  readonly onOutcome: (outcome: Exclude<WriteOutcome, 'committed'>) => void;
}

/** Queue length at which `isFull` holds. */
const QUEUED_ENTRIES_MAX = 64;

export class Committer {
  /** Append latency in this term, excluding the term-start. */
  readonly appendTimes = new AppendTimes();
  readonly #options: CommitterOptions;
  /** The first entry is in flight if `#isInFlight`. The last is open, unless it is the one in flight. */
  readonly #queue: OpenEntry[] = [];
  #isInFlight = false;
  readonly #next: Timeout;
  readonly #later: Timeout;
  #isStopped = false;
  #isFinished = false;
  /** Input size given to `admit`, charged to the entry that receives the next event. */
  #admittedBytes = 0;
  /** Ledger sequence of the first entry in the queue. */
  #sequence: number;

  constructor(options: CommitterOptions) {
    this.#options = options;
    this.#next = new Timeout(options.clock);
    this.#later = new Timeout(options.clock.ledgerClock ?? options.clock);
    this.#sequence = options.replica.state.sequence + 1;
  }

  /** Number of events that still fit into the open entry. */
  get capacity(): number {
    const { inputBytes = 0, events = [] } = this.#openEntry() ?? {};
    const { entryBytesMax, entryEventsMax } = this.#options.settings;
    const eventsMax = Math.min(entryEventsMax, Math.floor((entryBytesMax - inputBytes) / bytesInEntry.event));
    return Math.max(0, eventsMax - events.length);
  }

  /** Too many entries are queued, so new requests should be refused. */
  get isFull(): boolean {
    return this.#queue.length >= QUEUED_ENTRIES_MAX;
  }

  /** Ledger time of the entry that will hold the next event. */
  get at(): number {
    return this.#openEntry()?.at ?? this.#options.ledgerNow();
  }

  emit(event: LedgerEvent): void {
    const { replica, charts, author, onApplied } = this.#options;
    assert(!this.#isFinished, 'nothing follows the last event of a term');
    assert(isAllowedIn(replica.state.format, event), 'an event needs a newer format than the fleet has');
    const entry = this.#openEntry() ?? this.#open();
    apply(replica.state, event, author, charts);
    entry.events.push(event);
    entry.keyId = replica.state.storingKey;
    entry.inputBytes += this.#admittedBytes;
    this.#admittedBytes = 0;
    onApplied(event);
  }

  /** Calls `run` when everything applied so far is committed. */
  afterCommit(run: () => void): void {
    const last = this.#queue.at(-1);
    if (last === undefined) run();
    else last.waiters.push(run);
  }

  /** Calls `run` once an append that starts after this call is acknowledged. Appends an empty entry if necessary. */
  afterFreshCommit(run: () => void): void {
    if (this.#isFinished) this.afterCommit(run);
    else (this.#openEntry() ?? this.#open()).waiters.push(run);
  }

  /** Makes the open entry the last of this term (ledger rule 10). */
  finish(): void {
    this.#isFinished = true;
  }

  /** Whether everything applied is committed. Always false after `stop`, since the state may be corrupt (I12). */
  get isSettled(): boolean {
    return this.#queue.length === 0 && !this.#isStopped;
  }

  /** Whether it is settled, and no send is scheduled that could add events. */
  get isAtRest(): boolean {
    return this.isSettled && !this.#next.isSet;
  }

  /** Call before a decision with its size and event count. Opens a new entry if it would not fit into the current one. */
  admit(bytes: number, events = 0): void {
    this.#admittedBytes = bytes;
    const entry = this.#openEntry();
    if (entry === undefined || entry.events.length === 0) return;
    const size = entry.inputBytes + (entry.events.length + events) * bytesInEntry.event + bytes;
    const { entryBytesMax, entryEventsMax } = this.#options.settings;
    if (size > entryBytesMax || entry.events.length >= entryEventsMax) this.#open();
  }

  /**
   * Schedules a send after the input that is already waiting, so that one append carries it all. Also call this when a placement
   * may have become possible without an event.
   */
  poke(): void {
    if (this.#next.isSet || this.#isInFlight) return;
    this.#next.set(0, () => this.#send());
  }

  /** Pokes at this ledger time, when a rate limit has capacity again. Replaces the earlier request; null withdraws it. */
  pokeAt(at: number | null): void {
    if (at === null || this.#isStopped) this.#later.clear();
    else this.#later.set(Math.max(1, at - this.#options.ledgerNow()), () => this.poke());
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  stop(): void {
    this.#isStopped = true;
    this.#later.clear();
    this.#queue.length = 0;
    this.#options.appender.abandon();
  }

  #openEntry(): OpenEntry | undefined {
    return this.#queue.length > (this.#isInFlight ? 1 : 0) ? this.#queue.at(-1) : undefined;
  }

  #open(): OpenEntry {
    assert(!this.#isFinished, 'nothing follows the last entry of a term');
    const { replica, author, ledgerNow } = this.#options;
    const at = Math.max(replica.state.at, ledgerNow());
    const entry: OpenEntry = { at, events: [], inputBytes: 0, waiters: [], keyId: replica.state.storingKey };
    this.#queue.push(entry);
    beginEntry(replica.state, { sequence: this.#sequence + this.#queue.length - 1, term: author.term, at });
    this.poke();
    return entry;
  }

  #send(): void {
    if (this.#isInFlight || this.#isStopped) return;
    this.#options.onSeal();
    const next = this.#queue[0];
    if (next === undefined) return;
    this.#isInFlight = true;
    const { author, clock, replica, appender } = this.#options;
    const entry: Entry = {
      v: 1,
      genesis: author.genesis,
      term: author.term,
      leader: author.id,
      incarnation: author.incarnation,
      at: next.at,
      previous: replica.lastHash,
      events: next.events,
    };
    const data = encodeEntry(entry);
    const sentAt = clock.now();
    appender.write(
      data,
      this.#sequence,
      (outcome) => {
        if (this.#isStopped) return;
        if (outcome === 'committed') {
          this.appendTimes.add(clock.now() - sentAt);
          this.#committed(next, entry, data);
        } else this.#options.onOutcome(outcome);
      },
      next.keyId,
    );
  }

  #committed(done: OpenEntry, entry: Entry, data: Uint8Array): void {
    const { replica, onCommitted } = this.#options;
    const sequence = this.#sequence;
    this.#isInFlight = false;
    this.#queue.shift();
    this.#sequence += 1;
    replica.advance(data, sequence);
    this.#send();
    this.#safely(() => onCommitted(entry, sequence));
    for (const run of done.waiters) {
      if (this.#isStopped) return;
      this.#safely(run);
    }
  }

  /** A failing waiter must not prevent the others from running. */
  #safely(run: () => void): void {
    try {
      run();
    } catch (error) {
      const { log, author } = this.#options;
      log.error({ err: error, term: author.term }, 'a reply or an effect failed');
    }
  }
}
