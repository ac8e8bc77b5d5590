/**
 * A fleet's ledger stream on the broker: stored entries, appends in flight, and compare-and-set.
 *
 * Invariants: sequences are contiguous from `first` to `last`; an append is accepted only if it expects the last sequence,
 * counting appends in flight; accepted appends are stored in order, and when one is lost, so are all after it.
 */
import { sumOf } from '../../lib/sum.ts';
import { unreadableText } from '../../domain/health/ledger-fault-text.ts';
import type { AppendOutcome, BoundsOutcome, EntryOutcome } from '../../ports.ts';
import type { Laws } from '../engine/laws.ts';
import type { SeededRandom } from '../engine/random.ts';
import type { Scheduled } from '../engine/scheduler.ts';
import { digest } from '../engine/trace.ts';
import { ReadFaults } from './read-faults.ts';

export interface StoredEntry {
  readonly sequence: number;
  readonly data: Uint8Array;
}

export interface Append {
  readonly data: Uint8Array;
  readonly expectedLast: number;
  /** Called at most once, and never if the stream's leader fails first. */
  readonly answer: (outcome: AppendOutcome) => void;
}

/** Receives each entry as it is stored, until the stream is recreated or loses its tail. */
export interface Consumer {
  readonly hear: (entry: StoredEntry) => void;
  readonly gone: () => void;
}

/** An append that is accepted but not yet stored. */
interface Proposal {
  readonly sequence: number;
  readonly append: Append;
  readonly due: Scheduled;
  readonly atMs: number;
}

const IN_FLIGHT_MS = { min: 1_000, max: 6_000 };
const LAG_ENTRIES = { min: 1, max: 20 };
const FAIL_OVER_MS = { min: 4_000, max: 10_000 };

export class Stream {
  readonly name: string;
  /** The broker's wall clock minus the true time. */
  clockSkewMs = 0;
  readonly reads: ReadFaults;
  readonly #laws: Laws;
  readonly #random: SeededRandom;
  #entries: StoredEntry[] = [];
  #first = 1;
  #bytes = 0;
  #bytesMax: number;
  #proposals: Proposal[] = [];
  /** The stream has no leader until this time. */
  #silentUntilMs = -1;
  readonly #consumers = new Set<Consumer>();
  /** Consumers that wait for reads to work again, and the sequence at which each starts. */
  readonly #stalled = new Map<Consumer, number>();

  constructor(of: { name: string; laws: Laws }) {
    this.name = of.name;
    this.#laws = of.laws;
    this.#random = of.laws.random.fork(`stream/${of.name}`);
    this.reads = new ReadFaults(of.laws.random.fork(`reads/stream/${of.name}`));
    this.#bytesMax = of.laws.constants.ledgerBytesMax;
  }

  get first(): number {
    return this.#first;
  }

  get last(): number {
    return this.#first + this.#entries.length - 1;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get isSilent(): boolean {
    return this.#laws.scheduler.now < this.#silentUntilMs;
  }

  /** The broker's wall clock. */
  get wallNow(): number {
    const { constants, scheduler } = this.#laws;
    return Math.floor(constants.wallStartMs + scheduler.elapsed + this.clockSkewMs);
  }

  get stored(): readonly StoredEntry[] {
    return this.#entries;
  }

  limitBytes(bytesMax: number): void {
    this.#bytesMax = bytesMax;
  }

