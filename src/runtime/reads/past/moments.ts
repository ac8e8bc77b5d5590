/**
 * An index of the ledger's events other than routine task events, in words. Each kind has a budget of its own, so that a flood of
 * one kind displaces no other. Failures of one task type within a minute share a row. `removal-rows.ts` has the rows of
 * cancellations and deletions.
 */
import type { Entry, LedgerEvent } from '../../../domain/base/events.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import type { LineView } from '../../../wire/views/history.ts';
import { isHousekeeping } from '../../../wire/views/housekeeping.ts';
import { bulkLines } from '../events/bulk-lines.ts';
import { lineOf, namesIn, type Names } from '../events/event-lines.ts';
import { deploymentLine, Deployments } from './deployments.ts';
import { RemovalRows } from './removal-rows.ts';
import { removalsIn, type TasksBefore } from './removals.ts';

export interface Moment {
  line: LineView;
  /** Index of its first event in the entry. */
  readonly index: number;
  /** Number of events that it stands for. */
  count: number;
}

interface Row extends Moment {
  /** The text of a failure without its task's name, as long as the row has that name or the error. */
  bareText?: string;
}

/** Rows per kind. */
const KEPT_MAX = 2_000;
const FOLD_MS = 60_000;

/** By kind: what follows the number and the type in a folded row. */
const foldedTexts = {
  'task.failed': 'tasks failed',
  'task.attemptFailed': 'attempts failed',
  'task.attemptLost': 'attempts were lost',
} as const;
const bareTexts: Readonly<Record<keyof typeof foldedTexts, string>> = {
  'task.failed': 'failed',
  'task.attemptFailed': 'will be retried',
  'task.attemptLost': 'lost an attempt',
};
type FailureEvent = Extract<LedgerEvent, { readonly type: keyof typeof foldedTexts }>;

function isFailure(event: LedgerEvent): event is FailureEvent {
  return event.type in foldedTexts;
}

export class Moments {
  readonly deployments = new Deployments();
  readonly removals = new RemovalRows();
  /** By kind, in the order in which they were added. */
  readonly #rows = new Map<string, Row[]>();
  /** The rows of failures in one minute, by kind and type. */
  #folds = { minute: -1, rows: new Map<string, Moment>() };
  /** Pauses that handlers asked for. They have a separate budget from those of operators. */
  readonly #timedPauses = new Set<string>();

  /** `state`: after the entry. */
  add(entry: Entry, before: TasksBefore, state: FleetState): void {
    const names = namesIn(() => state);
    entry.events.forEach((event, index) => {
      if (event.type === 'task.assigned') this.deployments.add(event, index, state);
      const isOfTask = event.type.startsWith('task') || event.type.startsWith('attempt');
      const isRoutine = isOfTask && !isFailure(event) && event.type !== 'task.callDropped';
      if (isRoutine || event.type === 'erasure.requested') return;
      const describe = (): Moment => ({
        line: lineOf(event, { entry, sequence: state.sequence }, names),
        index,
        count: 1,
      });
      if (isFailure(event)) this.#addFailure(event, state, names, describe);
      else this.#keep(describe(), this.#isTimed(event) ? 'timed' : '');
    });
    for (const bulk of bulkLines(entry, state)) if (bulk.line.kind === 'task.retried') this.#keep(bulk);
    this.removals.add(removalsIn(entry, before, state), state);
  }

  /** In no order. */
  all(): Moment[] {
    const deployments = this.deployments
      .all()
      .map((each) => ({ line: deploymentLine(each), index: each.index, count: 1 }));
    return [...this.#rows.values(), this.removals.all(), deployments].flat();
  }

  /**
   * The ledger now begins at `first`. A deletion promises that a task's name and errors leave with the entries, so a process that has
   * read them earlier must not go on showing them. A task can also be deleted after its entries have gone, so `state` decides.
   */
  forgetBefore(first: number, state: FleetState): void {
    this.removals.forgetNamesBefore(first);
    for (const row of [...this.#rows.values()].flat()) {
      const { line, bareText } = row;
      if (bareText === undefined || line.sequence >= first) continue;
      if (state.tasks.has(line.about?.id as TaskId)) continue;
      row.line = { ...line, text: row.count === 1 ? bareText : line.text, detail: null };
      delete row.bareText;
    }
  }

  #addFailure(event: FailureEvent, { at, sequence }: FleetState, names: Names, describe: () => Moment): void {
    if (event.type === 'task.attemptFailed' && event.isDeferred === true) return;
    const minute = Math.floor(at / FOLD_MS);
    if (minute !== this.#folds.minute) this.#folds = { minute, rows: new Map() };
    const type = names.task(event.id)?.spec.type ?? 'dropped';
    const key = `${event.type} ${type}`;
    const row = this.#folds.rows.get(key);
    const bareText = `${type} ${bareTexts[event.type]}`;
    if (row === undefined) {
      this.#keep(this.#folds.rows.getOrInsertComputed(key, () => ({ ...describe(), bareText })));
      return;
    }
    row.count += 1;
    const { detail } = row.line;
    row.line = {
      ...row.line,
      text: `${row.count} ${type} ${foldedTexts[event.type]} within a minute`,
      detail: row.count === 2 && detail !== null ? `for example ${detail}` : detail,
      folded: { last: sequence, uncounted: bareText },
    };
  }

  #isTimed(event: LedgerEvent): boolean {
    if (event.type !== 'work.paused' && event.type !== 'work.resumed') return false;
    const wasTimed = this.#timedPauses.delete(event.id);
    if (event.type === 'work.resumed') return wasTimed;
    if (event.until !== undefined) this.#timedPauses.add(event.id);
    return event.until !== undefined;
  }

  #keep(row: Moment, budget = ''): void {
    if (isHousekeeping(row.line)) return;
    const rows = this.#rows.getOrInsert(`${row.line.kind} ${budget}`, []);
    rows.push(row);
    if (rows.length > 2 * KEPT_MAX) rows.sort(inLedgerOrder).splice(0, rows.length - KEPT_MAX);
  }
}

export function inLedgerOrder(a: Moment, b: Moment): number {
  return a.line.sequence - b.line.sequence || a.index - b.index;
}
