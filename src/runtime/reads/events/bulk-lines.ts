/** One line for the tasks that were retried or cancelled together. Each of those events alone is routine. */
import { taskOf, type Entry, type LedgerEvent } from '../../../domain/base/events.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { namesAndRest } from '../../../lib/name-list.ts';
import type { LineView } from '../../../wire/views/history.ts';
import { askedText } from './task-lines.ts';

const verbs = { 'task.retried': 'retried', 'task.cancelled': 'cancelled' } as const;
type BulkKind = keyof typeof verbs;

export interface BulkLine {
  readonly line: LineView;
  /** Index of the first event in its entry. */
  readonly index: number;
  readonly count: number;
}

export function isBulkKind(kind: string): kind is BulkKind {
  return kind === 'task.retried' || kind === 'task.cancelled';
}

export function bulkText(kind: BulkKind, count: number): string {
  return `${count.toLocaleString('en')} ${count === 1 ? 'task was' : 'tasks were'} ${verbs[kind]}`;
}

/** Whether the event begins, continues or ends the cancellation of a task, or of its descendants. */
export function isCancellation(event: LedgerEvent): boolean {
  const { type } = event;
  if (type === 'task.cleanupStarted') return event.expiry === undefined;
  return type === 'task.cancelling' || type === 'task.cancelled' || type === 'task.descendantsCancelled';
}

/** `state`: after the entry. */
export function bulkLines({ events, at }: Entry, { tasks, sequence }: FleetState): BulkLine[] {
  const found: Partial<
    Record<BulkKind, { index: number; count: number; types: Set<string>; asked: string }>
  > = {};
  events.forEach((event, index) => {
    if (event.type !== 'task.retried' && event.type !== 'task.cancelled') return;
    const next = events[index + 1];
    // A failed actor is retried only so that it can be cancelled.
    if (event.type === 'task.retried' && next && isCancellation(next) && taskOf(next) === event.id) return;
    // An actor goes on with a retry after its call was dropped, and that has a line of its own.
    if (events[index - 1]?.type === 'task.callDropped' && event.type === 'task.retried') return;
    const spec = tasks.get(event.id)?.spec;
    // Parents cancel their children, and named tasks replace each other, without an operator.
    if (event.type === 'task.cancelled' && (spec?.parent ?? spec?.options?.name) !== undefined) return;
    const bulk = (found[event.type] ??= { index, count: 0, types: new Set(), asked: askedText(event) });
    bulk.count += 1;
    if (spec !== undefined) bulk.types.add(spec.type);
  });
  return (['task.retried', 'task.cancelled'] as const).flatMap((kind) => {
    const bulk = found[kind];
    if (bulk === undefined || (kind === 'task.cancelled' && bulk.count === 1)) return [];
    const { index, count, types, asked } = bulk;
    const detail = `${namesAndRest([...types])}${asked}` || null;
    return {
      index,
      count,
      line: { sequence, at, kind, tone: 'good', text: bulkText(kind, count), detail, about: null },
    };
  });
}
