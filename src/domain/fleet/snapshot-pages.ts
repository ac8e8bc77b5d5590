/**
 * The snapshot of a state with compressed tasks, or with many suspended ones. What grows with their number is immutable, so it is only listed when the snapshot is taken, and
 * goes into pages. A process writes and reads one page at a time, and does other work in between.
 */
import { broken, Fields } from '../base/fields.ts';
import type { TaskId } from '../base/ids.ts';
import type { FleetState, KeptBytes, Remembered, Task } from '../base/state.ts';
import { taskStatuses } from '../base/statuses.ts';
import { column, rowOf } from '../base/rows.ts';
import { getOrMake } from '../../lib/get-or-make.ts';
import type { Sample } from '../../lib/json-difference.ts';
import { sumOf } from '../../lib/sum.ts';
import { nameRow } from '../workflows/workflows-model.ts';
import { CompressedTask, compressedTimers, type TaskColumns, type TaskShape } from '../base/task-store.ts';
import { rememberedIn, rememberedRow } from './snapshot-rows.ts';
import { completed, recordsIn, snapshotOf, type Restored } from './snapshot.ts';
import { isAnonymous } from './task-models.ts';
import { idOf, readable, TaskTable, type StoredTask } from './task-table.ts';
import { takeTaskFrom } from './task-rows.ts';

/** A request key also counts its tasks and receipts, and a compressed task each of these lengths of its difference. */
const PAGE_ITEMS = 5_000;
const ITEM_LENGTH = 500;
/** The tasks that are not compressed are in the main part. This many of their rows take about as long as a page. */
export const ROWS_PER_STEP = 2_000;

export interface PagedSnapshot {
  /** Plain data, like the pages. Without pages, it is what `snapshotOf` returns. */
  readonly main: object;
  /** Each is made when it is asked for, even if the state has changed since. */
  readonly pages: Iterable<object>;
}

/** `state` must be between two entries. */
export function pagedSnapshotOf(state: FleetState, point: { readonly lastHash: string }): PagedSnapshot {
  const hasManySuspended = state.counts.tasks.suspended - state.coldTasks > PAGE_ITEMS;
  if (state.tasks.compressedSize === 0 && !hasManySuspended)
    return { main: snapshotOf(state, point), pages: [] };
  // Listing all tasks is faster than choosing among them, which must load each from memory. So the pages choose.
  const all = state.tasks.heads();
  const lists = { names: [...state.names.values()], requests: [...state.requests], keys: [...state.keys] };
  const tasks = new TaskTable(state.tasks.uncompressed());
  const rest = { ...state, tasks, names: new Map(), requests: new Map(), keys: new Map() };
  function* pages(): Iterable<object> {
    for (const some of slicesOf(compressedAmong(all), ({ difference }) =>
      Math.floor(difference.length / ITEM_LENGTH),
    ))
      yield pageOfTasks(some);
    for (const some of slicesOf(lists.names, () => 0))
      yield { names: some.map((each) => nameRow.write(each)) };
    for (const some of slicesOf(lists.requests, partsOfKey)) yield { requests: some.map(rememberedRow) };
    for (const some of slicesOf(lists.keys, partsOfKey)) yield { keys: some.map(rememberedRow) };
  }
  return { main: { ...snapshotOf(rest, point), bytes: { ...state.bytes } }, pages: pages() };
}

/**
 * Like `restore`, and yields after each page. With `isCheck`, the records in the pages are read and counted but not kept, so the state only
 * says where the snapshot belongs. It empties the tasks' rows in `main`.
 */
