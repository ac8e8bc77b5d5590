/**
 * Opens connections to NATS: from our options to the library's, with the pings, the reconnect policy and the
 * name that every connection of ours has. The bus's connection reconnects for ever; the ledger's never does
 * (DESIGN §3 rule 8).
 */
import { ErrorCode, type ConnectionOptions } from 'nats';
import { given } from '../../domain/model/fields.ts';
import type { BusStatus } from '../../ports.ts';
import type { NatsConnection } from './client.ts';
import { complaintOf, type Complaint, type PermissionViolation } from './complaints.ts';
import { subscriptionsExceeded } from './connection-limits.ts';
import { libraryAuth, type LibraryAuth, type NatsAuth } from './credentials.ts';
import { codeOf, connectError } from '../errors.ts';
import { dialTimeoutMs, linkOf } from './link-monitor.ts';
import { fence, type NatsLog } from '../log.ts';
import { delayBefore, type Redial } from './redial.ts';
import { refuseWebSocket, serverUrls } from './server-urls.ts';
import { tooOld } from '../server/server-version.ts';
import { connectPromptly } from './transport.ts';
import { Uplink } from './uplink.ts';

/** Connections that the caller brings or opens, with `nats` 2, `@nats-io/transport-node` 3 or `@nats-io/nats-core` 3. */
export interface BroughtConnections {
  /**
   * Open already, and used for everything but the ledger. It stays the caller's: never closed here. It should reconnect
   * for ever (`maxReconnectAttempts: -1`) and ping every second or two: its pings find a link that is silently dead.
   * On a slow link they must allow for the longest transfer instead.
   * Closed by the caller, an agent on it ends with `NO_NATS`.
   */
  readonly connection?: NatsConnection | undefined;
  /**
   * Opens every connection that is needed beyond `connection`: again and again those of the ledger, which never
   * reconnect. Must hand on the options that it is given, as in `(needed) => connect({ ...mine, ...needed })`; they say where NATS
   * is only if `servers` was given. What it opens is closed here.
   */
  readonly connect?: ((needed: ConnectionOptions) => Promise<NatsConnection>) | undefined;
}

export interface NatsAddress extends NatsAuth, BroughtConnections {
  /** Empty: `connect` knows. */
  readonly servers: string | readonly string[];
  readonly fleet: string;
  /** What this process is (`agent`, `http`, `cli`), for `nats server report connections`. */
  readonly role: string;
  readonly id: string;
  /** Replies come to subjects below it. Default: NATS's own `_INBOX`. */
  readonly inboxPrefix?: string;
  /** JetStream is asked in this domain: beyond a leaf node, for one. Default: that of the server. */
  readonly jetstreamDomain?: string;
}

/** `link-monitor.ts` takes over from these where it recognises the client library. */
const pingIntervalMs = 1_000;
const pingsOutMax = 2;
/** A timer that rings so much too late shows a process that is late. */
const lateMsMin = 50;
const dialsMax = 10;
/**
 * A busy machine or a long round trip makes a handshake slow. The first connection of a process gets a second try with
 * this many times the timeout, before the server is taken for frozen.
 */
const secondDialFactor = 3;
const timeoutCode: string = ErrorCode.Timeout;
/** A refused heartbeat comes every second; its complaint is worth a line less often. */
const complaintEveryMs = 10_000;

/** An address whose login has been read and checked, to be dialled any number of times. */
export interface ReadyAddress extends LibraryAuth, Omit<NatsAddress, keyof NatsAuth | 'servers'> {
  /** Without a login. */
  readonly servers: readonly string[];
  readonly uplink: Uplink;
}

/** Throws INVALID for an address or a login that cannot be used. */
export function readyAddress(address: NatsAddress): ReadyAddress {
  const { servers, login, isTls } = serverUrls(address.servers);
  if (address.connect === undefined && address.connection === undefined) refuseWebSocket(servers);
  const { fleet, role, id, inboxPrefix, jetstreamDomain, connection, connect, servers: _, ...ways } = address;
  const auth = libraryAuth(hasLogin(ways) ? ways : { ...ways, ...login });
  return {
    ...(isTls ? { tls: {} } : {}),
    ...auth,
    uplink: new Uplink(),
    servers,
    fleet,
    role,
    id,
    ...given({ inboxPrefix, jetstreamDomain, connection, connect }),
  };
}

function hasLogin({ authenticator, token, user, creds, nkey }: NatsAuth): boolean {
  return [authenticator, token, user, creds, nkey].some((way) => way !== undefined);
}

/**
 * Throws NO_NATS, FORBIDDEN or NATS_TOO_OLD. `redial` says when the connection dials again once it is lost; null: it never does.
 * `roundTripMs`: as measured on another connection to the same servers.
 */
