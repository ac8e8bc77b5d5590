/** Chooses the address that a search asks next. */
import type { Clock } from '../../ports.ts';
import { resolveServer, type ServerAddress } from '../connection/addresses.ts';
import type { ServerPool } from '../connection/server-pool.ts';

/**
 * A server that is cut off stops advertising its peers just when they are needed. So an address is forgotten only once a leader has been
 * heard this long after its withdrawal.
 */
const withdrawnMs = 60_000;
const addressesMax = 100;

export class OtherServers {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #pool: ServerPool;
  /** In the order in which they are asked. */
  readonly #known = new Map<string, { readonly server: ServerAddress; readonly listedAt: number }>();

  constructor(clock: Pick<Clock, 'now'>, pool: ServerPool) {
    this.#clock = clock;
    this.#pool = pool;
    this.refresh(-Infinity);
  }

  refresh(leaderHeardAt: number): void {
    const now = this.#clock.now();
    for (const server of this.#pool.listed) this.#known.set(server.listen, { server, listedAt: now });
    for (const [key, { listedAt }] of this.#known) {
      const isSurplus = listedAt < now && this.#known.size > addressesMax;
      if (isSurplus || leaderHeardAt - listedAt > withdrawnMs) this.#known.delete(key);
    }
  }

  /** Yields one address of each server, beginning after the one that was taken last. */
  async *inTurn(): AsyncGenerator<ServerAddress> {
    const { current } = this.#pool;
    for (const [key, entry] of [...this.#known]) {
      this.#known.delete(key);
      this.#known.set(key, entry);
      const addresses = await resolveServer(entry.server).catch(() => []);
      const other = addresses.find(({ listen }) => listen !== current?.listen);
      if (other !== undefined) yield other;
      // The only configured address may be that of a load balancer.
      else if (current !== null && this.#pool.configuredCount === 1 && entry.server.gossiped !== true)
        yield current;
    }
  }
}
