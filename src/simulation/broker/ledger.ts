/**
 * One fleet's ledger as the world and its tests see it: what lies between the connections and the stream (lost,
 * late and held appends, lost acknowledgements, refused reads), and the verbs with which a test plays them.
 * The verbs of a test strike once each, first come first struck, and go before the faults by rate.
 */
import type { Broker } from '../../domain/health/durability.ts';
import { ConclaveError } from '../../domain/model/errors.ts';
import type { AppendOutcome, BoundsOutcome, PurgeOutcome, SlotOutcome, Unavailable } from '../../ports.ts';
import type { Laws } from '../engine/laws.ts';
import { Hazards, take, type Whose } from './hazards.ts';
import { SnapshotShelf } from './snapshot-shelf.ts';
import { Stream, type Append, type StoredEntry } from './stream.ts';

export interface AppendRequest extends Append {
  readonly hostId: string;
}

export class SimulatedLedger {
  readonly fleet: string;
  readonly stream: Stream;
  /** The fleet's snapshots; without a leader of the stream nobody answers for them either. */
  readonly snapshots: SnapshotShelf;
  readonly #laws: Laws;
  readonly #hazards: Hazards;
  readonly #holds: Whose[] = [];
  #held: AppendRequest[] = [];
  #exists = false;
  #broken: Error | null = null;

  constructor(of: { fleet: string; laws: Laws }) {
    const { fleet, laws } = of;
    const stream = new Stream({ name: fleet, laws });
    this.fleet = fleet;
    this.stream = stream;
    this.snapshots = new SnapshotShelf(stream, laws);
    this.#laws = laws;
    this.#hazards = new Hazards({
      label: `ledger/${fleet}`,
      laws,
      stream,
      leaderless: 'the stream has no leader',
    });
  }

  /** False until somebody has opened a connection: opening creates the stream. */
  get exists(): boolean {
    return this.#exists;
  }

  get replicas(): number {
    return this.#laws.constants.ledgerReplicas;
  }

  /** The simulated broker keeps what it acknowledges, unless a fault says otherwise. */
  get broker(): Broker {
    const fsync = { policy: 'always', source: 'started' } as const;
    const { replicas } = this;
    return {
      version: 'simulated',
      isSound: true,
      replicas,
      storage: 'file',
      bytesMax: this.#laws.constants.ledgerBytesMax,
      fsync,
      faults: [],
    };
  }

  get first(): number {
    return this.stream.first;
  }

  /** 0 when nothing was ever stored. */
  get last(): number {
    return this.stream.last;
  }

  get bytes(): number {
    return this.stream.bytes;
  }

  /** What is stored now, in order of sequence. */
  get entries(): readonly StoredEntry[] {
    return this.stream.stored;
  }

  /** How many appends are held back now. */
  get held(): number {
    return this.#held.length;
  }

  /** The next append (of that host) waits at the broker's door until `releaseHeld`. */
  holdNextAppend(hostId?: string): void {
    this.#holds.push(hostId);
  }

  /** Held appends reach the stream now, in order; compare-and-set decides. Says how many there were. */
  releaseHeld(): number {
    const held = this.#held;
    this.#held = [];
    for (const append of held) this.#propose(append);
    return held.length;
  }

  /** The next append (of that host) that is stored is not acknowledged. */
  swallowNextAck(hostId?: string): void {
    this.#hazards.swallows.push(hostId);
  }

  /** Removes every entry below `sequence`, as compaction does. */
  purgeBelow(sequence: number): void {
    this.stream.purgeBelow(sequence);
  }

  /** The stream's leader fails: nobody answers for `forMs` (4–10 s by seed), and what is in flight dies. */
  failOver(forMs?: number): void {
    this.stream.failOver(forMs);
  }

  /** The newest entries vanish although they were acknowledged: a power cut of a broker that does not fsync. */
  loseTail(count: number): void {
    this.stream.loseTail(count);
  }

  /** Somebody deletes the stream and makes it again. */
  recreate(): void {
    this.stream.recreate();
  }

  /** Appends beyond this size are refused in a way that proves nothing, as NATS does. */
  limitBytes(bytesMax: number): void {
    this.stream.limitBytes(bytesMax);
  }

  /** Nothing more can be stored until `freeDisk`. */
  fillDisk(): void {
    this.#hazards.record('disk full');
    this.stream.limitBytes(this.stream.bytes);
  }

  freeDisk(): void {
    this.#hazards.record('disk free');
    this.stream.limitBytes(this.#laws.constants.ledgerBytesMax);
  }

  /** Opening a connection fails for good until `repair`. */
  misconfigure(field: string): void {
    const message = `stream ${this.fleet}: ${field} is not what the ledger needs`;
    this.#broken = new ConclaveError('LEDGER_MISCONFIGURED', message, { fields: [{ field, message }] });
  }

  repair(): void {
    this.#broken = null;
  }

  /** Creates the stream when there is none. */
  open(): 'ready' | 'unavailable' | Error {
    if (this.#broken !== null) return this.#broken;
    if (this.stream.isSilent || this.#laws.faults.strikes('connectUnavailable')) return 'unavailable';
    this.#exists = true;
    return 'ready';
  }

  /** An append arrives from a connection. */
  receive(append: AppendRequest): void {
    if (take(this.#holds, append.hostId)) {
      this.#hazards.record(`holds an append of ${append.hostId}`);
      this.#held.push(append);
    } else {
      this.#hazards.write(`an append of ${append.hostId}`, {
        land: () => this.#propose(append),
        notStored: () => append.answer({ kind: 'notStored' }),
      });
    }
  }

  /** null: no answer will ever come. */
  readSlot(sequence: number): SlotOutcome | null {
    return this.#hazards.read(() => this.stream.slot(sequence));
  }

  readBounds(): BoundsOutcome | null {
    return this.#hazards.read(() => this.stream.bounds());
  }

  /** Finds only what a broker says without writing. */
  rehearse(): { readonly kind: 'stores' } | Unavailable | null {
    return this.#hazards.read(() => ({ kind: 'stores' }));
  }

  /** Removes the entries up to `upTo`, never the last; done or not, the answer may be lost. */
  purge(upTo: number): PurgeOutcome | null {
    return this.#hazards.remove<PurgeOutcome>(() => {
      const { last } = this.stream;
      if (upTo >= last) return { kind: 'refused', last };
      this.stream.purgeBelow(upTo + 1);
      return { kind: 'purged', first: this.stream.first };
    });
  }

  #propose(append: AppendRequest): void {
    if (this.#laws.faults.strikes('failOver')) this.stream.failOver();
    const { hostId, data, expectedLast } = append;
    const answer = (outcome: AppendOutcome): void => {
      if (outcome.kind === 'stored' && this.#hazards.isAckLost(hostId)) {
        this.#hazards.record(`lost the acknowledgement of ${outcome.sequence} to ${hostId}`);
      } else append.answer(outcome);
    };
    if (!this.stream.isSilent) this.stream.propose({ data, expectedLast, answer });
    else if (this.#hazards.nobody() !== null) answer({ kind: 'notStored' });
  }
}
