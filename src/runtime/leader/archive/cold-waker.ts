/**
 * Recalls cold rows shortly before their timers are due, so that the timers fire as those of any task in memory. The descriptors say when a
 * block is due, so a new leader goes on.
 */
import { inLanes, type Coroutine } from '../../../coroutine.ts';
import type { Block } from '../../../domain/archive/archive-model.ts';
import { dueTimeAmong } from '../../../domain/archive/blocks.ts';
import type { DecisionContext } from '../../../domain/base/decision.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import { bytesInEntry } from '../../../domain/base/sizes.ts';
import { isNearlyFull, isReserveLow } from '../../../domain/capacity/capacity.ts';
import { dueTimeOf, coldParentOf } from '../../../domain/fleet/cold-rows.ts';
import { wokenMaxOf } from '../../../domain/fleet/held-timers.ts';
import { kindOfType } from '../../../domain/types/announced-kinds.ts';
import type { ArchiveReader, LiveRow } from '../../archive/reader.ts';
import { Timeout } from '../../messaging/timeout.ts';
import { bytesOfRecall } from '../gate/recalls.ts';
import { PassTimer } from '../values/pass-timer.ts';
import type { StreamKeeper, ValuesLeader } from '../values/stream-keeper.ts';
import type { ArchiveRow, ColdRow } from '../../../domain/archive/rows.ts';

/** A block is due this long before its first row, and gives up the rows that are due within twice that. */
export const WAKING_LEAD_MS = 2_000;
const BLOCK_LEAD_MS = WAKING_LEAD_MS / 2;
const PAUSE_MS = 20;
/** The time until a block that could not be read, or a type that had to wait, is tried again. */
const RETRY_MS = 1_000;
/** Blocks that one pass takes, and that it reads at once. */
const BLOCKS_MAX = 64;
const LANES = 4;

interface WakerParts {
  readonly keeper: StreamKeeper;
  readonly reader: ArchiveReader;
  /** False while idle tasks fill the memory faster than they can leave. */
  readonly hasCapacity: () => boolean;
}

export class ColdWaker {
  readonly #leader: ValuesLeader;
  readonly #parts: WakerParts;
  readonly #timer: PassTimer;
  #wasHeld: boolean;
  /** The ids of blocks, and the types, that are left out until the retry, so that they hold up no other. */
  readonly #putOff = new Set<number | string>();
  readonly #retry: Timeout;
  /** By type: the tasks that were recalled while the fleet was nearly full. */
  readonly #recalled = new Map<string, Set<TaskId>>();

  constructor(leader: ValuesLeader, parts: WakerParts) {
    this.#leader = leader;
    this.#parts = parts;
    this.#timer = new PassTimer(leader, {
      keeper: parts.keeper,
      kind: 'cold',
      pauseMs: PAUSE_MS,
      blocksMax: BLOCKS_MAX,
      dueAt: (block) => this.#dueAt(block),
      pass: (due) => this.#pass(due),
    });
    this.#retry = new Timeout(leader.options.clock);
    this.#wasHeld = leader.state.hold !== null;
    this.#timer.schedule();
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    if (event.type === 'archive.written') this.#timer.scheduleAt(this.#dueAt(event.block));
    else if (event.type === 'fleet.held') this.#wasHeld = true;
    else if (this.#wasHeld && this.#leader.state.hold === null) {
      this.#wasHeld = false;
      this.#timer.schedule();
    }
  }

  close(): void {
    this.#retry.clear();
  }

  /** As in memory, nothing is due during the hold after a restore. */
  #dueAt({ id, type, dueAt }: Block): number {
    if (dueAt === undefined || this.#leader.state.hold !== null) return Infinity;
    return this.#putOff.has(id) || this.#putOff.has(type) ? Infinity : dueAt - BLOCK_LEAD_MS;
  }

  *#pass(due: readonly Block[]): Coroutine<void> {
    yield* inLanes(due.values(), LANES, (block) => this.#wake(block));
  }

  *#wake({ id, type, dueAt = 0 }: Block): Coroutine<void> {
    if (this.#waitsForSource(type, dueAt)) {
      this.#leaveOut(id);
      return;
    }
    if (this.#putOff.has(type) || !this.#mayRecall(type)) {
      this.#leaveOut(type);
      return;
    }
    const read = yield* this.#parts.reader.rowsOf(id);
    if (read.kind !== 'rows') {
      this.#leaveOut(id);
      return;
    }
    const { state, gate, options } = this.#leader;
    const parents = read.rows.flatMap(
      ({ row }) => (isDue(row, options.ledgerNow()) && coldParentOf(state, row)) || [],
    );
    yield* this.#parts.keeper.commit((context) => this.#recallDue(context, id, read.rows));
    // Their children are still due in the next pass.
    if ((yield* gate.recall(parents.map((parent) => ({ id: parent })))) !== null) this.#leaveOut(id);
  }

  #recallDue(context: DecisionContext, block: number, rows: readonly LiveRow[]): void {
    const { state, at } = context;
    const staying: ArchiveRow[] = [];
    for (const { index, row } of rows) {
      if (!isDue(row, at) || coldParentOf(state, row) !== undefined) {
        staying.push(row);
        continue;
      }
      context.mayBreak?.(bytesOfRecall(row));
      context.emit({ type: 'archive.recalled', block, index, row });
      if (isNearlyFull(context)) this.#recalled.getOrInsert(row.type, new Set()).add(row.id);
    }
    if (!state.blocks.has(block)) return;
    context.mayBreak?.(bytesInEntry.event);
    context.emit({ type: 'archive.postponed', block, ...dueTimeAmong(staying) });
  }

  /** An outage of a source must not fill the memory with timers that cannot fire. Only of a machine is it certain that they all wait. */
  #waitsForSource(type: string, dueAt: number): boolean {
    const { state, sources, options } = this.#leader;
    const isHeld = sources.holds.heldFrom(type) <= Math.min(dueAt, options.ledgerNow() - WAKING_LEAD_MS);
    return isHeld && kindOfType(state, type) === 'machine';
  }

  /** As in `held-timers.ts`: in a fleet that is nearly full, only so many tasks of a type may wait for their attempt. */
  #mayRecall(type: string): boolean {
    const { state, options } = this.#leader;
    const fleet = { state, settings: options.settings };
    if (!isNearlyFull(fleet)) {
      this.#recalled.clear();
      return true;
    }
    if (isReserveLow(fleet) || !this.#parts.hasCapacity()) return false;
    const [recalled = new Set<TaskId>(), max] = [this.#recalled.get(type), wokenMaxOf(fleet)];
    if (recalled.size >= max) for (const id of recalled) if (!this.#isWaiting(id)) recalled.delete(id);
    return recalled.size < max;
  }

  #isWaiting(id: TaskId): boolean {
    const { state } = this.#leader;
    const task = state.tasks.peek(id);
    if (task?.status !== 'suspended') return task?.status === 'pending';
    return dueTimeOf(state, task) <= state.at + WAKING_LEAD_MS;
  }

  #leaveOut(blockOrType: number | string): void {
    this.#putOff.add(blockOrType);
    if (this.#retry.isSet) return;
    this.#retry.set(RETRY_MS, () => {
      this.#putOff.clear();
      this.#timer.schedule();
    });
  }
}

function isDue(row: ArchiveRow, now: number): row is ColdRow {
  return row.kind === 'cold' && (row.dueAt ?? Infinity) <= now + WAKING_LEAD_MS;
}
