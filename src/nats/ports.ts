/** All four ports on one NATS server or cluster: the only place of this folder that puts the parts together. */
import type { Fsync } from '../domain/health/durability.ts';
import type { ConclaveError } from '../domain/model/errors.ts';
import { given } from '../domain/model/fields.ts';
import type { Ports } from '../ports.ts';
import { subjectsOf } from '../wire/subjects.ts';
import { NatsBus } from './bus/bus.ts';
import type { ServerInfo } from './connection/client.ts';
import { realClock } from './clock.ts';
import {
  broughtConnection,
  connectNats,
  readyAddress,
  type NatsAddress,
  type RefusalHeard,
} from './connection/connection.ts';
import { inDomain } from './streams/jetstream-api.ts';
import { checkLedgerDomain } from './topology/ledger-elsewhere.ts';
import { NatsLedger } from './ledger/ledger.ts';
import type { NatsLog } from './log.ts';
import { watchOutages } from './connection/outage.ts';
import { realRandom } from './random.ts';
import { Redial } from './connection/redial.ts';
import { snapshotSubjectsOf } from './ledger/snapshot-subjects.ts';
import type { StreamPlacement } from './streams/stream-config.ts';
import { inTurn } from './connection/turns.ts';

export interface NatsPortsOptions extends NatsAddress {
  /**
   * Copies of the ledger's stream. Default for a new stream: 1, or 3 if the account allows only that; an existing one may have any number. The snapshots have
   * as many.
   */
  readonly replicas?: 1 | 3;
  /** Where the two streams are created. Not given: in the cluster that this process is connected to. */
  readonly placement?: StreamPlacement;
  /** Limit of a new ledger's stream; the snapshots take as much again. Default 1 GiB, or what fits. */
  readonly ledgerBytesMax?: number;
  /** Whether a ledger that is not there is created. Default true. */
  readonly mayCreate?: boolean;
  /** False: an agent waits for a missing ledger instead of creating it, but still creates the snapshot stream. */
  readonly createLedger?: boolean;
  /** Whether a ledger that was superseded by an older one may be read. Default false. */
  readonly acceptsSuperseded?: boolean;
  /** What is known of the server's writing to disk, which it does not tell. */
  readonly fsync?: Fsync;
  readonly log: NatsLog;
  /** Each thing that the broker's permissions forbid the bus, when it says so. */
  readonly refused?: RefusalHeard;
}

export interface NatsPorts extends Ports {
  readonly bus: NatsBus;
  /** The server that the bus connected to first. */
  readonly serverInfo: ServerInfo | undefined;
  /** The error to refuse an electable agent with, if the ledger is in another JetStream domain than it would use. */
  checkLedgerDomain(): Promise<ConclaveError | null>;
  /** Sends what was just published, then closes the bus, every follower and every ledger connection. */
  close(): Promise<void>;
}

/**
 * Throws INVALID for a fleet's name that is none or a login that cannot be used, NO_NATS when no server answers, FORBIDDEN
 * when one refuses the credentials, NATS_TOO_OLD.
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
    createLedger = true,
    acceptsSuperseded,
    ...where
  } = options;
  const { fleet } = where;
  const { stream, ledger: subject } = subjectsOf(fleet);
  const address = readyAddress(where);
  const { connection } = address;
  const redial = connection === undefined ? new Redial({ clock: realClock, random: realRandom }) : null;
  const nc = await inTurn(() =>
    connection === undefined ? connectNats(address, redial) : broughtConnection(connection),
  );
  watchOutages(nc, { clock: realClock, log, redial });
  const { inboxPrefix } = address;
  const bus = new NatsBus(nc, {
    log,
    isBrought: connection !== undefined,
    ...given({ inboxPrefix, refused }),
  });
  // The limits of the account come in a second INFO, which may follow the end of the handshake. A lost link is retried.
  if (connection === undefined) await nc.flush().catch(() => undefined);
  const wish = {
    stream,
    subject,
    ...given({ replicas, bytesMax: ledgerBytesMax, placement, acceptsSuperseded }),
  };
  const snapshots = snapshotSubjectsOf(fleet);
  const parts = { bus, clock: realClock, random: realRandom, log };
  const ledger = new NatsLedger({
    ...parts,
    ...given({ fsync }),
    address,
    wish,
    snapshots,
    mayCreate,
    createLedger,
  });
  return {
    clock: realClock,
    random: realRandom,
    bus,
    ledger,
    serverInfo: nc.info,
    checkLedgerDomain: () => {
      const { jetstreamDomain } = address;
      const request = inDomain(bus.request.bind(bus), jetstreamDomain);
      return checkLedgerDomain({ fleet, bus, request, server: nc.info, jetstreamDomain });
    },
    close: async () => {
      ledger.close();
      await bus.close();
    },
  };
}
