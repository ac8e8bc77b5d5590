/** Pages of a task's stored output. */
import type { Task } from '../../../domain/base/state.ts';
import { outputOf } from '../../../domain/output/records.ts';
import {
  closingRecordOf,
  outputItemOf,
  type ClosingRecord,
  type OutputItem,
} from '../../../domain/output/stored-output.ts';
import { logRangeOf, nextKept } from '../../../domain/values/logs.ts';
import type { StoredOutputPage, StoredOutputQuery } from '../../../wire/messages/output.ts';
import type { ColdReader } from '../../values/cold-reader.ts';

/** Characters of chunks in a page, unless it has only one. Each attempt counts as `RECORD_LENGTH`. */
const PAGE_LENGTH_MAX = 131_072;
const RECORD_LENGTH = 500;

type Position = StoredOutputQuery['outputAfter'];
type Numbered = OutputItem & { readonly index: number };

/** The items of one task's log. Those that were evicted or lost leave holes. */
class Items {
  readonly first: number;
  readonly end: number;
  readonly #task: Task;
  readonly #cold: ColdReader;

  constructor(task: Task, cold: ColdReader) {
    ({ first: this.first, end: this.end } = logRangeOf(task, 'output'));
    this.#task = task;
    this.#cold = cold;
  }

  at(index: number): Numbered | undefined {
    if (index < this.first || index >= this.end || this.#cold.hasMissed) return undefined;
    const [item] = this.#cold.log(this.#task, 'output', index, 1);
    return item?.number === index ? { ...outputItemOf(item.text), index } : undefined;
  }

  /** The first item behind a position. Most readers begin at the start, so that is tried first. */
  after({ attempt, number }: Position, from = this.first): Numbered | undefined {
    let found: Numbered | undefined;
    let [low, high] = [from, this.end];
    for (let probe = low; low < high && !this.#cold.hasMissed; probe = Math.floor((low + high) / 2)) {
      const index = nextKept(this.#task, 'output', probe);
      const item = index < high ? this.at(index) : undefined;
      const isBefore =
        item !== undefined && (item.attempt < attempt || (item.attempt === attempt && item.to <= number));
      if (isBefore) low = item.index + 1;
      else [high, found] = [probe, item ?? found];
    }
    return found;
  }
}

export function storedOutputPage(
  task: Task,
  { outputAfter: position }: StoredOutputQuery,
  cold: ColdReader,
  lengthMax = PAGE_LENGTH_MAX,
): StoredOutputPage {
  const items = new Items(task, cold);
  const first = items.after(position);
  if (first === undefined) return { attempts: [], isCut: true };
  const attempts = new Map<number, { readonly chunks: string[]; record?: ClosingRecord }>();
  const since = task.storedOutput?.since ?? 1;
  let [capacity, next] = [Math.min(lengthMax, PAGE_LENGTH_MAX), first.index];
  for (let item: Numbered | undefined = first; item !== undefined; item = items.at((next += 1))) {
    capacity -= ('text' in item ? item.text.length : 0) + (attempts.has(item.attempt) ? 0 : RECORD_LENGTH);
    // A page ends before a hole, so that the next one reports it.
    if (item !== first && (capacity < 0 || (first.attempt < since && item.attempt >= since))) break;
    const listed = attempts.get(item.attempt) ?? { chunks: [] };
    attempts.set(item.attempt, listed);
    if ('text' in item) listed.chunks.push(item.text);
    else listed.record = item.record;
  }
  const recordOf = (attempt: number, closing: ClosingRecord | undefined): ClosingRecord | undefined => {
    const current = outputOf(task, attempt);
    if (current !== undefined && attempt === task.storedOutput?.attempt)
      return closingRecordOf(task, current);
    const last =
      closing === undefined ? items.after({ attempt, number: Number.MAX_SAFE_INTEGER }, next) : null;
    return last?.attempt === attempt && 'record' in last ? last.record : closing;
  };
  const listed = [...attempts].flatMap(([attempt, { chunks, record: closing }]) => {
    const record = recordOf(attempt, closing);
    return record === undefined ? [] : { ...record, chunks };
  });
  const isAfterHole = first.index > 0 && items.at(first.index - 1) === undefined;
  const isUnstored = position.attempt < since && first.attempt >= since;
  return { attempts: listed, isCut: isAfterHole || isUnstored || listed.length < attempts.size };
}
