/**
 * Lets compaction move the logs of cold rows. It finds their parts in the rows, and afterwards writes the rows anew with the places of the
 * copies. So it takes no memory, and works in a full fleet. The collector runs it, so nothing else moves or rewrites a block meanwhile.
 */
import { Abandoned, attempt, available, type Coroutine } from '../../../coroutine.ts';
import { addressOfId } from '../../../domain/archive/addresses.ts';
import type { LogMove } from '../../../domain/archive/archive-model.ts';
import type { ColdRow } from '../../../domain/archive/rows.ts';
import { isCold } from '../../../domain/base/cold-tasks.ts';
import { parseTaskId, type TaskId } from '../../../domain/base/ids.ts';
import type { Reference } from '../../../domain/base/stored-value.ts';
import { isAt } from '../../../domain/cold/cold-feature.ts';
import type { PartMove } from '../../../domain/cold/cold-model.ts';
import { isKeptForRows } from '../../../domain/values/cold-logs.ts';
import type { Segment } from '../../../domain/values/segments.ts';
import type { LiveRow } from '../../archive/reader.ts';
import { partIn } from '../../values/records.ts';
import type { ArchiveStore } from './archive-store.ts';
import { decideMerge, type MergedRow } from './block-merger.ts';
import { tasksInPack } from './packs.ts';
import type { StreamKeeper, ValuesLeader } from './stream-keeper.ts';
import type { RecordWriter } from './stream-writes.ts';

export interface OwnedPart {
  readonly id: TaskId;
  readonly part: Reference;
}

type LiveColdRow = LiveRow & { readonly row: ColdRow };

export class ColdLogMover {
  readonly #leader: ValuesLeader;
  readonly #keeper: StreamKeeper;
  readonly #store: ArchiveStore;

  constructor(leader: ValuesLeader, keeper: StreamKeeper, store: ArchiveStore) {
    this.#leader = leader;
    this.#keeper = keeper;
    this.#store = store;
  }

  /** The intact parts that rows have in this pack. A task with a damaged one is recalled, and reported like any other. Throws `Abandoned`. */
  *partsIn(sequence: number, pack: Uint8Array): Coroutine<OwnedPart[]> {
    const { packs, genesis } = this.#leader.state;
    const hasRows = (): boolean => packs.get(sequence)?.coldBytes !== undefined;
    if (!hasRows()) return [];
    const listed = tasksInPack(pack);
    let found = yield* this.#partsOf(listed, sequence);
    if (found.length === 0 && hasRows() && listed.some((id) => parseTaskId(id, genesis) === null))
      found = yield* this.#partsOf(yield* this.#search(sequence), sequence);
    // No row has these bytes, so their rows were lost.
    if (found.length === 0 && hasRows())
      yield* this.#keeper.commit((context) => context.emit({ type: 'logs.evicted', packs: [sequence] }));
    const damaged = found.filter(({ part }) => typeof partIn(pack, part) === 'string');
    yield* this.#recall(damaged);
    return found.filter((each) => !damaged.includes(each));
  }

  /** Records those of the copies that belong to rows. `writer` has written them. Throws `Abandoned`. */
  *move(copies: readonly PartMove[], writer: RecordWriter): Coroutine<void> {
    const { state } = this.#leader;
    const byTask = Map.groupBy(copies, ({ id }) => id);
    const cold = [...byTask.keys()].filter((id) => isCold(state, id));
    const rows = (yield* this.#rowsOf(cold))
      .map((each) => this.#moved(each, byTask.get(each.row.id) ?? []))
      .filter(({ logs }) => logs.length > 0);
    if (rows.length === 0) return;
    const left = new Set(rows);
    yield* attempt(
      this.#store.write(
        [...Map.groupBy(rows, ({ row }) => row.type).values()],
        (context, blocks) => {
          for (const block of writer.isRevoked ? [] : blocks) {
            decideMerge(context, block);
            for (const item of block.items) left.delete(item);
          }
        },
        { isMerge: true },
      ),
    );
    // A recall takes no space in the stream. Without it, a nearly full one could fill up with copies that free nothing.
    yield* this.#recall(Array.from(left, ({ row }) => row));
  }

  #moved(live: LiveColdRow, copies: readonly PartMove[]): LiveColdRow & Required<MergedRow> {
    const logs: LogMove[] = [];
    const moved = (part: Reference): Reference => {
      const copy = copies.find(({ from }) => isAt(part, from));
      if (copy === undefined || !isKeptForRows(this.#leader.state, part)) return part;
      logs.push([part.sequence, copy.to.sequence, part.length]);
      return { ...part, ...copy.to };
    };
    const segments = (live.row.segments ?? []).map((each) => ({ ...each, parts: each.parts.map(moved) }));
    return { ...live, row: { ...live.row, segments }, logs };
  }

  /** Tasks in memory are looked up too, because one may become a row during the read. */
  *#partsOf(ids: readonly TaskId[], sequence: number): Coroutine<OwnedPart[]> {
    const { state } = this.#leader;
    const rows = yield* this.#rowsOf(ids.filter((id) => isCold(state, id) || state.tasks.has(id)));
    return rows.flatMap(({ row }) => ownedPartsIn(sequence, row.id, row.segments));
  }

  *#rowsOf(ids: readonly TaskId[]): Coroutine<LiveColdRow[]> {
    const { rows } = available(yield* this.#store.reader.find(ids.map(addressOfId)));
    return [...rows.values()].filter((each): each is LiveColdRow => each.row.kind === 'cold');
  }

  /** For a pack whose list is damaged. The loop also visits the blocks that are written during it, so it misses no task. */
  *#search(sequence: number): Coroutine<TaskId[]> {
    const { blocks, tasks } = this.#leader.state;
    const found: OwnedPart[] = [];
    for (const { id, logBytes } of blocks.values())
      for (const { row } of logBytes === undefined
        ? []
        : available(yield* this.#store.reader.rowsOf(id)).rows)
        if (row.kind === 'cold') found.push(...ownedPartsIn(sequence, row.id, row.segments));
    for (const { spec, segments } of tasks.values()) found.push(...ownedPartsIn(sequence, spec.id, segments));
    return found.map(({ id }) => id);
  }

  *#recall(tasks: readonly { readonly id: TaskId }[]): Coroutine<void> {
    const failure =
      tasks.length === 0 ? null : yield* this.#leader.gate.recall(tasks.map(({ id }) => ({ id })));
    if (failure !== null) throw new Abandoned(failure.message);
  }
}

export function ownedPartsIn(sequence: number, id: TaskId, segments: readonly Segment[] = []): OwnedPart[] {
  return segments.flatMap(({ parts }) =>
    parts.flatMap((part) => (part.sequence === sequence ? { id, part } : [])),
  );
}
