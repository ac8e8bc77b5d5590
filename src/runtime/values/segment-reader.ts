/** Reads and decodes segments. Neighbouring tasks share a message, so the latest messages are kept. */
import { problem, type Problem } from '../../domain/base/errors.ts';
import type { JsonText, Reference } from '../../domain/base/stored-value.ts';
import { isBase, type Segment } from '../../domain/values/segments.ts';
import { firstEntry } from '../../lib/first-entry.ts';
import type { Unavailable } from '../../ports.ts';
import { Abandoned, answerTo, attempt, run, type Coroutine } from '../../coroutine.ts';
import { decodeTrusted } from '../../wire/encoding/msgpack.ts';
import { BaseCache } from './base-cache.ts';
import { partIn, type Flaw } from './records.ts';
import { present } from '../../lib/assert.ts';
import { CACHED_PART_BYTES_MAX, PartCache } from './part-cache.ts';

/** Returns a message of the stream with this id, or null if it is missing. Throws `Abandoned`. */
export type MessageSource = (stream: string, sequence: number) => Coroutine<Uint8Array | null>;

/** The items of a segment, or why it cannot be read. Only a loss that was accepted is final. */
export type SegmentContent = readonly unknown[] | Problem;

/** Turns a failed read into the problem of the query. Its message follows `a part of task t-1`. */
export type FlawHandler = (part: Reference, flaw: Flaw) => Problem;

type Fetched = Uint8Array | null | Unavailable;

const CACHED_BYTES_MAX = 8_388_608;

export function isReadable(content: SegmentContent): content is readonly unknown[] {
  return Array.isArray(content);
}

/** For a part that a task still needs. The query can be repeated. */
export function unreadableNow({ sequence }: Reference, flaw: Flaw): Problem {
  return problem('LIMIT_REACHED', `cannot be read now: message ${sequence} of the value stream ${flaw}`);
}

export class SegmentReader {
  readonly bases = new BaseCache();
  readonly #source: MessageSource;
  readonly #onFlaw: FlawHandler;
  /** Oldest first. */
  readonly #cached = new Map<string, Uint8Array>();
  readonly #reading = new Map<string, ((fetched: Fetched) => void)[]>();
  readonly #retained = new PartCache();
  #bytes = 0;

  constructor(source: MessageSource, onFlaw: FlawHandler) {
    this.#onFlaw = onFlaw;
    this.#source = source;
  }

  /** Throws `Abandoned`. */
  *read(stream: string, segment: Segment): Coroutine<SegmentContent> {
    const { parts } = segment;
    if (parts.length === 0) return problem('LEDGER_BROKEN', 'was lost with the value stream');
    const cached = isBase(segment) ? this.bases.get(segment) : undefined;
    if (cached !== undefined) return [cached];
    const chunks: Uint8Array[] = [];
    for (const part of parts) {
      const chunk = yield* this.#part(stream, part);
      if (typeof chunk === 'string') return this.#onFlaw(part, chunk);
      chunks.push(chunk);
    }
    const items = decodeTrusted(Buffer.concat(chunks)) as readonly unknown[];
    if (isBase(segment)) this.bases.set(segment, items[0] as JsonText);
    return items;
  }

  /** Keeps the small parts of a segment for a later read, if their message is cached now. */
  retain(stream: string, { parts }: Segment): void {
    for (const part of parts) {
      if (part.length > CACHED_PART_BYTES_MAX) continue;
      const data = partIn(this.#cached.get(messageKeyOf(stream, part)) ?? null, part);
      if (typeof data !== 'string') this.#retained.set(part, data);
    }
  }

  *#part(stream: string, part: Reference): Coroutine<Uint8Array | Flaw> {
    const retained = this.#retained.get(part);
    if (retained !== undefined) return retained;
    const key = messageKeyOf(stream, part);
    const cached = partIn(this.#cached.get(key) ?? null, part);
    // A cached message may be damaged, and a stream that has lost its end uses those sequences again.
    if (typeof cached !== 'string') return cached;
    const message = yield* answerTo<Fetched>((done) =>
      this.#fetch(key, this.#source(stream, part.sequence), done),
    );
    if (message === null || message instanceof Uint8Array) return partIn(message, part);
    throw new Abandoned(message.reason);
  }

  #fetch(key: string, steps: Coroutine<Uint8Array | null>, done: (fetched: Fetched) => void): void {
    if (this.#reading.get(key)?.push(done) !== undefined) return;
    const waiting = [done];
    this.#reading.set(key, waiting);
    run(attempt(steps), (fetched) => {
      this.#reading.delete(key);
      if (fetched instanceof Uint8Array) this.#keep(key, fetched);
      for (const each of waiting) each(fetched);
    });
  }

  #keep(key: string, message: Uint8Array): void {
    this.#bytes += message.length - (this.#cached.get(key)?.length ?? 0);
    this.#cached.set(key, message);
    while (this.#bytes > CACHED_BYTES_MAX) {
      const [oldest, { length }] = present(firstEntry(this.#cached), 'a cached message');
      this.#cached.delete(oldest);
      this.#bytes -= length;
    }
  }
}

function messageKeyOf(stream: string, { sequence }: Reference): string {
  return `${stream} ${sequence}`;
}
