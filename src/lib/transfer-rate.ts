/** Estimates how long a large message may take over one network path, from the transfers that have completed on it. */

/** Smaller messages are not measured, and get no extra time. */
export const LARGE_BYTES = 8_192;
/** Assumed for a path that has not been measured: 64 kbit/s. */
const ASSUMED_BYTES_PER_MS = 8;
const SAFETY_FACTOR = 3;
/** A quicker transfer is dominated by latency, so it shows only a lower bound of the bandwidth. */
const CONCLUSIVE_MS = 1_000;

export class TransferRate {
  #bytesPerMs: number | null = null;

  get isKnown(): boolean {
    return this.#bytesPerMs !== null;
  }

  /** Time to allow for this many bytes, in addition to the timeout of a small message. */
  allowanceMs(bytes: number): number {
    if (bytes < LARGE_BYTES) return 0;
    return this.#bytesPerMs === null
      ? bytes / ASSUMED_BYTES_PER_MS
      : (SAFETY_FACTOR * bytes) / this.#bytesPerMs;
  }

  record(bytes: number, elapsedMs: number): void {
    if (bytes < LARGE_BYTES) return;
    const measured = bytes / Math.max(1, elapsedMs);
    this.#bytesPerMs = elapsedMs > CONCLUSIVE_MS ? measured : Math.max(measured, this.#bytesPerMs ?? 0);
  }

  /** A transfer did not complete in time. The path may have become slower, so an optimistic estimate is dropped. */
  failed(bytes: number): void {
    if (bytes >= LARGE_BYTES && this.allowanceMs(bytes) < bytes / ASSUMED_BYTES_PER_MS)
      this.#bytesPerMs = null;
  }
}
