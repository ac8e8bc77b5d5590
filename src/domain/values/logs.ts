/**
 * A task's append-only logs. `apply` appends to a bounded tail in memory, and the leader moves tails to the value stream as segments.
 * Items are numbered from 0 within a task and kind.
 */
import { logBytes } from '../base/bytes.ts';
import { addGrowth } from '../base/ended-tasks.ts';
import type { FleetState, Task } from '../base/state.ts';
import { valueBytes } from '../base/value-bytes.ts';
import { segmentsOf, type LogKind, type Segment, type Tail } from './segments.ts';

interface LogLimits {
  /** Above these, a tail loses its oldest items. It gets there only while the value stream cannot be used. */
  readonly tailBytes: number;
  readonly tailItems: number;
  /** The oldest segment is dropped while the others have this many items, or this many bytes. */
  readonly keptItems: number;
  readonly keptBytes: number;
}

export const logLimits: Readonly<Record<LogKind, LogLimits>> = {
  history: { tailBytes: 4_194_304, tailItems: 10_000, keptItems: 10_000, keptBytes: Infinity },
  // Nothing is appended to its tail: see `workflows/kept-transitions.ts`.
  transitions: { tailBytes: 0, tailItems: 0, keptItems: 1_000, keptBytes: 4_194_304 },
  output: { tailBytes: 4_194_304, tailItems: 10_000, keptItems: Infinity, keptBytes: 16_777_216 },
  events: { tailBytes: 1_048_576, tailItems: 1_000, keptItems: 1_000, keptBytes: 1_048_576 },
};

export const logKinds = Object.keys(logLimits) as LogKind[];

export function isLog({ kind }: Pick<Segment, 'kind'>): boolean {
  return kind in logLimits;
}

const emptyTail: Tail = { first: 0, items: [], bytes: 0 };

export function tailOf({ logs }: Pick<Task, 'logs'>, kind: LogKind): Tail {
  return logs?.[kind] ?? emptyTail;
}

/** Counts the task's growth itself, so `applyTask` must not be measuring the task. */
export function appendToLog(state: FleetState, task: Task, kind: LogKind, text: string): void {
  const before = logBytes(task);
  const tail = tailOf(task, kind);
  const items = [...tail.items, text];
  let bytes = tail.bytes + valueBytes(text);
  let lost = 0;
  const { tailBytes, tailItems } = logLimits[kind];
  for (; (bytes > tailBytes || items.length - lost > tailItems) && lost < items.length - 1; lost += 1)
    bytes -= valueBytes(items[lost]);
  const kept = lost === 0 ? items : items.slice(lost);
  task.logs = { ...task.logs, [kind]: { first: tail.first + lost, items: kept, bytes } };
  addGrowth(state, task, logBytes(task) - before);
}

/** The lowest number from `from` on that is kept or yet to be appended. A log has holes where items were evicted, or a segment was lost. */
export function nextKept(task: Task, kind: LogKind, from: number): number {
  const run = segmentsOf(task, kind).find(
    ({ first, count, parts }) => parts.length > 0 && first + count > from,
  );
  return Math.max(from, (run ?? tailOf(task, kind)).first);
}

/** The numbers of the oldest item that is kept, and of the next one to be appended. */
export function logRangeOf(task: Task, kind: LogKind): { readonly first: number; readonly end: number } {
  const tail = tailOf(task, kind);
  const oldest = segmentsOf(task, kind).find(({ parts }) => parts.length > 0);
  return { first: oldest?.first ?? tail.first, end: tail.first + tail.items.length };
}
