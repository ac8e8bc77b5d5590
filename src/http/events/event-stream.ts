/**
 * Sends events to one subscriber from a cursor into the event log, with no buffer of its own. Sending pauses while the socket
 * is full. A subscriber that stays behind is sent a position to resume from, and disconnected.
 */
import type { Clock } from '../../ports.ts';
import { Timeout } from '../../runtime/reads/index.ts';
import type { AsOf } from '../../wire/views/views.ts';
import { compare, type EventLog, type Filtered, type LoggedEvent, type Position } from './event-log.ts';
import type { EventQuery } from './event-query.ts';
import { closeCodes, Peer, type Socket } from '../sockets/sockets.ts';

export interface StreamLimits {
  /** Sending pauses while the socket's buffer exceeds this size. */
  readonly bufferedBytesMax: number;
  /** A socket that does not drain within this time is closed. */
  readonly slowReaderMs: number;
}

export interface StreamOptions {
  readonly socket: Socket;
  readonly log: EventLog;
  readonly query: EventQuery;
  readonly clock: Clock;
  readonly limits: StreamLimits;
  readonly asOf: () => AsOf;
  readonly onSent: () => void;
  readonly onSlow: () => void;
}

/** Limit on the events examined per event loop turn. */
const TURN_EVENTS_MAX = 1_000;

export class EventStream {
  readonly #options: StreamOptions;
  /** Everything up to here was sent, or did not match. */
  #position: Position = { sequence: 0, index: Infinity };
  /** Ordinal of the next event in the log. */
  #next = 0;
  #state: 'opening' | 'reading' | 'resting' | 'blocked' | 'over' = 'opening';
  readonly #timer: Timeout;
  readonly #peer: Peer;

  constructor(options: StreamOptions) {
    this.#options = options;
    const { socket, clock } = options;
    this.#timer = new Timeout(clock);
    this.#peer = new Peer(socket, clock);
    socket.on('close', () => this.#end());
  }

  get hasBegun(): boolean {
    return this.#state !== 'opening';
  }

  /** Sends `hello` and starts streaming. Call once the replica has caught up. */
  begin(): void {
    const { log, query, asOf } = this.#options;
    if (this.#state !== 'opening') return;
    const { since } = query;
    const next = since === null ? log.end : log.after(since);
    if (next === null) {
      this.close(closeCodes.gone, JSON.stringify({ oldest: log.oldest }));
      return;
    }
    if (since !== null && log.isDiscarded(since)) {
      this.closeAsRestored();
      return;
    }
    const now = asOf();
    this.#next = next;
    this.#position = since ?? { sequence: now.sequence, index: Infinity };
    this.#send(JSON.stringify({ kind: 'hello', as_of: now, oldest: log.oldest, committed: false }));
    this.#state = 'reading';
    this.read();
  }

  /** Sends the available events, unless the stream is paused or closed. */
  read(): void {
    if (this.#state !== 'reading') return;
    const { log } = this.#options;
    for (let looked = 0; looked < TURN_EVENTS_MAX; looked += 1) {
      if (this.#next < log.first) {
        this.#letGo();
        return;
      }
      const event = log.at(this.#next);
      if (event === undefined) return;
      this.#next += 1;
      this.#pass(event);
      if (this.#isFull()) {
        this.#block();
        return;
      }
    }
    this.#rest();
  }

  /** Sends an uncommitted event, or drops it if the stream is blocked or not open. */
  tell(text: string, about: Filtered): void {
    if (this.#state !== 'reading' && this.#state !== 'resting') return;
    if (!this.#options.query.matches(about)) return;
    this.#send(text);
    if (this.#isFull()) this.#block();
  }

  ping(): void {
    this.#peer.ping();
  }

  close(code: number, reason: string): void {
    if (this.#state === 'over') return;
    this.#end();
    this.#peer.close(code, reason);
  }

  /** The subscriber has read events that a restore has discarded. */
  closeAsRestored(): void {
    this.close(closeCodes.gone, JSON.stringify({ oldest: this.#options.log.oldest, restored: true }));
  }

  #pass(event: LoggedEvent): void {
    // `since` may be ahead of this replica: skip events up to it.
    if (compare(event, this.#position) <= 0) return;
    this.#position = event;
    if (!this.#options.query.matches(event)) return;
    this.#send(event.text);
    this.#options.onSent();
  }

  #send(text: string): void {
    this.#options.socket.send(text, this.#written);
  }

  /** Called when a send completes or fails. Resumes once the buffer is half empty. */
  readonly #written = (): void => {
    const { socket, limits } = this.#options;
    if (this.#state !== 'blocked' || socket.bufferedAmount > limits.bufferedBytesMax / 2) return;
    this.#timer.clear();
    this.#state = 'reading';
    this.read();
  };

  #isFull(): boolean {
    const { socket, limits } = this.#options;
    return socket.bufferedAmount > limits.bufferedBytesMax;
  }

  #block(): void {
    this.#state = 'blocked';
    this.#timer.set(this.#options.limits.slowReaderMs, () => this.#letGo());
  }

  /** Yields to the event loop before continuing. */
  #rest(): void {
    this.#state = 'resting';
    this.#timer.set(0, () => {
      this.#state = 'reading';
      this.read();
    });
  }

  #letGo(): void {
    const { sequence, index } = this.#position;
    const resume = index === Infinity ? String(sequence) : `${sequence}.${index}`;
    this.#options.onSlow();
    this.#send(JSON.stringify({ kind: 'slow', committed: false, resume }));
    this.close(closeCodes.slow, JSON.stringify({ resume }));
  }

  #end(): void {
    this.#state = 'over';
    this.#timer.clear();
  }
}
