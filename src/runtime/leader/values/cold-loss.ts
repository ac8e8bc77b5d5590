/**
 * The part of one `accept-loss` that gives up blocks of cold rows, over as many requests as that takes. The directory says which tasks
 * they had. If it cannot, or they are too many for memory, their names become free, which the operator must ask for.
 */
import type { Block } from '../../../domain/archive/archive-model.ts';
import { blockOf, liveRowsOf } from '../../../domain/archive/blocks.ts';
import { coldChainsOf } from '../../../domain/base/cold-tasks.ts';
import { refused, type DecisionContext, type Refusal } from '../../../domain/base/decision.ts';
import { chainOf } from '../../../domain/base/ids.ts';
import { valueBytes } from '../../../domain/base/value-bytes.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import {
  decideLostRow,
  referredColdTasks,
  type LostTask,
  type ReferredTask,
} from '../../../domain/fleet/lost-rows.ts';
import { counted } from '../../../lib/counted.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { Directory } from '../../archive/directory.ts';
import type { ArchiveReader } from '../../archive/reader.ts';
import { present } from '../../../lib/assert.ts';

export const lostRowLimits = {
  /** Each stays in memory until it is deleted. */
  kept: 20_000,
  /** The rows that one request gives up: as failed tasks, or by forgetting them. */
  keptAtOnce: 1_000,
  forgottenAtOnce: 32_000,
};

export class ColdLoss {
  readonly tasks: number;
  readonly #state: FleetState;
  readonly #directory: Directory;
  readonly #reader: ArchiveReader;
  /** The blocks that are yet to be given up. Nothing moves or rewrites one that cannot be read. */
  readonly #blocks: Set<number>;
  readonly #keepsNames: boolean;
  /** The chains of the rows that are yet to be forgotten, in no relation to their blocks. Null before the first step. */
  #chains: Set<number> | null = null;

  constructor(state: FleetState, directory: Directory, reader: ArchiveReader, blocks: readonly Block[]) {
    this.#state = state;
    this.#directory = directory;
    this.#reader = reader;
    this.#blocks = new Set(blocks.map(({ id }) => id));
    this.tasks = sumOf(blocks, ({ liveRows }) => liveRows);
    this.#keepsNames =
      this.tasks <= lostRowLimits.kept && blocks.every((block) => directory.columnsOf(block) !== undefined);
  }

  get isDone(): boolean {
    return this.#left().length === 0;
  }

  refusalOf(mayReset: boolean): Refusal | null {
    if (this.#keepsNames || mayReset) return null;
    return refused(
      'CONFLICT',
      `nothing was given up: ${counted(this.tasks, 'cold task')} would be lost, whose names cannot be kept. Restore a backup. Or pass \`--reset-cold-tasks\`, and an actor among them starts from its initial state at its next call`,
    );
  }

  decideStep(context: DecisionContext): Refusal | null {
    if (this.isDone) return null;
    if (!this.#keepsNames) return this.#forget(context);
    const referred = referredColdTasks(this.#state);
    for (const block of this.#next(lostRowLimits.keptAtOnce))
      for (const [index, task] of this.#tasksIn(block) ?? []) {
        const { parent } = referred.get(chainOf(task.id)) ?? {};
        decideLostRow(context, { block, index }, { ...task, ...(parent && { parent }) });
      }
    return null;
  }

  #forget(context: DecisionContext): Refusal | null {
    const chains = (this.#chains ??= this.#lostChains());
    if (chains === null) return refused('LIMIT_REACHED', 'the directory is still being loaded; retry later');
    // A row must not be recalled from the cache between two steps, since its chain may be forgotten before it.
    for (const block of this.#left()) this.#reader.forget(block);
    const byType = Map.groupBy(this.#left(), ({ type }) => type);
    for (const task of this.#referredAmong(chains)) {
      const [any = []] = byType.values();
      const blocks = byType.get(task.type ?? '') ?? any;
      const block = blockOf(this.#state, present(blocks.at(-1), 'a lost block').id);
      const [ordinal, [index = 0]] = [chainOf(task.id), liveRowsOf(block)];
      chains.delete(ordinal);
      decideLostRow(context, { block, index }, { ...task, ordinal });
      if (block.liveRows === 1) blocks.pop();
      if (blocks.length === 0) byType.delete(block.type);
    }
    for (const { id, liveRows } of this.#next(lostRowLimits.forgottenAtOnce)) {
      const some = chains.values().take(liveRows).toArray();
      for (const chain of some) chains.delete(chain);
      context.mayBreak?.(valueBytes(some));
      context.emit({ type: 'archive.forgotten', block: id, chains: some });
    }
    return null;
  }

  /** These cannot be forgotten, so they fail. One whose type is unknown gets that of any lost row, so it comes last. */
  #referredAmong(chains: ReadonlySet<number>): ReferredTask[] {
    return [...referredColdTasks(this.#state).values()]
      .filter(({ id }) => chains.has(chainOf(id)))
      .sort((a, b) => Number(a.type === undefined) - Number(b.type === undefined));
  }

  /** The cold chains that no intact block has. Null while the directory lacks one of those. */
  #lostChains(): Set<number> | null {
    const chains = new Set(coldChainsOf(this.#state));
    for (const block of this.#state.blocks.values()) {
      if (block.kind !== 'cold' || this.#blocks.has(block.id)) continue;
      const columns = this.#directory.columnsOf(block);
      if (columns === undefined) return null;
      for (const index of liveRowsOf(block))
        chains.delete(columns.numberAt('ordinal', index) - columns.numberAt('chainLead', index));
    }
    return chains;
  }

  #tasksIn(block: Block): (readonly [index: number, task: LostTask])[] | undefined {
    const columns = this.#directory.columnsOf(block);
    const names = columns?.names();
    return (
      columns &&
      liveRowsOf(block).map((index) => {
        const shape = columns.shapes[columns.numberAt('shape', index)];
        const task = {
          id: columns.idAt(index, this.#state.genesis),
          ordinal: columns.numberAt('ordinal', index),
          name: names?.[index] || undefined,
          isActor: shape?.hasActorState,
          states: shape?.states,
        };
        return [index, task] as const;
      })
    );
  }

  /** The leading blocks that have about this many live rows. */
  #next(rows: number): Block[] {
    let taken = 0;
    return this.#left().filter(({ liveRows }) => (taken += liveRows) - liveRows < rows);
  }

  #left(): Block[] {
    return [...this.#blocks].flatMap((id) => this.#state.blocks.get(id) ?? []);
  }
}
