/** Keeps the value stream small: drops kept data under pressure, indexes the archive, compacts, and purges what was released before the grace. */
import type { ArchiveMove } from '../../../domain/archive/archive-model.ts';
import { decideArchiveMoves } from '../../../domain/archive/moves.ts';
import { decideEvictions } from '../../../domain/retention/archive-capacity.ts';
import { valuesToErase } from '../../../domain/retention/erasure-feature.ts';
import {
  decideMoves,
  decideRelease,
  decideSeal,
  purgeableUpTo,
} from '../../../domain/values/decide-values.ts';
import {
  copiedBytesOf,
  isPack,
  planCompaction,
  type ArchiveRecord,
  type Compaction,
} from '../../../domain/values/compaction.ts';
import { streamShares } from '../../../domain/values/stream-capacity.ts';
import type { Move } from '../../../domain/values/values-model.ts';
import { Abandoned, attempt, type Coroutine } from '../../../coroutine.ts';
import type { BackgroundLoop } from './background-loop.ts';
import type { StreamKeeper, ValuesLeader } from './stream-keeper.ts';
import type { RecordWriter } from './stream-writes.ts';
import { PackWriter, tasksInPack } from './packs.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { Task } from '../../../domain/base/state.ts';
import type { Reference } from '../../../domain/base/stored-value.ts';
import type { PartMove } from '../../../domain/cold/cold-model.ts';
import { decidePartMoves } from '../../../domain/cold/departures.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { ArchiveIndexer } from './archive-indexer.ts';
import { hasDeadRows, type BlockRewriter } from './block-rewriter.ts';
import type { BlockMerger } from './block-merger.ts';
import { ownedPartsIn, type ColdLogMover, type OwnedPart } from './cold-log-mover.ts';
import { isCold } from '../../../domain/base/cold-tasks.ts';
import { bytesInMemoryOf } from '../../../domain/values/cold-logs.ts';
import type { LogTrimmer } from './log-trimmer.ts';
import type { EarlyDrops } from './early-drops.ts';
import type { DropNotice } from './drop-notice.ts';
import type { Uploads } from './uploads.ts';
import { valuesToRewrite } from '../../../domain/encryption/encryption-feature.ts';

/** Rounds of compaction between two inspections of the stream. */
const ROUNDS_MAX = 32;
/** A plan visits every block. After one that finds nothing to do, the next waits this long for each: 40 s for ten million cold tasks. */
const PLAN_PAUSE_MS_PER_BLOCK = 0.5;

/** The copies of one round that the stream has acknowledged. */
interface Moves {
  readonly records: Move[];
  readonly parts: PartMove[];
  readonly archive: ArchiveMove[];
  /** Whether these are all that the round has planned. */
  isComplete: boolean;
}

export interface CollectorParts {
  readonly keeper: StreamKeeper;
  readonly uploads: Uploads;
  readonly notice: DropNotice;
  readonly drops: EarlyDrops;
  readonly trimmer: LogTrimmer;
  readonly indexer: ArchiveIndexer;
  readonly rewriter: BlockRewriter;
  readonly merger: BlockMerger;
  readonly coldLogs: ColdLogMover;
}

export class Collector {
  readonly #leader: ValuesLeader;
  readonly #keeper: StreamKeeper;
  readonly #parts: CollectorParts;
  readonly #loop: BackgroundLoop;
  /** Monotonic time. */
  #nextPlanAt = 0;

