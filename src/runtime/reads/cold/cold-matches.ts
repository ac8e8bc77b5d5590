/** The cold tasks that one search has found so far, with what it counts and sorts of them. */
import type { Block } from '../../../domain/archive/archive-model.ts';
import type { Coroutine } from '../../../coroutine.ts';
import type { Problem } from '../../../domain/base/errors.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { Task } from '../../../domain/base/state.ts';
import { indexOf, type StoredIndexValue } from '../../../domain/base/task-index.ts';
import { hasActorState } from '../../../domain/base/task-kind.ts';
import { Bitmap } from '../../../lib/bitmap.ts';
import { columnAt, ColumnDecoder } from '../../../lib/number-columns.ts';
import { constantValues, valueKinds, type BlockColumns } from '../../archive/columns.ts';
import { ColumnFilter, OUT, UNSURE, type ColdFilter } from './column-filter.ts';
import { LeadingRuns, type RunWindow } from './leading-runs.ts';

export interface ColdSearch {
  readonly filter: ColdFilter;
  /** An indexed field whose values are counted. */
  readonly by?: string | undefined;
  readonly window?: RunWindow | undefined;
}

/** Null if no cold task can match. It interrupts a query in `cold.complete` until the scan is done, and otherwise throws a retryable error. */
export type FindCold = (search: ColdSearch) => ColdMatches | null;

/** How the lists of a past state reach its cold tasks. */
export interface PastColumns {
  /** False if they are too many. */
  readonly isListed: boolean;
  /** Undefined until `load` has succeeded. */
  matchesOf(search: ColdSearch): ColdMatches | undefined;
  load(): Coroutine<Problem | null>;
}

const [ordinalsIn, kindsIn, numbersIn] = [new ColumnDecoder(), new ColumnDecoder(), new ColumnDecoder()];

export class ColdMatches {
  readonly ordinals = new Bitmap();
  /** Those among them that match only if their payload has the text of the search. */
  readonly unsure = new Bitmap();
  readonly byType = new Map<string, { count: number; actors: number }>();
  /** Only with `by`. */
  readonly byValue = new Map<StoredIndexValue, number>();
  /** Only with `window`. */
  readonly leading: LeadingRuns | null;
  /** For one of `ordinals`. */
  readonly idOf: (ordinal: number) => TaskId;
  readonly #filter: ColumnFilter;
  readonly #by: string | undefined;
  readonly #searches: boolean;

  constructor({ filter, by, window }: ColdSearch, idOf: ColdMatches['idOf']) {
    this.idOf = idOf;
    this.leading = window === undefined ? null : new LeadingRuns(window);
    this.#filter = new ColumnFilter(filter);
    this.#by = by;
    this.#searches = filter.search !== undefined;
  }

  /** A row that was found in another block, before the two were merged, counts once. */
  addBlock(block: Block, columns: BlockColumns): void {
    const mask = this.#filter.maskOf(block, columns);
    if (mask === null) return;
    const { ordinals } = this;
    const [numbers, before] = [ordinalsIn.decode(columns.data, columns.at('ordinal')), ordinals.count];
    const found = block.rows === mask.length ? mask : mask.subarray(0, block.rows);
    ordinals.setMarked(numbers, found);
    if (ordinals.count === before) return;
    if (this.#searches)
      for (let i = 0; i < found.length; i += 1)
        if (found[i] === UNSURE) this.unsure.set(numbers[i] as number);
    this.#countType(
      block.type,
      ordinals.count - before,
      actorsAmong(columns, found, ordinals.count - before),
    );
    if (this.#by !== undefined) this.#countValues(columns, found, this.#by);
    this.leading?.addBlock(columns, found, numbers);
  }

  /** Call when a task has come back into memory. */
  remove(task: Task): void {
    const { ordinal, spec } = task;
    if (!this.ordinals.has(ordinal)) return;
    this.ordinals.clear(ordinal);
    this.unsure.clear(ordinal);
    this.#countType(spec.type, -1, -Number(hasActorState(task)));
    if (this.#by !== undefined) this.#countValue(indexOf(task)?.values[this.#by] ?? null, -1);
    this.leading?.remove(ordinal);
  }

  #countType(type: string, count: number, actors: number): void {
    const counts = this.byType.get(type) ?? this.byType.getOrInsert(type, { count: 0, actors: 0 });
    counts.count += count;
    counts.actors += actors;
    if (counts.count === 0) this.byType.delete(type);
  }

  /** A search with `by` matches only rows that have the field. */
  #countValues(columns: BlockColumns, found: Uint8Array, field: string): void {
    const [{ data }, at] = [columns, columns.fieldAt(field) as number];
    const [kinds, numbers] = [kindsIn.decode(data, at), numbersIn.decode(data, columnAt(data, 1, at))];
    let texts: string[] | undefined;
    for (let i = 0; i < found.length; i += 1) {
      if (found[i] === OUT) continue;
      const [kind, number] = [kinds[i] as number, numbers[i] as number];
      if (kind === valueKinds.text) this.#countValue((texts ??= columns.texts())[number] as string, 1);
      else this.#countValue(kind === valueKinds.number ? number : (constantValues[kind] ?? null), 1);
    }
  }

  #countValue(value: StoredIndexValue, added: number): void {
    const count = (this.byValue.get(value) ?? 0) + added;
    if (count === 0) this.byValue.delete(value);
    else this.byValue.set(value, count);
  }
}

function actorsAmong(columns: BlockColumns, found: Uint8Array, count: number): number {
  const { shapes } = columns;
  if (shapes.every((shape) => shape.hasActorState === true)) return count;
  if (shapes.every((shape) => shape.hasActorState !== true)) return 0;
  const numbers = numbersIn.decode(columns.data, columns.at('shape'));
  return found.filter((mark, i) => mark !== OUT && shapes[numbers[i] as number]?.hasActorState === true)
    .length;
}
