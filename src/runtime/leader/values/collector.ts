/** Keeps the value stream small: drops ended tasks under pressure, compacts, and purges what was released before the grace. */
import { decideDropForValues } from '../../../domain/retention/decide-drops.ts';
import { valuesToErase } from '../../../domain/retention/erasure-feature.ts';
import {
  decideMoves,
  decideRelease,
  decideSeal,
  purgeableUpTo,
} from '../../../domain/values/decide-values.ts';
import { planCompaction, streamShares } from '../../../domain/values/stream-room.ts';
import type { Move } from '../../../domain/values/values-model.ts';
import type { Coroutine } from '../../../coroutine.ts';
import { Timeout } from '../../messaging/timeout.ts';
import type { StreamKeeper, ValuesLeader } from './stream-keeper.ts';
import type { Uploads } from './uploads.ts';

/** Rounds of compaction between two inspections of the stream. */
const ROUNDS_MAX = 8;
/** Erasure copies every live record. Between two purges, it fills the stream up to the first share, or at least by the second. */
const ERASING = { share: 0.55, stepShare: 0.05 };

export class Collector {
  readonly #leader: ValuesLeader;
  readonly #keeper: StreamKeeper;
  readonly #uploads: Uploads;
  /** Null until the fleet has a value stream. */
  #timer: Timeout | null = null;
  #erasingBytesMax = 0;

  constructor(leader: ValuesLeader, keeper: StreamKeeper, uploads: Uploads) {
    this.#leader = leader;
    this.#keeper = keeper;
    this.#uploads = uploads;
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
    const bytesMax = streamShares.ended * keeper.facts.bytesMax;
    yield* keeper.commit((context) => decideDropForValues(context, bytesMax));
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
      last: Math.min(facts.last, this.#uploads.lowestSequence - 1),
      bytesMax: streamShares.compaction * facts.bytesMax - facts.bytes,
      isUrgent: keeper.isFull && isIdle,
    });
    if (plan === null) return false;
    yield* keeper.commit((context) => decideSeal(context, plan.upTo));
    const copies: Move[] = [];
    try {
      for (const record of plan.records) {
        // A damaged record is copied as it is. Its readers find that out, and it must not block the others.
        const to = yield* keeper.write(yield* keeper.read(record));
        copies.push({ hash: record.value, index: record.index, from: record.sequence, to });
      }
    } finally {
      yield* keeper.commit((context) => {
        decideMoves(context, copies);
        decideRelease(context);
      });
    }
    return true;
  }
}
