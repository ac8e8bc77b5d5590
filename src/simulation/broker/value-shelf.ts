/** A fleet's simulated value stream. Its writes, reads and purges are subject to the same faults as the ledger's. */
import type {
  ValueCreateOutcome,
  ValuePurgeOutcome,
  ValueReadOutcome,
  ValueStreamInfo,
  ValueWriteOutcome,
} from '../../ports.ts';
import type { Laws } from '../engine/laws.ts';
import { Hazards } from './hazards.ts';
import { ReadFaults } from './read-faults.ts';
import type { Stream } from './stream.ts';

/** The whole stream, as a backup holds it. */
export interface ValueContents {
  readonly id: string;
  readonly messages: Map<number, Uint8Array>;
  last: number;
  bytesMax: number;
}

const notStored = { kind: 'unavailable', reason: 'nobody stores it' } as const;

export class ValueShelf {
  /** Why the stream cannot be created, as in an account that allows two streams. Null if it can. */
  refusal: string | null = null;
  readonly reads: ReadFaults;
  readonly #stream: Stream;
  readonly #hazards: Hazards;
  #contents: ValueContents | null = null;

  /** `stream` is the ledger's stream. */
  constructor(stream: Stream, laws: Laws) {
    this.#stream = stream;
    const label = `values/${stream.name}`;
    this.reads = new ReadFaults(laws.random.fork(`reads/${label}`));
    this.#hazards = new Hazards({ label, laws, stream, leaderless: 'the value stream has no leader' });
  }

  /** The stream itself, for a test to inspect or damage. Null if there is none. */
  get contents(): ValueContents | null {
    return this.#contents;
  }

  get bytes(): number {
    let bytes = 0;
    for (const { length } of this.#contents?.messages.values() ?? []) bytes += length;
    return bytes;
  }

  /** Deletes the stream, and returns a backup of it. */
  remove(): ValueContents | null {
    const contents = this.#contents;
    this.#contents = null;
    return contents;
  }

  restore(contents: ValueContents | null): void {
    this.#contents = contents;
  }

  /** Null means that no reply is sent. */
  describe(): ValueStreamInfo | null {
    return this.#hazards.read(() =>
      this.#contents === null ? { kind: 'missing' } : this.#facts(this.#contents),
    );
  }

  create({ id, bytesMax }: { id: string; bytesMax: number }): ValueCreateOutcome | null {
    return this.#hazards.remove<ValueCreateOutcome>(() => {
      if (this.#contents === null && this.refusal !== null) return { kind: 'refused', reason: this.refusal };
      return this.#facts((this.#contents ??= { id, bytesMax, last: 0, messages: new Map() }));
    });
  }

  write(
    { id, data, hostId }: { id: string; data: Uint8Array; hostId: string },
    answer: (outcome: ValueWriteOutcome) => void,
  ): void {
    const land = (): void => {
      const contents = this.#contents;
      if (this.#stream.isSilent || contents?.id !== id) return answer(notStored);
      if (this.bytes + data.length > contents.bytesMax)
        return answer({ kind: 'unavailable', reason: 'maximum bytes exceeded' });
      contents.last += 1;
      contents.messages.set(contents.last, data);
      this.#hazards.record(`stored ${contents.last}`);
      if (!this.#hazards.isAckLost(hostId)) answer({ kind: 'stored', sequence: contents.last });
    };
    this.#hazards.write(`a record of ${hostId}`, { land, notStored: () => answer(notStored) });
  }

  read({ id, sequence }: { id: string; sequence: number }): ValueReadOutcome | null {
    return this.#hazards.read<ValueReadOutcome>(() => {
      const data = this.#contents?.id === id ? this.#contents.messages.get(sequence) : undefined;
      return data === undefined || this.reads.hides(sequence)
        ? { kind: 'missing' }
        : { kind: 'message', data: data.slice() };
    });
  }

  purge({ id, upTo }: { id: string; upTo: number }): ValuePurgeOutcome | null {
    return this.#hazards.remove<ValuePurgeOutcome>(() => {
      const contents = this.#contents;
      if (contents === null) return { kind: 'unavailable', reason: 'stream not found' };
      for (const sequence of contents.id === id ? contents.messages.keys() : [])
        if (sequence <= upTo) contents.messages.delete(sequence);
      this.#hazards.record(`purged up to ${upTo}`);
      return { kind: 'purged' };
    });
  }

  #facts({ id, messages, last, bytesMax }: ValueContents): Extract<ValueStreamInfo, { kind: 'found' }> {
    const [first = last === 0 ? 0 : last + 1] = messages.keys();
    return { kind: 'found', id, first, last, bytes: this.bytes, bytesMax };
  }
}
