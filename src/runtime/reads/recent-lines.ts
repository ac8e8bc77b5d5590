/**
 * What has happened lately, in words, for those who watch it. It stays readable however much happens: of what is ordinary,
 * and of anything else that comes in masses, the lines of a second are folded into one row that counts them exactly.
 */
import type { Entry } from '../../domain/model/events.ts';
import type { TaskId } from '../../domain/model/ids.ts';
import type { FleetState } from '../../domain/model/state.ts';
import type { LineView, RecentView } from '../../wire/history.ts';
import { isHousekeeping } from '../../wire/housekeeping.ts';
import { lineOf, namesIn } from './event-lines.ts';

type Row = RecentView['rows'][number];

/** Ordinary lines in a second; if there are more, all that follow are folded. */
const ORDINARY_PER_SECOND = 20;
/** The same for lines that matter. */
const OTHERS_PER_SECOND = 100;
const ROWS_MAX = 300;
/** A fold is closed after so long: an hour of ordinary work is more than one row. */
const FOLD_MS_MAX = 10_000;
/** Kinds that a fold names; the smaller ones are only in its total. */
const FOLD_KINDS_MAX = 20;

export class RecentLines {
  readonly #state: () => FleetState;
  /** Everything behind this entry is in the rows. */
  #after: number;
  readonly #ordinary = new Rate();
  readonly #others = new Rate();
  #rows: (Row | Fold)[] = [];
  #seen = 0;

  /** Begins behind the entry that the state stands at. */
  constructor(state: () => FleetState) {
    this.#state = state;
    this.#after = state().sequence;
  }

  /** How many lines there have been: what was shown is old when it has changed. */
  get seen(): number {
    return this.#seen;
  }

  /** An entry that was applied. */
  add(entry: Entry, sequence: number): void {
    const names = namesIn(this.#state);
    for (const [index, event] of entry.events.entries()) {
      const line = lineOf(event, { entry, sequence }, names);
      if (isHousekeeping(line)) continue;
      this.#seen += 1;
      const id = `${sequence}.${index}`;
      const isMuch =
        line.tone === 'plain'
          ? this.#ordinary.count(entry.at) > ORDINARY_PER_SECOND
          : this.#others.count(entry.at) > OTHERS_PER_SECOND;
      if (isMuch) this.#fold(id, line);
      else this.#push({ id, line, folded: null });
    }
  }

  view(): RecentView {
    return {
      after: this.#after,
      perSecond: this.#ordinary.perSecond,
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

/** Lines of the second that runs, and of the one before it. */
class Rate {
  #second = 0;
  #now = 0;
  #before = 0;

  get perSecond(): number {
    return Math.max(this.#now, this.#before);
  }

  /** One more; answers how many come in a second. */
  count(at: number): number {
    const second = Math.floor(at / 1_000);
    if (second !== this.#second) {
      this.#before = second === this.#second + 1 ? this.#now : 0;
      this.#second = second;
      this.#now = 0;
    }
    this.#now += 1;
    return this.perSecond;
  }
}

/** Many lines in one row. */
class Fold {
  readonly id: string;
  readonly from: number;
  readonly #kinds = new Map<string, { kind: string; type: string | null; number: number }>();
  #total = 0;
  #to: number;
  /** The entry of the last of them. */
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
