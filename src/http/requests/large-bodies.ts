/** Bounds the memory that large values take in one server. A request over the budget is refused, and may be repeated. */
import { Transform, type Readable } from 'node:stream';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { ConclaveError } from '../../domain/base/errors.ts';
import { BODY_BYTES_MAX, LARGE_BYTES_MAX, SUBMIT_BYTES_MAX } from './limits.ts';

export class LargeBodies {
  #bytes = 0;

  /** Counts these bytes until the response has ended. Throws `LIMIT_REACHED`. */
  take({ raw }: FastifyReply, bytes: number): void {
    if (!raw.destroyed) raw.once('close', this.hold(bytes));
  }

  /** Counts these bytes until the returned function is called. Throws `LIMIT_REACHED`. */
  hold(bytes: number): () => void {
    if (this.#bytes + bytes > LARGE_BYTES_MAX)
      throw new ConclaveError('LIMIT_REACHED', 'this server is moving too many large values; retry later');
    this.#bytes += bytes;
    return () => {
      this.#bytes -= bytes;
    };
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