export function* restorePaged(
  main: unknown,
  pages: Iterable<unknown>,
  isCheck: boolean,
): Generator<undefined, Restored> {
  const rows = Fields.named(main, 'it')('tasks').list((row) => row);
  const { records, lastHash } = recordsIn({ ...(main as object), tasks: [] });
  const others: Task[] = [];
  for (const row of rows) if (others.push(takeTaskFrom(row, records.format)) % ROWS_PER_STEP === 0) yield;
  others.reverse();
  const tasks = new TaskTable();
  let count = others.length;
  const addOthers = (below: number): void => {
    for (let next = others.at(-1); next !== undefined && next.ordinal < below; next = others.at(-1))
      tasks.set(idOf(next), others.pop() ?? next);
  };
  for (const page of pages) {
    const { compressed, names, requests, keys } = pageIn(page);
    count += compressed.length;
    if (!isCheck) {
      for (const task of compressed) {
        addOthers(task.ordinal);
        // A model that is not anonymous may be the row of a deleted task, so its tasks are compressed again with a new one.
        tasks.set(task.id, isAnonymous(task.shape.model) ? task : readable(task));
      }
      tasks.compress();
      for (const name of names) {
        // One string serves as the id in both places.
        const holder = tasks.head(name.latest);
        records.names.set(
          name.key,
          holder === undefined ? name : Object.assign(name, { latest: idOf(holder) }),
        );
      }
      for (const [key, remembered] of requests) records.requests.set(key, remembered);
      for (const [key, remembered] of keys) records.keys.set(key, remembered);
    }
    yield;
  }
  addOthers(Infinity);
  if (count + records.coldTasks !== sumOf(Object.values(records.counts.tasks), (each) => each))
    throw broken('its pages lack tasks');
  const totals = Fields.named(main, 'it')('bytes');
  const bytes = totals.entries((value, name) => Fields.row([value], 1, name).count()) as unknown as KeptBytes;
  return { state: isCheck ? { ...records, bytes } : completed({ ...records, tasks }, bytes), lastHash };
}

function* compressedAmong(tasks: readonly StoredTask[]): Iterable<CompressedTask> {
  for (const task of tasks) if (task instanceof CompressedTask) yield task;
}

function* slicesOf<T>(items: Iterable<T>, partsOf: (item: T) => number): Iterable<readonly T[]> {
  let [slice, count] = [[] as T[], 0];
  for (const item of items) {
    slice.push(item);
    count += 1 + partsOf(item);
    if (count < PAGE_ITEMS) continue;
    yield slice;
    [slice, count] = [[], 0];
  }
  if (slice.length > 0) yield slice;
}

function partsOfKey([, { tasks, receipts }]: readonly [string, Remembered]): number {
  return tasks.length + (receipts?.length ?? 0);
}

const shapeRow = rowOf<TaskShape>('the shape of a task', {
  type: column.text(),
  status: column.oneOf(taskStatuses),
  agent: column.textOrNull(),
  states: column.texts,
  capabilities: column.texts,
  isRun: column.flag,
  hasOrigin: column.flag,
  isVersioned: column.flag,
  timer: column.oneOf(compressedTimers),
  model: { write: (model) => JSON.stringify(model), read: (fields) => JSON.parse(fields.text()) as Sample },
  isWhole: column.added(),
});

/** The row of a task with tags has one more, and that of a task with columns two. */
const COMPRESSED_FIELDS = 8;

function pageOfTasks(tasks: readonly CompressedTask[]): object {
  const places = new Map<TaskShape, number>();
  const rows = tasks.map(
    ({ id, shape, difference, name, ordinal, submittedAt, enteredAt, timerAt, tags, columns }) => {
      const place = getOrMake(places, shape, () => places.size);
      const row = [id, place, difference, name, ordinal, submittedAt, enteredAt, timerAt];
      if (columns !== undefined) return [...row, tags ?? [], columns];
      return tags === undefined ? row : [...row, tags];
    },
  );
  return { shapes: Array.from(places.keys(), (shape) => shapeRow.write(shape)), tasks: rows };
}

function pageIn(page: unknown) {
  const field = Fields.named(page, 'a page');
  const list = <T>(name: string, read: (row: unknown) => T): T[] =>
    name in (page as object) ? field(name).list(read) : [];
  const shapes = list('shapes', shapeRow.read);
  const compressedIn = (row: unknown): CompressedTask => {
    const added = Array.isArray(row) ? Math.min(2, Math.max(0, row.length - COMPRESSED_FIELDS)) : 0;
    const fields = Fields.row(row, COMPRESSED_FIELDS + added, 'a compressed task');
    const [id, shape] = [fields.text() as TaskId, shapes[fields.count()]];
    if (shape === undefined) throw broken(`task ${id} has no shape`);
    const [difference, name, ordinal] = [fields.text(), fields.textOrNull(), fields.count()];
    const [submittedAt, enteredAt, timerAt] = [fields.number(), fields.number(), fields.numberOrNull()];
    const tags = added > 0 ? fields.texts() : [];
    const columns = added > 1 ? column.opaque<TaskColumns>().read(fields) : undefined;
    return new CompressedTask({
      id,
      shape,
      difference,
      name,
      ordinal,
      submittedAt,
      enteredAt,
      timerAt,
      tags,
      columns,
    });
  };
  return {
    compressed: list('tasks', compressedIn),
    names: list('names', nameRow.read),
    requests: list('requests', rememberedIn),
    keys: list('keys', rememberedIn),
  };
}
