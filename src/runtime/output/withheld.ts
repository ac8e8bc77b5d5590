/** The output that handlers write outside steps during a replay, until it is known whether readers already have it. */
import { bytesInMemory } from '../../domain/base/sizes.ts';
import { getOrMake } from '../../lib/get-or-make.ts';
import type { EncodedPiece } from './encode-piece.ts';

const ATTEMPT_BYTES_MAX = 1_048_576;
const AGENT_BYTES_MAX = 8 * ATTEMPT_BYTES_MAX;

interface Held {
  /** The first pieces. */
  readonly pieces: EncodedPiece[];
  /** Number of later pieces that did not fit. */
  dropped: number;
  bytes: number;
}

export class Withheld {
  readonly #byAttempt = new Map<string, Held>();
  #bytes = 0;

  get isEmpty(): boolean {
    return this.#byAttempt.size === 0;
  }

  add(key: string, piece: EncodedPiece): void {
    const held = getOrMake(this.#byAttempt, key, (): Held => ({ pieces: [], dropped: 0, bytes: 0 }));
    const bytes = bytesInMemory.withheldPiece + piece.bytes + (piece.line?.length ?? 0);
    if (held.dropped > 0 || held.bytes + bytes > ATTEMPT_BYTES_MAX || this.#bytes + bytes > AGENT_BYTES_MAX) {
      held.dropped += 1;
      return;
    }
    held.pieces.push(piece);
    held.bytes += bytes;
    this.#bytes += bytes;
  }

  take(key: string): Held | undefined {
    const held = this.#byAttempt.get(key);
    this.#byAttempt.delete(key);
    this.#bytes -= held?.bytes ?? 0;
    return held;
  }
}
