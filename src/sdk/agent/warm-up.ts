/**
 * Keeps a standby's process ready to lead. Code that runs for the first time must be compiled, which would take most of a fail-over. So
 * an idle standby runs a simulated fail-over, in slices. The agents of a process share their code, and therefore one `WarmUp`.
 */
import { performance } from 'node:perf_hooks';
import timers from 'node:timers';
import type { FleetNode } from '../../runtime/node.ts';

interface WarmUpHost {
  /** Monotonic milliseconds. */
  readonly now: () => number;
  /** Waits without keeping the process alive. Resolves to the share of that time for which the event loop was busy. */
  readonly pause: (ms: number) => Promise<number>;
  /** Returns a check of whether a full garbage collection has run since this call. */
  readonly watchCollections: () => () => boolean;
  readonly script: () => Promise<Iterable<unknown>>;
}

const LOOK_MS = 1_000;
/** A full garbage collection may discard the bytecode of unused functions. The run is then repeated, but at least this many looks apart. */
const REPEAT_LOOKS = 60;
/** A slice ends with the first step after this time, and is followed by a pause of the same length. */
const SLICE_MS = 5;
const BUSY_SHARE_MAX = 0.5;

export class WarmUp {
  readonly #host: WarmUpHost;
  readonly #nodes = new Set<FleetNode>();
  #isWatching = false;
  /** Looks left until the next run may begin. */
  #restingLooks = 0;
  #mayBeCold: () => boolean = () => true;

  constructor(host: WarmUpHost) {
    this.#host = host;
  }

  /** Warms the process up whenever this agent is the first-ranked standby, until `ended` settles. */
  add(node: FleetNode, ended: Promise<void>): void {
    const remove = (): void => void this.#nodes.delete(node);
    this.#nodes.add(node);
    ended.then(remove, remove);
    if (this.#isWatching) return;
    this.#isWatching = true;
    // A failure, such as a deployment that has removed the script's file, costs only speed. `#isWatching` stays set, so nothing retries.
    this.#watch().catch(() => undefined);
  }

  async #watch(): Promise<void> {
    while (this.#nodes.size > 0) {
      const busyShare = await this.#host.pause(LOOK_MS);
      this.#restingLooks -= 1;
      if (this.#restingLooks > 0 || busyShare > BUSY_SHARE_MAX || !this.#mayBeCold()) continue;
      // Only the likely successor pays for a warm-up.
      if (this.#standbys().some(({ elector }) => elector?.ranksFirst === true)) await this.#run();
    }
    this.#isWatching = false;
  }

  /** Gives up as soon as no agent is a standby, so that it delays neither an election nor a leave. */
  async #run(): Promise<void> {
    const { now, pause, script } = this.#host;
    let sliceEndsAt = now() + SLICE_MS;
    for (const _ of await script()) {
      // The script's handlers are asynchronous.
      await Promise.resolve();
      if (now() < sliceEndsAt) continue;
      await pause(SLICE_MS);
      if (this.#standbys().length === 0) return;
      sliceEndsAt = now() + SLICE_MS;
    }
    this.#restingLooks = REPEAT_LOOKS;
    this.#mayBeCold = this.#host.watchCollections();
  }

  #standbys(): FleetNode[] {
    return [...this.#nodes].filter(
      ({ elector, leavesBy }) =>
        leavesBy === null && elector?.isStandby === true && elector.states.election === 'follower',
    );
  }
}

/** Captured at load, so that fake timers which a test installs later neither count nor fire the pauses. */
const { setTimeout } = timers;

export const processWarmUp: WarmUp = new WarmUp({
  now: () => performance.now(),
  pause: async (ms) => {
    const before = performance.eventLoopUtilization();
    await new Promise((resolve) => setTimeout(resolve, ms).unref());
    return performance.eventLoopUtilization(before).utilization;
  },
  watchCollections: () => {
    // V8 clears a weak reference only in a full collection.
    const garbage = new WeakRef({});
    return () => garbage.deref() === undefined;
  },
  script: async () => (await import('../../simulation/warm-up-script.ts')).warmUpScript(),
});
