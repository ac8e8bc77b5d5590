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
  readonly queries: Pick<
    Queries,
    'prepareSome' | 'prepareSomeDetails' | 'prepareSomeFailures' | 'storage' | 'close'
  >;
  readonly requestQueue: Pick<RequestQueue, 'refuse' | 'read'>;
}

/** Requests that may wait for the index. */
const WAITING_MAX = 1_000;
const indexing = problem('LIMIT_REACHED', 'the leader is indexing its tasks; retry later');

/** The requests that wait for one part of the index. */
interface Stage {
  /** Builds a slice, and returns whether the part is complete. */
  readonly buildSome: () => boolean;
  readonly waiting: (() => void)[];
  timer?: Timeout;
}

export class ListIndex {
  readonly #leader: ListingLeader;
  readonly #lists: Stage = { buildSome: () => this.#leader.queries.prepareSome(), waiting: [] };
  readonly #details: Stage = { buildSome: () => this.#leader.queries.prepareSomeDetails(), waiting: [] };
  readonly #failures: Stage = { buildSome: () => this.#leader.queries.prepareSomeFailures(), waiting: [] };

  constructor(leader: ListingLeader) {
    this.#leader = leader;
  }

  /** Handles a request that may use the index. With few compressed tasks, the query builds the index itself if it needs one. */
  whenBuilt(message: Incoming, handle: () => void): void {
    if (this.#lists.waiting.length === 0 && this.#leader.state.tasks.compressedSize < INDEXED_AT_ONCE)
      handle();
    else this.#wait(this.#lists, message, handle);
  }

  /** Like `whenBuilt`, for a request about steps or versions. */
  whenDetailed(message: Incoming, handle: () => void): void {
    this.#wait(this.#details, message, handle);
  }

  /** Like `whenBuilt`, for a request about the causes or codes of failures. */
  whenFailuresIndexed(message: Incoming, handle: () => void): void {
    this.#wait(this.#failures, message, handle);
  }

  /** Answers once every task has been measured, which also happens in slices. */
  answerStorage(message: Incoming): void {
    const { options, queries, requestQueue } = this.#leader;
    if (queries.storage.waiting >= WAITING_MAX) requestQueue.refuse(message, indexing);
    else queries.storage.request(options.clock, (view) => requestQueue.read(message, () => view, false));
  }

  close(): void {
    this.#leader.queries.close();
    for (const { timer } of [this.#lists, this.#details, this.#failures]) timer?.clear();
  }

  #wait(stage: Stage, message: Incoming, handle: () => void): void {
    if (stage.waiting.length >= WAITING_MAX) this.#leader.requestQueue.refuse(message, indexing);
    else if (stage.waiting.push(handle) === 1) this.#build(stage);
  }

  #build(stage: Stage): void {
    if (stage.buildSome()) for (const handle of stage.waiting.splice(0)) handle();
    else (stage.timer ??= new Timeout(this.#leader.options.clock)).set(1, () => this.#build(stage));
  }
}
