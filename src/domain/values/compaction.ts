/**
 * What compaction does next. Only the oldest messages of the stream can be removed, so garbage behind a live record is freed by copying
 * that record to the end. The original then stays for `valueGraceMs`, so every copy takes space for that long before it frees any.
 */
import { sumOf } from '../../lib/sum.ts';
import type { FleetState } from '../base/state.ts';
import type { Reference } from '../base/stored-value.ts';
import { liveRecords, streamFill, type LiveRecord, type StreamFacts } from './stream-capacity.ts';
import type { Pack } from './values-model.ts';

/** A block or an index record of the archive. */
export interface ArchiveRecord {
  readonly sequence: number;
  readonly table: 'blocks' | 'indexRecords';
  readonly id: number;
  readonly record: Reference;
}

type LiveMessage = LiveRecord | Pack | ArchiveRecord;

/** Seal up to `upTo`, and copy these records and the live parts of these packs. They are in the order of the stream. */
export interface Compaction {
  readonly upTo: number;
  readonly copies: readonly LiveMessage[];
}

/** What the leader knows of the stream beyond the state. */
export interface CompactionInput {
  readonly facts: StreamFacts;
  /** The highest sequence that may be sealed. */
  readonly last: number;
  /** The sizes of messages, by sequence. The state has only those of live ones, and any others are taken to be equal. */
  readonly sizes: ReadonlyMap<number, number>;
  /** The bytes that writers turn into garbage within one grace. */
  readonly churn: number;
  /** The size of the largest record. */
  readonly recordBytes: number;
  /** The goal is at least this sequence, whatever it costs. */
  readonly erase?: number;
}

/** Consecutive messages up to `end`: garbage, or one message of which `source` is live. */
interface Stretch {
  readonly end: number;
  readonly garbage: number;
  readonly source?: LiveMessage;
}

interface Layout {
  /** The messages that may be sealed and are not released, in order. */
  readonly stretches: readonly Stretch[];
  /** The bytes that have been released, and only await the grace. */
  readonly releasedBytes: number;
}

/** Records that one round copies at most, so that its event fits into any entry. */
const COPIES_MAX = 64;
/** Of the stream's size. Less garbage is never worth copying a pack, or more than it frees. */
const GARBAGE_SHARE_MIN = 0.02;
/** Of the stream's size. Copies leave writers at least this much space, unless compaction would then stand still. */
const WRITERS_SHARE_MIN = 0.1;
/** Copies may always take this share of the space that will be free after the grace. */
const PROGRESS_SHARE = 0.4;
/** Covers that a rate varies, and that the purge follows the grace only at the next inspection. */
const MARGIN = 1.25;

/** The next round, or null if there is nothing to do or no space for it. A round goes as far towards its goal as there is space. */
export function planCompaction(state: FleetState, input: CompactionInput): Compaction | null {
  const { stretches, releasedBytes } = layoutOf(state, input);
  const unreleased = input.facts.bytes - releasedBytes;
  const garbage = sumOf(stretches, (each) => each.garbage);
  const wanted = isPressed(input, unreleased, garbage)
    ? stretches.findLast((each) => each.garbage > 0)?.end
    : cheapestGoal(
        garbage > GARBAGE_SHARE_MIN * input.facts.bytesMax ? stretches : beforeLivePack(stretches),
      );
  let goal = Math.max(wanted ?? 0, Math.min(input.erase ?? 0, input.last));
  let capacity = capacityForCopies(input, unreleased);
  const copies: LiveMessage[] = [];
  for (const { end, source } of stretches) {
    if (end > goal) break;
    if (source === undefined) continue;
    capacity -= copiedBytesOf(source);
    if (capacity < 0 || copies.length === COPIES_MAX) goal = end - 1;
    else copies.push(source);
  }
  return goal > (state.valueStream?.released ?? Infinity) ? { upTo: goal, copies } : null;
}

export function isPack(live: LiveMessage): live is Pack {
  return 'liveBytes' in live;
}

export function copiedBytesOf(live: LiveMessage): number {
  if ('table' in live) return live.record.length;
  return isPack(live) ? live.liveBytes : live.length;
}

/** Moving a part costs every replica as much as waking its task, and most parts soon become garbage by themselves. */
function beforeLivePack(stretches: readonly Stretch[]): readonly Stretch[] {
  const first = stretches.findIndex(({ source }) => source !== undefined && isPack(source));
  return first < 0 ? stretches : stretches.slice(0, first);
}

/** The end of the oldest messages whose garbage exceeds their live bytes by most. No part of that work copies more than it frees. */
function cheapestGoal(stretches: readonly Stretch[]): number | undefined {
  let [gain, best] = [0, 0];
  let goal: number | undefined;
  for (const { end, garbage, source } of stretches) {
    gain += garbage - (source === undefined ? 0 : copiedBytesOf(source));
    if (garbage > 0 && gain >= best) [best, goal] = [gain, end];
  }
  return goal;
}

