/** The data model of the events list: lines and folds (summaries of routine events) in ledger order, and their filtering. */
import { isHousekeeping } from '../../../wire/views/housekeeping.ts';
import type { Entry, Line, Recent } from '../../api/shapes.ts';
import { count } from '../../parts/wording.ts';

type SentRow = Recent['rows'][number];
/** `isPartial`: the server left out some lines of its entries, so its counts are lower bounds. */
export type Folded = NonNullable<SentRow['folded']> & { readonly isPartial?: true };
export type Row = Omit<SentRow, 'folded'> & {
  readonly folded: Folded | null;
  readonly repeats?: Repeats;
  /** The server left out some lines of its entry. */
  readonly isCut?: boolean;
};

/** What a row stands for if its error was repeated. The count includes the row's own line. */
export interface Repeats {
  readonly count: number;
  readonly tasks: number;
  readonly since: number;
  /** The error may also be among events that are not loaded. */
  readonly isPartial: boolean;
}

/** Maximum rows kept. The oldest are dropped. */
const ROWS_MAX = 2_000;
/** In the live list, a deletion has the kind of its ledger event. */
const DELETION = 'erasure.requested';
/** A longer run of routine lines is folded. */
const RUN_MAX = 20;

/** A row's entry sequence and its index within that entry. */
function placeOf({ id }: Pick<Row, 'id'>): readonly [number, number] {
  const [sequence = 0, index = 0] = id.split('.').map(Number);
  return [sequence, index];
}

export function isBefore(a: Pick<Row, 'id'>, b: Pick<Row, 'id'>): boolean {
  const [[first, i], [second, j]] = [placeOf(a), placeOf(b)];
  return first === second ? i < j : first < second;
}

export const sequenceOf = (row: Pick<Row, 'id'>): number => placeOf(row)[0];

/** The number of events in these rows, including folded ones. */
export function sumOf(rows: readonly Row[]): number {
  return rows.reduce((sum, { folded }) => sum + (folded?.total ?? 1), 0);
}

/** Appends rows from the server, replacing any that overlap, since a fold can grow. */
export function withRecent(known: readonly Row[], rows: readonly Row[]): readonly Row[] {
  const [first] = rows;
  if (first === undefined) return known;
  return [...known.filter((row) => isBefore(row, first)), ...rows].slice(-ROWS_MAX);
}

/** Converts entries to rows, oldest first, omitting housekeeping events. */
export function rowsOf(entries: readonly Entry[]): readonly Row[] {
  const rows: Row[] = entries.flatMap(({ sequence, lines, lines_left_out: leftOut }) =>
    lines.flatMap((line, index) =>
      isHousekeeping(line) ? [] : [{ id: `${sequence}.${index}`, line, folded: null, isCut: leftOut > 0 }],
    ),
  );
  return foldRuns(rows);
}

function foldRuns(rows: readonly Row[]): readonly Row[] {
  const folded: Row[] = [];
  let run: Row[] = [];
  const end = (): void => {
    folded.push(...(run.length > RUN_MAX ? [foldOf(run)] : run));
    run = [];
  };
  for (const row of rows) {
    if (row.line?.tone === 'plain') run.push(row);
    else {
      end();
      folded.push(row);
    }
  }
  end();
  return folded;
}

function foldOf(run: readonly Row[]): Row {
  const lines = run.flatMap(({ line }) => line ?? []);
  const numbers = new Map<string, number>();
  for (const { kind } of lines) numbers.set(kind, (numbers.get(kind) ?? 0) + 1);
  const kinds = [...numbers].map(([kind, number]) => ({ kind, type: null, number }));
  return {
    id: run[0]?.id ?? '',
    line: null,
    folded: {
      from: lines[0]?.at ?? 0,
      to: lines.at(-1)?.at ?? 0,
      sequence: lines.at(-1)?.sequence ?? 0,
      total: lines.length,
      kinds: kinds.sort((a, b) => b.number - a.number),
      ...(run.some(({ isCut }) => isCut) && { isPartial: true }),
    },
  };
}

