/**
 * The WebSocket `GET /coordination/recent`: recent activity as human-readable lines, computed once for all viewers and only
 * while there are any. Programs that must not miss an event use `/coordination/events`.
 */
import type { Subscription } from '../../ports.ts';
import { RecentLines } from '../../runtime/reads/index.ts';
import { Digest } from './digest.ts';
import type { LiveOptions } from './overview-socket.ts';
import { shapes } from '../schemas/schemas.ts';
import type { SocketRoute } from '../sockets/sockets.ts';

/** Stop collecting lines when no viewer has polled for this long. */
const UNSEEN_MS = 5_000;

export function recentRoute(options: LiveOptions): SocketRoute {
  const recent = new Watch(options);
  const digest = new Digest({ ...options, make: () => recent.text() });
  return {
    url: '/coordination/recent',
    schema: {
      tags: ['events'],
      operationId: 'followRecent',
      summary: 'Stream recent events as text (WebSocket)',
      description:
        'Upgrades to a WebSocket. Sends `{"kind":"recent","recent":…}` when there are new lines, at most 4 times a second, and otherwise `{"kind":"beat"}` at least once a second. Under load, routine events are counted instead of listed.',
    },
    advice: 'for a single response, use GET /coordination/entries',
    sockets: {
      add: (socket) => digest.add(socket),
      close: () => {
        digest.close();
        recent.rest();
      },
    },
  };
}

/** Follows the ledger from the first call of `text` until there has been no call for `UNSEEN_MS`. */
class Watch {
  readonly #options: LiveOptions;
  #lines: RecentLines | null = null;
  #subscriptions: readonly Subscription[] = [];
  #askedAt = 0;
  #shown = -1;
  #text: string | null = null;

  constructor(options: LiveOptions) {
    this.#options = options;
  }

  /** Returns the same text until there is new activity. */
  text(): string | null {
    const { readReplica, clock } = this.#options;
    if (!readReplica.isCaughtUp) return null;
    this.#askedAt = clock.now();
    this.#lines ??= this.#listen();
    if (this.#lines.seen === this.#shown) return this.#text;
    this.#shown = this.#lines.seen;
    this.#text = JSON.stringify({ kind: 'recent', recent: shapes.recent.outward(this.#lines.view()) });
    return this.#text;
  }

  rest(): void {
    for (const subscription of this.#subscriptions) subscription.close();
    this.#subscriptions = [];
    this.#lines = null;
    this.#shown = -1;
  }

  #listen(): RecentLines {
    const { readReplica, clock } = this.#options;
    const lines = new RecentLines(() => readReplica.state);
    this.#subscriptions = [
      readReplica.onEntry((entry, sequence, deleted) => {
        if (clock.now() - this.#askedAt > UNSEEN_MS) this.rest();
        else lines.add(entry, sequence, deleted);
      }),
      // The entries in the gap were never seen, so start again after it.
      readReplica.onGap(() => this.rest()),
    ];
    return lines;
  }
}
