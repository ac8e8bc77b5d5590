/** Evicts ended tasks from a value stream that is too small. `StreamDrops` chooses them. */
import type { Coroutine } from '../../../coroutine.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import { StreamDrops, type StreamPressure } from '../../../domain/retention/stream-drops.ts';
import { DROP_BATCH_MAX } from '../../../domain/settings/retention.ts';
import { neededBytesOf, streamShares } from '../../../domain/values/stream-capacity.ts';
import type { DropNotice } from './drop-notice.ts';
import type { StreamKeeper, ValuesLeader } from './stream-keeper.ts';

/** The index is kept down to this share of the stream, so that one near the notice does not have it built in every pass. */
const INDEX_SHARE = 0.4;
/** Batches that one pass drops. */
const BATCHES_MAX = 10;
/** The warning in the log is repeated after this time. */
const WARNING_PAUSE_MS = 3_600_000;

export class EarlyDrops {
  readonly #leader: ValuesLeader;
  readonly #keeper: StreamKeeper;
  readonly #notice: DropNotice;
  #index: StreamDrops | null = null;
  #warnedAt = -Infinity;

  constructor(leader: ValuesLeader, keeper: StreamKeeper, notice: DropNotice) {
    this.#leader = leader;
    this.#keeper = keeper;
    this.#notice = notice;
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    if (event.type === 'values.lost') this.#index = null;
    this.#index?.observe(event);
  }

  /** What ended tasks could give up. It is 0 until a pass has found the stream short of space. */
  droppableBytes(bytesMax: number): number {
    return this.#index?.droppableBytes(bytesMax) ?? 0;
  }

  /** Returns false if more ended tasks may be left to drop. */
  *pass(pressure: StreamPressure): Coroutine<boolean> {
    const { state, options } = this.#leader;
    const { bytesMax, wanted } = pressure;
    if (neededBytesOf(state) <= Math.min(streamShares.notice * bytesMax, ...wanted)) {
      if (neededBytesOf(state) <= INDEX_SHARE * bytesMax) this.#index = null;
      // Keeps the list of changed tasks short.
      if (this.#index !== null) yield* this.#measure(this.#index);
      return true;
    }
    const index = (this.#index ??= new StreamDrops(state, options.settings.payloadBytesMax));
    for (let batch = 0; batch < BATCHES_MAX; batch += 1) {
      yield* this.#measure(index);
      let dropped = 0;
      yield* this.#keeper.commit((context) => {
        if (this.#index === index && this.#notice.allowsDrops(wanted.length > 0))
          dropped = index.decide(context, pressure);
      });
      if (dropped > 0) this.#warn(bytesMax);
      if (dropped < DROP_BATCH_MAX) return true;
    }
    return false;
  }

  /** Lets the leader answer requests between the slices. */
  *#measure(index: StreamDrops): Coroutine<void> {
    const { options } = this.#leader;
    while (this.#leader.phase === 'leading' && !index.measure())
      yield (done) => options.clock.setTimeout(() => done(null), 1);
  }

  #warn(bytesMax: number): void {
    const { clock, log, subjects } = this.#leader.options;
    if (clock.now() < this.#warnedAt + WARNING_PAUSE_MS) return;
    this.#warnedAt = clock.now();
    const remedy = `enlarge it to twice the live bytes plus six times the churn, which is what is written within valueGraceMs and not kept, with \`nats stream edit ${subjects.valueStream} --max-bytes\`, or keep fewer ended tasks`;
    log.warn(
      { liveBytes: this.#leader.state.liveValueBytes, churnBytes: this.#keeper.usage.churn, bytesMax },
      `ended tasks have been dropped early, to free space in the value stream; ${remedy}`,
    );
  }
}
