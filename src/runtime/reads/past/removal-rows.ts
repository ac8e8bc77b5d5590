/**
 * The history's rows for cancellations and deletions. Rows are folded and dropped by their source: who asked for which change, and
 * whether the tasks have names. So a program that deletes every task which it has run does not hide what an operator did to one actor.
 */
import { given } from '../../../domain/base/fields.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { NAMES_MAX } from '../../../lib/name-list.ts';
import type { LineView } from '../../../wire/views/history.ts';
import { DELETED } from '../../../wire/views/landmarks.ts';
import { askedDetail } from '../events/task-lines.ts';
import type { Removal } from './removals.ts';

/** Of all sources together. Beyond that, the source with the most rows loses the older half of them. */
const ROWS_MAX = 4_000;
const FOLD_MS = 60_000;
/** How many tasks of one source get rows of their own. The others of that minute share one. */
const ownRowsMax = {
  named: { perRequest: 10, perMinute: 100 },
  unnamed: { perRequest: 1, perMinute: 10 },
};
/** Tasks that a shared row names. */
const EXAMPLES_MAX = 3;

type Place = Pick<FleetState, 'sequence' | 'at'>;
type Removals = readonly [Removal, ...Removal[]];

interface Row {
  line: LineView;
  readonly index: number;
  count: number;
  /** The first of its tasks. */
  examples: Removals;
  /** The first types of its tasks. */
  readonly types: Set<string>;
  /** The reason, if it is that of all its tasks. */
  reason: string | undefined;
}

interface Source {
  rows: Row[];
  /** The minute of the latest entry, with the number of its own rows, and its shared row. */
  latest: { readonly minute: number; own: number; shared?: Row };
}

export class RemovalRows {
  readonly #sources = new Map<string, Source>();
  #size = 0;

  /** Adds the removals of the entry at `place`. */
  add(removals: readonly Removal[], place: Place): void {
    const requests = new Map<string, [Removal, ...Removal[]]>();
    for (const removal of removals) {
      const key = `${removal.request} ${sourceOf(removal)}`;
      if (requests.get(key)?.push(removal) === undefined) requests.set(key, [removal]);
    }
    for (const together of requests.values()) this.#addRequest(together, place);
    while (this.#size > ROWS_MAX) this.#dropOldest();
  }

  /** In no order. */
  all(): Row[] {
    return [...this.#sources.values()].flatMap(({ rows }) => rows);
  }

  /**
   * The ledger now begins at `first`. A deletion promises that the task's name leaves the ledger, and a process that has read the
   * name earlier must not go on showing it.
   */
  forgetNamesBefore(first: number): void {
    for (const row of this.all()) {
      if (row.line.sequence >= first || row.examples.every(({ task }) => task.title === task.type)) continue;
      const [one, ...others] = row.examples;
      row.examples = [withoutName(one), ...others.map(withoutName)];
      row.line = lineOfRow(row, row.line);
    }
  }

  #addRequest(removals: Removals, place: Place): void {
    const [first] = removals;
    const minute = Math.floor(place.at / FOLD_MS);
    const source = this.#sources.getOrInsertComputed(sourceOf(first), () => ({
      rows: [],
      latest: { minute, own: 0 },
    }));
    if (source.latest.minute !== minute) source.latest = { minute, own: 0 };
    const { latest } = source;
    const { perRequest, perMinute } = ownRowsMax[first.task.hasName ? 'named' : 'unnamed'];
    if (removals.length <= perRequest && latest.own < perMinute) {
      latest.own += removals.length;
      for (const removal of removals) this.#begin(source, removal, place);
    } else if (latest.shared === undefined) {
      latest.shared = this.#begin(source, first, place);
      join(latest.shared, removals.slice(1));
    } else join(latest.shared, removals);
  }

  #begin(source: Source, removal: Removal, place: Place): Row {
    const { index, reason, task } = removal;
    const facts = { index, count: 1, examples: [removal], types: new Set([task.type]), reason } as const;
    const row = { ...facts, line: lineOfRow(facts, place) };
    source.rows.push(row);
    this.#size += 1;
    return row;
  }

  #dropOldest(): void {
    const [key, source] = [...this.#sources].reduce((most, each) =>
      each[1].rows.length > most[1].rows.length ? each : most,
    );
    // Older spans of the ledger are read later, so the rows are not in order.
    const rows = source.rows.sort((a, b) => a.line.sequence - b.line.sequence);
    const dropped = rows.splice(0, Math.ceil(rows.length / 2));
    this.#size -= dropped.length;
    if (dropped.some((row) => row === source.latest.shared)) delete source.latest.shared;
    if (rows.length === 0) this.#sources.delete(key);
  }
}

/** A reason may name the task that asked, and all such tasks are one source. */
function sourceOf({ change, task, reason, by = '' }: Removal): string {
  return `${change} ${task.hasName} ${reason === undefined} ${by}`;
}

function join(row: Row, removals: readonly Removal[]): void {
  for (const removal of removals) {
    row.count += 1;
    if (row.examples.length < EXAMPLES_MAX) row.examples = [...row.examples, removal];
    if (row.types.size <= NAMES_MAX) row.types.add(removal.task.type);
    if (removal.reason !== row.reason) row.reason = undefined;
  }
  row.line = lineOfRow(row, row.line);
}

function withoutName(removal: Removal): Removal {
  return { ...removal, task: { ...removal.task, title: removal.task.type, hasName: false } };
}

function lineOfRow(row: Omit<Row, 'line'>, { sequence, at }: Place): LineView {
  const [{ change, id, task, by }] = row.examples;
  const kind = change === 'delete' ? DELETED : 'task.cancelled';
  const isOne = row.count === 1;
  const what = isOne ? task.title : `${row.count.toLocaleString('en')} tasks`;
  const texts = {
    cancel: `${what} ${isOne ? 'was' : 'were'} cancelled`,
    descendants: `the descendants of ${what} were cancelled`,
    delete: `${what} ${isOne ? 'was' : 'were'} deleted`,
  };
  const asked = askedDetail(given({ by, reason: row.reason }));
  const which = isOne
    ? `task ${id}${task.parent === undefined ? '' : `, child of ${task.parent}`}`
    : tasksOf(row);
  return {
    sequence,
    at,
    kind,
    tone: 'good',
    text: texts[change],
    detail: asked === null ? which : `${asked}; ${which}`,
    about: isOne ? { kind: 'task', id } : null,
  };
}

/** `of type account, cart, such as account alice, account bob` */
function tasksOf({ types, examples }: Omit<Row, 'line'>): string {
  const listed = [...types].slice(0, NAMES_MAX).join(', ') + (types.size > NAMES_MAX ? ' and others' : '');
  const names = examples.flatMap(({ task }) => (task.hasName ? task.title : []));
  return `of type ${listed}${names.length === 0 ? '' : `, such as ${names.join(', ')}`}`;
}
