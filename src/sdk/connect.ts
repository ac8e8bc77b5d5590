/** Connects a client to a fleet on NATS. */
import { DEFAULT_FLEET, DEFAULT_SERVERS } from './options/defaults.ts';
import { realClock } from '../nats/clock.ts';
import { openNatsPorts, type NatsPorts, type NatsPortsOptions } from '../nats/ports.ts';
import { realRandom } from '../nats/random.ts';
import type { Log } from '../runtime/messaging/log.ts';
import { Fleet } from './fleet.ts';
import { defaultLog } from './options/log.ts';
import {
  connectNames,
  checkConnect,
  fleetOptionsOf,
  settingsOf,
  type ConnectOptions,
} from './fleet/options.ts';
import { LazyBus } from './requests/lazy-bus.ts';
import { untraced } from './tasks/tracing.ts';
import { given } from '../domain/base/fields.ts';
import { keyringOf } from './options/encryption-keys.ts';

/**
 * Connects to a fleet without joining it. Throws `INVALID` or `NO_NATS`. It does not check that the fleet has a leader:
 * the first call does.
 *
 * ```ts
 * const fleet = await connectFleet({ servers: 'nats://127.0.0.1:4222' });
 * ```
 */
export async function connectFleet(options: ConnectOptions = {}): Promise<Fleet> {
  const { log, open } = clientOf(options);
  const ports = await open();
  const { bus } = ports;
  return new Fleet({ bus, clock: realClock, random: realRandom }, options.fleet ?? DEFAULT_FLEET, {
    ...fleetOptionsOf(options),
    log,
    fault: () => faultOf(ports, options),
    onClose: () => ports.close(),
  });
}

/**
 * Returns a client that connects at its first call. So a module can create it at import time, even during a build. Throws `INVALID`. A
 * call waits for the connection for up to `timeoutMs`, and then throws `NO_NATS`; refused credentials throw `FORBIDDEN` at once. Later
 * calls try again.
 *
 * ```ts
 * const fleet = lazyFleet({ fleet: 'shop' });
 * ```
 */
export function lazyFleet(options: ConnectOptions = {}): Fleet {
  const { log, open } = clientOf(options);
  const time = { clock: realClock, random: realRandom };
  const bus = new LazyBus({ ...time, log, open });
  const fleet = new Fleet({ ...time, bus }, options.fleet ?? DEFAULT_FLEET, {
    ...fleetOptionsOf(options),
    log,
    untilOpen: (timeoutMs) => bus.untilOpen(timeoutMs),
    fault: () => bus.ports && faultOf(bus.ports, options),
    onClose: () => bus.close(),
  });
  bus.beginUse();
  return fleet;
}

/** Throws `INVALID`. */
function clientOf(options: ConnectOptions): { readonly log: Log; readonly open: () => Promise<NatsPorts> } {
  checkConnect(options, connectNames);
  settingsOf(options.settings);
  const log = options.log ?? defaultLog('client');
  const address = addressOf(options, { role: 'client', id: realRandom.id(), log });
  return {
    log,
    open: () => untraced(options.openTelemetry, () => openNatsPorts({ ...address, readsNoStream: true })),
  };
}

function faultOf({ plain: { bus } }: NatsPorts, { jetstreamDomain }: ConnectOptions): string | null {
  return bus.lacksJetStream && jetstreamDomain === undefined
    ? 'the NATS server has JetStream off, and the ledger is a JetStream stream'
    : (bus.impairment?.message ?? null);
}

/** Extracts the NATS address and credentials from the options. */
export function addressOf(
  options: ConnectOptions,
  who: { readonly role: string; readonly id: string; readonly log: Log },
): NatsPortsOptions {
  const { authenticator, token, user, pass, creds, nkey, jwt, tls, onlyGivenServers } = options;
  const { inboxPrefix, jetstreamDomain, connection, connect, fsync, fsyncSource = 'asserted' } = options;
  return {
    // A custom `connect` function supplies its own address.
    servers: options.servers ?? (connect === undefined ? DEFAULT_SERVERS : []),
    fleet: options.fleet ?? DEFAULT_FLEET,
    ...who,
    ...given({ authenticator, token, user, pass, creds, nkey, jwt, tls }),
    ...given({
      onlyGivenServers,
      inboxPrefix,
      connection,
      connect,
      jetstreamDomain,
      keys: keyringOf(options),
    }),
    ...(fsync === undefined ? {} : { fsync: { policy: fsync, source: fsyncSource } }),
  };
}
