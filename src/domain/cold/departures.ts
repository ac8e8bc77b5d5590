/** Chooses what leaves the memory of a task, and records it once the stream has it. The task may change in between. */
import { sumOf } from '../../lib/sum.ts';
import { ACTOR_ERROR } from '../base/actor-tasks.ts';
import type { DecisionContext } from '../base/decision.ts';
import type { TaskId } from '../base/ids.ts';
import { bytesInEntry } from '../base/sizes.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { valueBytes } from '../base/value-bytes.ts';
import { segmentNeededBy } from '../base/stored-value.ts';
import { storedBytes } from '../base/stored-bytes.ts';
import { logKinds, logLimits, tailOf } from '../values/logs.ts';
import {
  isBase,
  segmentBytes,
  segmentsOf,
  type LogKind,
  type Segment,
  type Tail,
} from '../values/segments.ts';
import type { DurableValue, WorkflowState } from '../workflows/workflow-state.ts';
import { needsCopies, searchedUpTo } from '../workflows/kept-transitions.ts';
import { newBasesOf, type NewBases } from './bases.ts';
import { isAt } from './cold-feature.ts';
import type { Departure, PartMove } from './cold-model.ts';
import { isMovable, piecesOf, type Piece } from './core.ts';
import { taskInMemory } from '../base/cold-tasks.ts';

export interface Plan {
  readonly id: TaskId;
  /** The lowest segment id that is free. */
  readonly nextId: number;
  /** The values for a new `saved` segment. Those that are stubs are taken over from a small or sparse segment. */
  readonly values: readonly DurableValue[];
  readonly logs: readonly LogPlan[];
  /** Null unless the task is to go cold. */
  readonly pieces: readonly Piece[] | null;
  readonly bases: NewBases;
}

export interface LogPlan {
  readonly kind: LogKind;
  readonly tail: Tail;
  /** The latest segments, oldest first, which the new one replaces. */
  readonly merged: readonly Segment[];
  /** Only of `transitions`: its tail is followed by the copies of those in this part of the history, from the number `from` on. */
  readonly searched?: {
    readonly from: number;
    readonly segments: readonly Segment[];
    readonly tail: Tail | null;
  };
}

/** What the stream has acknowledged for a plan. */
export interface WrittenPlan {
  readonly plan: Plan;
  readonly segments: readonly Segment[];
}

export interface PlanLimits {
  readonly isCooling: boolean;
  /** Its tails move however short they are, because it is about to become a row. */
  readonly movesTails?: boolean;
  /** Saved values that an active task may keep in memory. */
  readonly activeBytes: number;
  /** Space for the names of stubs in an event. */
  readonly namesBytes: number;
}

/** A tail of this size moves even if its task is busy. */
export const TAIL_BYTES = 32_768;
/** Saved values up to this size in all stay in the core. The next attempt needs no second read for them, but each waking rewrites them. */
const CORE_VALUES_BYTES = 2_048;
/** Segments are merged up to this size. */
const SEGMENT_BYTES = 262_144;
/** A smaller segment is always merged. Each event to a cold instance rewrites that much of its history, and a further segment takes memory. */
const SMALL_BYTES = 256;
/** How much of a history one plan searches for transitions. */
const SEARCHED_BYTES = 4_194_304;

export function mayGoCold(state: FleetState, task: Task): boolean {
  const { spec, status, attempt, cold } = task;
  // A retry delivers a refused message in one decision, which cannot read the value stream.
  if (cold !== undefined || (spec.refused !== undefined && status !== 'completed')) return false;
  if (attempt === 0 && (status === 'pending' || status === 'scheduled')) return true;
  if (status === 'suspended') return attempt > 0 && !state.waking.has(spec.id);
  if (!isEnded(task) || spec.parent === undefined) return isEnded(task);
  // A parent that has not read a failure is told of the child's next end, by `apply`.
  return taskInMemory(state, spec.parent.id)?.durable?.children.get(spec.parent.key)?.status !== 'failed';
}

/** Whether parts of the task should move although it may be active. */
export function isHeavy(task: Task, activeBytes: number): boolean {
  if (task.logs !== undefined && logKinds.some((kind) => tailOf(task, kind).bytes >= TAIL_BYTES)) return true;
  const { durable, cold } = task;
  return durable !== undefined && cold === undefined && durable.savedBytes - durable.movedBytes > activeBytes;
}

