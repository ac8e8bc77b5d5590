/**
 * Maps NATS errors to Conclave's: the client library's codes and JetStream's API error numbers (nats-server,
 * server/errors.json). Errors are matched by code wherever one exists.
 */
import { ErrorCode, NatsError } from 'nats';
import { ConclaveError, invalidField } from '../domain/base/errors.ts';
import { ConnectionLimit, CONNECTIONS_REMEDY } from './connection/connection-limits.ts';

/** The kinds of JetStream API error that Conclave distinguishes. */
export type JetStreamFault =
  | 'wrongLastSequence'
  | 'otherStream'
  | 'messageMissing'
  | 'streamMissing'
  | 'streamOffline'
  | 'streamExists'
  | 'subjectTaken'
  | 'noCluster'
  | 'noResources'
  | 'noStorage'
  | 'noPeers'
  | 'peerOffline'
  | 'noTier'
  | 'streamTooLarge'
  | 'tooManyStreams'
  | 'tooManyConsumers'
  | 'noJetStream'
  | 'accountFull'
  | 'other';

const faults: Readonly<Record<number, JetStreamFault>> = {
  10071: 'wrongLastSequence',
  // Like 10071, but without the sequence in its text: another write is still being replicated.
  10164: 'wrongLastSequence',
  10060: 'otherStream',
  10037: 'messageMissing',
  10059: 'streamMissing',
  // Every server that holds the stream is offline.
  10118: 'streamOffline',
  10058: 'streamExists',
  // The same, for a restore.
  10130: 'streamExists',
  10065: 'subjectTaken',
  10074: 'noCluster',
  10023: 'noResources',
  10028: 'noResources',
  10047: 'noStorage',
  10005: 'noPeers',
  10120: 'noTier',
  10122: 'streamTooLarge',
  10027: 'tooManyStreams',
  10026: 'tooManyConsumers',
  10039: 'noJetStream',
  10076: 'noJetStream',
  10002: 'accountFull',
};

/** The `error` object of a JetStream reply. */
export interface JetStreamError {
  readonly err_code: number;
  readonly description: string;
}

export function faultOf(error: JetStreamError): JetStreamFault {
  const fault = faults[error.err_code] ?? 'other';
  if (fault !== 'noPeers') return fault;
  // Only the text of a placement error says why servers were passed over. An offline server may have space, so it is tested first. One that
  // has not been heard since the cluster's restart is a "miscellaneous issue".
  if (/offline|miscellaneous/.test(error.description)) return 'peerOffline';
  return error.description.includes('insufficient storage') ? 'noStorage' : fault;
}

/** Human-readable text for logs and reasons. Not meant to be parsed. */
export function reasonOf(error: unknown): string {
  if (error instanceof NatsError) return `${error.code}: ${error.message}`;
  if (error instanceof Error) return error.message;
  return String(error);
}

/** Advice for an account that has reached its storage limit. */
export const ACCOUNT_FULL_REMEDY =
  "raise the account's JetStream limits, or delete some of its other streams";

const PLACEMENT_REMEDY =
  'check that enough servers run for the replicas, and that they match ledgerPlacement (--ledger-cluster, --ledger-tag)';

const remedies: Partial<Record<JetStreamFault, string>> = {
  noJetStream: 'add `jetstream: enabled` to the account in the configuration of the NATS server',
  accountFull: ACCOUNT_FULL_REMEDY,
  noPeers: PLACEMENT_REMEDY,
  peerOffline: PLACEMENT_REMEDY,
  tooManyConsumers:
    "raise the account's max_consumers, or lower settings.standbysMax: each standby and each HTTP server needs a consumer",
};

export function jetStreamReason(error: JetStreamError): string {
  const remedy = remedies[faultOf(error)];
  const reason = `${error.description} (JetStream error ${error.err_code})`;
  return remedy === undefined ? reason : `${reason}; ${remedy}`;
}

const refusals: ReadonlySet<string> = new Set([
  ErrorCode.AuthorizationViolation,
  ErrorCode.AuthenticationExpired,
  ErrorCode.AuthenticationTimeout,
  ErrorCode.AccountExpired,
  ErrorCode.BadAuthentication,
  ErrorCode.BadCreds,
  ErrorCode.PermissionsViolation,
]);

/** Whether the code means that the server rejected the credentials. */
export function isRefusalCode(code: string): boolean {
  return refusals.has(code);
}

/** The library's code for any server error that it does not recognise. */
const unnumbered: ReadonlySet<string> = new Set([ErrorCode.ProtocolError]);

/** The server's reason for closing or rejecting a connection, such as "maximum connections exceeded"; otherwise null. */
export function closeReasonOf(error: unknown): string | null {
  if (!(error instanceof Error) || !unnumbered.has(codeOf(error))) return null;
  // These errors have no codes in the protocol, and their text is quoted.
  const words = error.message.replaceAll("'", '').toLowerCase();
  // Errors about subjects and subscriptions leave the connection open.
  if (/subject|subscription/.test(words)) return null;
  return isOverConnections(error) ? `${words}; ${CONNECTIONS_REMEDY}` : words;
}

function isOverConnections(error: unknown): boolean {
  return error instanceof Error && /^'?maximum .*connections/i.test(error.message);
}

