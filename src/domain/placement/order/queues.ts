/**
 * The index of pending tasks. Tasks with the same requirement share a queue, so a queue that no agent can serve blocks no other.
 * Tasks that must run alone have separate queues, and so has each lane (`choice/failing/lanes.ts`).
 * Within a queue, the tasks of one priority and group form a bucket (`bucket-tasks.ts`),
 * and the buckets of one priority take turns (`group-line.ts`). Tasks without a group count as one group, or as two (`turn-groups.ts`).
 *
 * A bucket whose group has no capacity is parked: it keeps its turn, but is not visited until the group is woken.
 */
import { isGroupScope, isKindScope, kindScopeOf, sharedScopesOf } from '../../limits/scopes.ts';
import { mustRunAlone } from '../../tasks/running-alone.ts';
import { IdMap } from '../../base/id-map.ts';
import type { TaskId } from '../../base/ids.ts';
import type { FleetState, Task } from '../../base/state.ts';
import { signedRequirementOf, type SignedRequirement } from '../eligibility/requirement.ts';
import { isCalled } from './ages.ts';
import { Backlogs } from './backlogs.ts';
import { GroupLine, type InLine } from './group-line.ts';
import { BucketTasks, type ReadyTask } from './bucket-tasks.ts';
import type { LastRetry } from '../choice/failing/last-retry.ts';
import type { PlacementOptions } from '../placement-options.ts';
import { turnGroupOf } from './turn-groups.ts';

/** The lane of every task that no failure has set apart. */
export const MAIN_LANE = 0;

export interface InLane {
  readonly lane: number;
  /** Only for last retries that wait rather than return to an agent. */
  readonly lastRetry?: LastRetry | undefined;
}

const inMainLane: InLane = { lane: MAIN_LANE };

/** What a queue's tasks ask of an agent. */
export interface QueueNeeds extends SignedRequirement, InLane {
  /** Its tasks must run alone. */
  readonly isAlone: boolean;
}

export interface Queue extends QueueNeeds {
  /** Highest priority first. */
  readonly levels: Level[];
  /** Its tasks have not begun, but start even in a full fleet. */
  readonly isAwaited: boolean;
  /** Cached by `scopesOfQueue`. */
  scopes: readonly string[] | null;
}

export interface QueueEntry extends ReadyTask {
  readonly bucket: Bucket;
}

/** The buckets of one priority in a queue. */
interface Level {
  readonly queue: Queue;
  readonly priority: number;
  readonly buckets: Map<Group, Bucket>;
  readonly line: GroupLine<Bucket>;
}

export interface Bucket extends InLine {
  readonly level: Level;
  readonly group: Group;
  readonly tasks: BucketTasks<QueueEntry>;
  /** Its index in `group.buckets`, or -1 once it has been dropped. */
  index: number;
  isParked: boolean;
  /** Change it only with `setStall`. */
  stall: QueueStall | null;
}

/** See `stalls.ts`. */
export interface QueueStall {
  /** Ledger time. */
  readonly since: number;
  /** The starts that have passed the bucket since the stall began, or since the latest promotion. */
  readonly passes: number;
  /** One task has passed it twice, or only for its caller. Until then, the tasks that pass it are an older backlog, which ends. */
  readonly hasRepeat: boolean;
}

export interface Group {
  /** Null for the tasks without a group. */
  readonly name: string | null;
  /** `tenant:*` for `tenant:acme`. */
  readonly kindScope: string | null;
  readonly buckets: Bucket[];
  /** How many of its buckets are parked. */
  parked: number;
  /** How many of its buckets are stalled. */
  stalls: number;
  /** See `group-line.ts`. */
  isBusy: boolean;
}

/** A group with more buckets than this gets a turn in each, because sharing one costs a visit to all of them per task. */
export const SHARING_BUCKETS_MAX = 64;

