/** The NATS operations that the runtime uses when it detects a second ledger. */
import type { Bus, LedgerTopology, StreamIdentity } from '../../ports.ts';
import type { ReadyAddress } from '../connection/connection.ts';
import { inDomain } from '../streams/jetstream-api.ts';
import type { NatsLedgerConnection } from '../ledger/ledger-connection.ts';
import { fence, type NatsLog } from '../log.ts';
import { supersede } from './superseded.ts';

export interface NatsLedgerTopologyOptions {
  readonly address: ReadyAddress;
  readonly bus: Bus;
  readonly log: NatsLog;
}

export class NatsLedgerTopology implements LedgerTopology {
  stream: StreamIdentity | null = null;
  readonly #options: NatsLedgerTopologyOptions;
  readonly #connections: ReadonlySet<NatsLedgerConnection>;

  constructor(options: NatsLedgerTopologyOptions, connections: ReadonlySet<NatsLedgerConnection>) {
    this.#options = options;
    this.#connections = connections;
  }

  isDuplicated(done: (isDuplicated: boolean) => void): void {
    const [connection] = this.#connections;
    void (connection?.isDuplicated() ?? Promise.resolve(false)).then((isDuplicated) =>
      fence(this.#options.log, 'ledger census', () => done(isDuplicated)),
    );
  }

  supersede(done: (failure: string | null) => void): void {
    const { address, bus, log } = this.#options;
    void supersede(inDomain(bus.request.bind(bus), address.jetstreamDomain), address.fleet).then((failure) =>
      fence(log, 'ledger superseded', () => done(failure)),
    );
  }
}
