/**
 * Builds the leader's index of tasks when a request first needs it. From then on every event updates the index, which a leader that
 * is never asked for a list should not pay for. Many compressed tasks are indexed in slices, between which the leader does other work.
 */
import { problem } from '../../domain/base/errors.ts';
import type { FleetState } from '../../domain/base/state.ts';
import type { Incoming } from '../../ports.ts';
import { Timeout } from '../messaging/timeout.ts';
import { INDEXED_AT_ONCE, type Queries } from '../reads/queries.ts';
import type { LeaderOptions } from './options.ts';
import type { RequestQueue } from './requests/request-queue.ts';

interface ListingLeader {
  readonly options: Pick<LeaderOptions, 'clock'>;
  readonly state: FleetState;
  readonly queries: Pick<Queries, 'prepareSome'>;
  readonly requestQueue: Pick<RequestQueue, 'refuse'>;
}

/** Requests that may wait for the index. */
const WAITING_MAX = 1_000;
const indexing = problem('LIMIT_REACHED', 'the leader is indexing its tasks; retry later');

export class ListIndex {
  readonly #leader: ListingLeader;
  readonly #waiting: (() => void)[] = [];
  #timer: Timeout | null = null;

  constructor(leader: ListingLeader) {
    this.#leader = leader;
  }

  /** Handles a request that may use the index. With few compressed tasks, the query builds the index itself if it needs one. */
  whenBuilt(message: Incoming, handle: () => void): void {
    const { state, requestQueue } = this.#leader;
    if (this.#waiting.length === 0 && state.tasks.compressedSize < INDEXED_AT_ONCE) handle();
    else if (this.#waiting.length >= WAITING_MAX) requestQueue.refuse(message, indexing);
    else if (this.#waiting.push(handle) === 1) this.#build();
  }

  close(): void {
    this.#timer?.clear();
  }

  #build(): void {
    const { options, queries } = this.#leader;
    if (queries.prepareSome()) for (const handle of this.#waiting.splice(0)) handle();
    else (this.#timer ??= new Timeout(options.clock)).set(1, () => this.#build());
  }
}
