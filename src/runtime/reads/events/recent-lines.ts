/**
 * A live feed of recent events, in words. To stay readable under load, lines above a rate limit are folded into summary rows with
 * exact counts.
 */
import type { Entry } from '../../../domain/base/events.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import type { LineView, RecentView } from '../../../wire/views/history.ts';
import { isHousekeeping } from '../../../wire/views/housekeeping.ts';
import { WindowedCounter } from '../../../lib/windowed-counter.ts';
import { lineOf, namesIn, type DeletedTasks } from './event-lines.ts';

type Row = RecentView['rows'][number];

/** Routine lines per second above which further ones are folded. */
const ORDINARY_PER_SECOND = 20;
/** The same limit for all other lines. */
const OTHERS_PER_SECOND = 100;
const ROWS_MAX = 300;
/** Maximum time span of one fold, so that an hour of routine work is more than one row. */
const FOLD_MS_MAX = 10_000;
/** Maximum kinds listed in a fold. Rarer ones count only in its total. */
const FOLD_KINDS_MAX = 20;
/** Counts lines in the current second and the previous one. */
const twoSeconds = { bucketMs: 1_000, windowMs: 1_000, empty: () => ({ lines: 0 }) };

export class RecentLines {
  readonly #state: () => FleetState;
  /** The rows cover every entry after this sequence. */
  #after: number;
  readonly #ordinary = new WindowedCounter(twoSeconds);
  readonly #others = new WindowedCounter(twoSeconds);
  #rows: (Row | Fold)[] = [];
  #seen = 0;

  /** Starts after the state's current sequence. */
  constructor(state: () => FleetState) {
    this.#state = state;
    this.#after = state().sequence;
  }

  /** Number of lines so far. A change means that an earlier view is stale. */
  get seen(): number {
    return this.#seen;
  }

  /** Call after the entry is applied. */
  add(entry: Entry, sequence: number, deleted?: DeletedTasks): void {
    const names = namesIn(this.#state, deleted);
    for (const [index, event] of entry.events.entries()) {
      const line = lineOf(event, { entry, sequence }, names);
      if (isHousekeeping(line)) continue;
      this.#seen += 1;
      const id = `${sequence}.${index}`;
      const isOrdinary = line.tone === 'plain';
      const counter = isOrdinary ? this.#ordinary : this.#others;
      counter.at(entry.at).lines += 1;
      if (perSecond(counter) > (isOrdinary ? ORDINARY_PER_SECOND : OTHERS_PER_SECOND)) this.#fold(id, line);
      else this.#push({ id, line, folded: null });
    }
  }

  view(): RecentView {
    return {
      after: this.#after,
      perSecond: perSecond(this.#ordinary),
      rows: this.#rows.map((row) => (row instanceof Fold ? row.view() : row)),
    };
  }

  #push(row: Row | Fold): void {
    this.#rows.push(row);
    if (this.#rows.length <= 2 * ROWS_MAX) return;
    this.#after = sequenceOf(this.#rows.at(-ROWS_MAX - 1)) ?? this.#after;
    this.#rows = this.#rows.slice(-ROWS_MAX);
  }

  #fold(id: string, line: LineView): void {
    const { about } = line;
    const task = about?.kind === 'task' ? this.#state().tasks.get(about.id as TaskId) : undefined;
    let fold = this.#rows.at(-1);
    if (!(fold instanceof Fold) || line.at - fold.from > FOLD_MS_MAX) {
      fold = new Fold(id, line.at);
      this.#push(fold);
    }
    fold.add(line, task?.spec.type ?? null);
  }
}

function sequenceOf(row: Row | Fold | undefined): number | undefined {
  return row instanceof Fold ? row.sequence : row?.line?.sequence;
}

function perSecond(counter: WindowedCounter<{ lines: number }>): number {
  return Math.max(0, ...counter.buckets().map(({ lines }) => lines));
}

/** A summary row for many lines. */
class Fold {
  readonly id: string;
  readonly from: number;
  readonly #kinds = new Map<string, { kind: string; type: string | null; number: number }>();
  #total = 0;
  #to: number;
  /** Sequence of the last folded line. */
  sequence = 0;

  constructor(id: string, from: number) {
    this.id = id;
    this.from = from;
    this.#to = from;
  }

  add({ kind, at, sequence }: LineView, type: string | null): void {
    const key = `${kind} ${type ?? ''}`;
    const known = this.#kinds.get(key);
    if (known === undefined) this.#kinds.set(key, { kind, type, number: 1 });
    else known.number += 1;
    this.#total += 1;
    this.#to = at;
    this.sequence = sequence;
  }

  view(): Row {
    const kinds = [...this.#kinds.values()].sort((a, b) => b.number - a.number).slice(0, FOLD_KINDS_MAX);
    const { from, id } = this;
    const folded = { from, to: this.#to, sequence: this.sequence, total: this.#total, kinds };
    return { id, line: null, folded };
  }
}
