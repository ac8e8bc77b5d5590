/**
 * Heartbeats queue behind a large request, and on a slow link the silence would look like a death. So a heartbeat that announces
 * a longer interval goes ahead of the request, and an ordinary one follows it. On a fast link the second arrives at once, so
 * failure detection is not delayed.
 */
import { LARGE_BYTES } from '../../lib/transfer-rate.ts';
import type { Bus, Clock, BusRequest, RequestOutcome } from '../../ports.ts';
import { BusDecorator } from '../messaging/bus-decorator.ts';

/** A shorter gap between heartbeats raises no suspicion. */
const ANNOUNCED_MS_MIN = 1_000;
/** A leaf connection compresses what is written together into one block, which is readable only once all of it has arrived. */
const HEAD_START_MS = 100;

/** Sends a heartbeat now, announcing that the next may be this much later than usual. Returns false if none is sent. */
export type Announce = (silenceMs: number) => boolean;

export class AnnouncingBus extends BusDecorator {
  readonly #clock: Clock;
  readonly #announce: Announce;
  /** Requests held back, in order, to give the announcement its head start. */
  #held: (() => void)[] = [];
  #silenceMs = 0;

  constructor(inner: Bus, clock: Clock, announce: Announce) {
    super(inner);
    this.#clock = clock;
    this.#announce = announce;
  }

  override request(message: BusRequest, done: (outcome: RequestOutcome) => void): () => void {
    const transferMs = message.data.length < LARGE_BYTES ? 0 : this.transferMs(message);
    const isAnnounced = transferMs >= ANNOUNCED_MS_MIN && this.#announce(this.#silenceMs + transferMs);
    if (isAnnounced) this.#silenceMs += transferMs;
    else if (this.#held.length === 0) return super.request(message, done);
    let isForgotten = false;
    let forget: (() => void) | null = null;
    const send = (): void => {
      if (!isForgotten) forget = super.request(message, done);
    };
    if (this.#held.push(send) === 1) this.#clock.setTimeout(() => this.#release(), HEAD_START_MS);
    return () => {
      isForgotten = true;
      forget?.();
    };
  }

  #release(): void {
    for (const send of this.#held.splice(0)) send();
    this.#silenceMs = 0;
    this.#announce(0);
  }
}