/** A bucket with this many entries keeps further tasks in a backlog (`backlogs.ts`). */
export const BACKLOG_FROM = 128;

export interface QueuesOptions extends Pick<PlacementOptions, 'isAwaited'> {
  /** Default: the main lane. When the lane of a queued task changes, `add` it again. */
  readonly laneOf?: (task: Task) => InLane | undefined;
}

export class Queues {
  readonly #queues = new Map<string, Queue>();
  readonly #entries = new IdMap<TaskId, QueueEntry>();
  readonly #backlogs = new Backlogs<Bucket>();
  readonly #ungrouped: Group = {
    name: null,
    kindScope: null,
    buckets: [],
    parked: 0,
    stalls: 0,
    isBusy: false,
  };
  readonly #groups = new Map<string, Group>();
  /** One string per kind, so that lookups by it need no hashing. */
  readonly #kindScopes = new Map<string, string>();
  #turn = 0;
  readonly #state: FleetState;
  readonly #options: QueuesOptions;
  /** Includes the groups that have no pending task. */
  readonly #busyGroups = new Set<string>();

  constructor(state: FleetState, options: QueuesOptions = {}) {
    this.#state = state;
    this.#options = options;
  }

  /** Number of queued tasks, including stale ones that have not been removed yet. */
  get size(): number {
    let size = this.#backlogs.size;
    for (const { buckets } of [this.#ungrouped, ...this.#groups.values()])
      for (const { tasks } of buckets) size += tasks.byAge.size;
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
    for (const bucket of this.#bucketsIn(scope)) yield* this.#tasksInBucket(bucket);
  }

  *tasksOf({ levels }: Queue): Iterable<Task> {
    for (const { buckets } of levels)
      for (const bucket of buckets.values()) yield* this.#tasksInBucket(bucket);
  }

  /** Whether a lane between the main lane and this one has a task with the same requirement that is not parked. */
  hasLowerLane({ signature, lane }: QueueNeeds): boolean {
    for (let lower = MAIN_LANE + 1; lower < lane; lower += 1) {
      const queue = this.#queues.get(keyOf(signature, lower, false));
      if (queue !== undefined && nextBucket(queue) !== undefined) return true;
    }
    return false;
  }

  /** Moves a task that is queued already, if it now belongs elsewhere. Returns whether it was queued. `readyAt` is a ledger time. */
  add(task: Task, readyAt = this.#state.at): boolean {
    const level = levelOf(this.#queueOf(task), task.spec.priority);
    const group = this.#groupOf(turnGroupOf(task));
    const bucket = level.buckets.get(group) ?? this.#open(level, group);
    const before = this.#entries.get(task.spec.id) ?? this.#enterFromBacklog(task);
    const hasCaller = isCalled(this.#state, task);
    if (before?.bucket !== bucket || before.isCalled !== hasCaller) {
      const since = before?.readyAt ?? readyAt;
      if (
        since === task.submittedAt &&
        !hasCaller &&
        bucket.tasks.count >= BACKLOG_FROM &&
        this.#backlogs.add(bucket, task)
      )
        this.#entries.delete(task.spec.id);
      else this.#enter(task, bucket, since, hasCaller);
      if (before !== undefined) this.#leave(before);
    }
    // The bucket may have been parked for the cost of its former first task.
    if (before !== undefined || (bucket.isParked && firstEntry(bucket).task === task)) unpark(group);
    return before !== undefined;
  }

  /** Returns whether the task was queued. */
  remove(task: Task): boolean {
    const entry = this.#entries.get(task.spec.id) ?? this.#enterFromBacklog(task);
    if (entry === undefined) return false;
    this.#entries.delete(task.spec.id);
    unpark(entry.bucket.group);
    this.#leave(entry);
    return true;
  }

  /** Removes the task, and calls `assign`. The bucket keeps its turn for any task that is added meanwhile. */
  take(entry: QueueEntry, assign: () => void): void {
    const { task, bucket } = entry;
    this.#entries.delete(task.spec.id);
    bucket.tasks.remove(entry);
    this.#advanceBacklog(bucket);
    assign();
    // If `assign` ended the task instead, and others with it, `remove` may have dropped the bucket.
    if (bucket.tasks.count === 0 && bucket.index >= 0) this.#drop(bucket);
  }

  /** Sends the bucket to the back, with those of its group and priority for whose queue `couldHaveRun` holds. */
  endTurn(bucket: Bucket, couldHaveRun: (queue: Queue) => boolean): void {
    this.#turn += 1;
    const { buckets } = bucket.group;
    for (const each of buckets.length > SHARING_BUCKETS_MAX ? [bucket] : buckets) {
      const { priority, queue } = each.level;
      if (each !== bucket && (priority !== bucket.level.priority || !couldHaveRun(queue))) continue;
      each.turn = this.#turn;
      if (each.group.isBusy) file(each);
    }
  }

  park(bucket: Bucket): void {
    bucket.isParked = true;
    bucket.group.parked += 1;
    file(bucket);
  }

  /** `name` is undefined for the tasks without a group. */
  setBusy(name: string | undefined, isBusy: boolean): void {
    if (name !== undefined && isBusy) this.#busyGroups.add(name);
    else if (name !== undefined) this.#busyGroups.delete(name);
    const group = name === undefined ? this.#ungrouped : this.#groups.get(name);
    if (group === undefined || group.isBusy === isBusy) return;
    group.isBusy = isBusy;
    for (const bucket of group.buckets) file(bucket);
  }

  /** Returns the group's parked buckets to their places. */
  wake(name: string): void {
    const group = this.#groups.get(name);
    if (group !== undefined) unpark(group);
  }

  wakeKind(kindScope: string): void {
    for (const group of this.#groups.values()) if (group.kindScope === kindScope) unpark(group);
  }

  *#tasksInBucket(bucket: Bucket): Iterable<Task> {
    for (const { task, isStale } of bucket.tasks.byAge.values()) if (!isStale) yield task;
    yield* this.#backlogs.tasksIn(bucket);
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
    const { requirement, signature } = signedRequirementOf(task);
    const { lane, lastRetry } = this.#options.laneOf?.(task) ?? inMainLane;
    const isAlone = mustRunAlone(task);
    const isAwaited = requirement.continuesRun !== true && this.#options.isAwaited?.(task) === true;
    const key = keyOf(signature, lane, isAlone, lastRetry, isAwaited);
    let queue = this.#queues.get(key);
    if (queue === undefined) {
      queue = { signature, requirement, isAlone, lane, lastRetry, isAwaited, levels: [], scopes: null };
      this.#queues.set(key, queue);
    }
    return queue;
  }

  #groupOf(name: string | undefined): Group {
    if (name === undefined) return this.#ungrouped;
    let group = this.#groups.get(name);
    if (group === undefined) {
      group = {
        name,
        kindScope: this.#kindScopeOf(name),
        buckets: [],
        parked: 0,
        stalls: 0,
        isBusy: this.#busyGroups.has(name),
      };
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
      key: group.name ?? '',
      level,
      group,
      tasks: new BucketTasks(),
      index: group.buckets.length,
      turn: this.#turn,
      sortedTurn: null,
      isAway: true,
      isParked: false,
      stall: null,
    };
    group.buckets.push(bucket);
    level.buckets.set(group, bucket);
    file(bucket);
    return bucket;
  }

  #enter(task: Task, bucket: Bucket, readyAt = task.submittedAt, hasCaller = false): QueueEntry {
    const entry = { task, bucket, readyAt, isCalled: hasCaller, isStale: false };
    this.#entries.set(task.spec.id, entry);
    bucket.tasks.add(entry);
    return entry;
  }

  #enterFromBacklog(task: Task): QueueEntry | undefined {
    const bucket = this.#backlogs.isEmpty ? undefined : this.#backlogs.remove(task);
    return bucket && this.#enter(task, bucket);
  }

  /** The entry that has just left may have been the only one ahead of the backlog. */
  #advanceBacklog(bucket: Bucket): void {
    const next = this.#backlogs.isEmpty ? undefined : this.#backlogs.shift(bucket);
    if (next !== undefined) this.#enter(next, bucket);
  }

  /** An empty bucket does not exist. */
  #leave(entry: QueueEntry): void {
    entry.bucket.tasks.remove(entry);
    this.#advanceBacklog(entry.bucket);
    if (entry.bucket.tasks.count === 0) this.#drop(entry.bucket);
  }

  #drop(bucket: Bucket): void {
    const { level, group } = bucket;
    if (bucket.stall !== null) setStall(bucket, null);
    const last = group.buckets.pop() as Bucket;
    if (last !== bucket) {
      group.buckets[bucket.index] = last;
      last.index = bucket.index;
    }
    bucket.index = -1;
    if (group.name !== null && group.buckets.length === 0) this.#groups.delete(group.name);
    level.buckets.delete(group);
    if (level.buckets.size > 0) {
      file(bucket);
      level.line.compact(level.buckets.size);
      return;
    }
    const { levels, isAlone, signature, lane, lastRetry, isAwaited } = level.queue;
    levels.splice(levels.indexOf(level), 1);
    if (levels.length === 0) this.#queues.delete(keyOf(signature, lane, isAlone, lastRetry, isAwaited));
  }
}

