/**
 * What NATS's errors mean to Conclave: the client library's codes, and the numbers of JetStream's API errors
 * (nats-server, server/errors.json). By code, wherever there is one. No other file looks at either.
 */
import { ErrorCode, NatsError } from 'nats';
import { ConclaveError, invalidField } from '../domain/model/errors.ts';
import { CONNECTIONS_REMEDY } from './connection/connection-limits.ts';

/** What a JetStream API error says, as far as it makes a difference to us. */
export type JetStreamFault =
  | 'wrongLastSequence'
  | 'otherStream'
  | 'messageMissing'
  | 'streamMissing'
  | 'streamExists'
  | 'subjectTaken'
  | 'noCluster'
  | 'noResources'
  | 'noStorage'
  | 'noPeers'
  | 'noTier'
  | 'streamTooLarge'
  | 'tooManyStreams'
  | 'tooManyConsumers'
  | 'noJetStream'
  | 'accountFull'
  | 'other';

const faults: Readonly<Record<number, JetStreamFault>> = {
  10071: 'wrongLastSequence',
  // The same, without the number: a copy is in flight.
  10164: 'wrongLastSequence',
  10060: 'otherStream',
  10037: 'messageMissing',
  10059: 'streamMissing',
  10058: 'streamExists',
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
  // A cluster reports its servers' storage limits only in the text of a placement error. An offline server may have room.
  const isFull = fault === 'noPeers' && /^(?!.*offline).*insufficient storage/.test(error.description);
  return isFull ? 'noStorage' : fault;
}

/** For logs and reasons, which nobody parses. */
export function reasonOf(error: unknown): string {
  if (error instanceof NatsError) return `${error.code}: ${error.message}`;
  if (error instanceof Error) return error.message;
  return String(error);
}

/** What to do about an account that may store nothing more. */
export const ACCOUNT_FULL_REMEDY = "raise the account's JetStream limits, or remove other streams of it";

const remedies: Partial<Record<JetStreamFault, string>> = {
  noJetStream: 'add `jetstream: enabled` to the account in the configuration of the NATS server',
  accountFull: ACCOUNT_FULL_REMEDY,
  noPeers:
    'check that enough servers run for the replicas, and that they match ledgerPlacement (--ledger-cluster, --ledger-tag)',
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

/** Whether a server refuses these credentials. */
export function isRefusalCode(code: string): boolean {
  return refusals.has(code);
}

/** What the library calls every complaint that it does not know. */
const unnumbered: ReadonlySet<string> = new Set([ErrorCode.ProtocolError]);

/** What a server said last before it ended a connection, or refused to keep one: "maximum connections exceeded", say. */
export function farewellOf(error: unknown): string | null {
  if (!(error instanceof Error) || !unnumbered.has(codeOf(error))) return null;
  // The protocol has no numbers for them, and puts quotes around the words.
  const words = error.message.replaceAll("'", '').toLowerCase();
  // After a complaint about one of these it goes on.
  if (/subject|subscription/.test(words)) return null;
  return /^maximum .*connections/.test(words) ? `${words}; ${CONNECTIONS_REMEDY}` : words;
}

/** Somebody answers there, and closed the connection while it was being opened. */
const cutOffs: ReadonlySet<string> = new Set(['EPIPE', 'ECONNRESET']);

/** A connection that was reset when its TLS handshake was over, so that nobody knows what the server thought of it. */
export const tlsCutOff = 'ERR_TLS_CUT_OFF';

const tlsFailures: ReadonlySet<string> = new Set([ErrorCode.Tls, ErrorCode.ServerOptionNotAvailable]);

/** How Node says that a certificate is not to be trusted (X509_V_ERR_… in its documentation of `tls`), or any TLS error. */
function isTlsFailure(code: string): boolean {
  return (
    tlsFailures.has(code) ||
    /^(ERR_SSL_|ERR_TLS_|CERT_|UNABLE_TO_|DEPTH_ZERO_|SELF_SIGNED_|HOSTNAME_MISMATCH|INVALID_CA)/.test(code)
  );
}

/** A connection that could not be opened: who was asked, what went wrong, and what to do about it. */
export function connectError(cause: unknown, servers: readonly string[]): ConclaveError {
  const where = servers.join(', ');
  const code = codeOf(cause);
  if (code === 'ERR_INVALID_URL')
    return invalidField('servers', `must be like nats://host:4222, not ${where}`, cause);
  if (refusals.has(code)) {
    return new ConclaveError(
      'FORBIDDEN',
      `${where} refused the credentials (${code}); check them, and the service that judges them, if there is one`,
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
  const farewell = farewellOf(cause);
  if (farewell !== null)
    return new ConclaveError('NO_NATS', `${where} ended the connection: ${farewell}`, { cause });
  if (cutOffs.has(code)) {
    const help = `that it is a NATS server; if it is, ${CONNECTIONS_REMEDY}`;
    return new ConclaveError('NO_NATS', `${where} ended the connection at once (${code}); check ${help}`, {
      cause,
    });
  }
  const help = 'start one with `conclave up` or `nats-server -js`, or name the address of one that runs';
  return new ConclaveError(
    'NO_NATS',
    `no NATS server answers at ${where} (${code || reasonOf(cause)}); ${help}`,
    {
      cause,
    },
  );
}

/** The reason in an OpenSSL error, without its places in OpenSSL's source. */
function tlsReason(error: unknown): string {
  if (error instanceof Error && 'reason' in error && typeof error.reason === 'string') return error.reason;
  return reasonOf(error);
}

function tlsHelp(code: string): string {
  // Node reports the server's expired certificate itself; the server reports ours with an alert.
  if (code === 'CERT_HAS_EXPIRED') return "renew the server's certificate, or set the clock of this machine";
  if (/_ALERT_CERTIFICATE_EXPIRED$/.test(code)) return 'renew the certificate in tls.certFile';
  if (/_ALERT_CERTIFICATE_REQUIRED$/.test(code)) return 'give tls.certFile and tls.keyFile';
  if (code === tlsCutOff)
    return 'check tls.certFile: whether the server asks for one, and whether it has expired';
  return 'check the certificates, that of the authority too, and whether the server speaks TLS first';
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

/** The code of an error of Node or of either version of the library, in the terms of version 2; none: empty. */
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
