/**
 * Sends every write to the current leader over NATS, retrying across a fail-over with the same key. A successful response
 * means that the write is committed, at the sequence in the response header.
 */
import { createHash } from 'node:crypto';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { formatFor } from '../../domain/base/format-table.ts';
import { invalidField, renamed } from '../../domain/base/errors.ts';
import type { Clock, Headers } from '../../ports.ts';
import type { ReadReplica } from '../../runtime/reads/index.ts';
import type { Answer, AskOptions, Caller, TaskInput } from '../../sdk/client.ts';
import { GENERATED_KEY_HEADER, WIRE_REQUEST_ID_HEADER } from '../../wire/messages/headers.ts';
import { callerHeader } from '../../wire/subjects.ts';
import {
  submittingOperations,
  type AnswerTo,
  type OperationName,
  type RequestBody,
} from '../../wire/operations.ts';
import { IDEMPOTENCY_HEADER, SEQUENCE_HEADER } from './headers.ts';
import { OWN_WRITE_WAIT_MS } from './limits.ts';
import { GENERATED_KEY_PREFIX } from '../../lib/generated-key-prefix.ts';
import { personToken } from '../../lib/person-token.ts';
import { CALLERS_KEY_PREFIX } from '../../wire/messages/fields.ts';
import { liveKey } from '../../domain/keys/key-lifetimes.ts';
import { EncodedValue } from '../../wire/encoding/encoded-value.ts';
import { SingleSubmits, type Asker } from './single-submits.ts';
import type { Verifier } from './verified-writes.ts';

/** Longest idempotency key that the fleet accepts. */
const KEY_LENGTH_MAX = 255;

export interface Exchange {
  readonly request: FastifyRequest;
  readonly reply: FastifyReply;
  /** The idempotency key of one item of a batch, in place of the request's header. */
  readonly key?: string;
}

/** Maps a wire field name to the name that the HTTP caller used. */
export type FieldOf = (field: string) => string;

export interface Writes {
  /**
   * Returns the leader's answer, after a bounded wait for this server's replica to apply the write. Throws the leader's error,
   * `NO_LEADER`, `TIMEOUT` or `NO_NATS`. The caller's `Idempotency-Key` replaces the `key` of `body`.
   */
  write<V extends OperationName>(
    exchange: Exchange,
    operation: V,
    body: RequestBody<V>,
    fieldOf?: FieldOf,
  ): Promise<AnswerTo<V>>;
  /** Asks the leader on behalf of the HTTP caller, and returns the answer in wire form. Throws as `write` does. */
  ask<V extends OperationName>(
    request: FastifyRequest,
    operation: V,
    body: RequestBody<V>,
    options?: { readonly onRepeat?: (() => void) | undefined },
  ): Promise<Answer<AnswerTo<V>>>;
  /** Whether this server's replica holds the idempotency key. */
  readonly isKnownKey: (key: string) => boolean;
  /** A sequence that covers everything committed before the request arrived. */
  barrier(request: FastifyRequest): Promise<number>;
}

interface WritesParts {
  readonly caller: Caller;
  readonly readReplica: ReadReplica;
  /** Null if the server identifies nobody. */
  readonly verifier: Verifier | null;
  readonly clock: Clock;
  readonly freshKey: () => string;
}

export function writesOf({ caller, readReplica, verifier, clock, freshKey }: WritesParts): Writes {
  const ask = async <V extends OperationName>(
    request: Asker,
    operation: V,
    body: RequestBody<V>,
    { key, ...options }: AskOptions & { readonly key?: string | undefined } = {},
  ): Promise<Answer<AnswerTo<V>>> => {
    const send = (isVerified: boolean): Promise<Answer<AnswerTo<V>>> =>
      caller.ask(operation, body, { ...options, headers: headersOf(request, key), isVerified });
    // A leader of the previous release takes only submits and single messages on the subject for verified requests.
    const isNewer = operation === 'propose' || operation === 'sendMany';
    const mayVerify = !isNewer || readReplica.state.format >= formatFor.requesters;
    const hasSubmitter = mayVerify && request.identity !== null && submittingOperations.includes(operation);
    // A team counts on no other subject, so its ballot has no fallback.
    const isOfTeam = operation === 'vote' && 'team' in body;
    const answer = await (hasSubmitter && verifier !== null ? verifier(send) : send(isOfTeam));
    readReplica.compareWith(caller.seen.latestEntry);
    return answer;
  };
  const singles = new SingleSubmits(clock, (asker, tasks, options) =>
    ask(asker, 'submit', { tasks, key: freshKey() }, options),
  );
  return {
    ask,
    async write({ request, reply, key }, operation, body, fieldOf = (field) => field) {
      const task = operation === 'submit' ? singleTaskIn(body) : undefined;
      const asking =
        task === undefined
          ? ask(request, operation, keyed(request, operation, body), { key })
          : (singles.add(request, task) as Promise<Answer<AnswerTo<typeof operation>>>);
      const { value, sequence } = await asking.catch((error: unknown) => {
        throw renamed(error, fieldOf);
      });
      void reply.header(SEQUENCE_HEADER, String(sequence));
      await readReplica.reach(sequence, OWN_WRITE_WAIT_MS);
      return value;
    },
    isKnownKey: (key) => liveKey(readReplica.state, key, readReplica.state.at) !== undefined,
    async barrier(request) {
      return (await ask(request, 'barrier', {})).sequence;
    },
  };
}

