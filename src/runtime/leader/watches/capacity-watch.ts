/** The leader's part of waiting for capacity: it calls the tasks of the capacity queue, and tells agents what to do with the results they hold. */
import { capacityOf, type Capacity } from '../../../domain/capacity/fullness.ts';
import { CapacityQueue, type OfferRequest } from '../../../domain/capacity/capacity-queue.ts';
import { lastCapacityWaitOf } from '../../../domain/capacity/capacity-wait.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import { currentAttempt, type Task } from '../../../domain/base/state.ts';
import { continuesRun } from '../../../domain/capacity/new-runs.ts';
import type { Placement } from '../../../domain/placement/placement.ts';
import { contentTypes, encode } from '../../../wire/encoding/codec.ts';
import type { WorkMessage } from '../../../wire/messages/work.ts';
import type { LeaderOptions } from '../options.ts';
import type { Reconciler } from '../dispatch/reconcile.ts';
import type { Uploads } from '../values/uploads.ts';
import { TASK_ENDED } from '../dispatch/aborts.ts';

type CallingLeader = Reconciler & {
  readonly options: LeaderOptions;
  readonly placement: Pick<Placement, 'cleanupHolds' | 'requeue'>;
  readonly values: {
    readonly uploads: Pick<Uploads, 'hasCapacityForResult'>;
    willHaveCapacityForResult(bytes: number): boolean;
  };
};

const headers = { 'Content-Type': contentTypes.json };

export class CapacityWatch {
  readonly queue: CapacityQueue;
  readonly #leader: CallingLeader;

  constructor(leader: CallingLeader) {
    this.#leader = leader;
    this.queue = new CapacityQueue(
      { state: leader.state, settings: leader.options.settings },
      {
        has: (bytes, isEnding) => leader.values.uploads.hasCapacityForResult(bytes, isEnding),
        willHave: (bytes) => leader.values.willHaveCapacityForResult(bytes),
      },
      { cleanups: () => leader.placement.cleanupHolds.ids, requeue: (id) => leader.placement.requeue(id) },
    );
  }

  get capacity(): Capacity {
    return capacityOf(this.#leader.state, this.#leader.options.settings, this.queue.size);
  }

  /** Whether placement holds this pending task back, because others wait for memory. */
  isHeldBack(task: Task): boolean {
    return !continuesRun(task) && !this.queue.isAwaited(task) && this.queue.holdsBack(task.spec.type);
  }

  /** Call before placement. */
  call(): void {
    if (this.queue.isIdle) return;
    const requests = this.queue.call(this.#leader.context());
    if (requests.length === 0) return;
    this.#leader.committer.afterCommit(() => {
      for (const request of requests) this.#ask(request);
    });
  }

  /** A committed event. An agent forgets the results that it holds for a task that has ended without them. */
  committed(event: LedgerEvent): void {
    if (event.type !== 'task.cancelled' && event.type !== 'task.failed') return;
    const task = this.#leader.state.tasks.get(event.id);
    const last = task !== undefined && lastCapacityWaitOf(task) === 'held' ? currentAttempt(task) : undefined;
    if (last !== undefined)
      this.#leader.dispatch.abort(last.agent, { id: event.id, attempt: last.attempt }, TASK_ENDED);
  }

  /** Not resent: the queue asks again. */
  #ask({ agent, incarnation, id, attempt }: OfferRequest): void {
    const { bus, subjects, author } = this.#leader.options;
    const none = { assign: [], abort: [], vote: [], isUnknown: false };
    const offer = [{ id, attempt }];
    const message: WorkMessage = { kind: 'work', term: author.term, to: incarnation, ...none, offer };
    bus.publish({ subject: subjects.inbox(agent), data: encode(message, 'json'), headers });
  }
}
