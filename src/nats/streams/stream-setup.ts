/** Finds or creates one of the fleet's streams, and verifies it. If two nodes race, the second finds the existing stream. */
import { ConclaveError } from '../../domain/base/errors.ts';
import { LEDGER_BYTES_MIN, mebibytes } from '../../domain/capacity/ledger-size.ts';
import type { StreamIdentity } from '../../ports.ts';
import { run, type Coroutine } from '../../coroutine.ts';
import { jetStreamMissing } from '../errors.ts';
import {
  callApi,
  isFault,
  objectAt,
  whyNot,
  type ApiFault,
  type ApiOutcome,
  type SendRequest,
} from './jetstream-api.ts';
import { identityOf } from '../topology/stream-census.ts';
import { closureOf, unfinishedRestoreText } from './restore-subjects.ts';
import { replicationOf, type Replication } from './stream-check.ts';
import { streamMismatch, type StreamConfig, type DesiredStream } from './stream-config.ts';

export type SetupOutcome =
  | {
      readonly kind: 'ready';
      readonly config: StreamConfig;
      readonly identity: StreamIdentity;
      readonly replication: Replication;
      /** This call has created the stream. */
      readonly isNew: boolean;
    }
  | { readonly kind: 'unavailable'; readonly reason: string; readonly isMissing?: true }
  | { readonly kind: 'broken'; readonly error: ConclaveError };

export interface StreamSetup {
  readonly request: SendRequest;
  readonly desired: DesiredStream;
  /** Whether JetStream is expected. If so, "no responders" means that it is starting or partitioned, not disabled. */
  readonly hasJetStream: boolean;
  /** False once the stream has been seen, so that a deleted stream is not silently recreated. */
  readonly mayCreate: boolean;
  /** Creates the stream, and describes it. */
  readonly create: () => Coroutine<ApiOutcome>;
  /** A missing stream is a permanent error, because this process never creates it. */
  readonly isMissingFinal: boolean;
}

export function setUpStream(setup: StreamSetup, done: (outcome: SetupOutcome) => void): void {
  callApi(setup.request, { verb: `STREAM.INFO.${setup.desired.stream}` }, (outcome) => {
    if (setup.mayCreate && isFault(outcome, 'streamMissing'))
      run(setup.create(), (created) => done(judge(created, setup)));
    else done(judge(outcome, setup));
  });
}

function judge(outcome: ApiOutcome, setup: StreamSetup): SetupOutcome {
  if (outcome.kind === 'answer') {
    const config = objectAt(outcome.body, 'config');
    if (closureOf(config) !== null)
      return { kind: 'unavailable', reason: unfinishedRestoreText(setup.desired.stream) };
    const error = streamMismatch(config, setup.desired);
    return error === null
      ? {
          kind: 'ready',
          config,
          identity: identityOf(outcome.body),
          replication: replicationOf(outcome.body),
          isNew: outcome.body['did_create'] === true,
        }
      : { kind: 'broken', error };
  }
  if (outcome.kind === 'noResponders' && !setup.hasJetStream)
    return { kind: 'broken', error: jetStreamMissing() };
  if (isFault(outcome, 'streamMissing') && setup.isMissingFinal) {
    const error = new ConclaveError(
      'NOT_FOUND',
      `there is no stream ${setup.desired.stream}: this fleet has never had a leader`,
    );
    return { kind: 'broken', error };
  }
  if (outcome.kind === 'fault') {
    const error = lasting(outcome, setup.desired);
    if (error !== null) return { kind: 'broken', error };
  }
  const reason = whyNot(outcome);
  const isMissing = isFault(outcome, 'streamMissing');
  return isMissing ? { kind: 'unavailable', reason, isMissing } : { kind: 'unavailable', reason };
}

/** The error for a fault that persists until an operator acts, or null. */
function lasting(outcome: ApiFault, desired: DesiredStream): ConclaveError | null {
  if (outcome.fault === 'noJetStream') return jetStreamMissing();
  const remedy = creationRemedy(outcome, desired);
  if (remedy === null) return null;
  const message = `stream ${desired.stream} cannot be created: ${outcome.reason}; ${remedy.advice}`;
  return new ConclaveError('LEDGER_MISCONFIGURED', message, {
    fields: [{ field: remedy.field, message: outcome.reason }],
  });
}

interface Remedy {
  /** A field of the stream configuration. */
  readonly field: string;
  readonly advice: string;
}

/** What to change if a stream cannot be created, or null if the fault may be transient. */
export function creationRemedy(outcome: ApiFault, desired: DesiredStream): Remedy | null {
  const remedy = (field: string, advice: string): Remedy => ({ field, advice });
  // Without an explicit size, the smallest has been tried.
  const smaller =
    (desired.bytesMax ?? 0) > LEDGER_BYTES_MIN
      ? `lower ledgerBytesMax (--ledger-bytes-max; at least ${mebibytes(LEDGER_BYTES_MIN)}), omit it to get the largest size that fits, `
      : '';
  switch (outcome.fault) {
    case 'subjectTaken':
      return remedy('subjects', 'another stream captures its subject: narrow or remove that one');
    case 'noCluster':
      return remedy('num_replicas', 'this server is not part of a cluster: set replicas (--replicas) to 1');
    case 'noResources':
    case 'noStorage':
      return remedy(
        'max_bytes',
        `${smaller}raise JetStream's storage limit (max_file_store of the server, max_file of the account), or delete unused streams`,
      );
    case 'streamTooLarge':
      return remedy(
        'max_bytes',
        `${smaller}${smaller === '' ? '' : 'or '}raise the account's disk_max_stream_bytes`,
      );
    case 'tooManyStreams':
      return remedy(
        'name',
        "raise the account's max_streams, or delete unused streams: a fleet has a ledger and a snapshot stream",
      );
    case 'noTier':
      return remedy(
        'num_replicas',
        'set replicas (--replicas) to the 1 or 3 of a tier that `nats account info` lists, or add the tier to the account',
      );
    default:
      return null;
  }
}
