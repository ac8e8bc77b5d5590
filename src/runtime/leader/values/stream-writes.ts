/**
 * The only way to write to the value stream: write first, refer second. Every message is written through a lease, which covers the time
 * until the ledger refers to it. Two rules hold for every writer:
 *
 * - Compaction seals no message of a lease that is held. Only sealed messages are purged.
 * - An accepted loss revokes every lease, and nothing may refer to the messages of a revoked lease. The stream may have lost them, or they
 *   may be copies of data that was given up.
 */
import { Abandoned, type Coroutine } from '../../../coroutine.ts';
import type { DecisionContext } from '../../../domain/base/decision.ts';
import type { Reference } from '../../../domain/base/stored-value.ts';
import type { StreamFacts, StreamLoad } from '../../../domain/values/stream-capacity.ts';
import { digestOf } from '../../../wire/encoding/digest.ts';

/** Both methods throw `Abandoned` if the stream cannot be used, or the lease has ended. */
export interface RecordWriter {
  /** Stores one message, and returns its sequence. */
  write(data: Uint8Array): Coroutine<number>;
  /** Stores one record as a whole message. */
  writeRecord(data: Uint8Array): Coroutine<Reference>;
  /** Whether a loss has been accepted since the lease began, even after its end. */
  readonly isRevoked: boolean;
}

export interface Lease extends RecordWriter {
  /** Its messages become garbage, unless the state refers to them. */
  end(): void;
}

export type UsableStream = StreamFacts & StreamLoad;

/** What the keeper provides. It gives `append` to nothing else. */
interface StreamAccess {
  /** Throws `Abandoned` unless the stream is ready for a write. */
  open(): Coroutine<UsableStream>;
  /** The highest sequence that the ledger has named. `append` returns only higher ones. */
  lastNamed(): number;
  append(data: Uint8Array): Coroutine<number>;
  commit(decide: (context: DecisionContext) => void): Coroutine<void>;
}

interface Leases {
  readonly held: Set<WriteLease>;
  /** The losses accepted in this term. */
  losses: number;
}

export class StreamWrites {
  readonly #access: StreamAccess;
  readonly #leases: Leases = { held: new Set(), losses: 0 };

  constructor(access: StreamAccess) {
    this.#access = access;
  }

  /** The highest sequence that compaction may seal, or Infinity. */
  get sealableUpTo(): number {
    let lowest = Infinity;
    for (const { floor } of this.#leases.held) lowest = Math.min(lowest, floor);
    return lowest - 1;
  }

  /**
   * Opens the stream, runs `write`, and passes its result to the decision `refer`. Returns true once that decision is committed. Returns
   * false, without calling `refer`, if `write` returns null or a loss was accepted meanwhile. Throws `Abandoned`.
   *
   * `write` checks that the stream has space. The state changes while it runs, so `refer` checks that the data is still current.
   */
  *store<T>(steps: {
    readonly write: (writer: RecordWriter, stream: UsableStream) => Coroutine<T | null>;
    readonly refer: (context: DecisionContext, written: T, stream: UsableStream) => void;
  }): Coroutine<boolean> {
    const stream = yield* this.#access.open();
    const lease = this.lease();
    try {
      const written = yield* steps.write(lease, stream);
      if (written === null || lease.isRevoked) return false;
      yield* this.#access.commit((context) => steps.refer(context, written, stream));
      return true;
    } finally {
      lease.end();
    }
  }

  /**
   * For a writer that cannot use `store`, because it does not make the decision itself. It checks `isRevoked` before it passes on a
   * reference, and compaction waits until it calls `end`. `reused` is the first stored message that it uses in place of writing a copy.
   */
  lease(reused = Infinity): Lease {
    const lease = new WriteLease(this.#access, this.#leases, reused);
    this.#leases.held.add(lease);
    return lease;
  }

  /** Call when a loss has been accepted. */
  revokeAll(): void {
    this.#leases.losses += 1;
    this.#leases.held.clear();
  }
}

class WriteLease implements Lease {
  /** None of its messages has a lower sequence, whether or not the stream has acknowledged it. */
  floor: number;
  readonly #access: StreamAccess;
  readonly #leases: Leases;
  readonly #lossesBefore: number;
  #lowestStored: number;
  #inFlight = 0;
  #hasEnded = false;

  constructor(access: StreamAccess, leases: Leases, reused: number) {
    this.#access = access;
    this.#leases = leases;
    this.#lossesBefore = leases.losses;
    this.floor = this.#lowestStored = reused;
  }

  get isRevoked(): boolean {
    return this.#leases.losses > this.#lossesBefore;
  }

  *write(data: Uint8Array): Coroutine<number> {
    if (this.#hasEnded) throw new Abandoned('the lease of the write has ended');
    // Compaction can see a message in the stream before its acknowledgement brings the sequence.
    if (this.floor === Infinity) this.floor = this.#access.lastNamed() + 1;
    this.#inFlight += 1;
    try {
      const sequence = yield* this.#access.append(data);
      this.#lowestStored = Math.min(this.#lowestStored, sequence);
      return sequence;
    } finally {
      this.#inFlight -= 1;
      // Acknowledgements may arrive in any order, so the lowest sequence is known only after the last one.
      if (this.#inFlight === 0) this.floor = this.#lowestStored;
    }
  }

  *writeRecord(data: Uint8Array): Coroutine<Reference> {
    return { sequence: yield* this.write(data), offset: 0, length: data.length, hash: digestOf(data) };
  }

  end(): void {
    this.#hasEnded = true;
    this.#leases.held.delete(this);
  }
}