export async function connectNats(
  address: ReadyAddress,
  redial: Redial | null,
  roundTripMs = 0,
): Promise<NatsConnection> {
  const { fleet, role, id, servers, jetstreamDomain: _, connection: __, connect, uplink, ...rest } = address;
  const options: ConnectionOptions = {
    ...rest,
    ...(servers.length === 0 ? {} : { servers: [...servers] }),
    name: `conclave/${fleet}/${role}/${id}`,
    pingInterval: pingIntervalMs,
    maxPingOut: pingsOutMax,
    reconnect: redial !== null,
    maxReconnectAttempts: -1,
    // Two equal refusals in a row end the library's patience; a broker that restarts may refuse for a while.
    ignoreAuthErrorAbort: redial !== null,
    ...(redial === null ? {} : { reconnectDelayHandler: delayBefore(redial) }),
    noAsyncTraces: true,
  };
  const open = connect ?? connectPromptly;
  const timeoutMs = dialTimeoutMs(roundTripMs);
  const timeoutsMs = redial === null ? [timeoutMs] : [timeoutMs, secondDialFactor * timeoutMs];
  const nc = await inTime((timeout) => open({ ...options, timeout }), timeoutsMs, uplink).catch(
    (error: unknown) => {
      throw connectError(error, servers);
    },
  );
  redial?.opened();
  const problem = tooOld(servers.join(', '), nc.info?.version);
  if (problem === null) return nc;
  await nc.close();
  throw problem;
}

/** A dial that ran out of time while this process was late itself says nothing about the server: it does not count. */
async function inTime(
  dial: (timeoutMs: number) => Promise<NatsConnection>,
  timeoutsMs: readonly number[],
  uplink: Uplink,
): Promise<NatsConnection> {
  let silent = 0;
  for (let dials = 1; ; dials += 1) {
    const begunAt = performance.now();
    const timeoutMs = timeoutsMs[silent] ?? 0;
    try {
      const nc = await dial(timeoutMs);
      linkOf(nc, { handshakeMs: performance.now() - begunAt, uplink });
      return nc;
    } catch (error) {
      const lateMs = performance.now() - begunAt - timeoutMs;
      if (codeOf(error) !== timeoutCode || dials >= dialsMax) throw error;
      if (lateMs < lateMsMin) silent += 1;
      if (silent >= timeoutsMs.length) throw error;
    }
  }
}

/** The caller's own connection, once it is seen to work. Throws NO_NATS or NATS_TOO_OLD. */
export async function broughtConnection(nc: NatsConnection): Promise<NatsConnection> {
  await nc.rtt().catch((error: unknown) => {
    throw connectError(error, [nc.isClosed() ? 'the connection that was given' : nc.getServer()]);
  });
  const problem = tooOld(nc.getServer(), nc.info?.version);
  if (problem !== null) throw problem;
  return nc;
}

export type RefusalHeard = (refusal: PermissionViolation) => 'handled' | 'open';

/**
 * Hears every change of the connection, the last of which is `closed`. What the broker refuses is told to `refused`,
 * and logged unless that says that it has been dealt with; a subscription over the limit goes to `overSubscribed`.
 * The function that it returns ends it: of a connection that
 * stays open.
 */
export function watchConnection(
  nc: NatsConnection,
  log: NatsLog,
  heard: (status: BusStatus) => void,
  refused: RefusalHeard = () => 'open',
  overSubscribed?: () => void,
): () => void {
  let isWatching = true;
  const tell = (status: BusStatus): void => {
    if (isWatching) fence(log, 'connection status', () => heard(status));
  };
  let complainedAt = -Infinity;
  const handle = (complaint: Complaint | null): void => {
    // The last two end the connection, and whoever loses it reports why.
    if (complaint === null || complaint.kind === 'login' || complaint.kind === 'farewell') return;
    if (complaint.kind === 'subscriptionLimit' && overSubscribed !== undefined) {
      overSubscribed();
      return;
    }
    // A publish that the broker refused is known only from its complaint, which names the subject.
    if (complaint.kind === 'permission' && refused(complaint.violation) === 'handled') return;
    const now = performance.now();
    if (now - complainedAt < complaintEveryMs) return;
    complainedAt = now;
    const fields =
      complaint.kind === 'permission'
        ? { reason: 'PERMISSIONS_VIOLATION', ...complaint.violation }
        : { reason: complaint.kind === 'other' ? complaint.reason : subscriptionsExceeded().message };
    log.error(fields, 'the broker refused something');
  };
  const watch = async (): Promise<void> => {
    for await (const status of nc.status()) {
      if (!isWatching) return;
      if (status.type === 'disconnect') tell('offline');
      else if (status.type === 'reconnect') tell('online');
      else if (status.type === 'ldm') tell('lameDuck');
      else handle(complaintOf(nc, status));
    }
  };
  watch().catch((error: unknown) => log.error({ err: error }, 'the connection cannot be watched'));
  const closed = (): void => tell('closed');
  nc.closed().then(closed, closed);
  return () => {
    isWatching = false;
  };
}
