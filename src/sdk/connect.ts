/** Connects a client to a fleet on NATS. */
import { DEFAULT_FLEET, DEFAULT_SERVERS } from './options/defaults.ts';
import { realClock } from '../nats/clock.ts';
import { openNatsPorts, type NatsPortsOptions } from '../nats/ports.ts';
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
} from './options/options.ts';
import { untraced } from './tasks/tracing.ts';
import { given } from '../domain/base/fields.ts';

/**
 * Connects to a fleet without joining it. Throws `INVALID` or `NO_NATS`. It does not check that the fleet has a leader:
 * the first call does.
 */
export async function connectFleet(options: ConnectOptions = {}): Promise<Fleet> {
  checkConnect(options, connectNames);
  settingsOf(options.settings);
  const log = options.log ?? defaultLog('client');
  const id = realRandom.id();
  const ports = await untraced(options.openTelemetry, () =>
    openNatsPorts(addressOf(options, { role: 'client', id, log })),
  );
  const { bus } = ports;
  return new Fleet({ bus, clock: realClock, random: realRandom }, options.fleet ?? DEFAULT_FLEET, {
    ...fleetOptionsOf(options),
    log,
    fault: () =>
      bus.lacksJetStream && options.jetstreamDomain === undefined
        ? 'the NATS server has JetStream off, and the ledger is a JetStream stream'
        : (bus.impairment?.message ?? null),
    onClose: () => ports.close(),
  });
}

/** Extracts the NATS address and credentials from the options. */
export function addressOf(
  options: ConnectOptions,
  who: { readonly role: string; readonly id: string; readonly log: Log },
): NatsPortsOptions {
  const { authenticator, token, user, pass, creds, nkey, jwt, tls } = options;
  const { inboxPrefix, jetstreamDomain, connection, connect, fsync, fsyncSource = 'asserted' } = options;
  return {
    // A custom `connect` function supplies its own address.
    servers: options.servers ?? (connect === undefined ? DEFAULT_SERVERS : []),
    fleet: options.fleet ?? DEFAULT_FLEET,
    ...who,
    ...given({ authenticator, token, user, pass, creds, nkey, jwt, tls }),
    ...given({ inboxPrefix, connection, connect, jetstreamDomain }),
    ...(fsync === undefined ? {} : { fsync: { policy: fsync, source: fsyncSource } }),
  };
}
