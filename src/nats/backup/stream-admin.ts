/** The requests about whole streams that `init`, a backup and a restore make, as promises. Silence is never taken for an answer. */
import { setTimeout as sleep } from 'node:timers/promises';
import { ConclaveError } from '../../domain/base/errors.ts';
import { given } from '../../domain/base/fields.ts';
import { untilAborted } from '../../lib/until-aborted.ts';
import type { NatsBus } from '../bus/bus.ts';
import { jetStreamMissing } from '../errors.ts';
import {
  callApi,
  inDomain,
  isFault,
  numberAt,
  objectAt,
  whyNot,
  type ApiOutcome,
  type Json,
  type SendRequest,
} from '../streams/jetstream-api.ts';
import type { StreamConfig } from '../streams/stream-config.ts';

export interface StreamAccess {
  readonly bus: NatsBus;
  readonly jetstreamDomain: string | undefined;
  readonly inboxPrefix: string | undefined;
  /** How long JetStream may be silent, as it is while a cluster elects its leaders. */
  readonly timeoutMs: number;
  /** Ends requests and downloads, which then throw its reason. */
  readonly signal?: AbortSignal;
}

/** A stream as the server describes it, and as `backup.json` stores it. */
export type StreamDescription = Json & { readonly config: StreamConfig; readonly state: Json };

const RETRY_PAUSE_MS = 250;
/** A cluster does not answer while it has no leader, and never answers that request later. */
const TRY_TIMEOUT_MS = 3_000;

/** The sequences of a stream's first and last message, and their number. An empty stream has first = last + 1, or both 0. */
export function rangeOf({ state }: StreamDescription): { first: number; last: number; messages: number } {
  const count = (field: string): number => numberAt(state, field) ?? NaN;
  return { first: count('first_seq'), last: count('last_seq'), messages: count('messages') };
}

export function descriptionIn(body: Json): StreamDescription {
  return { ...body, config: objectAt(body, 'config'), state: objectAt(body, 'state') };
}

/** Sends to the JetStream of the configured domain. A request that the credentials do not allow ends at once. */
export function requestOf({ bus, jetstreamDomain }: StreamAccess): SendRequest {
  return inDomain(
    (message, done) => bus.request({ ...message, endsIfForbidden: true }, done),
    jetstreamDomain,
  );
}

/**
 * Sends a request below `$JS.API`, and again while its failure may pass. A request that begins a transfer is repeated only after a
 * refusal, because silence may mean that the transfer has begun.
 */
export async function ask(
  access: StreamAccess,
  verb: string,
  body?: Json,
  { beginsTransfer = false } = {},
): Promise<ApiOutcome> {
  const timeoutMs = beginsTransfer ? access.timeoutMs : Math.min(access.timeoutMs, TRY_TIMEOUT_MS);
  const call = { verb, timeoutMs, ...given({ body }) };
  const endsAt = performance.now() + access.timeoutMs;
  for (;;) {
    const answered = new Promise<ApiOutcome>((resolve) => {
      callApi(requestOf(access), call, resolve);
    });
    const outcome = await untilAborted(answered, access.signal);
    if (outcome.kind === 'answer' || (beginsTransfer && outcome.kind === 'noAnswer')) return outcome;
    if (!errorFor(access, outcome, verb).isRetryable || performance.now() >= endsAt) return outcome;
    await sleep(RETRY_PAUSE_MS);
  }
}

/** Null if the server says that there is no such stream. */
export async function describeStream(
  access: StreamAccess,
  stream: string,
): Promise<StreamDescription | null> {
  const outcome = await ask(access, `STREAM.INFO.${stream}`);
  if (isFault(outcome, 'streamMissing')) return null;
  return descriptionIn(answerOf(access, outcome, `stream ${stream} cannot be read`));
}

export async function updateStream(access: StreamAccess, config: StreamConfig): Promise<void> {
  const stream = String(config['name']);
  answerOf(
    access,
    await ask(access, `STREAM.UPDATE.${stream}`, config),
    `stream ${stream} cannot be changed`,
  );
}

export async function deleteStream(access: StreamAccess, stream: string): Promise<void> {
  const outcome = await ask(access, `STREAM.DELETE.${stream}`);
  if (!isFault(outcome, 'streamMissing')) answerOf(access, outcome, `stream ${stream} cannot be deleted`);
}

/** The body of an answer. Otherwise throws an error that begins with `what`. */
export function answerOf(access: StreamAccess, outcome: ApiOutcome, what: string): Json {
  if (outcome.kind === 'answer') return outcome.body;
  throw errorFor(access, outcome, what);
}

export function isForbidden(outcome: ApiOutcome): boolean {
  return outcome.kind === 'noAnswer' && outcome.isRefused === true;
}

export function forbidden(reason: string): ConclaveError {
  return new ConclaveError('FORBIDDEN', `${reason}, or log in with the role storage-admin`);
}

export function errorFor(
  { bus, jetstreamDomain }: StreamAccess,
  outcome: Exclude<ApiOutcome, { kind: 'answer' }>,
  what: string,
): ConclaveError {
  if (isFault(outcome, 'noJetStream')) return jetStreamMissing();
  if (outcome.kind === 'noResponders' && bus.lacksJetStream && jetstreamDomain === undefined)
    return jetStreamMissing();
  const why = whyNot(outcome);
  if (isForbidden(outcome)) return forbidden(`${what}: ${why}`);
  // 10008: the cluster has no leader yet.
  const mayPass = outcome.kind !== 'fault' || outcome.fault === 'peerOffline' || outcome.code === 10_008;
  return new ConclaveError(mayPass ? 'NO_NATS' : 'CONFLICT', `${what}: ${why}`);
}