/** The peer accepted the connection and closed it during the handshake. */
const cutOffs: ReadonlySet<string> = new Set(['EPIPE', 'ECONNRESET']);

/** The connection was reset right after the TLS handshake, before any alert from the server could be read. */
export const tlsCutOff = 'ERR_TLS_CUT_OFF';

const loginTimeouts: ReadonlySet<string> = new Set([...cutOffs, tlsCutOff, ErrorCode.AuthenticationTimeout]);

/** A server closes a connection that does not log in in time. The client may see the reset before it has read the reason. */
export function mayBeLoginTimeout(error: unknown): boolean {
  return loginTimeouts.has(codeOf(error));
}

const tlsFailures: ReadonlySet<string> = new Set([ErrorCode.Tls, ErrorCode.ServerOptionNotAvailable]);

/** Matches Node's certificate verification errors (X509_V_ERR_… in its `tls` documentation) and other TLS errors. */
function isTlsFailure(code: string): boolean {
  return (
    tlsFailures.has(code) ||
    /^(ERR_SSL_|ERR_TLS_|CERT_|UNABLE_TO_|DEPTH_ZERO_|SELF_SIGNED_|HOSTNAME_MISMATCH|INVALID_CA)/.test(code)
  );
}

/** The error for a failed dial: names the servers, the cause and a remedy. */
export function connectError(cause: unknown, servers: readonly string[]): ConclaveError {
  const where = servers.join(', ');
  const code = codeOf(cause);
  if (code === 'ERR_INVALID_URL')
    return invalidField('servers', `must be like nats://host:4222, not ${where}`, cause);
  if (refusals.has(code)) {
    return new ConclaveError(
      'FORBIDDEN',
      `${where} refused the credentials (${code}); check them, and the auth callout service, if there is one`,
      {
        cause,
      },
    );
  }
  if (isTlsFailure(code)) {
    return new ConclaveError('NO_NATS', `TLS with ${where} failed: ${tlsReason(cause)}; ${tlsHelp(code)}`, {
      cause,
    });
  }
  const farewell = closeReasonOf(cause);
  if (farewell !== null) {
    const Kind = isOverConnections(cause) ? ConnectionLimit : ConclaveError;
    return new Kind('NO_NATS', `${where} closed the connection: ${farewell}`, { cause });
  }
  if (cutOffs.has(code)) {
    const help = `that it is a NATS server; if it is, ${CONNECTIONS_REMEDY}`;
    return new ConnectionLimit(
      'NO_NATS',
      `${where} closed the connection immediately (${code}); check ${help}`,
      {
        cause,
      },
    );
  }
  const help = 'start one with `conclave up` or `nats-server -js`, or pass the address of a running server';
  return new ConclaveError(
    'NO_NATS',
    `no NATS server responds at ${where} (${code || reasonOf(cause)}); ${help}`,
    {
      cause,
    },
  );
}

/** The reason in an OpenSSL error, without OpenSSL's source locations. */
function tlsReason(error: unknown): string {
  if (error instanceof Error && 'reason' in error && typeof error.reason === 'string') return error.reason;
  return reasonOf(error);
}

function tlsHelp(code: string): string {
  // Node reports the server's expired certificate itself; the server reports ours with an alert.
  if (code === 'CERT_HAS_EXPIRED') return "renew the server's certificate, or set the clock of this machine";
  if (/_ALERT_CERTIFICATE_EXPIRED$/.test(code)) return 'renew the certificate in tls.certFile';
  if (/_ALERT_CERTIFICATE_REQUIRED$/.test(code)) return 'set tls.certFile and tls.keyFile';
  if (code === tlsCutOff)
    return 'check tls.certFile: whether the server asks for one, and whether it has expired';
  return "check the certificates, including the CA's, and whether the server uses handshake_first";
}

/** Version 3 of the library has an error class where version 2 has a code. */
const codesByClass: ReadonlyMap<string, string> = new Map([
  ['AuthorizationError', ErrorCode.AuthorizationViolation],
  ['UserAuthenticationExpiredError', ErrorCode.AuthenticationExpired],
  ['PermissionViolationError', ErrorCode.PermissionsViolation],
  ['ProtocolError', ErrorCode.ProtocolError],
  ['TimeoutError', ErrorCode.Timeout],
  ['ClosedConnectionError', ErrorCode.ConnectionClosed],
]);

/** The code of an error from Node or either library version, using version 2's names. Empty if there is none. */
export function codeOf(error: unknown): string {
  if (!(error instanceof Error)) return '';
  if ('code' in error && typeof error.code === 'string') return error.code;
  const isUnspecific = error.name === 'ConnectionError' || error.name === 'InvalidArgumentError';
  if (isUnspecific) return error.message.includes("'tls'") ? ErrorCode.Tls : codeOf(error.cause);
  return codesByClass.get(error.name) ?? '';
}

export const jetStreamMissing = (): ConclaveError =>
  new ConclaveError(
    'JETSTREAM_MISSING',
    'the NATS server has JetStream off, and the ledger is a JetStream stream; ' +
      'on a leaf node, leave it off and set jetstreamDomain (--js-domain) to the domain of the hub; ' +
      'on any other server, add `jetstream {}` to its configuration (and to the account), or start it with `nats-server -js`',
  );
