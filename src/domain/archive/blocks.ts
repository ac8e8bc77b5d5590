/** Makes the descriptors of blocks, and keeps their table and its totals. Nothing here reads the stream. */
import { assert, present } from '../../lib/assert.ts';
import { sumOf } from '../../lib/sum.ts';
import type { FleetState } from '../base/state.ts';
import type { Reference } from '../base/stored-value.ts';
import { refer } from '../values/apply-values.ts';
import { streamBytesOf } from '../values/segments.ts';
import type { Block } from './archive-model.ts';
import { leaveIndexRecord } from './index-records.ts';
import type { ArchiveRow } from './rows.ts';

/** Each hexadecimal digit of a bitmap stands for four rows, the first of them in its lowest bit. */
const ROWS_PER_DIGIT = 4;

/** `rows` has null in place of each row that is dead from the start. At least one must be live. */
export function describeBlock(id: number, record: Reference, rows: readonly (ArchiveRow | null)[]): Block {
  const live = rows.filter((row) => row !== null);
  const { kind, type } = present(live[0], 'a live row');
  const ends = live.map(({ endedAt }) => endedAt);
  const kept = live.flatMap(({ keptUntil }) => keptUntil ?? []);
  const onceEnds = live.flatMap((row) => (row.kind === 'run' && row.isOnce === true ? row.endedAt : []));
  const versions = live.flatMap((row) => (row.kind === 'cold' ? (row.version ?? []) : []));
  const logBytes = sumOf(live, (row) => (row.kind === 'cold' ? streamBytesOf(row) : 0));
  return {
    id,
    kind,
    type,
    record,
    indexedIn: null,
    rows: rows.length,
    live: bitmapOf(rows.length, (index) => rows[index] !== null),
    liveRows: live.length,
    endedFrom: Math.min(...ends),
    endedTo: Math.max(...ends),
    keptFrom: kept.length === 0 ? null : Math.min(...kept),
    keptTo: kept.length === 0 ? null : Math.max(...kept),
    onceEndedTo: onceEnds.length === 0 ? null : Math.max(...onceEnds),
    ...(live.every((row) => row.kind === 'run' && row.isReduced === true) && { isReduced: true }),
    ...dueTimeAmong(live),
    ...(versions.length > 0 && { version: Math.max(...versions) }),
    ...(logBytes > 0 && { logBytes }),
  };
}

export function dueTimeAmong(rows: readonly ArchiveRow[]): Pick<Block, 'dueAt'> {
  const times = rows.flatMap((row) => (row.kind === 'cold' ? (row.dueAt ?? []) : []));
  return times.length === 0 ? {} : { dueAt: Math.min(...times) };
}

export function isLiveRow({ live }: Pick<Block, 'live'>, index: number): boolean {
  // A scan asks this of millions of rows. The codes of `0` to `9` end in their value, and those of `a` to `f` in nine less.
  const code = live.charCodeAt(Math.floor(index / ROWS_PER_DIGIT));
  const digit = (code & 15) + 9 * (code >> 6);
  return (digit & (1 << (index % ROWS_PER_DIGIT))) !== 0;
}

/** The numbers of the live rows, in ascending order. */
export function liveRowsOf(block: Block): number[] {
  return Array.from({ length: block.rows }, (_, index) => index).filter((index) => isLiveRow(block, index));
}

export function bitmapOf(rows: number, isLive: (index: number) => boolean): string {
  const digits: string[] = [];
  for (let first = 0; first < rows; first += ROWS_PER_DIGIT) {
    let digit = 0;
    for (let bit = 0; bit < ROWS_PER_DIGIT && first + bit < rows; bit += 1)
      if (isLive(first + bit)) digit |= 1 << bit;
    digits.push(digit.toString(16));
  }
  return digits.join('');
}

export function blockOf({ blocks }: Pick<FleetState, 'blocks'>, id: number): Block {
  return present(blocks.get(id), 'block ', String(id));
}

/** Adds a descriptor, or replaces the one with its id, which keeps its place. */
export function setBlock(state: FleetState, block: Block): void {
  const before = state.blocks.get(block.id);
  if (before?.record.sequence !== block.record.sequence) refer(state, block.record.sequence);
  if (before !== undefined) count(state, before, -1);
  state.blocks.set(block.id, block);
  count(state, block, 1);
}

function removeBlock(state: FleetState, block: Block): void {
  state.blocks.delete(block.id);
  leaveIndexRecord(state, block);
  count(state, block, -1);
}

/** Marks live rows as dead. */
export function clearRows(state: FleetState, block: Block, rows: readonly number[]): void {
  const digits = block.live.split('');
  for (const index of rows) {
    const [at, bit] = [Math.floor(index / ROWS_PER_DIGIT), 1 << (index % ROWS_PER_DIGIT)];
    const digit = Number.parseInt(digits[at] ?? '0', 16);
    assert((digit & bit) !== 0, 'a dead row leaves the archive');
    digits[at] = (digit ^ bit).toString(16);
  }
  if (rows.length === block.liveRows) removeBlock(state, block);
  else setBlock(state, { ...block, live: digits.join(''), liveRows: block.liveRows - rows.length });
}

/** Like `clearRows`, for rows whose records are gone for good. Default: all that are live. */
export function dropRows(state: FleetState, block: Block, rows?: readonly number[]): void {
  assert(block.kind !== 'cold', 'a cold task is dropped');
  if (rows === undefined) removeBlock(state, block);
  else clearRows(state, block, rows);
  if (block.kind === 'run') state.counts.tasksDropped += rows?.length ?? block.liveRows;
}

export function rewriteBlock(state: FleetState, block: Block): void {
  const { kind, type, liveRows } = blockOf(state, block.id);
  assert(
    block.kind === kind && block.type === type && block.liveRows <= liveRows,
    'a rewritten block gains rows',
  );
  assert(kind !== 'cold' || block.liveRows === liveRows, 'a rewritten block loses a cold task');
  leaveIndexRecord(state, blockOf(state, block.id));
  setBlock(state, { ...block, indexedIn: null });
  if (kind === 'run') state.counts.tasksDropped += liveRows - block.liveRows;
}

function count(state: FleetState, { kind, type, liveRows, record }: Block, sign: 1 | -1): void {
  state.liveValueBytes += sign * record.length;
  if (kind === 'cold') {
    state.coldBytes += sign * record.length;
    countColdTasks(state, type, sign * liveRows);
    return;
  }
  state[kind === 'run' ? 'archivedRuns' : 'archivedKeys'] += sign * liveRows;
  if (kind === 'run') state.archivedRunBytes += sign * record.length;
  state.archiveBytes += sign * record.length;
}

function countColdTasks(state: FleetState, type: string, added: number): void {
  const tasks = (state.coldTypes.get(type)?.tasks ?? 0) + added;
  state.coldTasks += added;
  if (tasks > 0) state.coldTypes.set(type, { type, tasks });
  else state.coldTypes.delete(type);
}
