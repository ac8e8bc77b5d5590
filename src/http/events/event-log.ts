/**
 * A buffer of the latest ledger events, bounded by count and by bytes. Readers hold only a cursor into it. Events are
 * serialised on first read, since most are never read.
 *
 * Whole entries are evicted, oldest first, so the retained events are always contiguous.
 */
import { bytesInMemory } from '../../domain/base/sizes.ts';
import { partitionPoint } from '../../lib/partition-point.ts';
import { valueBytes } from '../../domain/base/bytes.ts';
import type { Entry } from '../../domain/base/events.ts';
import type { Subscription } from '../../ports.ts';
import { PublicEvents, type PublicEvent, type ReadReplica } from '../../runtime/reads/index.ts';
import { committedJson } from './event-json.ts';
import type { FleetState } from '../../domain/base/state.ts';
import type { IndexValues } from '../../domain/base/task-index.ts';
import { TRANSITIONED } from '../../wire/views/event-kinds.ts';
import { renumberingRestore } from '../../domain/formats/renumbering.ts';

export interface LoggedEvent extends Filtered {
  readonly sequence: number;
  /** Position among the events of its entry, counted from `firstIndex`. */
  readonly index: number;
  /** The envelope, JSON. */
  readonly text: string;
}

/** The event fields that filters match on. */
export interface Filtered {
  readonly kind: string;
  readonly type: string | null;
  readonly agent: string | null;
  readonly name?: string | undefined;
  /** Only of a transition: its former and its new index. */
  readonly indexes?: readonly (IndexValues | null)[] | undefined;
}

/** A cursor: everything up to and including this event has been read. An `index` of Infinity covers the whole entry. */
export interface Position {
  readonly sequence: number;
  readonly index: number;
}

export interface EventLogOptions {
  readonly readReplica: Pick<ReadReplica, 'state' | 'startedBehind' | 'onEntry' | 'onGap'>;
  /** Default 50,000. */
  readonly eventsMax?: number;
  /** Limit on the size of the retained events as text. Default 32 MiB. */
  readonly bytesMax?: number;
}

const EVENTS_KEPT_MAX = 50_000;
const EVENT_BYTES_KEPT_MAX = 32 * 1024 * 1024;
/** Number of evicted elements tolerated before the array is compacted. */
const SLACK_MAX = 4_096;
/** No entry has this many events, and an id's index has at most nine digits. */
const INDEX_BLOCK = 1_000_000;
const INDEX_BLOCKS = 999;

export class EventLog {
  readonly #readReplica: EventLogOptions['readReplica'];
  readonly #eventsMax: number;
  readonly #bytesMax: number;
  #publicEvents: PublicEvents;
  readonly #listeners = new Set<() => void>();
  readonly #subscriptions: readonly Subscription[];
  /** The first `#head` elements have been evicted and are undefined. */
  #events: (KeptEvent | undefined)[] = [];
  #head = 0;
  /** Ordinal of `#events[0]`. */
  #base = 0;
  #bytes = 0;
  /** Position of the latest evicted event. */
  #dropped: Position;

