/**
 * The index of pending tasks. Tasks with the same requirement share a queue, so a queue that no agent can serve blocks no other.
 * Tasks that must run alone have separate queues, and so has each lane (`failing/lanes.ts`).
 * Within a queue, the tasks of one priority and group form a bucket, oldest first,
 * and the buckets of one priority take turns. Tasks without a group count as one group.
 *
 * A bucket whose group has no capacity is parked: it keeps its turn, but is not visited until the group is woken.
 *
 * A task that is no longer pending is skipped when it reaches the top of its bucket. A bucket is compacted after many such
 * removals, so it holds at most about twice as many tasks as are pending.
 */
import { Heap } from '../../../lib/heap.ts';
import { groupOf, isGroupScope, isKindScope, kindScopeOf, sharedScopesOf } from '../../limits/scopes.ts';
import { mustRunAlone } from '../../tasks/running-alone.ts';
import { Turns, type TurnTaker } from './turns.ts';
import {
  requirementOf,
  signatureOf,
  variantOf,
  type Requirement,
  type PendingTask,
} from '../eligibility/requirement.ts';

/** The lane of every task that no failure has set apart. */
export const MAIN_LANE = 0;

export interface Queue {
  readonly signature: string;
  readonly requirement: Requirement;
  /** Its tasks must run alone. */
  readonly isAlone: boolean;
  readonly lane: number;
  /** `variantOf` its tasks. */
  readonly variant: string;
  /** Highest priority first. */
  readonly levels: Level[];
  /** Cached by `scopesOfQueue`. */
  scopes: readonly string[] | null;
}

/** What a queue's tasks ask of an agent. */
export type QueueNeeds = Pick<Queue, 'signature' | 'requirement' | 'isAlone' | 'lane'>;

/** The buckets of one priority in a queue. */
interface Level {
  readonly queue: Queue;
  readonly priority: number;
  readonly buckets: Map<Group, Bucket>;
  /** The buckets that are not parked. */
  readonly turns: Turns<Bucket>;
}

export interface Bucket extends TurnTaker {
  readonly level: Level;
  readonly group: Group;
  readonly tasks: Heap<PendingTask>;
  /** Its index in `group.buckets`. */
  index: number;
  isParked: boolean;
  /** Removals since the last compaction: an upper bound on the stale tasks in the heap. */
  removals: number;
}

export interface Group {
  /** Null for the tasks without a group. */
  readonly name: string | null;
  /** `tenant:*` for `tenant:acme`. */
  readonly kindScope: string | null;
  readonly buckets: Bucket[];
  /** How many of its buckets are parked. */
  parked: number;
}

/** A group with more buckets than this gets a turn in each, because sharing one costs a visit to all of them per task. */
export const SHARING_BUCKETS_MAX = 64;

export class Queues {
  readonly #queues = new Map<string, Queue>();
  readonly #queuesAlone = new Map<string, Queue>();
  readonly #ungrouped: Group = { name: null, kindScope: null, buckets: [], parked: 0 };
  readonly #groups = new Map<string, Group>();
  /** One string per kind, so that lookups by it need no hashing. */
  readonly #kindScopes = new Map<string, string>();
  #turn = 0;
  readonly #laneOf: (task: PendingTask) => number;
  /** The number of queues outside the main lane. */
  #sideQueues = 0;

  /** When the lane of a queued task changes, `remove` it and `add` it again. */
  constructor(laneOf: (task: PendingTask) => number = () => MAIN_LANE) {
    this.#laneOf = laneOf;
  }

