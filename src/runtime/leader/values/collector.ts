/** Keeps the value stream small: drops ended tasks and old logs under pressure, compacts, and purges what was released before the grace. */
import { valuesToErase } from '../../../domain/retention/erasure-feature.ts';
import {
  decideMoves,
  decideRelease,
  decideSeal,
  purgeableUpTo,
} from '../../../domain/values/decide-values.ts';
import { copiedBytesOf, isPack, planCompaction, type Compaction } from '../../../domain/values/compaction.ts';
import { streamShares } from '../../../domain/values/stream-room.ts';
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
import type { EarlyDrops } from './early-drops.ts';
import type { DropNotice } from './drop-notice.ts';
import type { Uploads } from './uploads.ts';

/** Rounds of compaction between two inspections of the stream. */
const ROUNDS_MAX = 8;

/** The copies of one round that the stream has acknowledged. */
interface Moves {
  readonly records: Move[];
  readonly parts: PartMove[];
}

export interface CollectorParts {
  readonly keeper: StreamKeeper;
  readonly uploads: Uploads;
  readonly notice: DropNotice;
  readonly drops: EarlyDrops;
  readonly trimmer: LogTrimmer;
  /** The lowest message that is written and may yet be referred to. */
  readonly lowestUnrecorded: () => number;
}

export class Collector {
  readonly #leader: ValuesLeader;
  readonly #keeper: StreamKeeper;
  readonly #parts: CollectorParts;
  /** Null until the fleet has a value stream. */
  #timer: Timeout | null = null;

  constructor(leader: ValuesLeader, parts: CollectorParts) {
    this.#leader = leader;
    this.#keeper = parts.keeper;
    this.#parts = parts;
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
    const { bytesMax, first } = keeper.facts;
    const { state, options } = this.#leader;
    const graceMs = options.settings.valueGraceMs;
    keeper.usage.update(options.clock.now(), { first, liveBytes: state.liveValueBytes, graceMs });
    yield* this.#dropKeptData(bytesMax);
    yield* this.#purge();
    for (let round = 0; round < ROUNDS_MAX; round += 1) if (!(yield* this.#compact())) return;
  }

  /** Ended tasks give way before open ones lose their logs. */
  *#dropKeptData(bytesMax: number): Coroutine<void> {
    const { uploads, notice, drops, trimmer } = this.#parts;
    // The notice must see the refusals before they are taken.
    notice.update();
    const wanted = uploads.takeWanted();
    const hasDroppedAll = yield* drops.pass({ bytesMax, wanted });
    yield* this.#keeper.commit((context) => {
      if (hasDroppedAll && notice.allowsDrops(wanted.length > 0))
        trimmer.trimSegments(context, streamShares.logs * bytesMax);
    });
  }

  /** A deposed leader has applied releases that were never stored, but it never gets past the `commit` of such a release. */
  *#purge(): Coroutine<void> {
    const upTo = purgeableUpTo(this.#leader.context()) ?? this.#leftBehind();
    if (upTo === null) return;
    yield* this.#keeper.purge(upTo);
    yield* this.#keeper.commit((context) => {
      if (context.state.valueStream !== null) context.emit({ type: 'values.purged', upTo });
    });
    yield* this.#keeper.inspect();
  }

  /** The end of the messages that an earlier purge should have removed, if any are left. A damaged replica may have missed it. */
  #leftBehind(): number | null {
    const { released = 0, releases = [] } = this.#leader.state.valueStream ?? {};
    const { first = 0 } = this.#keeper.facts ?? {};
    return releases.length === 0 && first > 0 && first <= released ? released : null;
  }

  /** Returns false if there was nothing to do. */
  *#compact(): Coroutine<boolean> {
    const [keeper, { state }] = [this.#keeper, this.#leader];
    const { facts } = keeper;
    if (facts === null) return false;
    const { sizes, churn } = keeper.usage;
    const last = Math.min(facts.last, this.#parts.lowestUnrecorded() - 1);
    const { recordBytes } = keeper;
    const plan = planCompaction(state, {
      facts,
      last,
      sizes,
      churn,
      recordBytes,
      erase: valuesToErase(state),
    });
    if (plan === null) return false;
    yield* keeper.commit((context) => decideSeal(context, plan.upTo));
    const moves: Moves = { records: [], parts: [] };
    try {
      yield* this.#copy(plan.copies, moves);
      keeper.usage.copied(sumOf(plan.copies, copiedBytesOf));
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