  constructor({
    readReplica,
    eventsMax = EVENTS_KEPT_MAX,
    bytesMax = EVENT_BYTES_KEPT_MAX,
  }: EventLogOptions) {
    this.#readReplica = readReplica;
    this.#eventsMax = eventsMax;
    this.#bytesMax = bytesMax;
    this.#publicEvents = new PublicEvents(() => readReplica.state);
    const { sequence } = readReplica.state;
    this.#dropped = { sequence, index: sequence === 0 ? -1 : Infinity };
    this.#subscriptions = [
      readReplica.onEntry((entry, sequence) => this.#add(entry, sequence)),
      readReplica.onGap(() => this.#restart()),
    ];
  }

  /** Ordinal of the oldest retained event. Ordinals are consecutive, and local to this process. */
  get first(): number {
    return this.#base + this.#head;
  }

  /** Ordinal of the next event. */
  get end(): number {
    return this.#base + this.#events.length;
  }

  /** Approximate size of the retained events as text. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Id of the oldest retained event or, if there is none, of the next possible one. */
  get oldest(): string {
    const event = this.at(this.first);
    return event === undefined ? `${this.#dropped.sequence + 1}.0` : `${event.sequence}.${event.index}`;
  }

  at(ordinal: number): LoggedEvent | undefined {
    return ordinal < this.first ? undefined : this.#events[ordinal - this.#base];
  }

  /** Ordinal of the first event after a position, or null if some later event has been evicted. */
  after(position: Position): number | null {
    if (compare(position, this.#dropped) < 0) return null;
    const low = partitionPoint(this.#head, this.#events.length, (i) => {
      const event = this.#events[i];
      return event !== undefined && compare(event, position) <= 0;
    });
    return this.#base + low;
  }

  /** Whether the position is the id of an event that a recorded restore has discarded. `after` must have found it. */
  isDiscarded(position: Position): boolean {
    const { restores, sequence } = this.#readReplica.state;
    const isReused =
      position.sequence >= (restores[0]?.sequence ?? Infinity) && position.sequence <= sequence;
    if (!isReused || position.index === Infinity) return false;
    return compare(this.at((this.after(position) ?? 0) - 1) ?? this.#dropped, position) !== 0;
  }

  /** Calls `listen` after each entry that adds events, and after a gap. */
  onGrown(listen: () => void): Subscription {
    this.#listeners.add(listen);
    return { close: () => this.#listeners.delete(listen) };
  }

  close(): void {
    for (const subscription of this.#subscriptions) subscription.close();
    this.#listeners.clear();
  }

  /** Discards all events after a gap in the ledger, since they are no longer contiguous with what follows. */
  #restart(): void {
    const { state } = this.#readReplica;
    // Skip one ordinal, so that even a reader that was up to date detects the gap.
    this.#base += this.#events.length + 1;
    this.#events = [];
    this.#head = 0;
    this.#bytes = 0;
    this.#dropped = { sequence: state.sequence, index: Infinity };
    this.#publicEvents = new PublicEvents(() => this.#readReplica.state);
    for (const listen of this.#listeners) listen();
  }

  #add(entry: Entry, sequence: number): void {
    const told = this.#publicEvents.tell(entry);
    if (told.length === 0) return;
    const first = firstIndex(this.#readReplica.state);
    if (this.#isFarBehind(sequence)) {
      this.#dropped = { sequence, index: first + told.length - 1 };
      return;
    }
    told.forEach((each, i) => {
      const event = new KeptEvent(each, { sequence, index: first + i, term: entry.term, at: entry.at });
      this.#events.push(event);
      this.#bytes += event.bytes;
    });
    this.#trim();
    for (const listen of this.#listeners) listen();
  }

  /** Whether an entry's events would be evicted before the initial catch-up ends. Nearly every entry has at least one event. */
  #isFarBehind(sequence: number): boolean {
    const { startedBehind } = this.#readReplica;
    return startedBehind !== null && sequence + this.#eventsMax <= startedBehind;
  }

  #trim(): void {
    while (this.end - this.first > this.#eventsMax || this.#bytes > this.#bytesMax) {
      const oldest = this.#events[this.#head];
      if (oldest === undefined) break;
      while (this.#events[this.#head]?.sequence === oldest.sequence) this.#drop();
    }
    if (this.#head <= SLACK_MAX || this.#head < this.#events.length / 2) return;
    this.#events = this.#events.slice(this.#head);
    this.#base += this.#head;
    this.#head = 0;
  }

  #drop(): void {
    const event = this.#events[this.#head];
    if (event === undefined) return;
    const { sequence, index, bytes } = event;
    this.#bytes -= bytes;
    this.#dropped = { sequence, index };
    this.#events[this.#head] = undefined;
    this.#head += 1;
  }
}

/**
 * A restored ledger uses sequences a second time. Its events get indexes from another block, so that their ids differ from the discarded
 * ones. The block follows from the time of the restore, because a count of restores repeats when one backup is restored twice.
 */
function firstIndex(state: FleetState): number {
  const restore = renumberingRestore(state);
  return restore === undefined ? 0 : INDEX_BLOCK * (1 + (restore.at % INDEX_BLOCKS));
}

class KeptEvent implements LoggedEvent {
  readonly sequence: number;
  readonly index: number;
  readonly kind: string;
  readonly type: string | null;
  readonly agent: string | null;
  readonly name: string | undefined;
  readonly indexes: Filtered['indexes'];
  /** Approximate size as text. */
  readonly bytes: number;
  /** A serialiser, replaced by its result on first read. */
  #content: string | (() => string);

  constructor(told: PublicEvent, where: Parameters<typeof committedJson>[1]) {
    this.sequence = where.sequence;
    this.index = where.index;
    this.kind = told.kind;
    this.type = told.type;
    this.agent = told.agent;
    this.name = told.name;
    const { formerIndex, index } = told.item;
    this.indexes = told.kind === TRANSITIONED ? ([formerIndex, index] as Filtered['indexes']) : undefined;
    this.bytes = bytesInMemory.event + valueBytes(told.item);
    this.#content = () => committedJson(told, where);
  }

  get text(): string {
    if (typeof this.#content !== 'string') this.#content = this.#content();
    return this.#content;
  }
}

/** Negative if `a` is before `b`. */
export function compare(a: Position, b: Position): number {
  if (a.sequence !== b.sequence) return a.sequence - b.sequence;
  return a.index === b.index ? 0 : a.index - b.index;
}
