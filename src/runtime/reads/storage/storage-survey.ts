/**
 * Answers the `storage` operation by visiting every task, in slices between which the process does other work. No event updates
 * anything here, so it costs no time while nobody asks. Tasks may change between slices, so in a busy fleet the parts add up only roughly.
 */
import type { FleetState } from '../../../domain/base/state.ts';
import { CompressedTask } from '../../../domain/base/task-store.ts';
import { usedBytesOf } from '../../../domain/capacity/capacity.ts';
import { readable, type StoredTask } from '../../../domain/fleet/task-table.ts';
import { segmentBytes } from '../../../domain/values/segments.ts';
import { chunkOf } from '../../../lib/bitmap.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { Clock } from '../../../ports.ts';
import { dataKinds } from '../../../wire/views/data-kinds.ts';
import { LARGEST_TASKS, STORAGE_TYPES_MAX, type StorageView } from '../../../wire/views/storage.ts';
import { EXAMINED_AT_ONCE } from '../indexes/run-details.ts';
import type { QueriesSource } from '../queries-source.ts';
import { noBytes, totalOf, usageOf, type BytesByKind, type TaskUsage } from './task-usage.ts';
import type { Block } from '../../../domain/archive/archive-model.ts';
import { blocksOfKind } from '../../../domain/archive/blocks-by-kind.ts';

type Sizes = StorageView['other'];
type Source = Pick<QueriesSource, 'state' | 'capacity' | 'streamCapacity'>;
/** The bytes by which the lists of types and tasks are ordered and cut. */
type Ranking = 'all' | 'stream';
type Measured = Map<number, WeakMap<CompressedTask, TaskUsage>>;

/** The time that a task takes if it has been measured before, as a share of the time that measuring takes. */
const REVISIT_COST = 0.05;
const SHARED_USAGES_MAX = 10_000;

export class StorageSurvey {
  readonly #source: Source;
  readonly #ranking: Ranking;
  /**
   * A compressed task is immutable and slow to measure, so its usage is kept for as long as that object lives. There is a map for each
   * range of ordinals, because a single one would block the event loop whenever it grows.
   */
  #measured: Measured = new Map();
  readonly #waiting: ((view: StorageView) => void)[] = [];

  constructor(source: Source, ranking: Ranking = 'all') {
    this.#source = source;
    this.#ranking = ranking;
  }

  /** The requests that wait for an answer. */
  get waiting(): number {
    return this.#waiting.length;
  }

