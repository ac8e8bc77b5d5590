/**
 * `GET /coordination/recent`, a WebSocket: what happens, in words, for people who watch. Made once for all of them, and
 * not at all while nobody does. Programs that must miss nothing follow `/coordination/events`.
 */
import type { Subscription } from '../../ports.ts';
import { RecentLines } from '../../runtime/reads/recent-lines.ts';
import { Digest } from './digest.ts';
import type { LiveOptions } from './overview-socket.ts';
import { shapes } from '../schemas/schemas.ts';
import type { SocketRoute } from '../sockets/sockets.ts';

/** Nobody has asked for so long: nobody looks any more. */
const UNSEEN_MS = 5_000;

export function recentRoute(options: LiveOptions): SocketRoute {
  const recent = new Watch(options);
  const digest = new Digest({ ...options, make: () => recent.text() });
  return {
    url: '/coordination/recent',
    schema: {
      tags: ['events'],
      operationId: 'followRecent',
      summary: 'What happens, in words (WebSocket)',
      description:
        'An upgrade to a WebSocket. Sends `{"kind":"recent","recent":…}` with the latest lines when there are new ones, at most 4 times a second, and else `{"kind":"beat"}` at least once a second. Where much happens, what is ordinary is counted and not listed.',
    },
    advice: 'GET /coordination/entries answers once',
    sockets: {
      add: (socket) => digest.add(socket),
      close: () => {
        digest.close();
        recent.rest();
      },
    },
  };
}

/** Listens to the ledger from the first question on, until there has been none for a while. */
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

  /** The same text until there is something new. */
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
      readReplica.onEntry((entry, sequence) => {
        if (clock.now() - this.#askedAt > UNSEEN_MS) this.rest();
        else lines.add(entry, sequence);
      }),
      // What lies in the gap was never seen here: it begins anew behind it.
      readReplica.onGap(() => {
        this.rest();
      }),
    ];
    return lines;
  }
}
