/**
 * Writing: every change is asked of the leader over NATS, whoever it is, and ridden over a fail-over with the same
 * key. An answer means that the ledger has it; where in the ledger, the answer's header says.
 */
import { createHash } from 'node:crypto';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { invalidField, renamed } from '../../domain/model/errors.ts';
import type { Headers } from '../../ports.ts';
import type { ReadReplica } from '../../runtime/reads/read-replica.ts';
import type { Answer, AskOptions, Caller } from '../../sdk/caller.ts';
import { WIRE_REQUEST_ID_HEADER } from '../../wire/messages.ts';
import { callerHeader } from '../../wire/subjects.ts';
import type { ApiVerb } from '../../wire/verbs.ts';
import { IDEMPOTENCY_HEADER, SEQUENCE_HEADER } from './headers.ts';
import { OWN_WRITE_WAIT_MS } from './limits.ts';

/** Longest idempotency key that the fleet takes. */
const KEY_LENGTH_MAX = 255;

export interface Exchange {
  readonly request: FastifyRequest;
  readonly reply: FastifyReply;
  /** Whose own word it is, of a vote: the server vouches for who calls. */
  readonly person?: string;
}

/** From a field as the wire names it to the one that the caller sent. */
export type FieldOf = (field: string) => string;

export interface Writes {
  /**
   * The leader's answer. Afterwards, within a bounded time, this server has read what was written, so that it can
   * be shown. Throws what the leader refuses with, `NO_LEADER`, `TIMEOUT` or `NO_NATS`.
   */
  write<T>(exchange: Exchange, verb: ApiVerb, body: object, fieldOf?: FieldOf): Promise<T>;
  /** The leader's answer to whoever sent the request, as it is on the wire. Throws as `write` does. */
  ask(request: FastifyRequest, verb: ApiVerb, body: object, as?: AskOptions): Promise<Answer>;
  /** A sequence from which on everything is visible that was committed before the request came. */
  barrier(request: FastifyRequest): Promise<number>;
}

export function writesOf(parts: { readonly caller: Caller; readonly readReplica: ReadReplica }): Writes {
  const { caller, readReplica } = parts;
  const ask = (request: FastifyRequest, verb: ApiVerb, body: object, as: AskOptions = {}): Promise<Answer> =>
    caller.ask(verb, body, { headers: headersOf(request), ...as });
  return {
    ask,
    async write<T>(
      { request, reply, person }: Exchange,
      verb: ApiVerb,
      body: object,
      fieldOf: FieldOf = (field) => field,
    ) {
      const as = person === undefined ? {} : { person };
      const { value, sequence } = await ask(request, verb, body, as).catch((error: unknown) => {
        throw renamed(error, fieldOf);
      });
      void reply.header(SEQUENCE_HEADER, String(sequence));
      await readReplica.reach(sequence, OWN_WRITE_WAIT_MS);
      return value as T;
    },
    async barrier(request) {
      return (await ask(request, 'barrier', {})).sequence;
    },
  };
}

/** Which request it is, and who has sent it. */
function headersOf({ id, identity }: FastifyRequest): Headers {
  return { [WIRE_REQUEST_ID_HEADER]: id, ...(identity === null ? {} : { [callerHeader]: identity.name }) };
}

/** The caller's own key, or the server's for the repeats of this one call. */
export function keysOf(
  request: FastifyRequest,
  freshKey: () => string,
): { readonly idempotencyKey: string } | { readonly key: string } {
  const given = request.headers['idempotency-key'];
  if (given === undefined) return { key: freshKey() };
  if (typeof given !== 'string' || !/^[\x21-\x7e]([\x20-\x7e]{0,253}[\x21-\x7e])?$/.test(given)) {
    throw invalidField(IDEMPOTENCY_HEADER, 'must be 1–255 printable ASCII characters');
  }
  return { idempotencyKey: ownKey(request, given) };
}

/** The key as the fleet knows it: nobody is answered by what another token has done with the same one. */
export function ownKey({ identity }: FastifyRequest, given: string): string {
  if (identity === null) return given;
  const own = `${identity.name}:${given}`;
  if (own.length <= KEY_LENGTH_MAX) return own;
  return `${identity.name}:${createHash('sha256').update(given).digest('base64url')}`;
}
