/** Assembles all four ports on one NATS server or cluster. */
import type { Fsync } from '../domain/health/durability.ts';
import type { ConclaveError } from '../domain/base/errors.ts';
import { given } from '../domain/base/fields.ts';
import type { AgentId } from '../domain/base/ids.ts';
import type { Ledger, OpenStream, Ports } from '../ports.ts';
import { subjectsOf } from '../wire/subjects.ts';
import { NatsBus } from './bus/bus.ts';
import type { ServerInfo } from './connection/client.ts';
import { realClock } from './clock.ts';
import {
  broughtConnection,
  connectNats,
  readyAddress,
  type NatsAddress,
  type RefusalHandler,
} from './connection/connection.ts';
import { inDomain } from './streams/jetstream-api.ts';
import { checkLedgerDomain } from './topology/ledger-elsewhere.ts';
import { NatsLedger } from './ledger/ledger.ts';
import type { NatsLog } from './log.ts';
import { watchOutages } from './connection/outage.ts';
import { realRandom } from './random.ts';
import { Redial } from './connection/redial.ts';
import { poolOf } from './connection/transport.ts';
import { LeaderContact } from './search/leader-contact.ts';
import { ServerSearch } from './search/server-search.ts';
import { snapshotSubjectsOf } from './ledger/snapshot-subjects.ts';
import type { StreamPlacement } from './streams/stream-config.ts';
import type { Keyring } from '../sealing/keys.ts';

export interface NatsPortsOptions extends NatsAddress {
  /**
   * Replicas of the ledger, which the other streams follow. By default a new stream gets 3, or 1 if the server refuses that, and an
   * existing stream may have any number.
   */
  readonly replicas?: 1 | 3;
  /** Where the streams are created. Default: the cluster that this process is connected to. */
  readonly placement?: StreamPlacement;
  /** Size limit of a new ledger stream; the snapshot stream reserves the same again. Default 1 GiB, or as much as fits. */
  readonly ledgerBytesMax?: number;
  /** Whether a missing ledger is created. Default true. */
  readonly mayCreate?: boolean;
  /** False: an agent waits for a missing ledger instead of creating it, but still creates the snapshot stream. Default: as in `joinFleet`. */
  readonly createLedger?: boolean | undefined;
  /** The server is that of `conclave up`: a missing ledger is created at once. Default false. */
  readonly isLocal?: boolean;
  /** Whether a ledger that was superseded by an older one may be read. Default false. */
  readonly acceptsSuperseded?: boolean;
  /** The server's fsync policy, if known. Servers do not report it. */
  readonly fsync?: Fsync;
  /** The process does not leave a server on which it reaches no leader. Default false. */
  readonly staysOnServer?: boolean;
  /** Default: none, so nothing is sealed. */
  readonly keys?: Keyring;
  /** The process uses only the bus. Default false. */
  readonly readsNoStream?: boolean;
  readonly log: NatsLog;
  /** Called for each permission violation on the bus connection. */
  readonly refused?: RefusalHandler;
}

export interface NatsPorts extends Ports {
  /** Beneath the sealing: for the APIs of NATS itself, and for what must work without keys. Never for users' data. */
  readonly plain: { readonly bus: NatsBus; readonly ledger: Ledger };
  readonly openStream: OpenStream;
  /** The server that the bus connected to first. */
  readonly serverInfo: ServerInfo | undefined;
  /** The error that rejects an electable agent configured for a different JetStream domain than the ledger's, or null. */
  checkLedgerDomain(): Promise<ConclaveError | null>;
  /** Flushes pending messages, and closes the bus, every follower and every ledger connection. */
  close(): Promise<void>;
}

/**
 * Throws INVALID for an invalid fleet name or unusable credentials, NO_NATS if no server answers, FORBIDDEN if the server
 * rejects the credentials, and NATS_TOO_OLD.
 */
