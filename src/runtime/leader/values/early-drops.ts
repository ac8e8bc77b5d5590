/** Makes ended tasks give way in a value stream that is too small, and warns of that beforehand. `StreamDrops` chooses them. */
import type { Coroutine } from '../../../coroutine.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import { StreamDrops } from '../../../domain/retention/stream-drops.ts';
import { DROP_BATCH_MAX } from '../../../domain/settings/retention.ts';
import type { StreamKeeper, ValuesLeader } from './stream-keeper.ts';

/** The warning comes this share of the stream before the first drop. */
const WARNING_MARGIN = 0.05;
/** The index is kept down to this share below the first drop, so that a stream near the warning does not have it built in every pass. */
const INDEX_MARGIN = 0.15;
/** Batches that one pass drops. */
const BATCHES_MAX = 10;
/** Each of the two warnings is repeated after this time. */
const WARNING_PAUSE_MS = 3_600_000;

export class EarlyDrops {
  readonly #leader: ValuesLeader;
  readonly #keeper: StreamKeeper;
  /** Returns `StreamPressure.wanted` for the refusals since its last call. */
  readonly #takeWanted: () => number[];
  #index: StreamDrops | null = null;
  readonly #warnedAt = { willDrop: -Infinity, hasDropped: -Infinity };

  constructor(leader: ValuesLeader, keeper: StreamKeeper, takeWanted: () => number[]) {
    this.#leader = leader;
    this.#keeper = keeper;
    this.#takeWanted = takeWanted;
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    if (event.type === 'values.lost') this.#index = null;
    this.#index?.observe(event);
  }

  /** What ended tasks could give up. It is 0 until a pass has found the stream short of room. */
  droppableBytes(bytesMax: number): number {
    return this.#index?.droppableBytes(bytesMax) ?? 0;
  }

  /** Returns false if more ended tasks may be left to drop. `StreamPressure` describes the parameters. */
  *pass(bytesMax: number, liveBytesMax: number): Coroutine<boolean> {
    const { state, options } = this.#leader;
    const wanted = this.#takeWanted();
    if (state.liveValueBytes <= Math.min(liveBytesMax - WARNING_MARGIN * bytesMax, ...wanted)) {
      if (state.liveValueBytes <= liveBytesMax - INDEX_MARGIN * bytesMax) this.#index = null;
      // Keeps the list of changed tasks short.
      if (this.#index !== null) yield* this.#measure(this.#index);
      return true;
    }
    const index = (this.#index ??= new StreamDrops(state, options.settings.payloadBytesMax));
    for (let batch = 0; batch < BATCHES_MAX; batch += 1) {
      yield* this.#measure(index);
      if (this.#isDue('willDrop') && index.droppableBytes(bytesMax) > 0)
        this.#warn(
          'willDrop',
          bytesMax,
          'the value stream is too small for the tasks that are kept, so ended tasks will be dropped early',
        );
      let dropped = 0;
      yield* this.#keeper.commit((context) => {
        if (this.#index === index) dropped = index.decide(context, { bytesMax, liveBytesMax, wanted });
      });
      if (dropped > 0 && this.#isDue('hasDropped'))
        this.#warn(
          'hasDropped',
          bytesMax,
          'ended tasks have been dropped early, for room in the value stream',
        );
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

  #isDue(warning: 'willDrop' | 'hasDropped'): boolean {
    return this.#leader.options.clock.now() >= this.#warnedAt[warning] + WARNING_PAUSE_MS;
  }

  #warn(warning: 'willDrop' | 'hasDropped', bytesMax: number, text: string): void {
    const { clock, log, subjects } = this.#leader.options;
    this.#warnedAt[warning] = clock.now();
    const remedy = `enlarge it to twice the live bytes plus six times the churn, which is what is written within valueGraceMs and not kept, with \`nats stream edit ${subjects.valueStream} --max-bytes\`, or keep fewer ended tasks`;
    log.warn(
      { liveBytes: this.#leader.state.liveValueBytes, churnBytes: this.#keeper.usage.steadyChurn, bytesMax },
      `${text}; ${remedy}`,
    );
  }
}