/** The task of a submit that may share a request. An idempotency key covers a whole request, and a large body fills one. */
function singleTaskIn(submit: object): TaskInput | undefined {
  const { tasks } = submit as { readonly tasks?: readonly TaskInput[] };
  const isPlain = tasks?.length === 1 && !('idempotencyKey' in submit || 'toEach' in submit);
  return isPlain && !(tasks[0]?.payload instanceof EncodedValue) ? tasks[0] : undefined;
}

/** How many writes each request has sent. A bulk change has one for each step. */
const sentWrites = new WeakMap<FastifyRequest, number>();

function keyed<V extends OperationName>(
  request: FastifyRequest,
  operation: V,
  body: RequestBody<V>,
): RequestBody<V> {
  const routeKey = 'key' in body ? routeKeyOf(request) : null;
  if (routeKey === null) return body;
  // Only a request key records whether there was a reminder to cancel.
  if (operation === 'cancelReminder') return { ...body, key: routeKey };
  const step = sentWrites.get(request) ?? 0;
  sentWrites.set(request, step + 1);
  // Unless the caller gives `before`, the later steps of a repeat have another, and must not conflict with those of the first try.
  const place = step === 0 ? '' : `:${step}:${'before' in body ? String(body.before) : ''}`;
  return { ...body, key: CALLERS_KEY_PREFIX + routeKey + place };
}

/** The request's `Idempotency-Key`, scoped to its caller, method and URL, or null if it has none. */
export function routeKeyOf(request: FastifyRequest): string | null {
  const given = request.headers['idempotency-key'];
  if (given === undefined) return null;
  return digestOf(`${request.method} ${request.url} ${ownKey(request, bareKeyOf(given))}`);
}

/** The IETF draft writes the key as a quoted string. Throws `INVALID`. */
function bareKeyOf(given: string | string[]): string {
  if (typeof given !== 'string' || !/^[\x21-\x7e]([\x20-\x7e]{0,253}[\x21-\x7e])?$/.test(given))
    throw invalidField(IDEMPOTENCY_HEADER, 'must be 1–255 printable ASCII characters');
  return /^"((?:[^"\\]|\\["\\])+)"$/.exec(given)?.[1]?.replaceAll(/\\(.)/g, '$1') ?? given;
}

/** Forwards the request id, the caller's name, and whether a page has generated the idempotency key. */
function headersOf({ id, identity, headers }: Asker, key = headers['idempotency-key']): Headers {
  return {
    ...(typeof key === 'string' &&
      key.startsWith(GENERATED_KEY_PREFIX) && { [GENERATED_KEY_HEADER]: 'true' }),
    [WIRE_REQUEST_ID_HEADER]: id,
    ...(identity === null ? {} : { [callerHeader]: personToken(identity.name) }),
  };
}

/** The caller's idempotency key, or else a random key that deduplicates this server's own retries. */
export function keysOf(
  request: FastifyRequest,
  freshKey: () => string,
  { isKnownKey }: Pick<Writes, 'isKnownKey'>,
  given = request.headers['idempotency-key'],
): { readonly idempotencyKey: string } | { readonly key: string } {
  if (given === undefined) return { key: freshKey() };
  const bare = bareKeyOf(given);
  // A stored key may include the quotes, and a retry of its request must match.
  const spellings = [String(given), bare, JSON.stringify(bare)].map((each) => ownKey(request, each));
  return { idempotencyKey: spellings.find(isKnownKey) ?? ownKey(request, bare) };
}

/** Scopes an idempotency key to the token's name, so that callers cannot receive each other's results. */
export function ownKey({ identity, taskToken }: FastifyRequest, given: string): string {
  if (identity === null) return given;
  // The pages of one backend must not share keys with it, or with each other.
  if (taskToken !== null) return `${identity.name}:${digestOf(taskToken.keyOwner + given)}`;
  const own = `${identity.name}:${given}`;
  if (own.length <= KEY_LENGTH_MAX) return own;
  return `${identity.name}:${digestOf(given)}`;
}

function digestOf(text: string): string {
  return createHash('sha256').update(text).digest('base64url');
}
