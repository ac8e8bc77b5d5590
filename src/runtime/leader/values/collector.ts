/** Keeps the value stream small: drops ended tasks and old logs under pressure, compacts, and purges what was released before the grace. */
import { decideDropForValues } from '../../../domain/retention/decide-drops.ts';
import { valuesToErase } from '../../../domain/retention/erasure-feature.ts';
import {
  decideMoves,
  decideRelease,
  decideSeal,
  purgeableUpTo,
} from '../../../domain/values/decide-values.ts';
import { planCompaction, streamShares, roundBytesOf } from '../../../domain/values/stream-room.ts';
import type { Move, Pack } from '../../../domain/values/values-model.ts';
import type { Coroutine } from '../../../coroutine.ts';
import { Timeout } from '../../messaging/timeout.ts';
import type { StreamKeeper, ValuesLeader } from './stream-keeper.ts';
import { PackWriter, tasksInPack } from './packs.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { Task } from '../../../domain/base/state.ts';
import type { PartMove } from '../../../domain/cold/cold-model.ts';
import { decidePartMoves } from '../../../domain/cold/departures.ts';
import type { Reference } from '../../../domain/values/references.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { LogTrimmer } from './log-trimmer.ts';
import { DROP_BATCH_MAX } from '../../../domain/settings/retention.ts';

/** Rounds of compaction between two inspections of the stream. */
const ROUNDS_MAX = 8;
/** Erasure copies every live record. Between two purges, it fills the stream up to the first share, or at least by the second. */
const ERASING = { share: 0.55, stepShare: 0.05 };

export class Collector {
  readonly #leader: ValuesLeader;
  readonly #keeper: StreamKeeper;
  readonly #trimmer: LogTrimmer;
  /** The lowest message that is written and may yet be referred to. */
  readonly #lowestUnrecorded: () => number;
  /** Null until the fleet has a value stream. */
  #timer: Timeout | null = null;
  #erasingBytesMax = 0;

  constructor(
    leader: ValuesLeader,
    keeper: StreamKeeper,
    trimmer: LogTrimmer,
    lowestUnrecorded: () => number,
  ) {
    this.#leader = leader;
    this.#keeper = keeper;
    this.#trimmer = trimmer;
    this.#lowestUnrecorded = lowestUnrecorded;
  }

  /** Call once the fleet has a value stream. */
  start(): void {
    if (this.#timer !== null) return;
    this.#timer = new Timeout(this.#leader.options.clock);
    this.#schedule(0);
  }

  close(): void {
    this.#timer?.clear();
  }

  #schedule(ms: number): void {
    const leader = this.#leader;
    if (leader.phase === 'over') return;
    this.#timer?.set(ms, () => {
      // The keeper has noted a failure, and the next pass tries again.
      this.#keeper.run(this.#pass(), () => this.#schedule(leader.options.settings.snapshotLookMs));
    });
  }

  *#pass(): Coroutine<void> {
    const keeper = this.#keeper;
    if (this.#leader.state.valueStream === null) return;
    yield* keeper.inspect();
    if (keeper.facts === null) return;
    const { bytesMax } = keeper.facts;
    yield* keeper.commit((context) => {
      const before = context.state.tasks.size;
      decideDropForValues(context, streamShares.ended * bytesMax);
      // After a full batch, more ended tasks may be left to go first.
      if (before - context.state.tasks.size < DROP_BATCH_MAX)
        this.#trimmer.trimSegments(context, streamShares.logs * bytesMax);
    });
    yield* this.#purge();
    for (let round = 0; round < ROUNDS_MAX; round += 1) if (!(yield* this.#compact())) return;
  }

  /** A deposed leader has applied releases that were never stored, but it never gets past the `commit` of such a release. */
  *#purge(): Coroutine<void> {
    const upTo = purgeableUpTo(this.#leader.context());
    if (upTo === null) return;
    yield* this.#keeper.purge(upTo);
    yield* this.#keeper.commit((context) => {
      if (context.state.valueStream !== null) context.emit({ type: 'values.purged', upTo });
    });
    yield* this.#keeper.inspect();
  }

  /** Returns false if there was nothing to do. */
  *#compact(): Coroutine<boolean> {
    const [keeper, { state }] = [this.#keeper, this.#leader];
    const { facts } = keeper;
    if (facts === null) return false;
    // Copies take room, so wait for what has been released already.
    const isIdle = state.valueStream?.releases.length === 0;
    if (isIdle) this.#erasingBytesMax = facts.bytes + ERASING.stepShare * facts.bytesMax;
    const hasRoom = facts.bytes < Math.max(this.#erasingBytesMax, ERASING.share * facts.bytesMax);
    const plan = planCompaction(state, {
      erase: hasRoom ? valuesToErase(state) : 0,
      last: Math.min(facts.last, this.#lowestUnrecorded() - 1),
      bytesMax: roundBytesOf(facts, keeper.recordBytes),
      isUrgent: keeper.isFull && isIdle,
    });
    if (plan === null) return false;
    yield* keeper.commit((context) => decideSeal(context, plan.upTo));
    const copies: Move[] = [];
    let parts: readonly PartMove[] = [];
    try {
      for (const record of plan.records) {
        // A damaged record is copied as it is. Its readers find that out, and it must not block the others.
        const to = yield* keeper.write(yield* keeper.read(record));
        copies.push({ hash: record.value, index: record.index, from: record.sequence, to });
      }
      parts = yield* this.#copyPacks(plan.packs);
    } finally {
      yield* keeper.commit((context) => {
        decideMoves(context, copies);
        decidePartMoves(context, parts, keeper.eventBytes);
        decideRelease(context);
      });
    }
    return true;
  }

  /** Copies only the live parts, into new packs. */
  *#copyPacks(packs: readonly Pack[]): Coroutine<PartMove[]> {
    const writer = new PackWriter(this.#keeper);
    const copies: { id: TaskId; from: Reference; to: Reference }[] = [];
    for (const { sequence } of packs) {
      // The readers of a missing or damaged part find that out.
      const message = (yield* this.#keeper.message(sequence)) ?? new Uint8Array();
      for (const { id, part } of this.#partsIn(sequence, tasksInPack(message))) {
        const data = new Uint8Array(part.length);
        data.set(message.subarray(part.offset, part.offset + part.length));
        copies.push({ id, from: part, to: writer.addPart(id, data) });
      }
    }
    yield* writer.write();
    const placeOf = ({ sequence, offset }: Reference): PartMove['to'] => ({ sequence, offset });
    return copies.map(({ id, from, to }) => ({ id, from: placeOf(from), to: placeOf(to) }));
  }

  /** The live parts of a pack. If its list does not account for them all, every task is searched. */
  #partsIn(sequence: number, listed: readonly TaskId[]): { id: TaskId; part: Reference }[] {
    const { tasks, packs } = this.#leader.state;
    const partsOf = ({ spec: { id }, segments = [] }: Task): { id: TaskId; part: Reference }[] =>
      segments
        .flatMap(({ parts }) => parts)
        .flatMap((part) => (part.sequence === sequence ? { id, part } : []));
    const found = listed.flatMap((id) => tasks.get(id) ?? []).flatMap(partsOf);
    if (sumOf(found, ({ part }) => part.length) === (packs.get(sequence)?.liveBytes ?? 0)) return found;
    return Array.from(tasks.values(), partsOf).flat();
  }
}