/** Null if there is nothing to move. A large task needs several plans, of which the last makes it cold. */
export function planDeparture(state: FleetState, task: Task, limits: PlanLimits): Plan | null {
  const isCooling = limits.isCooling && mayGoCold(state, task);
  const isIdle = isCooling || task.cold !== undefined || limits.movesTails === true;
  const moves = (kind: LogKind): boolean => tailOf(task, kind).bytes >= (isIdle ? 1 : TAIL_BYTES);
  const logs = logKinds.flatMap((kind): LogPlan | [] => {
    if (kind === 'transitions')
      return moves(kind) || (moves('history') && needsCopies(state, task)) ? planOfCopies(task) : [];
    return moves(kind) ? { kind, tail: tailOf(task, kind), merged: mergedWith(task, kind) } : [];
  });
  const { values, isAll } = valuesToMove(task, { ...limits, isCooling });
  const pieces = isCooling && isAll ? piecesOf(task) : null;
  if (pieces === null && values.length + logs.length === 0) return null;
  const bases = pieces === null ? {} : newBasesOf(task);
  const nextId = (task.segments ?? []).reduce((next, { id }) => Math.max(next, id + 1), 0);
  return { id: task.spec.id, nextId, values, logs, pieces, bases };
}

/** Like a binary counter: an item is rewritten a few times, and a task has few small segments. */
function absorbs(bytes: number, older: number): boolean {
  return (older < SMALL_BYTES || older <= 1.5 * bytes) && older + bytes <= SEGMENT_BYTES;
}

function planOfCopies(task: Task): LogPlan {
  const [kind, from] = ['transitions', searchedUpTo(task)] as const;
  const unsearched = segmentsOf(task, 'history').filter(
    ({ first, count, parts }) => parts.length > 0 && first + count > from,
  );
  let bytes = 0;
  const segments = unsearched.filter((each, i) => (bytes += segmentBytes(each)) <= SEARCHED_BYTES || i === 0);
  const tail = tailOf(task, kind);
  const merged = segmentsOf(task, kind)
    .slice(-1)
    .filter((each) => each.parts.length > 0 && segmentBytes(each) <= TAIL_BYTES);
  const rest = segments.length === unsearched.length ? tailOf(task, 'history') : null;
  return { kind, tail, merged, searched: { from, segments, tail: rest } };
}

function mergedWith(task: Task, kind: LogKind): Segment[] {
  let { first, bytes } = tailOf(task, kind);
  const merged: Segment[] = [];
  for (const segment of segmentsOf(task, kind).reverse()) {
    const size = segmentBytes(segment);
    if (size === 0 || segment.first + segment.count !== first || !absorbs(bytes, size)) break;
    merged.unshift(segment);
    [first, bytes] = [segment.first, bytes + size];
  }
  return merged;
}

/** The oldest values first. `isAll` if no others need to move. */
function valuesToMove(task: Task, limits: PlanLimits): { values: DurableValue[]; isAll: boolean } {
  const { durable, cold } = task;
  const values: DurableValue[] = [];
  if (durable === undefined || cold !== undefined) return { values, isAll: true };
  // `apply` and the snapshots of instances read the two that stay.
  const movable = [...durable.saved.values()].filter(
    ({ name, kind, value }) => isMovable(value) && kind !== 'machine' && name !== ACTOR_ERROR,
  );
  const total = sumOf(movable, ({ value }) => valueBytes(value));
  if (total <= (limits.isCooling ? CORE_VALUES_BYTES : limits.activeBytes / 2))
    return { values, isAll: true };
  let [bytes, names] = [0, 0];
  for (const each of movable) {
    if (bytes >= SEGMENT_BYTES || names >= limits.namesBytes) return { values, isAll: false };
    values.push(each);
    bytes += valueBytes(each.value);
    names += valueBytes(each.name);
  }
  for (const segment of segmentsOf(task, 'saved').reverse()) {
    const live = stubsIn(durable, segment);
    const size = sumOf(live, ({ value }) => storedBytes(value));
    names += sumOf(live, ({ name }) => valueBytes(name));
    const isSparse = 2 * size < segmentBytes(segment) && bytes + size <= 2 * SEGMENT_BYTES;
    if (segment.parts.length === 0 || names > limits.namesBytes || !(isSparse || absorbs(bytes, size))) break;
    values.push(...live);
    bytes += size;
  }
  return { values, isAll: true };
}

function stubsIn({ saved }: WorkflowState, { id }: Segment): DurableValue[] {
  return [...saved.values()].filter(({ value }) => segmentNeededBy(value) === id);
}