/** The bucket whose turn it is, or undefined if all are parked. Busy groups give way only if the ledger time `now` is given. */
export function nextBucket({ levels }: Queue, now: number | null = null): Bucket | undefined {
  for (const { line } of levels) {
    const bucket = line.first(now);
    if (bucket !== undefined) return bucket;
  }
  return undefined;
}

export function firstEntry({ tasks }: Bucket): QueueEntry {
  return tasks.byAge.peek() as QueueEntry;
}

export function setStall(bucket: Bucket, stall: QueueStall | null): void {
  bucket.group.stalls += Number(stall !== null) - Number(bucket.stall !== null);
  bucket.stall = stall;
}

/** What the task would ask for in the main lane, if it need not run alone. */
export function needsOf(task: Task): QueueNeeds {
  const { signature, requirement } = signedRequirementOf(task);
  return { signature, requirement, isAlone: false, lane: MAIN_LANE };
}

/** The scopes that all of the queue's tasks are in. */
export function scopesOfQueue(queue: Queue): readonly string[] {
  return (queue.scopes ??= sharedScopesOf(queue.requirement.type, queue.requirement.capabilities));
}

function keyOf(
  signature: string,
  lane: number,
  isAlone: boolean,
  lastRetry?: LastRetry,
  isAwaited = false,
): string {
  const isPlain = lane === MAIN_LANE && !isAlone && lastRetry === undefined && !isAwaited;
  return isPlain ? signature : `${signature} ${lane} ${isAlone} ${isAwaited} ${lastRetry?.key ?? ''}`;
}

function levelOf(queue: Queue, priority: number): Level {
  const { levels } = queue;
  let i = 0;
  while (i < levels.length && (levels[i] as Level).priority > priority) i += 1;
  if (levels[i]?.priority !== priority)
    levels.splice(i, 0, { queue, priority, buckets: new Map(), line: new GroupLine() });
  return levels[i] as Level;
}

function unpark(group: Group): void {
  if (group.parked === 0) return;
  group.parked = 0;
  for (const bucket of group.buckets) {
    if (!bucket.isParked) continue;
    bucket.isParked = false;
    file(bucket);
  }
}

function file(bucket: Bucket): void {
  const { level, group, isParked, index } = bucket;
  level.line.file(bucket, isParked || index < 0 ? 'away' : group.isBusy ? 'busy' : 'waiting');
}