  propose(append: Append): void {
    if (this.isSilent) return;
    const last = this.#proposals.at(-1)?.sequence ?? this.last;
    if (append.expectedLast !== last) return append.answer(this.#refusal(append));
    const inFlight = sumOf(this.#proposals, ({ append: { data } }) => data.length);
    if (this.#bytes + inFlight + append.data.length > this.#bytesMax) {
      return append.answer({ kind: 'unknown', reason: 'maximum bytes exceeded' });
    }
    this.#accept(append, last + 1);
  }

  slot(sequence: number): EntryOutcome {
    if (sequence < this.#first) return { kind: 'compacted' };
    const entry = this.#entries[sequence - this.#first];
    if (entry === undefined || sequence > this.last - this.#lag()) return { kind: 'absent' };
    return this.reads.hides(sequence)
      ? { kind: 'unavailable', reason: unreadableText(`entry ${sequence} of the ledger`), isUnreadable: true }
      : { kind: 'entry', data: entry.data.slice() };
  }

  bounds(): BoundsOutcome {
    const last = Math.max(Math.min(this.#first, this.last), this.last - this.#lag());
    return {
      kind: 'bounds',
      first: this.#first,
      last,
      bytes: this.#bytes,
      bytesMax: this.#bytesMax,
      serverAt: this.wallNow,
    };
  }

  /** How many of the newest entries a read misses, as when a former stream leader answers. */
  #lag(): number {
    const { faults } = this.#laws;
    return faults.strikes('readStale') ? Math.round(faults.within('readStale', LAG_ENTRIES)) : 0;
  }

  /**
   * Delivers the stored entries from `from` at once, then each new entry. As on NATS, a consumer skips a damaged entry, and waits
   * in silence while no entry can be loaded.
   */
  consume(from: number, consumer: Consumer): void {
    if (this.reads.isFailing && from <= this.last) {
      this.#stalled.set(consumer, from);
      return;
    }
    this.#consumers.add(consumer);
    for (const entry of this.#entries.slice(Math.max(0, from - this.#first))) {
      if (this.#consumers.has(consumer) && !this.reads.hides(entry.sequence)) consumer.hear(entry);
    }
  }

  release(consumer: Consumer): void {
    this.#consumers.delete(consumer);
    this.#stalled.delete(consumer);
  }

  recoverReads(): void {
    this.reads.recover();
    const stalled = [...this.#stalled];
    this.#stalled.clear();
    for (const [consumer, from] of stalled) this.consume(from, consumer);
  }

  /** Fails the stream's leader: appends in flight are lost, and the stream is unavailable for `forMs`. */
  failOver(forMs = this.#random.within(FAIL_OVER_MS)): void {
    this.#record(`fail-over ${forMs.toFixed(0)} ms`);
    this.#silentUntilMs = this.#laws.scheduler.now + forMs;
    this.#dieFrom(0);
  }

  purgeBelow(sequence: number): void {
    const until = Math.min(sequence, this.last + 1);
    if (until <= this.#first) return;
    for (const entry of this.#entries.splice(0, until - this.#first)) this.#bytes -= entry.data.length;
    this.#first = until;
    this.#record(`purged below ${until}`);
  }

  /** Drops the newest entries, as after a power cut without fsync. */
  loseTail(count: number): void {
    this.#dieFrom(0);
    const kept = Math.max(0, this.#entries.length - count);
    for (const entry of this.#entries.splice(kept)) this.#bytes -= entry.data.length;
    this.#record(`lost its tail down to ${this.last}`);
    this.#dropConsumers();
  }

  /** Recreates the stream empty, starting at sequence 1. */
  recreate(): void {
    this.#dieFrom(0);
    this.#entries = [];
    this.#first = 1;
    this.#bytes = 0;
    this.#record('recreated');
    this.#dropConsumers();
  }

  /** Replaces the stream with these entries of a backup. */
  restore(entries: readonly StoredEntry[]): void {
    this.#dieFrom(0);
    this.#entries = [...entries];
    this.#first = entries[0]?.sequence ?? 1;
    this.#bytes = sumOf(entries, ({ data }) => data.length);
    this.#record(`restored up to ${this.last}`);
    this.#dropConsumers();
  }

  #dropConsumers(): void {
    const consumers = [...this.#consumers, ...this.#stalled.keys()];
    this.#consumers.clear();
    this.#stalled.clear();
    for (const consumer of consumers) consumer.gone();
  }

  #accept(append: Append, sequence: number): void {
    const { scheduler, faults, constants } = this.#laws;
    const dies = faults.strikes('commitDies');
    const slow = dies ? 'commitDies' : 'commitSlow';
    const isSlow = dies || faults.strikes('commitSlow');
    const commitMs = this.#random.within(constants.commitMs);
    const inFlightMs = isSlow ? faults.within(slow, IN_FLIGHT_MS) : commitMs;
    if (isSlow) this.#record(`${slow} at ${sequence} for ${inFlightMs.toFixed(0)} ms`);
    const atMs = Math.max(scheduler.now + inFlightMs, this.#proposals.at(-1)?.atMs ?? 0);
    const due = scheduler.at(atMs, () =>
      dies ? this.#dieFrom(this.#place(sequence)) : this.#commit(sequence),
    );
    this.#proposals.push({ sequence, append, due, atMs });
  }

  #commit(sequence: number): void {
    const proposal = this.#proposals.shift();
    if (proposal === undefined) return;
    const entry = { sequence, data: proposal.append.data };
    this.#entries.push(entry);
    this.#bytes += entry.data.length;
    this.#record(`stored ${sequence} ${digest(entry.data)}`);
    proposal.append.answer({ kind: 'stored', sequence });
    for (const consumer of [...this.#consumers]) consumer.hear(entry);
  }

  #place(sequence: number): number {
    return this.#proposals.findIndex((proposal) => proposal.sequence === sequence);
  }

  #dieFrom(place: number): void {
    for (const proposal of this.#proposals.splice(place)) {
      this.#laws.scheduler.cancel(proposal.due);
      this.#record(`proposal ${proposal.sequence} died`);
    }
  }

  #refusal(append: Append): AppendOutcome {
    const sequence = append.expectedLast + 1;
    const entry = this.#entries[sequence - this.#first];
    const isOurs = entry !== undefined && Buffer.compare(entry.data, append.data) === 0;
    if (isOurs && this.#laws.faults.strikes('ackRepeated')) return { kind: 'stored', sequence };
    return { kind: 'refused' };
  }

  #record(what: string): void {
    this.#laws.trace.record(`ledger/${this.name}`, what);
  }
}