  /** Requests that arrive during a survey share the next one, so that no answer is older than its request. */
  request(clock: Clock, done: (view: StorageView) => void): void {
    if (this.#waiting.push(done) === 1) this.#answerWaiting(clock);
  }

  #answerWaiting(clock: Clock): void {
    const [slices, count] = [this.#slices(), this.#waiting.length];
    const next = (): void => {
      const slice = slices.next();
      if (slice.done !== true) {
        clock.setTimeout(next, 1);
        return;
      }
      const answered = this.#waiting.splice(0, count);
      if (this.#waiting.length > 0) this.#answerWaiting(clock);
      for (const done of answered) done(slice.value);
    };
    next();
  }

  /** Without pauses, for a past state, which has a thread of its own. */
  atOnce(): StorageView {
    const slices = this.#slices();
    for (;;) {
      const slice = slices.next();
      if (slice.done === true) return slice.value;
    }
  }

  *#slices(): Generator<undefined, StorageView> {
    const state = this.#source.state();
    const capacity = capacityIn(this.#source);
    const pass = new Pass(state, this.#measured, this.#ranking);
    // Before any pause, in which a task could go cold or be recalled, and so count twice or not at all.
    pass.addColdRows();
    while (!pass.visitSome()) yield;
    this.#measured = pass.measured;
    return { ...capacity, ...breakdownOf(pass.types, capacity, this.#ranking), largest: pass.largest.rows() };
  }
}

/** One visit to each task. */
class Pass {
  readonly types = new Map<string, Sum>();
  readonly largest: LargestTasks;
  /** Only the ranges that still have a compressed task. */
  readonly measured: Measured = new Map();
  readonly #state: FleetState;
  readonly #earlier: Measured;
  readonly #tasks: readonly StoredTask[];
  /** Most tasks have the same type and sizes as many others. They keep one object between them, which is added up once for all. */
  readonly #shared = new Map<string, TaskUsage>();
  #next = 0;
  /** Of the current slice, in tasks measured. */
  #cost = 0;

  constructor(state: FleetState, earlier: Measured, ranking: Ranking) {
    this.largest = new LargestTasks(ranking);
    this.#state = state;
    this.#earlier = earlier;
    this.#tasks = state.tasks.heads();
  }

  /** Returns whether all tasks have been visited. */
  visitSome(): boolean {
    const counts = new Map<TaskUsage, number>();
    for (this.#cost = 0; this.#cost < EXAMINED_AT_ONCE && this.#next < this.#tasks.length; this.#next += 1) {
      const stored = this.#tasks[this.#next] as StoredTask;
      const usage = stored instanceof CompressedTask ? this.#recall(stored) : this.#measure(stored);
      counts.set(usage, (counts.get(usage) ?? 0) + 1);
      this.largest.offer(stored, usage, withLargeValues(usage, this.#state));
    }
    for (const [usage, count] of counts)
      this.types
        .getOrInsertComputed(usage.type, () => new Sum())
        .add(usage.memory, withLargeValues(usage, this.#state), count);
    return this.#next === this.#tasks.length;
  }

  /** A row is deflated with its neighbours, so its parts have no sizes of their own. Each block also stands for its share of the index and the logs. */
  addColdRows(): void {
    const blocks = blocksOfKind(this.#state, 'cold').toArray();
    const scale = this.#state.coldBytes / sumOf(blocks, ({ record }) => record.length);
    const logsOf = ({ logBytes = 0, liveRows, rows }: Block): number => (logBytes * liveRows) / rows;
    const logScale =
      sumOf(this.#state.packs.values(), ({ coldBytes = 0 }) => coldBytes) / (sumOf(blocks, logsOf) || 1);
    for (const block of blocks) {
      const { type, liveRows, record } = block;
      const sum = this.types.getOrInsertComputed(type, () => new Sum());
      sum.count += liveRows;
      sum.stream.record += scale * record.length;
      sum.stream.history += logScale * logsOf(block);
    }
  }

  #measure(stored: StoredTask): TaskUsage {
    this.#cost += 1;
    return usageOf(readable(stored));
  }

  #recall(task: CompressedTask): TaskUsage {
    this.#cost += REVISIT_COST;
    const range = chunkOf(task.ordinal);
    let usages = this.measured.get(range);
    if (usages === undefined) this.measured.set(range, (usages = this.#earlier.get(range) ?? new WeakMap()));
    let usage = usages.get(task);
    if (usage === undefined) usages.set(task, (usage = this.#sharedCopy(this.#measure(task))));
    return usage;
  }

  #sharedCopy(usage: TaskUsage): TaskUsage {
    const { type, memory, segments, large } = usage;
    if (this.#shared.size >= SHARED_USAGES_MAX) this.#shared.clear();
    const key = JSON.stringify([type, Object.values(memory), Object.values(segments), large]);
    return this.#shared.getOrInsertComputed(key, () => usage);
  }
}

function withLargeValues({ segments, large }: TaskUsage, { values }: FleetState): Readonly<BytesByKind> {
  if (large.length === 0) return segments;
  const bytes = { ...segments };
  for (const [hash, kind] of large) {
    const held = values.get(hash);
    if (held !== undefined)
      bytes[kind] += segmentBytes({ parts: held.records }) / Math.max(1, held.holders.size);
  }
  return bytes;
}

class Sum {
  count = 0;
  readonly memory = { ...noBytes };
  readonly stream = { ...noBytes };

  add(memory: Readonly<BytesByKind>, stream: Readonly<BytesByKind>, count = 1): void {
    this.count += count;
    for (const kind of dataKinds) {
      this.memory[kind] += count * memory[kind];
      this.stream[kind] += count * stream[kind];
    }
  }
}

type Stored = Readonly<Record<'memory' | 'stream', Readonly<BytesByKind>>>;

class LargestTasks {
  /** Largest first. */
  readonly #tasks: (Stored & { readonly stored: StoredTask; readonly bytes: number })[] = [];
  readonly #ranking: Ranking;

  constructor(ranking: Ranking) {
    this.#ranking = ranking;
  }

  offer(stored: StoredTask, usage: TaskUsage, stream: Readonly<BytesByKind>): void {
    const { memory, large } = usage;
    const all = large.length === 0 ? usage.bytes : totalOf(memory) + totalOf(stream);
    const bytes = this.#ranking === 'all' ? all : totalOf(stream);
    if (bytes <= (this.#tasks[LARGEST_TASKS - 1]?.bytes ?? 0)) return;
    this.#tasks.push({ stored, memory, stream, bytes });
    this.#tasks.sort((a, b) => b.bytes - a.bytes).splice(LARGEST_TASKS);
  }

  rows(): StorageView['largest'] {
    return this.#tasks.map((each) => {
      const { spec, status } = readable(each.stored);
      return { id: spec.id, type: spec.type, name: spec.options?.name ?? null, status, ...sizesOf(each) };
    });
  }
}

function largestFirst(a: Sizes, b: Sizes): number {
  return b.memoryBytes + b.streamBytes - a.memoryBytes - a.streamBytes;
}

function sizesOf({ memory, stream }: Stored): Sizes & Pick<StorageView, 'kinds'> {
  const kinds = dataKinds
    .map((kind) => ({ kind, memoryBytes: Math.round(memory[kind]), streamBytes: Math.round(stream[kind]) }))
    .filter(({ memoryBytes, streamBytes }) => memoryBytes + streamBytes > 0)
    .sort(largestFirst);
  return {
    memoryBytes: sumOf(kinds, (each) => each.memoryBytes),
    streamBytes: sumOf(kinds, (each) => each.streamBytes),
    kinds,
  };
}

type StorageCapacity = Pick<StorageView, 'memory' | 'stream'>;

function breakdownOf(
  types: ReadonlyMap<string, Sum>,
  { memory, stream }: StorageCapacity,
  ranking: Ranking,
): Omit<StorageView, keyof StorageCapacity | 'largest'> {
  const all = new Sum();
  for (const sum of types.values()) all.add(sum.memory, sum.stream);
  const { kinds, memoryBytes, streamBytes } = sizesOf(all);
  return {
    kinds,
    other: {
      memoryBytes: Math.max(0, memory.usedBytes + memory.reclaimableBytes - memoryBytes),
      streamBytes: Math.max(0, (stream?.liveBytes ?? 0) - (stream?.archiveBytes ?? 0) - streamBytes),
    },
    types: Array.from(types, ([type, sum]) => ({ type, tasks: sum.count, ...sizesOf(sum) }))
      .sort(ranking === 'all' ? largestFirst : (a, b) => b.streamBytes - a.streamBytes)
      .slice(0, STORAGE_TYPES_MAX),
    typesTotal: types.size,
  };
}

function capacityIn(source: Source): StorageCapacity {
  const state = source.state();
  const usedBytes = Math.ceil(usedBytesOf(state));
  const maxBytes = source.capacity?.()?.limits.find(({ setting }) => setting === 'keptBytesMax')?.max ?? null;
  const memory = {
    usedBytes,
    reclaimableBytes: Math.ceil(state.bytes.kept) - usedBytes,
    maxBytes,
    freeBytes: maxBytes === null ? null : Math.max(0, maxBytes - usedBytes),
  };
  if (state.valueStream === null) return { memory, stream: null };
  const told = source.streamCapacity?.();
  const stream = {
    liveBytes: state.liveValueBytes,
    ...(state.archiveBytes > 0 && { archiveBytes: state.archiveBytes }),
    garbageBytes: told?.garbageBytes ?? null,
    maxBytes: told?.maxBytes ?? null,
    freeBytes: told?.freeBytes ?? null,
  };
  return { memory, stream };
}
