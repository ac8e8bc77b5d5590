/**
 * The index of pending tasks. Tasks with the same requirement share a queue, so a queue that no agent can serve blocks no other.
 * Tasks that must run alone have separate queues, and so has each lane (`choice/failing/lanes.ts`).
 * Within a queue, the tasks of one priority and group form a bucket, oldest first,
 * and the buckets of one priority take turns. Tasks without a group count as one group.
 *
 * A bucket whose group has no capacity is parked: it keeps its turn, but is not visited until the group is woken.
 *
 * The entry of a task that has left is skipped when it reaches the top of its bucket. A bucket is compacted after many such
 * removals, so it holds at most about twice as many tasks as are pending.
 */
import { Heap } from '../../../lib/heap.ts';
import { groupOf, isGroupScope, isKindScope, kindScopeOf, sharedScopesOf } from '../../limits/scopes.ts';
import { mustRunAlone } from '../../tasks/running-alone.ts';
import { Turns, type TurnTaker } from './turns.ts';
import type { Task } from '../../base/state.ts';
import type { SignedRequirement } from '../eligibility/class-index.ts';
import { requirementOf, signatureOf } from '../eligibility/requirement.ts';

/** The lane of every task that no failure has set apart. */
export const MAIN_LANE = 0;

/** What a queue's tasks ask of an agent. */
export interface QueueNeeds extends SignedRequirement {
  /** Its tasks must run alone. */
  readonly isAlone: boolean;
  readonly lane: number;
}

export interface Queue extends QueueNeeds {
  /** Highest priority first. */
  readonly levels: Level[];
  /** Cached by `scopesOfQueue`. */
  scopes: readonly string[] | null;
}

interface Entry {
  readonly task: Task;
  readonly bucket: Bucket;
  isStale: boolean;
}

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
  readonly entries: Heap<Entry>;
  /** Its index in `group.buckets`. */
  index: number;
  isParked: boolean;
  /** Removals since the last compaction: an upper bound on the stale entries in the heap. */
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
  readonly #entries = new Map<Task, Entry>();
  readonly #ungrouped: Group = { name: null, kindScope: null, buckets: [], parked: 0 };
  readonly #groups = new Map<string, Group>();
  /** One string per kind, so that lookups by it need no hashing. */
  readonly #kindScopes = new Map<string, string>();
  #turn = 0;
  readonly #laneOf: (task: Task) => number;

  /** When the lane of a queued task changes, `add` it again. */
  constructor(laneOf: (task: Task) => number = () => MAIN_LANE) {
    this.#laneOf = laneOf;
  }

  /** Number of queued tasks, including stale ones that have not been removed yet. */
  get size(): number {
    let size = 0;
    for (const { buckets } of [this.#ungrouped, ...this.#groups.values()])
      for (const { entries } of buckets) size += entries.size;
    return size;
  }

  /** Whether any pending task has a group. */
  get hasGroups(): boolean {
    return this.#groups.size > 0;
  }

  /** The queues that have a pending task. */
  all(): Iterable<Queue> {
    return this.#queues.values();
  }

  *tasksIn(scope: string): Iterable<Task> {
    for (const bucket of this.#bucketsIn(scope))
      for (const { task, isStale } of bucket.entries.values()) if (!isStale) yield task;
  }

  /** Whether a lane between the main lane and this one has a task with the same requirement that is not parked. */
  hasLowerLane({ signature, lane }: QueueNeeds): boolean {
    for (let lower = MAIN_LANE + 1; lower < lane; lower += 1) {
      const queue = this.#queues.get(keyOf(signature, lower, false));
      if (queue !== undefined && nextBucket(queue) !== undefined) return true;
    }
    return false;
  }

  /** Moves a task that is queued already, if it now belongs elsewhere. Returns whether it was queued. */
  add(task: Task): boolean {
    const level = levelOf(this.#queueOf(task), task.spec.priority);
    const group = this.#groupOf(groupOf(task.spec));
    const bucket = level.buckets.get(group) ?? this.#open(level, group);
    const before = this.#entries.get(task);
    if (before?.bucket !== bucket) {
      if (before !== undefined) this.remove(task);
      const entry = { task, bucket, isStale: false };
      this.#entries.set(task, entry);
      bucket.entries.push(entry);
    }
    // The bucket may have been parked for the cost of its former first task.
    if (before !== undefined || (bucket.isParked && firstTask(bucket) === task)) unpark(group);
    return before !== undefined;
  }

  /** Returns whether the task was queued. */
  remove(task: Task): boolean {
    const entry = this.#entries.get(task);
    if (entry === undefined) return false;
    const { bucket } = entry;
    this.#entries.delete(task);
    entry.isStale = true;
    unpark(bucket.group);
    bucket.removals += 1;
    if (2 * bucket.removals > bucket.entries.size) {
      bucket.entries.keep(({ isStale }) => !isStale);
      bucket.removals = 0;
    }
    this.#skipStale(bucket);
    return true;
  }

  /** Removes the bucket's first task, and calls `assign`. The bucket keeps its turn for any task that is added meanwhile. */
  take(bucket: Bucket, assign: () => void): void {
    this.#entries.delete((bucket.entries.pop() as Entry).task);
    assign();
    // If `assign` ended the task instead, and others with it, `remove` may have dropped the bucket.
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

  #queueOf(task: Task): Queue {
    const requirement = requirementOf(task);
    const [signature, lane, isAlone] = [signatureOf(requirement), this.#laneOf(task), mustRunAlone(task)];
    const key = keyOf(signature, lane, isAlone);
    let queue = this.#queues.get(key);
    if (queue === undefined) {
      queue = { signature, requirement, isAlone, lane, levels: [], scopes: null };
      this.#queues.set(key, queue);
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
      entries: new Heap(isOlder),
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

  /** Restores the rule that a bucket's top task is pending, and that an empty bucket does not exist. */
  #skipStale(bucket: Bucket): void {
    const { entries } = bucket;
    while (entries.peek()?.isStale === true) entries.pop();
    if (entries.size === 0) this.#drop(bucket);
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
    if (levels.length === 0) this.#queues.delete(keyOf(signature, lane, isAlone));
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

export function firstTask({ entries }: Bucket): Task {
  return (entries.peek() as Entry).task;
}

/** What the task would ask for in the main lane, if it need not run alone. */
export function needsOf(task: Task): QueueNeeds {
  const requirement = requirementOf(task);
  return { signature: signatureOf(requirement), requirement, isAlone: false, lane: MAIN_LANE };
}

/** The scopes that all of the queue's tasks are in. */
export function scopesOfQueue(queue: Queue): readonly string[] {
  return (queue.scopes ??= sharedScopesOf(queue.requirement.type, queue.requirement.capabilities));
}

function keyOf(signature: string, lane: number, isAlone: boolean): string {
  return lane === MAIN_LANE && !isAlone ? signature : `${signature} ${lane} ${isAlone}`;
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

function isOlder(a: Entry, b: Entry): boolean {
  return a.task.ordinal < b.task.ordinal;
}
