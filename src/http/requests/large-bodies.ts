/** Bounds the memory that large values take in one server. A request over the budget is refused, and may be repeated. A stream waits. */
import { EventEmitter, once } from 'node:events';
import { Transform, type Readable } from 'node:stream';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { ConclaveError } from '../../domain/base/errors.ts';
import { BODY_BYTES_MAX, LARGE_BYTES_MAX, SUBMIT_BYTES_MAX } from './limits.ts';

/** Bytes that several streams send. */
interface Shared {
  readonly data: Promise<unknown>;
  readonly release: () => void;
  users: number;
}

export class LargeBodies {
  #bytes = 0;
  readonly #shared = new Map<string, Shared>();
  readonly #releases = new EventEmitter().setMaxListeners(0);

  /** Counts these bytes until the response has ended. Throws `LIMIT_REACHED`. */
  take({ raw }: FastifyReply, bytes: number): void {
    if (!raw.destroyed) raw.once('close', this.#hold(bytes));
  }

  /** Like `take`, but waits for space. It is for a response to a write that has happened, which a refusal would make the caller repeat. */
  async takeWhenFree(reply: FastifyReply, bytes: number, signal: AbortSignal): Promise<void> {
    while (this.#bytes + bytes > LARGE_BYTES_MAX) await once(this.#releases, 'release', { signal });
    this.take(reply, bytes);
  }

  /** Counts these bytes until the returned function is called. Throws `LIMIT_REACHED`. */
  #hold(bytes: number): () => void {
    if (this.#bytes + bytes > LARGE_BYTES_MAX)
      throw new ConclaveError('LIMIT_REACHED', 'this server is moving too many large values; retry later');
    this.#bytes += bytes;
    return () => {
      this.#bytes -= bytes;
      this.#releases.emit('release');
    };
  }

  /**
   * Yields what `make` gives, unless that is null. Streams that want the same `key` at the same time get one value, which is made once and
   * counts once, until the last of them asks for its next item. Waits while there is no space.
   */
  async *share<T>(
    { key, bytes, signal }: { readonly key: string; readonly bytes: number; readonly signal: AbortSignal },
    make: () => Promise<T | null>,
  ): AsyncGenerator<T> {
    while (!this.#shared.has(key) && this.#bytes > 0 && this.#bytes + bytes > LARGE_BYTES_MAX)
      await once(this.#releases, 'release', { signal });
    const shared = this.#shared.getOrInsertComputed(key, () => ({
      release: this.#hold(bytes),
      data: make(),
      users: 0,
    }));
    shared.users += 1;
    try {
      const data = await shared.data;
      if (data !== null) yield data as T;
    } finally {
      shared.users -= 1;
      if (shared.users === 0) {
        this.#shared.delete(key);
        shared.release();
      }
    }
  }

  /** The options of a route whose body may have a large value. */
  get route(): { readonly bodyLimit: number; readonly preParsing: LargeBodies['admit'] } {
    return { bodyLimit: SUBMIT_BYTES_MAX, preParsing: this.admit };
  }

  /** A `preParsing` hook. A body without a length is counted once it has grown large. */
  readonly admit = (request: FastifyRequest, reply: FastifyReply, body: Readable): Promise<Readable> => {
    const length = Number(request.headers['content-length']);
    if (length > BODY_BYTES_MAX && length <= SUBMIT_BYTES_MAX) this.take(reply, length);
    if (!Number.isNaN(length)) return Promise.resolve(body);
    let received = 0;
    const counter = new Transform({
      transform: (chunk: Buffer, _encoding, done) => {
        const wasSmall = received <= BODY_BYTES_MAX;
        received += chunk.length;
        try {
          if (wasSmall && received > BODY_BYTES_MAX) this.take(reply, SUBMIT_BYTES_MAX);
          done(null, chunk);
        } catch (error) {
          done(error as Error);
        }
      },
    });
    // Not `pipeline`, which would destroy the socket before the refusal is sent.
    body.once('error', (error) => counter.destroy(error));
    return Promise.resolve(body.pipe(counter));
  };
}
