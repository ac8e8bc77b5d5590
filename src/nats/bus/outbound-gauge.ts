/**
 * Tracks bytes written that the broker is not known to have read. The client library and Node buffer without limit, so a busy
 * process would accumulate everything it publishes until a dead link is detected. A ping is sent every few megabytes, and its
 * pong confirms the bytes before it.
 */
const probeBytes = 4 * 1024 * 1024;
const unprovenBytesMax = 64 * 1024 * 1024;

export class OutboundGauge {
  readonly #probe: () => Promise<void>;
  #sentBytes = 0;
  #provenBytes = 0;
  #isProbing = false;

  constructor(probe: () => Promise<void>) {
    this.#probe = probe;
  }

  get hasRoom(): boolean {
    return this.#sentBytes - this.#provenBytes < unprovenBytesMax;
  }

  sent(bytes: number): void {
    this.#sentBytes += bytes;
    if (this.#isProbing || this.#sentBytes - this.#provenBytes < probeBytes) return;
    this.#isProbing = true;
    const upTo = this.#sentBytes;
    this.#probe().then(
      () => this.#proven(upTo),
      // The link is down: the buffered bytes are lost, and the next connection starts empty.
      () => this.#proven(this.#sentBytes),
    );
  }

  #proven(upTo: number): void {
    this.#isProbing = false;
    this.#provenBytes = upTo;
  }
}