export interface Wanted {
  /** The value of a chip. Empty for all. */
  readonly kind: string;
  readonly text: string;
}

/** Filters the live list, which serves all events and those of tasks. A fold never matches a text search. */
export function fits({ line, folded }: Row, { kind, text }: Wanted): boolean {
  const isOfKind = (each: { readonly kind: string }): boolean =>
    each.kind.startsWith(kind) || (kind === 'task' && each.kind === DELETION);
  if (line === null) return text === '' && (folded?.kinds.some(isOfKind) ?? false);
  if (!isOfKind(line)) return false;
  const words = `${line.text} ${line.detail ?? ''} ${line.kind} ${line.about?.id ?? ''}`;
  return words.toLowerCase().includes(text.toLowerCase());
}

/** The rows that the server found, with the routine task events that only the live list has. Oldest first. */
export function withRoutine(found: readonly Row[], live: readonly Row[]): readonly Row[] {
  const ids = new Set(found.map(({ id }) => id));
  const routine = live.filter(({ id, line }) => line?.tone === 'plain' && !ids.has(id));
  return [...found, ...routine].sort((a, b) => (isBefore(a, b) ? -1 : 1));
}

/**
 * Summarises a fold, as `96 completed` with the types `scan 32, fetch 21, parse 19, and 24 others`. If the types are unknown,
 * lists the other kinds instead: `97 submitted, 96 assigned, 96 started`.
 */
export function foldWords({ kinds }: Folded): {
  readonly number: number;
  readonly what: string;
  readonly types: string;
} {
  // Each task has several events, so count only one kind.
  const main = kinds.find(({ kind }) => kind === 'task.completed') ?? kinds[0];
  const same = kinds.filter(({ kind }) => kind === main?.kind);
  const number = same.reduce((sum, each) => sum + each.number, 0);
  const named = same.filter(({ type }) => type !== null).slice(0, TYPES_NAMED);
  const rest = number - named.reduce((sum, each) => sum + each.number, 0);
  const types = named.map(({ type, number: each }) => `${type ?? ''} ${count(each)}`);
  const others = rest > 0 && named.length > 0 ? [`and ${count(rest)} others`] : [];
  const besides = kinds.filter((each) => each !== main).slice(0, TYPES_NAMED);
  if (named.length === 0) types.push(...besides.map((each) => `${count(each.number)} ${wordOf(each.kind)}`));
  return {
    number,
    what: `${count(number)} ${wordOf(main?.kind ?? '')}`,
    types: [...types, ...others].join(', '),
  };
}

const TYPES_NAMED = 3;

/** `task.attemptLost`: attempt lost. */
export function wordOf(kind: string): string {
  if (kind === DELETION) return 'deleted';
  return kind.replace(/^\w+\./, '').replaceAll(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
}

const RELATED_MAX = 8;
const RELATED_MS = 10_000;

/**
 * The lines related to `line`: those with the same subject, those that name its agent, and transitively those about their
 * subjects. `lines` holds either earlier or later lines, nearest first.
 */
export function relatedTo(line: Line, lines: readonly Line[]): readonly Line[] {
  const { about } = line;
  if (about === null) return [];
  const ids = new Set([about.id]);
  const name = about.kind === 'agent' ? new RegExp(`(^|[^\\w-])${about.id}($|[^\\w-])`) : null;
  const related: Line[] = [];
  for (const each of lines) {
    if (Math.abs(each.at - line.at) > RELATED_MS || related.length >= RELATED_MAX) break;
    // Routine events that name the agent are not related.
    const isNamed = each.tone !== 'plain' && (name?.test(`${each.text} ${each.detail ?? ''}`) ?? false);
    if (each.about === null || !(isNamed || ids.has(each.about.id))) continue;
    related.push(each);
    ids.add(each.about.id);
  }
  return related;
}