export async function openNatsPorts(options: NatsPortsOptions): Promise<NatsPorts> {
  const {
    replicas,
    ledgerBytesMax,
    placement,
    mayCreate = true,
    fsync,
    log,
    refused,
    createLedger,
    isLocal = false,
    acceptsSuperseded,
    staysOnServer = false,
    keys,
    readsNoStream = false,
    ...where
  } = options;
  const { fleet } = where;
  const { stream, ledger: subject } = subjectsOf(fleet);
  const address = readyAddress(where);
  // A client without keys has nothing to seal, and so starts without this code.
  const sealing = keys === undefined && readsNoStream ? null : await import('../sealing/ports.ts');
  const { connection } = address;
  const redial = connection === undefined ? new Redial({ clock: realClock, random: realRandom }) : null;
  const nc = await inTurn(() =>
    connection === undefined ? connectNats(address, redial) : broughtConnection(connection),
  );
  watchOutages(nc, { clock: realClock, log, redial });
  const { inboxPrefix } = address;
  const hasOtherServers = address.servers.length > 1 || nc.info?.cluster !== undefined;
  const pool = hasOtherServers && !staysOnServer ? poolOf(nc) : undefined;
  const contact = new LeaderContact(realClock, subjectsOf(fleet));
  const bus = new NatsBus(nc, {
    log,
    isBrought: connection !== undefined,
    ...given({ inboxPrefix, refused, onOutcome: pool && contact.observe.bind(contact) }),
  });
  // The account's limits arrive in a second INFO, possibly after the handshake. If the flush fails, the link reconnects.
  if (connection === undefined) await nc.flush().catch(() => undefined);
  const desired = {
    stream,
    subject,
    ...given({ replicas, bytesMax: ledgerBytesMax, placement, acceptsSuperseded }),
  };
  const snapshots = snapshotSubjectsOf(fleet);
  const parts = { bus, clock: realClock, random: realRandom, log };
  const ledger = new NatsLedger({
    ...parts,
    ...given({ fsync, pool }),
    address,
    desired,
    snapshots,
    mayCreate,
    createLedger,
    isLocal,
  });
  const sealed = sealing?.sealPorts({ bus, ledger, clock: realClock }, subjectsOf(fleet), keys) ?? {
    bus,
    ledger,
  };
  const search = pool && new ServerSearch({ ...parts, address, pool, ledger, contact });
  if (search !== undefined && address.role === 'agent')
    contact.expectDirectives(sealed.bus, address.id as AgentId);
  return {
    clock: realClock,
    random: realRandom,
    ...sealed,
    plain: { bus, ledger },
    openStream: async (wanted) => {
      const { openStreamReader } = await import('./sources/stream-reader.ts');
      return openStreamReader({ bus, log, inboxPrefix, jetstreamDomain: address.jetstreamDomain }, wanted);
    },
    serverInfo: nc.info,
    checkLedgerDomain: () => {
      const { jetstreamDomain } = address;
      const request = inDomain(bus.request.bind(bus), jetstreamDomain);
      return checkLedgerDomain({ fleet, bus, request, server: nc.info, jetstreamDomain });
    },
    close: async () => {
      search?.close();
      ledger.close();
      await bus.close();
    },
  };
}

/**
 * Limits concurrent dials. A process may start hundreds of agents at once; connecting a few at a time keeps each dial within
 * its timeout and leaves time to serve the connections that are already open.
 */
const AT_ONCE_MAX = 8;

const waiting: (() => void)[] = [];
let underWay = 0;

/** Runs `run` once fewer than eight other calls are in progress in this process, in FIFO order. */
export async function inTurn<T>(run: () => Promise<T>): Promise<T> {
  if (underWay < AT_ONCE_MAX) underWay += 1;
  else await new Promise<void>((resolve) => waiting.push(resolve));
  try {
    return await run();
  } finally {
    const next = waiting.shift();
    if (next === undefined) underWay -= 1;
    else next();
  }
}
