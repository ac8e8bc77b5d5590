/**
 * Reduces the runs and archived rows that a limit wants to drop, and that keep their names: see `domain/retention/kept-names.ts`. The
 * requests are soft state, since the limits repeat them. Each block costs a descriptor in memory, so small ones are merged.
 */
import { Abandoned, answerTo, type Coroutine } from '../../../coroutine.ts';
import type { Block } from '../../../domain/archive/archive-model.ts';
import { describeBlock, isLiveRow } from '../../../domain/archive/blocks.ts';
import { mayArchive } from '../../../domain/archive/mode.ts';
import type { RunRow } from '../../../domain/archive/rows.ts';
import type { DecisionContext, KeptNames } from '../../../domain/base/decision.ts';
import type { Problem } from '../../../domain/base/errors.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { Task } from '../../../domain/base/state.ts';
import { isStub } from '../../../domain/base/stored-value.ts';
import { KEPT_RESULT_BYTES_MAX, reducedRow, reducedRowOfRun } from '../../../domain/fleet/reduced-runs.ts';
import { runsAmong } from '../../../domain/retention/archived-drops.ts';
import { keptChainsOf } from '../../../domain/retention/attached-tasks.ts';
import { dropGates, dropTasks, gatesOfTasks } from '../../../domain/retention/decide-drops.ts';
import { keepsName, rowKeepsName } from '../../../domain/retention/kept-names.ts';
import { isStillWanted } from '../../../domain/retention/task-retention.ts';
import { capacityForUse } from '../../../domain/values/stream-capacity.ts';
import { sumOf } from '../../../lib/sum.ts';
import { ColdReader, type ColdOutcome } from '../../values/cold-reader.ts';
import { bytesOfWriting, type WrittenBlock } from '../values/archive-store.ts';
import type { BackgroundLoop } from '../values/background-loop.ts';
import type { ArchivingLeader } from './run-source.ts';
import { blocksOfKind } from '../../../domain/archive/blocks-by-kind.ts';

/** Live rows of a block that leave it. */
interface Leaving {
  readonly block: Block;
  /** Default: all. */
  readonly rows?: readonly number[] | undefined;
}

/** What one pass takes. */
const RUNS_MAX = 128;
const BLOCKS_MAX = 16;
/** So many blocks of one type are merged, if each has fewer than `SMALL_ROWS` rows, and all fit into one. */
const MERGED_BLOCKS = 8;
const SMALL_ROWS = 48;
/** After so many failed passes, a stream that does not exist or has no space no longer holds up the limits. */
const FAILURES_MAX = 6;

export class NameKeeper implements KeptNames {
  readonly #leader: ArchivingLeader;
  readonly #cold: ColdReader;
  readonly #loop: BackgroundLoop;
  readonly #runs = new Set<TaskId>();
  readonly #blocks = new Map<number, Leaving>();
  /** Null after the archive has changed. */
  #reducedRuns: number | null = null;
  #hasGivenUp = false;
  /** The stream cannot be created. */
  #isRefused = false;

  /** `onChanged` is called when the limits should look again. */
  constructor(leader: ArchivingLeader, onChanged: () => void) {
    this.#leader = leader;
    this.#cold = new ColdReader(() => leader.state, leader.values.keeper.segments);
    this.#loop = leader.values.keeper.loop({
      name: 'keeping names',
      pass: () => this.#pass(),
      onPassed: () => {
        if (this.#runs.size + this.#blocks.size > 0) this.#loop.runSoon();
        onChanged();
      },
      onFailed: (backoffMs) => {
        this.#failed(backoffMs);
        if (this.#hasGivenUp) onChanged();
      },
    });
  }

  get isUsable(): boolean {
    return !this.#hasGivenUp && mayArchive(this.#leader.options.settings);
  }

