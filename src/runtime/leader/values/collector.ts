/** Keeps the value stream small: drops ended tasks and old logs under pressure, compacts, and purges what was released before the grace. */
import { decideDropForValues } from '../../../domain/retention/decide-drops.ts';
import { valuesToErase } from '../../../domain/retention/erasure-feature.ts';
import {
  decideMoves,
  decideRelease,
  decideSeal,
  purgeableUpTo,
} from '../../../domain/values/decide-values.ts';
import {
  isPack,
  planCompaction,
  streamShares,
  roundBytesOf,
  type Compaction,
} from '../../../domain/values/stream-room.ts';
import type { Move } from '../../../domain/values/values-model.ts';
import type { Coroutine } from '../../../coroutine.ts';
import { Timeout } from '../../messaging/timeout.ts';
import type { StreamKeeper, ValuesLeader } from './stream-keeper.ts';
import { PackWriter, tasksInPack } from './packs.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { Task } from '../../../domain/base/state.ts';
import type { Reference } from '../../../domain/base/stored-value.ts';
import type { PartMove } from '../../../domain/cold/cold-model.ts';
import { decidePartMoves } from '../../../domain/cold/departures.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { LogTrimmer } from './log-trimmer.ts';
import { DROP_BATCH_MAX } from '../../../domain/settings/retention.ts';

/** Rounds of compaction between two inspections of the stream. */
const ROUNDS_MAX = 8;
/** Erasure copies every live record. Between two purges, it fills the stream up to the first share, or at least by the second. */
const ERASING = { share: 0.55, stepShare: 0.05 };

/** The copies of one round that the stream has acknowledged. */
interface Moves {
  readonly records: Move[];
  readonly parts: PartMove[];
}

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
    const moves: Moves = { records: [], parts: [] };
    try {
      yield* this.#copy(plan.copies, moves);
    } finally {
      yield* keeper.commit((context) => {
        decideMoves(context, moves.records);
        decidePartMoves(context, moves.parts, keeper.eventBytes);
        decideRelease(context);
      });
    }
    return true;
  }

  /**
   * Copies records, and the live parts of packs into new packs. It adds each finished copy to `moves`, and throws `Abandoned` at the
   * first message that it cannot read intact. A failed read proves nothing: the broker reports a message as missing whenever it cannot
   * load it, and another replica may be sound. So the original keeps its references, which keeps it from being released, and the next
   * pass reads it again. Later messages wait too, since copying them would take room and free none.
   */
  *#copy(sources: Compaction['copies'], moves: Moves): Coroutine<void> {
    const keeper = this.#keeper;
    const writer = new PackWriter(keeper);
    const buffered: { id: TaskId; from: Reference; to: Reference }[] = [];
    try {
      for (const source of sources) {
        const { sequence } = source;
        if (isPack(source)) {
          const parts = yield* keeper.readIntact(sequence, (pack) =>
            this.#partsIn(sequence, tasksInPack(pack)),
          );
          for (const { id, part, data } of parts)
            buffered.push({ id, from: part, to: writer.addPart(id, data) });
        } else {
          for (const { data } of yield* keeper.readIntact(sequence, () => [{ part: source }])) {
            const to = yield* keeper.write(data);
            moves.records.push({ hash: source.value, index: source.index, from: sequence, to });
          }
        }
      }
    } finally {
      yield* writer.write();
      const placeOf = ({ sequence, offset }: Reference): PartMove['to'] => ({ sequence, offset });
      for (const { id, from, to } of buffered) moves.parts.push({ id, from: placeOf(from), to: placeOf(to) });
    }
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