/**
 * Whether compaction must begin now, at any cost, to prevent a refusal. At worst all the live bytes lie before all the garbage. Copying
 * them then takes several graces, in which nothing is freed and writers go on. With `churn` bytes a grace, that needs
 * `sqrt(2 * churn * needed)` bytes of space, besides the churn that awaits its grace and the space that copies leave for writers.
 * Beginning earlier than that would only copy more often. It begins at half of the spare space at the latest, so that a burst fits too.
 */
function isPressed(
  { facts: { bytesMax }, churn }: CompactionInput,
  unreleased: number,
  garbage: number,
): boolean {
  const needed = unreleased - garbage;
  const spare = streamFill.payload * bytesMax - needed;
  const latest = spare - MARGIN * (Math.sqrt(2 * churn * needed) + 2 * churn);
  // Below this, the further copies that await their grace would take more space than the garbage does.
  const earliest = Math.sqrt(churn * needed);
  return garbage > Math.max(GARBAGE_SHARE_MIN * bytesMax, Math.min(spare / 2, Math.max(latest, earliest)));
}

function capacityForCopies({ facts, churn, recordBytes }: CompactionInput, unreleased: number): number {
  const { bytes, bytesMax } = facts;
  const forWriters = Math.max(WRITERS_SHARE_MIN * bytesMax, MARGIN * churn);
  const progress = Math.max(recordBytes, PROGRESS_SHARE * (streamFill.compaction * bytesMax - unreleased));
  const fillMax = Math.max(streamFill.payload * bytesMax - forWriters, unreleased + progress);
  return Math.min(fillMax - bytes, roundBytesOf(facts, recordBytes));
}

/** The space for one round's copies: a quarter of what is left. They are garbage if the leader dies, and a stream without space is stuck. */
export function roundBytesOf(
  { bytes, bytesMax }: Pick<StreamFacts, 'bytes' | 'bytesMax'>,
  recordBytes: number,
): number {
  const capacity = streamFill.compaction * bytesMax - bytes;
  return Math.min(capacity, Math.max(recordBytes, capacity / 4));
}

function layoutOf(state: FleetState, { facts, sizes, last }: CompactionInput): Layout {
  const released = state.valueStream?.released ?? Infinity;
  const first = Math.max(1, facts.first);
  const live = liveMessagesOf(state);
  const dead = deadAmong(sizes, live, first);
  const sizeOf = (message: LiveMessage | number): number => {
    if (typeof message === 'number') return sizes.get(message) ?? 0;
    return isPack(message) ? (sizes.get(message.sequence) ?? message.bytes) : copiedBytesOf(message);
  };
  const known = dead.length === 0 ? live : [...live, ...dead].sort((a, b) => sequenceOf(a) - sequenceOf(b));
  const unknownCount = Math.max(facts.last, sequenceOf(known.at(-1) ?? 0)) - first + 1 - known.length;
  const unknownBytes = facts.bytes - sumOf(known, sizeOf);
  const unknownSize = Math.max(1, unknownBytes / Math.max(1, unknownCount));

  const stretches: Stretch[] = [];
  let [releasedBytes, done] = [0, first - 1];
  const addGarbage = (end: number, bytesEach: number): void => {
    releasedBytes += Math.max(0, Math.min(end, released) - done) * bytesEach;
    const count = end - Math.max(done, released);
    if (count > 0) stretches.push({ end, garbage: count * bytesEach });
    done = Math.max(done, end);
  };
  const end = Math.max(last, Math.min(released, facts.last));
  for (const source of known) {
    const sequence = sequenceOf(source);
    if (sequence > end) break;
    addGarbage(sequence - 1, unknownSize);
    if (typeof source === 'number') addGarbage(sequence, sizeOf(sequence));
    else
      stretches.push({
        end: sequence,
        garbage: isPack(source) ? source.bytes - source.liveBytes : 0,
        source,
      });
    done = sequence;
  }
  addGarbage(end, unknownSize);
  return { stretches, releasedBytes };
}

function sequenceOf(message: LiveMessage | number): number {
  return typeof message === 'number' ? message : message.sequence;
}

/** In the order of the stream. An archive has tens of thousands, and sorting its nearly ordered tables is far cheaper than a map of them. */
function liveMessagesOf(state: FleetState): LiveMessage[] {
  const live: LiveMessage[] = [...state.packs.values(), ...liveRecords(state)];
  for (const table of ['blocks', 'indexRecords'] as const)
    for (const { id, record } of state[table].values())
      live.push({ sequence: record.sequence, table, id, record });
  return live.sort((a, b) => a.sequence - b.sequence);
}

/** The sequences from `first` on whose size is known, and which are not live. */
function deadAmong(sizes: CompactionInput['sizes'], live: readonly LiveMessage[], first: number): number[] {
  const dead: number[] = [];
  let next = 0;
  for (const sequence of [...sizes.keys()].sort((a, b) => a - b)) {
    while ((live[next]?.sequence ?? Infinity) < sequence) next += 1;
    if (sequence >= first && live[next]?.sequence !== sequence) dead.push(sequence);
  }
  return dead;
}
