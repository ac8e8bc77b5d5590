/**
 * The environment of a conformance suite, real or simulated: clients with one link each to the broker, and the faults that both
 * environments support. A world holds one fleet with an empty ledger.
 *
 * Suites never sleep. They await `settle`, which lets virtual or real time pass.
 */
import type { Bus, Clock, Ledger, Random } from '../../src/ports.ts';

export interface ConformanceWorld {
  readonly clock: Clock;
  readonly random: Random;
  /** The ports have the keys of `CONCLAVE_ENCRYPTION_KEYS`. */
  readonly isSealed?: boolean;
  /** The bus of client `id`, connected. The same id gives the same bus. */
  bus(id: string): Promise<Bus>;
  /** The fleet's ledger as client `id` sees it: over that client's link, followed on that client's bus. */
  ledger(id: string): Promise<Ledger>;
  /** Closes the bus of client `id` for good. */
  closeBus(id: string): Promise<void>;
  /** Cuts client `id` off from the broker until `heal`. The client may take seconds to notice. */
  cut(id: string): void;
  heal(id: string): void;
  /** The next append of client `id` that the broker stores is never acknowledged to it. */
  swallowNextAcknowledgement(id: string): void;
  /** The next part of a snapshot of client `id` that the broker stores is never acknowledged to it. */
  swallowNextPartAcknowledgement(id: string): void;
  /** Changes a byte of a stored snapshot, and nothing else. */
  damageSnapshot(name: string): Promise<void>;
  /** In each of the three streams, the broker can no longer load the message that is this text. Open clients may be disconnected. */
  damageMessages(text: string): Promise<void>;
  /** The sorted names of all stored snapshots, complete or not. */
  heldSnapshots(): Promise<string[]>;
  /** Byte limit of the ledger, and of its store of snapshots. */
  readonly ledgerBytesMax: number;
  /** Removes every entry below `sequence`, as compaction does. */
  purgeBelow(sequence: number): Promise<void>;
  /** Lets time pass, virtual or real, until the promise settles. */
  settle<T>(promise: Promise<T>): Promise<T>;
  stop(): Promise<void>;
}

export type MakeWorld = () => Promise<ConformanceWorld>;