/** Records what is still true of the plans. The rest of what was written is garbage. */
export function decideDepartures(
  context: DecisionContext,
  written: readonly WrittenPlan[],
  bytesMax: number,
): void {
  const departures = written.flatMap((each) => departureOf(context.state, each) ?? []);
  const sizeOf = ({ add, drop, stubs }: Departure): number =>
    valueBytes(drop) +
    valueBytes(stubs) +
    bytesInEntry.reference * sumOf(add, ({ parts }) => 1 + parts.length);
  for (const tasks of batchesOf(context, departures, sizeOf, bytesMax))
    context.emit({ type: 'segments.written', tasks });
}

/** Cuts the items into lists for one event each, and frees space for each list in an entry. */
export function* batchesOf<T>(
  context: DecisionContext,
  items: readonly T[],
  sizeOf: (item: T) => number,
  bytesMax: number,
): Iterable<T[]> {
  let [batch, bytes]: [T[], number] = [[], 0];
  for (const item of items) {
    const size = sizeOf(item);
    if (batch.length > 0 && bytes + size > bytesMax) {
      context.mayBreak?.(bytes);
      yield batch;
      [batch, bytes] = [[], 0];
    }
    batch.push(item);
    bytes += size;
  }
  context.mayBreak?.(bytes);
  if (batch.length > 0) yield batch;
}

function departureOf(state: FleetState, { plan, segments }: WrittenPlan): Departure | null {
  const task = state.tasks.get(plan.id);
  const sealed = state.valueStream?.sealed ?? Infinity;
  const isSealed = segments.some(({ parts }) => parts.some(({ sequence }) => sequence <= sealed));
  if (task === undefined || isSealed) return null;
  const stubs = plan.values.flatMap((each) => (task.durable?.saved.get(each.name) === each ? each.name : []));
  const isUnchanged = plan.pieces !== null && mayGoCold(state, task) && areSame(piecesOf(task), plan.pieces);
  const add = segments.filter((each) =>
    each.kind === 'core' || isBase(each) ? isUnchanged : each.kind !== 'saved' || stubs.length > 0,
  );
  const drop = plan.logs.flatMap(({ kind, merged }) => {
    const kept = segmentsOf(task, kind).filter(({ id }) => !merged.some((each) => each.id === id));
    return [...merged, ...outdated([...kept, ...segmentsOf({ segments }, kind)], kind)].map(({ id }) => id);
  });
  return add.length === 0 ? null : { id: plan.id, add, drop, stubs };
}

/** What a piece holds is never changed in place while it matters, so identity tells whether the task has changed. */
function areSame(one: readonly Piece[], other: readonly Piece[]): boolean {
  const contentOf = (piece: object | undefined): unknown => Object.values(piece ?? {})[0];
  return one.length === other.length && one.every((each, i) => contentOf(each) === contentOf(other[i]));
}

/** The oldest segments of a log, without which it still has as much as it must keep. */
function outdated(segments: readonly Segment[], kind: LogKind): Segment[] {
  const { keptItems, keptBytes } = logLimits[kind];
  let [items, bytes] = [0, 0];
  return segments.toReversed().filter((each) => {
    const isOver = items >= keptItems || bytes >= keptBytes;
    items += each.count;
    bytes += segmentBytes(each);
    return isOver || each.parts.length === 0;
  });
}

/** Records the copies of the parts that are still where they were copied from. */
export function decidePartMoves(
  context: DecisionContext,
  copies: readonly PartMove[],
  bytesMax: number,
): void {
  const { tasks, valueStream } = context.state;
  const current = copies.filter(
    ({ id, from, to }) =>
      to.sequence > (valueStream?.sealed ?? Infinity) &&
      tasks.get(id)?.segments?.some(({ parts }) => parts.some((part) => isAt(part, from))) === true,
  );
  for (const moves of batchesOf(context, current, () => 2 * bytesInEntry.reference, bytesMax))
    context.emit({ type: 'segments.moved', moves });
}

/** Brings back the rest of a cold task's core, or the saved values of another task. */
export function decideRecall(
  context: DecisionContext,
  task: Task,
  all: readonly Piece[],
  bytesMax: number,
): void {
  const { id } = task.spec;
  const rest = all.slice(task.cold?.recalled);
  if (rest.length === 0) context.emit({ type: 'segments.recalled', id, pieces: [] });
  for (const pieces of batchesOf(context, rest, valueBytes, bytesMax))
    context.emit({ type: 'segments.recalled', id, pieces });
}
