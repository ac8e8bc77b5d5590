/**
 * Answers the `storage` operation by visiting every task, in slices between which the process does other work. No event updates
 * anything here, so it costs no time while nobody asks. Tasks may change between slices, so in a busy fleet the parts add up only roughly.
 */
import type { FleetState } from '../../../domain/base/state.ts';
import { CompressedTask } from '../../../domain/base/task-store.ts';
import { usedBytesOf } from '../../../domain/capacity/capacity.ts';
import { readable, typeOf, type StoredTask } from '../../../domain/fleet/task-table.ts';
import { segmentBytes } from '../../../domain/values/segments.ts';
import { chunkOf } from '../../../lib/bitmap.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { Clock } from '../../../ports.ts';
import { dataKinds } from '../../../wire/views/data-kinds.ts';
import { LARGEST_TASKS, STORAGE_TYPES_MAX, type StorageView } from '../../../wire/views/storage.ts';
import { EXAMINED_AT_ONCE } from '../indexes/run-details.ts';
import type { QueriesSource } from '../queries-source.ts';
import { noBytes, totalOf, usageOf, type BytesByKind, type TaskUsage } from './task-usage.ts';

type Sizes = StorageView['other'];
type Measured = WeakMap<CompressedTask, TaskUsage>;

/** The time that a task takes if it has been measured before, as a share of the time that measuring takes. */
const REVISIT_COST = 0.1;
const SHARED_USAGES_MAX = 10_000;

export class StorageSurvey {
  readonly #source: QueriesSource;
  /**
   * A compressed task is immutable and slow to measure, so its usage is kept for as long as that object lives. There is a map for each
   * range of ordinals, because a single one would block the event loop whenever it grows.
   */
  #measured = new Map<number, Measured>();
  readonly #waiting: ((view: StorageView) => void)[] = [];

  constructor(source: QueriesSource) {
    this.#source = source;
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
    const room = roomIn(this.#source);
    const [earlier, shared] = [this.#measured, new Map<string, TaskUsage>()];
    this.#measured = new Map();
    const [types, largest] = [new Map<string, Sum>(), new LargestTasks()];
    let cost = 0;
    for (const stored of state.tasks.heads()) {
      const range = chunkOf(stored.ordinal);
      const measured = getOrMake(this.#measured, range, (): Measured => earlier.get(range) ?? new WeakMap());
      const known = stored instanceof CompressedTask ? measured.get(stored) : undefined;
      const usage = known ?? usageOf(readable(stored));
      if (known === undefined && stored instanceof CompressedTask)
        measured.set(stored, sharedCopy(usage, shared));
      const stream = withLargeValues(usage, state);
      getOrMake(types, typeOf(stored), () => new Sum()).add(usage.memory, stream);
      largest.offer(stored, usage, stream);
      cost += known === undefined ? 1 : REVISIT_COST;
      if (cost < EXAMINED_AT_ONCE) continue;
      cost = 0;
      yield;
    }
    return { ...room, ...breakdownOf(types, room), largest: largest.rows() };
  }
}

/** Most tasks have the same sizes as many others, and then keep one object between them. */
function sharedCopy(usage: TaskUsage, shared: Map<string, TaskUsage>): TaskUsage {
  if (shared.size >= SHARED_USAGES_MAX) shared.clear();
  return getOrMake(shared, JSON.stringify(usage), () => usage);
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

  add(memory: Readonly<BytesByKind>, stream: Readonly<BytesByKind>): void {
    this.count += 1;
    for (const kind of dataKinds) {
      this.memory[kind] += memory[kind];
      this.stream[kind] += stream[kind];
    }
  }
}

type Stored = Readonly<Record<'memory' | 'stream', Readonly<BytesByKind>>>;

class LargestTasks {
  /** Largest first. */
  readonly #tasks: (Stored & { readonly stored: StoredTask; readonly bytes: number })[] = [];

  offer(stored: StoredTask, usage: TaskUsage, stream: Readonly<BytesByKind>): void {
    const { memory, large } = usage;
    const bytes = large.length === 0 ? usage.bytes : totalOf(memory) + totalOf(stream);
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

type Room = Pick<StorageView, 'memory' | 'stream'>;

function breakdownOf(
  types: ReadonlyMap<string, Sum>,
  { memory, stream }: Room,
): Omit<StorageView, keyof Room | 'largest'> {
  const all = new Sum();
  for (const sum of types.values()) all.add(sum.memory, sum.stream);
  const { kinds, memoryBytes, streamBytes } = sizesOf(all);
  return {
    kinds,
    other: {
      memoryBytes: Math.max(0, memory.usedBytes + memory.reclaimableBytes - memoryBytes),
      streamBytes: Math.max(0, (stream?.liveBytes ?? 0) - streamBytes),
    },
    types: Array.from(types, ([type, sum]) => ({ type, tasks: sum.count, ...sizesOf(sum) }))
      .sort(largestFirst)
      .slice(0, STORAGE_TYPES_MAX),
    typesTotal: types.size,
  };
}

function roomIn(source: QueriesSource): Room {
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
  const told = source.streamRoom?.();
  const stream = {
    liveBytes: state.liveValueBytes,
    garbageBytes: told?.garbageBytes ?? null,
    maxBytes: told?.maxBytes ?? null,
    freeBytes: told?.freeBytes ?? null,
  };
  return { memory, stream };
}
