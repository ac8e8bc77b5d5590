/**
 * How long data written to NATS may take to leave. The kernel accepts it at once, so its progress cannot be observed, and a
 * slow link looks like a dead one. Shared by a process's connections to the same servers.
 */
import { LARGE_BYTES, TransferRate } from '../../lib/transfer-rate.ts';

/** A link with a shorter round trip is assumed to be a local network. */
const localRoundTripMs = 5;
/** A process that writes more than this without a pong is assumed to have a fast link. */
const slowBacklogBytesMax = 1024 * 1024;

export class Uplink {
  readonly #rate = new TransferRate();
  /** A connection was closed while it may still have been sending, so later ones are not assumed to be fast. */
  #wasCut = false;

  /** `backlogBytes`: all that is unconfirmed, including what was written after these bytes. */
  allowanceMs(bytes: number, link: { readonly roundTripMs: number; readonly backlogBytes: number }): number {
    const seemsFast = link.roundTripMs < localRoundTripMs || link.backlogBytes > slowBacklogBytesMax;
    return seemsFast && !this.#rate.isKnown && !this.#wasCut ? 0 : this.#rate.allowanceMs(bytes);
  }

  confirmed(bytes: number, elapsedMs: number): void {
    this.#rate.record(bytes, elapsedMs);
  }

  cut(bytes: number): void {
    this.#wasCut ||= bytes >= LARGE_BYTES;
    this.#rate.failed(bytes);
  }
}
