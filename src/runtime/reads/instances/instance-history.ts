/** Pages of the history of a statechart's instance. */
import { invalidField } from '../../../domain/base/errors.ts';
import { given, isRecord } from '../../../domain/base/fields.ts';
import type { Task } from '../../../domain/base/state.ts';
import type { StoredValue } from '../../../domain/base/stored-value.ts';
import { kindOf } from '../../../domain/base/task-kind.ts';
import { logRangeOf } from '../../../domain/values/logs.ts';
import { isTransition, partsOfItem } from '../../../domain/workflows/history.ts';
import { originalOf, searchedUpTo, type NumberedItem } from '../../../domain/workflows/kept-transitions.ts';
import { firstCharacters } from '../../../lib/cut-text.ts';
import { masked } from '../../../wire/encoding/error-credentials.ts';
import { encodedFor, fromJsonText, toJsonText } from '../../../wire/encoding/json-text.ts';
import {
  HISTORY_PAGE_DEFAULT,
  type HistoryEntry,
  type InstanceHistoryQuery,
  type InstanceHistory,
} from '../../../wire/messages/instance-history.ts';
import type { ColdReader } from '../../values/cold-reader.ts';
import type { Cut } from '../paging/cursor.ts';
import { previewOf } from '../views/previews.ts';

/** A page ends after this many characters of stored entries, however short its previews are. */
const PAGE_LENGTH_MAX = 4_194_304;
/** Entries that are read at a time, which bounds how far a read goes beyond that. */
const READ_COUNT = 50;

/** A cursor is the number of the last entry that was read. Throws `INVALID`. */
export function historyPage(
  task: Task,
  query: InstanceHistoryQuery,
  cold: ColdReader,
  cut: Cut,
): InstanceHistory {
  const { order = 'newest', limit = HISTORY_PAGE_DEFAULT, cursor, preview, transitions } = query;
  if (cursor !== undefined && !/^\d{1,15}$/.test(cursor))
    throw invalidField('cursor', 'must be the number of an entry');
  const kept = logRangeOf(task, 'history');
  const copied = transitions === true ? copiedPartOf(task, cold, kept.first) : null;
  const [first, end] = [Math.min(kept.first, copied?.items[0]?.number ?? Infinity), kept.end];
  const isOldest = order === 'oldest';
  // The items from `low` to before `high` remain. An entry's number is one more than its item's.
  let low = isOldest ? Math.max(first, Number(cursor ?? 0)) : first;
  let high = isOldest ? end : Math.min(end, Number(cursor ?? Infinity) - 1);
  const items: NumberedItem[] = [];
  for (let length = 0; low < high && items.length < limit && length < PAGE_LENGTH_MAX;) {
    const next = isOldest ? low : high - 1;
    const isCopied = copied !== null && next >= copied.low && next < copied.high;
    const count = isCopied
      ? Math.min(high, copied.high) - Math.max(low, copied.low)
      : Math.min(
          READ_COUNT,
          copied === null ? limit - items.length : distanceTo(copied, next, isOldest),
          high - low,
        );
    const from = isOldest ? low : high - count;
    const read = isCopied
      ? copied.items.filter(({ number }) => number >= from && number < from + count)
      : cold.log(task, 'history', from, count);
    if (cold.hasMissed) break;
    const wanted = copied === null || isCopied ? read : read.filter(({ text }) => isTransition(text));
    items.push(...(isOldest ? wanted : wanted.toReversed()));
    for (const { text } of read) length += text.length;
    if (isOldest) low += count;
    else high -= count;
  }
  const input = (): StoredValue | null => cold.whole(task).spec.payload;
  const entries = cut(
    items.slice(0, limit).map(({ number, text }) => entryOf(number + 1, text, input, preview)),
  );
  const reached = entries.length < items.length ? (entries.at(-1)?.number ?? 0) : isOldest ? low : high + 1;
  return {
    id: task.spec.id,
    ...(kindOf(task) === 'actor' && { isActor: true }),
    total: end,
    first: first + 1,
    visited: task.durable?.visited ?? [],
    entries,
    next: low < high || entries.length < items.length ? String(reached) : null,
  };
}

/** `items` are all transitions among the history's items from `low` to before `high`, so those need not be searched. */
interface CopiedPart {
  readonly items: readonly NumberedItem[];
  readonly low: number;
  readonly high: number;
}

function copiedPartOf(task: Task, cold: ColdReader, firstKept: number): CopiedPart {
  const items = cold.log(task, 'transitions').map(({ text }) => originalOf(text));
  const high = Math.max(searchedUpTo(task), firstKept);
  const hasAll = logRangeOf(task, 'transitions').first === 0;
  return { items, low: hasAll ? 0 : (items[0]?.number ?? high), high };
}

/** How many items can be read from `next` on before the copied part begins. */
function distanceTo({ low, high }: CopiedPart, next: number, isOldest: boolean): number {
  if (isOldest) return next < low ? low - next : Infinity;
  return next >= high ? next + 1 - high : Infinity;
}

function entryOf(
  number: number,
  item: string,
  input: () => StoredValue | null,
  length = Infinity,
): HistoryEntry {
  const { head, data } = partsOfItem(item);
  const [at, kind, type, from, to, details = {}] = head;
  const { isIgnored = false, isWrapped, bytes, error, call, sender, as, hasMoreSteps, changed } = details;
  const caller = as === undefined ? undefined : (JSON.parse(as) as unknown);
  const steps = details.steps?.map(([name, status, tookMs = null]) => ({ name, status, tookMs }));
  const isRefused = (isIgnored && kind === 'event' && error !== undefined) || undefined;
  const optional = given({ changed, isRefused, error, call, sender, caller, steps, hasMoreSteps });
  const entry = { number, at, kind, type, from, to: to ?? from, isIgnored, ...optional };
  if (bytes !== undefined)
    return { ...entry, data: null, preview: { text: firstCharacters(data, length), bytes } };
  const stored = masked(
    kind === 'start' ? input() : isWrapped === true ? toJsonText(unwrapped(fromJsonText(data))) : data,
  );
  const preview = previewOf(stored, length);
  return preview === null
    ? { ...entry, data: encodedFor('json', stored) ?? null }
    : { ...entry, data: null, preview };
}

/** The value in the message or result of an actor: see `ActorMessage` and `Serialized` in src/machines. */
function unwrapped(data: unknown): unknown {
  const inner = isRecord(data) ? (data['event'] ?? data['snapshot'] ?? data) : null;
  return isRecord(inner) ? inner['value'] : null;
}