  get reducedRuns(): number {
    return (this.#reducedRuns ??= sumOf(this.#reducedBlocks(), ({ liveRows }) => liveRows));
  }

  isReducing(id: TaskId): boolean {
    return this.#runs.has(id);
  }

  reduceRun(id: TaskId): void {
    this.#runs.add(id);
    if (this.#loop.isFree) this.#loop.runSoon();
  }

  reduceRows(block: Block, rows?: readonly number[]): void {
    this.#blocks.set(block.id, { block, rows });
    if (this.#loop.isFree) this.#loop.runSoon();
  }

  /** Call after the event has been applied. */
  observe({ type }: LedgerEvent): void {
    if (type.startsWith('archive.')) this.#reducedRuns = null;
  }

  #failed(backoffMs: number): void {
    const { load, recordBytes } = this.#leader.values.keeper;
    const isFull = load !== null && capacityForUse('result', load).fill < recordBytes;
    this.#hasGivenUp =
      this.#isRefused ||
      (this.#loop.failures >= FAILURES_MAX && (isFull || this.#leader.state.valueStream === null));
    if (this.#hasGivenUp) this.#giveUp(backoffMs);
    else this.#loop.pause(backoffMs);
  }

  #giveUp(ms: number): void {
    this.#runs.clear();
    this.#blocks.clear();
    this.#loop.pause(ms, () => (this.#hasGivenUp = false));
  }

  *#pass(): Coroutine<void> {
    const { keeper } = this.#leader.values;
    if (this.#leader.phase !== 'leading') throw new Abandoned();
    const refusal = yield* answerTo<Problem | null>((done) => keeper.open(done));
    this.#isRefused = refusal?.code === 'TOO_LARGE';
    if (refusal !== null) throw new Abandoned(refusal.message);
    const ids = [...this.#runs].slice(0, RUNS_MAX);
    if (ids.length > 0) yield* this.#reduceRuns(ids);
    for (const id of ids) this.#runs.delete(id);
    for (const leaving of [...this.#blocks.values()].slice(0, BLOCKS_MAX)) {
      yield* this.#move([leaving]);
      this.#blocks.delete(leaving.block.id);
    }
    const small = this.#smallBlocks();
    if (small !== undefined) yield* this.#move(small.map((block) => ({ block })));
  }

  *#reduceRuns(ids: readonly TaskId[]): Coroutine<void> {
    const { state, values } = this.#leader;
    const tasks = ids.flatMap((id) => state.tasks.peek(id) ?? []);
    const results = yield* this.#resultsOf(tasks);
    const context = this.#leader.context();
    const byType = new Map<string, { readonly row: RunRow }[]>();
    for (const [i, task] of tasks.entries()) {
      if (!keepsName(context, task)) continue;
      const row = reducedRowOfRun(context, task, results[i]);
      byType.getOrInsert(row.type, []).push({ row });
    }
    if (byType.size === 0) return;
    yield* values.archive.write(
      [...byType.values()],
      (_, blocks) => blocks.forEach((block) => this.#recordRuns(block)),
      { isReduced: true },
    );
  }

  /** A result whose segment is damaged stays a stub, and so is given up. */
  *#resultsOf(tasks: readonly Task[]): Coroutine<Task['result'][]> {
    const isWanted = ({ result }: Task): boolean => isStub(result) && result.bytes <= KEPT_RESULT_BYTES_MAX;
    const results: Task['result'][] = [];
    for (const task of tasks) {
      const outcome = isWanted(task)
        ? yield* answerTo<ColdOutcome<Task['result']>>((done) =>
            this.#cold.complete(() => this.#cold.whole(task).result, done),
          )
        : { value: task.result };
      if (!('value' in outcome) && this.#leader.values.keeper.damageFinding(0) === null)
        throw new Abandoned();
      results.push('value' in outcome ? outcome.value : task.result);
    }
    return results;
  }

  /** A run that has changed during the write stays, until a limit asks again. */
  #recordRuns({ items, record, summary }: WrittenBlock<{ readonly row: RunRow }>): void {
    const { state, committer, gate } = this.#leader;
    const context = this.#leader.context();
    const rows = items.map(({ row }) => {
      const task = state.tasks.peek(row.id);
      const isCurrent = task?.endedAt === row.endedAt && keepsName(context, task);
      return isCurrent && !isStillWanted(context, row.id) && !gate.isWanted(row) ? row : null;
    });
    const ids = rows.flatMap((row) => row?.id ?? []);
    if (ids.length === 0) return;
    // The row stands for its whole chain.
    const chains = keptChainsOf(
      state,
      ids.flatMap((id) => state.tasks.peek(id) ?? []),
    );
    dropTasks(
      context,
      chains.flatMap((chain) => chain.slice(0, -1).map(({ spec }) => spec.id)),
    );
    const gates = gatesOfTasks(state, ids);
    committer.admit(bytesOfWriting(items[0]?.row.type, summary, [...ids, ...gates]));
    const block = describeBlock(state.blocksCreated, record, rows);
    context.emit({ type: 'archive.written', block, summary, ids, keys: [] });
    dropGates(context, gates);
  }

  /** Drops these rows, and writes those that keep their names to new blocks. Both happen in one entry, or not at all. */
  *#move(sources: readonly Leaving[]): Coroutine<void> {
    const { keeper, archive } = this.#leader.values;
    const items: { readonly block: number; readonly index: number; readonly row: RunRow }[] = [];
    for (const { block, rows } of sources) {
      const read = yield* archive.reader.rowsOf(block.id);
      if (read.kind !== 'rows' && !keeper.damage.has(block.record)) throw new Abandoned(read.reason);
      const context = this.#leader.context();
      for (const each of read.kind === 'rows' ? runsAmong(read.rows) : [])
        if (rows?.includes(each.index) !== false && rowKeepsName(context, each.row))
          items.push({ ...each, row: reducedRow(context, each.row) });
    }
    const decide = (
      context: DecisionContext,
      written: readonly WrittenBlock<(typeof items)[number]>[],
    ): void => {
      const { state } = context;
      const current = (id: number): Block | undefined => state.blocks.get(id);
      // A rewritten block has other row numbers.
      if (sources.some(({ block }) => current(block.id)?.record.hash !== block.record.hash)) return;
      if (sumOf(written, (each) => each.items.length) < items.length) return;
      const isLive = (id: number, index: number): boolean => isLiveRow(current(id) as Block, index);
      const moved = written.map((each) =>
        each.items.map(({ block, index, row }) => (isLive(block, index) ? row : null)),
      );
      const blocks = sources.map(({ block: { id }, rows }) =>
        rows === undefined ? { id } : { id, rows: rows.filter((index) => isLive(id, index)) },
      );
      context.mayBreak?.(
        JSON.stringify(blocks).length +
          sumOf(written, ({ summary }) => bytesOfWriting(items[0]?.row.type, summary, [])),
      );
      context.emit({ type: 'archive.dropped', blocks });
      for (const [i, { record, summary }] of written.entries()) {
        const rows = moved[i] ?? [];
        if (rows.every((row) => row === null)) continue;
        const block = describeBlock(state.blocksCreated, record, rows);
        context.emit({ type: 'archive.written', block, summary, ids: [], keys: [], moved: block.liveRows });
      }
    };
    if (items.length === 0) yield* keeper.commit((context) => decide(context, []));
    else yield* archive.write([items], decide, { isReduced: true });
  }

  #reducedBlocks(): Block[] {
    return [...blocksOfKind(this.#leader.state, 'run')].filter(({ isReduced }) => isReduced === true);
  }

  #smallBlocks(): Block[] | undefined {
    const { archive, keeper } = this.#leader.values;
    const byType = new Map<string, Block[]>();
    for (const block of this.#reducedBlocks()) {
      const isSmall =
        block.liveRows < SMALL_ROWS && MERGED_BLOCKS * block.record.length <= archive.blockBytesMax;
      if (!isSmall || keeper.damage.has(block.record)) continue;
      const blocks = byType.getOrInsert(block.type, []);
      if (blocks.push(block) === MERGED_BLOCKS) return blocks;
    }
    return undefined;
  }
}