  constructor(leader: ValuesLeader, parts: CollectorParts) {
    this.#leader = leader;
    this.#keeper = parts.keeper;
    this.#parts = parts;
    // A failure needs no handling: the keeper has noted it, and the next pass tries again.
    const again = (): void => this.#loop.schedule(leader.options.settings.snapshotLookMs);
    this.#loop = parts.keeper.loop({
      name: 'compaction',
      pass: () => this.#pass(),
      onPassed: again,
      onFailed: again,
    });
  }

  /** Call once the fleet has a value stream. */
  start(): void {
    if (this.#loop.isIdle) this.#loop.runSoon();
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
    // A block or an index record that has no space must not keep compaction from making some.
    yield* attempt(this.#parts.rewriter.pass());
    yield* this.#parts.merger.pass();
    yield* attempt(this.#parts.indexer.pass());
    for (let round = 0; round < ROUNDS_MAX; round += 1) if (!(yield* this.#compact())) return;
  }

  /** Archived runs beyond their share are dropped first, then ended tasks, and then the logs of open ones. */
  *#dropKeptData(bytesMax: number): Coroutine<void> {
    const { uploads, notice, drops, trimmer } = this.#parts;
    // The notice must see the refusals before they are taken.
    notice.update();
    const wanted = uploads.takeWanted();
    if (this.#leader.state.archivedRunBytes > 0)
      yield* this.#keeper.commit((context) => decideEvictions(context, bytesMax));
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

  /** Runs one round. Returns false if there was nothing to do, or the round could not be finished. */
  *#compact(): Coroutine<boolean> {
    const [keeper, { state, options }] = [this.#keeper, this.#leader];
    const { facts } = keeper;
    if (facts === null) return false;
    const { sizes, churn } = keeper.usage;
    this.#parts.uploads.forgetExpired();
    const now = options.clock.now();
    if (now < this.#nextPlanAt) return false;
    const last = Math.min(facts.last, keeper.writes.sealableUpTo);
    const { recordBytes } = keeper;
    const plan = planCompaction(state, {
      facts,
      last,
      sizes,
      churn,
      recordBytes,
      erase: Math.max(valuesToErase(state), valuesToRewrite(state)),
    });
    if (plan === null) {
      this.#nextPlanAt = now + PLAN_PAUSE_MS_PER_BLOCK * state.blocks.size;
      return false;
    }
    const moves: Moves = { records: [], parts: [], archive: [], isComplete: false };
    const isStored = yield* keeper.writes.store({
      // The copies that were made before a failure are recorded too.
      write: (writer) => attempt(this.#sealAndCopy(plan, writer, moves)),
      refer: (context) => {
        decideMoves(context, moves.records);
        decidePartMoves(context, moves.parts, keeper.eventBytes);
        decideArchiveMoves(context, moves.archive);
        decideRelease(context);
      },
    });
    return isStored && moves.isComplete;
  }

  *#sealAndCopy({ upTo, copies }: Compaction, writer: RecordWriter, moves: Moves): Coroutine<void> {
    yield* this.#keeper.commit((context) => decideSeal(context, upTo));
    yield* this.#copy(copies, writer, moves);
    this.#keeper.usage.copied(sumOf(copies, copiedBytesOf));
    moves.isComplete = true;
  }

  /**
   * Copies records, and the live parts of packs into new packs. It adds each finished copy to `moves`, and throws `Abandoned` at the
   * first message that it cannot read intact. A failed read proves nothing: the broker reports a message as missing whenever it cannot
   * load it, and another replica may be sound. So the original keeps its references, which keeps it from being released, and the next
   * pass reads it again. Later messages wait too, since copying them would take space and free none.
   */
  *#copy(sources: Compaction['copies'], writer: RecordWriter, moves: Moves): Coroutine<void> {
    const [keeper, { state }] = [this.#keeper, this.#leader];
    const packs = new PackWriter(keeper.recordBytes);
    const buffered: { id: TaskId; from: Reference; to: Reference }[] = [];
    try {
      for (const source of sources) {
        if ('table' in source) {
          yield* this.#copyArchived(source, writer, moves);
          continue;
        }
        const { sequence } = source;
        const message = yield* keeper.neededMessage(sequence);
        if (isPack(source)) {
          const cold = yield* this.#parts.coldLogs.partsIn(sequence, message);
          // A task whose recall has come in between is in both lists.
          const parts = [...cold.filter(({ id }) => isCold(state, id)), ...this.#partsIn(sequence, message)];
          const read = parts.map((each) => ({ ...each, data: keeper.intactIn(message, each.part) }));
          for (const { id, part, data } of read)
            buffered.push({ id, from: part, to: packs.addPart(id, data) });
        } else {
          const to = yield* writer.write(keeper.intactIn(message, source));
          moves.records.push({ hash: source.value, index: source.index, from: sequence, to });
        }
      }
    } finally {
      yield* packs.write(writer);
      const placeOf = ({ sequence, offset }: Reference): PartMove['to'] => ({ sequence, offset });
      for (const { id, from, to } of buffered) moves.parts.push({ id, from: placeOf(from), to: placeOf(to) });
      yield* this.#parts.coldLogs.move(moves.parts, writer);
    }
  }

  /**
   * An index record is dropped instead, and later rebuilt, if it is unreadable or has the hashes of rows that are gone. So it never
   * stops compaction, and the hashes of deleted names leave the stream.
   */
  *#copyArchived({ table, id, record }: ArchiveRecord, writer: RecordWriter, moves: Moves): Coroutine<void> {
    const { state } = this.#leader;
    if (state[table].get(id)?.record.sequence !== record.sequence) return;
    if (table === 'blocks' && (yield* this.#parts.rewriter.rewrite(id))) return;
    const index = table === 'indexRecords' ? state.indexRecords.get(id) : undefined;
    const isStale =
      index !== undefined &&
      (index.liveBlocks < index.summaries ||
        [...state.blocks.values()].some((block) => block.indexedIn === id && hasDeadRows(block)));
    if (isStale) {
      yield* this.#parts.indexer.replace(index);
      return;
    }
    const data = yield* this.#keeper.read(record);
    if (data instanceof Uint8Array)
      moves.archive.push({ table, id, from: record.sequence, to: yield* writer.write(data) });
    else if (index === undefined) throw new Abandoned(`block ${id} cannot be read`);
    else yield* this.#parts.indexer.drop(id);
  }

  /** The parts that tasks in memory have in a pack. If its list does not account for them all, every task is searched. */
  #partsIn(sequence: number, pack: Uint8Array): OwnedPart[] {
    const { tasks, packs } = this.#leader.state;
    const partsOf = ({ spec, segments }: Task): OwnedPart[] => ownedPartsIn(sequence, spec.id, segments);
    const found = tasksInPack(pack)
      .flatMap((id) => tasks.get(id) ?? [])
      .flatMap(partsOf);
    if (sumOf(found, ({ part }) => part.length) === bytesInMemoryOf(packs.get(sequence))) return found;
    return Array.from(tasks.values(), partsOf).flat();
  }
}