  /** Number of queued tasks, including stale ones that have not been removed yet. */
  get size(): number {
    let size = 0;
    for (const { buckets } of [this.#ungrouped, ...this.#groups.values()])
      for (const { tasks } of buckets) size += tasks.size;
    return size;
  }

  /** Whether any pending task has a group. */
  get hasGroups(): boolean {
    return this.#groups.size > 0;
  }

  /** The queues that have a pending task. */
  *all(): Iterable<Queue> {
    yield* this.#queues.values();
    yield* this.#queuesAlone.values();
  }

  /** The queued tasks in the scope, including stale ones. */
  *tasksIn(scope: string): Iterable<PendingTask> {
    for (const bucket of this.#bucketsIn(scope)) yield* bucket.tasks.values();
  }

  /** Whether a lane between the main lane and this one has a task with the same requirement that is not parked. */
  hasLowerLane({ signature, lane }: QueueNeeds): boolean {
    for (let lower = MAIN_LANE + 1; lower < lane; lower += 1) {
      const queue = this.#queues.get(keyOf(signature, lower));
      if (queue !== undefined && nextBucket(queue) !== undefined) return true;
    }
    return false;
  }

  add(task: PendingTask): void {
    const level = levelOf(this.#queueOf(task), task.spec.priority);
    const group = this.#groupOf(groupOf(task.spec));
    const bucket = level.buckets.get(group) ?? this.#open(level, group);
    bucket.tasks.push(task);
    // The bucket may have been parked for the cost of its former first task.
    if (bucket.isParked && bucket.tasks.peek() === task) unpark(group);
  }

  /** Call when a task that may be queued no longer belongs in its queue, other than through `take`. */
  remove(task: PendingTask): void {
    const name = groupOf(task.spec);
    const group = name === undefined ? this.#ungrouped : this.#groups.get(name);
    if (group === undefined) return;
    unpark(group);
    for (const bucket of this.#bucketsThatMayHave(task, group)) this.#removeFrom(bucket);
  }

  /** Calls `assign` for the bucket's first task, which must then no longer be pending. */
  take(bucket: Bucket, assign: () => void): void {
    bucket.tasks.pop();
    assign();
    // If `assign` ended the task instead, `remove` may have dropped the bucket.
    if (!bucket.isDropped) this.#skipStale(bucket);
  }

  /** Sends the bucket to the back, with those of its group and priority for whose queue `couldHaveRun` holds. */
  endTurn(bucket: Bucket, couldHaveRun: (queue: Queue) => boolean): void {
    this.#turn += 1;
    bucket.turn = this.#turn;
    const { buckets } = bucket.group;
    if (buckets.length > SHARING_BUCKETS_MAX) return;
    for (const other of buckets)
      if (
        other !== bucket &&
        other.level.priority === bucket.level.priority &&
        couldHaveRun(other.level.queue)
      )
        other.turn = this.#turn;
  }

  /** Parks the bucket that `nextBucket` returned. */
  park(bucket: Bucket): void {
    bucket.level.turns.shift();
    bucket.isParked = true;
    bucket.group.parked += 1;
  }

  /** Returns the group's parked buckets to their places. */
  wake(name: string): void {
    const group = this.#groups.get(name);
    if (group !== undefined) unpark(group);
  }

  wakeKind(kindScope: string): void {
    for (const group of this.#groups.values()) if (group.kindScope === kindScope) unpark(group);
  }

  #bucketsThatMayHave(task: PendingTask, group: Group): Bucket[] {
    const { type, priority } = task.spec;
    // It may have been queued under another variant, or in another lane.
    if ((task.durable ?? task.versions ?? task.cold) !== undefined || this.#sideQueues > 0)
      return group.buckets.filter(
        ({ level }) => level.priority === priority && level.queue.requirement.type === type,
      );
    const signature = signatureOf(task);
    return [this.#queues, this.#queuesAlone].flatMap(
      (queues) =>
        queues
          .get(signature)
          ?.levels.find((level) => level.priority === priority)
          ?.buckets.get(group) ?? [],
    );
  }

  *#bucketsIn(scope: string): Iterable<Bucket> {
    if (isKindScope(scope)) {
      for (const group of this.#groups.values()) if (group.kindScope === scope) yield* group.buckets;
    } else if (isGroupScope(scope)) yield* this.#groups.get(scope)?.buckets ?? [];
    else {
      for (const queue of this.all())
        if (scopesOfQueue(queue).includes(scope))
          for (const level of queue.levels) yield* level.buckets.values();
    }
  }

  #queueOf(task: PendingTask): Queue {
    const signature = signatureOf(task);
    const isAlone = mustRunAlone(task);
    const queues = isAlone ? this.#queuesAlone : this.#queues;
    const lane = this.#laneOf(task);
    let queue = queues.get(keyOf(signature, lane));
    if (queue === undefined) {
      const variant = variantOf(task);
      queue = {
        signature,
        requirement: requirementOf(task),
        isAlone,
        lane,
        variant,
        levels: [],
        scopes: null,
      };
      queues.set(keyOf(signature, lane), queue);
      if (lane !== MAIN_LANE) this.#sideQueues += 1;
    }
    return queue;
  }

  #groupOf(name: string | undefined): Group {
    if (name === undefined) return this.#ungrouped;
    let group = this.#groups.get(name);
    if (group === undefined) {
      group = { name, kindScope: this.#kindScopeOf(name), buckets: [], parked: 0 };
      this.#groups.set(name, group);
    }
    return group;
  }

  #kindScopeOf(name: string): string {
    const kindScope = kindScopeOf(name);
    const known = this.#kindScopes.get(kindScope);
    if (known !== undefined) return known;
    if (this.#kindScopes.size > this.#groups.size) this.#kindScopes.clear();
    this.#kindScopes.set(kindScope, kindScope);
    return kindScope;
  }

  #open(level: Level, group: Group): Bucket {
    this.#turn += 1;
    const bucket: Bucket = {
      level,
      group,
      tasks: new Heap(isOlder),
      index: group.buckets.length,
      turn: this.#turn,
      sortedTurn: this.#turn,
      isDropped: false,
      isParked: false,
      removals: 0,
    };
    group.buckets.push(bucket);
    level.buckets.set(group, bucket);
    level.turns.add(bucket);
    return bucket;
  }

  #removeFrom(bucket: Bucket): void {
    bucket.removals += 1;
    if (2 * bucket.removals > bucket.tasks.size) {
      bucket.tasks.keep((each) => belongs(each, bucket, this.#laneOf(each)));
      bucket.removals = 0;
    }
    this.#skipStale(bucket);
  }

  /** Restores the rule that a bucket's top task is pending, and that an empty bucket does not exist. */
  #skipStale(bucket: Bucket): void {
    const { tasks } = bucket;
    for (let task = tasks.peek(); task !== undefined; task = tasks.peek()) {
      if (belongs(task, bucket, this.#laneOf(task))) return;
      tasks.pop();
    }
    this.#drop(bucket);
  }

  #drop(bucket: Bucket): void {
    const { level, group } = bucket;
    bucket.isDropped = true;
    const last = group.buckets.pop() as Bucket;
    if (last !== bucket) {
      group.buckets[bucket.index] = last;
      last.index = bucket.index;
    }
    if (group.name !== null && group.buckets.length === 0) this.#groups.delete(group.name);
    level.buckets.delete(group);
    if (level.buckets.size > 0) {
      if (level.turns.size > 2 * level.buckets.size) level.turns.compact();
      return;
    }
    const { levels, isAlone, signature, lane } = level.queue;
    levels.splice(levels.indexOf(level), 1);
    if (levels.length > 0) return;
    (isAlone ? this.#queuesAlone : this.#queues).delete(keyOf(signature, lane));
    if (lane !== MAIN_LANE) this.#sideQueues -= 1;
  }
}

/** The bucket whose turn it is, or undefined if all are parked. */
export function nextBucket({ levels }: Queue): Bucket | undefined {
  for (const { turns } of levels) {
    const bucket = turns.first();
    if (bucket !== undefined) return bucket;
  }
  return undefined;
}

export function firstTask({ tasks }: Bucket): PendingTask {
  return tasks.peek() as PendingTask;
}

/** The scopes that all of the queue's tasks are in. */
export function scopesOfQueue(queue: Queue): readonly string[] {
  return (queue.scopes ??= sharedScopesOf(queue.requirement.type, queue.requirement.capabilities));
}

function keyOf(signature: string, lane: number): string {
  return lane === MAIN_LANE ? signature : `${signature} >${lane}`;
}

function levelOf(queue: Queue, priority: number): Level {
  const { levels } = queue;
  let i = 0;
  while (i < levels.length && (levels[i] as Level).priority > priority) i += 1;
  if (levels[i]?.priority !== priority)
    levels.splice(i, 0, { queue, priority, buckets: new Map(), turns: new Turns() });
  return levels[i] as Level;
}

function unpark(group: Group): void {
  if (group.parked === 0) return;
  group.parked = 0;
  for (const bucket of group.buckets) {
    if (!bucket.isParked) continue;
    bucket.isParked = false;
    bucket.level.turns.add(bucket);
  }
}

function isOlder(a: PendingTask, b: PendingTask): boolean {
  return a.ordinal < b.ordinal;
}

/** A task stops needing to run alone if its losses are excused, and a message or an operator can change its variant. */
function belongs(task: PendingTask, { level }: Bucket, lane: number): boolean {
  if (lane !== level.queue.lane) return false;
  const { isAlone, variant } = level.queue;
  return task.status === 'pending' && mustRunAlone(task) === isAlone && variantOf(task) === variant;
}
