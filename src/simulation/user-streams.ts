/** The streams that a test feeds, and from which its sources read. They survive every fault of the simulation. */
import { ConclaveError, invalidField } from '../domain/base/errors.ts';
import { isStreamName } from '../domain/base/source.ts';
import { isSubjectFilter } from '../lib/subject-filter.ts';
import type { Headers, StreamMessage } from '../ports.ts';
import type { SimulatedWorld } from './world.ts';

/** A JetStream stream with `limits` retention that takes any subject. */
export interface SimulatedUserStream {
  /** Stores a message at once, and returns its sequence. A string or bytes are stored as they are, and anything else as JSON. */
  publish(subject: string, data?: unknown, options?: { readonly headers?: Headers }): number;
  /** Removes the messages up to and including this sequence, as a limit or a purge does. */
  trim(upTo: number): void;
  /** Deletes the stream. Another of the same name begins again at sequence 1. */
  delete(): void;
}

interface StoredMessage extends StreamMessage {
  /** The world's time, which is more exact than `time`. */
  readonly storedAt: number;
}

export class UserStreams {
  readonly byName = new Map<string, UserStream>();
  readonly world: SimulatedWorld;
  #count = 0;

  constructor(world: SimulatedWorld) {
    this.world = world;
  }

  open(name: string): UserStream {
    if (!isStreamName(name)) throw invalidField('name', 'must be the name of a stream');
    return this.byName.getOrInsertComputed(name, () => {
      this.#count += 1;
      this.world.stir();
      // The count stands for the nanoseconds, since two streams may be created at the same virtual time.
      const created = new Date(this.world.wallNow)
        .toISOString()
        .replace('Z', `${String(this.#count).padStart(6, '0')}Z`);
      return new UserStream(this, name, created);
    });
  }
}

export class UserStream implements SimulatedUserStream {
  readonly created: string;
  readonly messages: StoredMessage[] = [];
  /** The readers that wait for a change. */
  readonly listeners = new Set<() => void>();
  last = 0;
  readonly #streams: UserStreams;
  readonly #name: string;

  constructor(streams: UserStreams, name: string, created: string) {
    this.#streams = streams;
    this.#name = name;
    this.created = created;
  }

  get first(): number {
    return this.last + 1 - this.messages.length;
  }

  publish(subject: string, body: unknown = '', { headers }: { readonly headers?: Headers } = {}): number {
    if (!isSubjectFilter(subject)) throw invalidField('subject', 'must be a subject, such as orders.new');
    const data =
      body instanceof Uint8Array
        ? Buffer.from(body)
        : Buffer.from(typeof body === 'string' ? body : JSON.stringify(body));
    this.#beginChange();
    const { now, wallNow } = this.#streams.world;
    this.last += 1;
    this.messages.push({
      subject,
      sequence: this.last,
      time: Math.floor(wallNow),
      headers: { ...headers },
      data,
      storedAt: now,
    });
    return this.last;
  }

  trim(upTo: number): void {
    if (!Number.isSafeInteger(upTo)) throw invalidField('upTo', 'must be a sequence');
    this.#beginChange();
    this.messages.splice(0, upTo + 1 - this.first);
  }

  delete(): void {
    this.#beginChange();
    this.#streams.byName.delete(this.#name);
  }

  #beginChange(): void {
    const { byName, world } = this.#streams;
    if (byName.get(this.#name) !== this)
      throw new ConclaveError('NOT_FOUND', `stream ${this.#name} has been deleted`);
    world.stir();
    for (const listener of this.listeners) listener();
    this.listeners.clear();
  }
}
