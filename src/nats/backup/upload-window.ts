/**
 * Lets the server pace a restore: no more is in flight than it has acknowledged in the last second. Bytes measure the link, and messages
 * the disk, so the rule applies to each. The window of a fast server doubles with every round trip, and a slow one has about a second of
 * work queued. That matters because the queue also delays all else on its connection, which in a cluster may be a route.
 */
import { FRAME_MESSAGES_MAX, type UploadChunk } from './upload-chunks.ts';

const HORIZON_MS = 1_000;

interface Load {
  bytes: number;
  messages: number;
}

export class UploadWindow {
  readonly #bytesMax: number;
  readonly #inFlight: Load = { bytes: 0, messages: 0 };
  /** The acknowledgements within the horizon, oldest first. */
  readonly #recent: (Load & { readonly at: number })[] = [];
  readonly #recentSum: Load = { bytes: 0, messages: 0 };

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Whether another chunk may be sent. Always true while nothing is in flight. */
  isOpen(now: number): boolean {
    while (this.#recent[0] !== undefined && this.#recent[0].at < now - HORIZON_MS) {
      add(this.#recentSum, this.#recent[0], -1);
      this.#recent.shift();
    }
    return (
      this.#inFlight.bytes <= Math.min(this.#recentSum.bytes, this.#bytesMax) &&
      this.#inFlight.messages <= Math.max(this.#recentSum.messages, FRAME_MESSAGES_MAX)
    );
  }

  /** Returns the function that records the chunk's acknowledgement. */
  sent({ data, messages }: UploadChunk): (now: number) => void {
    const load = { bytes: data.length, messages };
    add(this.#inFlight, load, 1);
    return (now) => {
      add(this.#inFlight, load, -1);
      add(this.#recentSum, load, 1);
      this.#recent.push({ ...load, at: now });
    };
  }
}

function add(sum: Load, load: Load, sign: 1 | -1): void {
  sum.bytes += sign * load.bytes;
  sum.messages += sign * load.messages;
}
