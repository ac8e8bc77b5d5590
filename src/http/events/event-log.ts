/**
 * The latest events of the ledger. Each becomes text when somebody reads it for the first time, since most are never read.
 * Readers have a cursor into it and no buffer of their own: what is kept is bounded here, by count and by bytes, and
 * nowhere else.
 *
 * Whole entries are dropped, the oldest first: while anything is kept, everything after it is.
 */
import { valueBytes } from '../../domain/model/bytes.ts';
import type { Entry } from '../../domain/model/events.ts';
import type { Subscription } from '../../ports.ts';
import { PublicEvents, type Told } from '../../runtime/reads/public-events.ts';
import type { ReadReplica } from '../../runtime/reads/read-replica.ts';
import { committedJson } from './event-json.ts';

export interface LoggedEvent {
  readonly sequence: number;
  /** Place among the events of its entry. */
  readonly index: number;
  readonly kind: string;
  readonly type: string | null;
  readonly agent: string | null;
  /** The envelope, JSON. */
  readonly text: string;
}

/** Everything up to here is behind. `index` Infinity: the whole entry. */
export interface Position {
  readonly sequence: number;
  readonly index: number;
}

export interface EventLogOptions {
  readonly readReplica: Pick<ReadReplica, 'state' | 'startedBehind' | 'onEntry' | 'onGap'>;
  /** Default 50,000. */
  readonly eventsMax?: number;
  /** Most bytes of text that are kept. Default 32 MiB. */
  readonly bytesMax?: number;
}

const EVENTS_KEPT_MAX = 50_000;
const EVENT_BYTES_KEPT_MAX = 32 * 1024 * 1024;
/** What an event takes besides its item. */
const ENVELOPE_BYTES = 120;
/** Dropped slots before the list is copied. */
const SLACK_MAX = 4_096;

export class EventLog {
  readonly #readReplica: EventLogOptions['readReplica'];
  readonly #eventsMax: number;
  readonly #bytesMax: number;
  #publicEvents: PublicEvents;
  readonly #listeners = new Set<() => void>();
  readonly #subscriptions: readonly Subscription[];
  /** The first `#head` are dropped, and empty. */
  #events: (KeptEvent | undefined)[] = [];
  #head = 0;
  /** Ordinal of `#events[0]`. */
  #base = 0;
  #bytes = 0;
  /** The last event that is not kept. */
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
      readReplica.onEntry((entry, sequence) => {
        this.#add(entry, sequence);
      }),
      readReplica.onGap(() => {
        this.#restart();
      }),
    ];
  }

  /** Ordinal of the oldest event that is kept. Ordinals count up by one, and mean nothing to another process. */
  get first(): number {
    return this.#base + this.#head;
  }

  /** Ordinal of the next event. */
  get end(): number {
    return this.#base + this.#events.length;
  }

  /** About what the text of all that is kept takes. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Id of the oldest event that is kept, or of the first that can come. */
  get oldest(): string {
    const event = this.at(this.first);
    return event === undefined ? `${this.#dropped.sequence + 1}.0` : `${event.sequence}.${event.index}`;
  }

  at(ordinal: number): LoggedEvent | undefined {
    return ordinal < this.first ? undefined : this.#events[ordinal - this.#base];
  }

  /** Ordinal of the first event after a position; null: some of what is after it is not kept any more. */
  after(position: Position): number | null {
    if (compare(position, this.#dropped) < 0) return null;
    let [low, high] = [this.#head, this.#events.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      const event = this.#events[middle];
      if (event !== undefined && compare(event, position) <= 0) low = middle + 1;
      else high = middle;
    }
    return this.#base + low;
  }

  /** After each entry that added events. */
  onGrown(listen: () => void): Subscription {
    this.#listeners.add(listen);
    return { close: () => this.#listeners.delete(listen) };
  }

  close(): void {
    for (const subscription of this.#subscriptions) subscription.close();
    this.#listeners.clear();
  }

  /** Nothing that is kept is followed by what comes next. */
  #restart(): void {
    const { state } = this.#readReplica;
    // One ordinal is left out: who had read everything before the gap is behind it too.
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
    if (this.#isFarBehind(sequence)) {
      this.#dropped = { sequence, index: told.length - 1 };
      return;
    }
    told.forEach((each, index) => {
      const event = new KeptEvent(each, { sequence, index, term: entry.term, at: entry.at });
      this.#events.push(event);
      this.#bytes += event.bytes;
    });
    this.#trim();
    for (const listen of this.#listeners) listen();
  }

  /** It would be dropped again before anybody may read it: nearly every entry has an event. */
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

class KeptEvent implements LoggedEvent {
  readonly sequence: number;
  readonly index: number;
  readonly kind: string;
  readonly type: string | null;
  readonly agent: string | null;
  /** About what its text takes. */
  readonly bytes: number;
  /** A text, once somebody has read it. */
  #content: string | (() => string);

  constructor(told: Told, where: Parameters<typeof committedJson>[1]) {
    this.sequence = where.sequence;
    this.index = where.index;
    this.kind = told.kind;
    this.type = told.type;
    this.agent = told.agent;
    this.bytes = ENVELOPE_BYTES + valueBytes(told.item);
    this.#content = () => committedJson(told, where);
  }

  get text(): string {
    if (typeof this.#content !== 'string') this.#content = this.#content();
    return this.#content;
  }
}

/** Negative: `a` is before `b`. */
export function compare(a: Position, b: Position): number {
  if (a.sequence !== b.sequence) return a.sequence - b.sequence;
  return a.index === b.index ? 0 : a.index - b.index;
}
