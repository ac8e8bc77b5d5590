/**
 * The store of parts that the snapshot protocol needs from a broker. A snapshot is named `<sequence>-<random>`, and its parts are
 * its chunks and its manifest.
 */
import type { Unavailable } from '../ports.ts';
import type { Coroutine } from '../coroutine.ts';

export interface SnapshotPart {
  readonly name: string;
  /** Chunk index from 0, or null for the manifest. */
  readonly chunk: number | null;
}

export interface PartsFound {
  readonly parts: readonly SnapshotPart[];
  /** The broker's wall clock in milliseconds, or null if unavailable. */
  readonly nowMs: number | null;
}

export interface StoredPart {
  readonly data: Uint8Array;
  /** When the broker stored it, in milliseconds by its wall clock, or null if unavailable. */
  readonly atMs: number | null;
}

/** Storage for snapshot parts. A method throws `Abandoned` on a timeout, a closed connection or an unusable reply. */
export interface PartStore {
  /** Creates the store if there is none, and verifies it. */
  prepare?(): Coroutine<void>;
  /** Lists the parts of one snapshot, or of all. Empty if the store does not exist. */
  find(name?: string): Coroutine<PartsFound>;
  /** Returns null if the part does not exist, and also if the broker cannot load it. Only `find` tells the two apart. */
  read(part: SnapshotPart): Coroutine<StoredPart | null>;
  /** Write-once: fails if the part already exists. */
  store(part: SnapshotPart, data: Uint8Array): Coroutine<void>;
  /** Succeeds if there is nothing to remove. */
  remove(name: string, which: 'manifest' | 'all'): Coroutine<void>;
  /** Runs steps that use this store. `done` is never called synchronously. */
  run<T extends { readonly kind: string }>(
    steps: Coroutine<T>,
    done: (outcome: NoInfer<T> | Unavailable) => void,
  ): void;
}

/** Concurrent requests: enough to overlap round trips without flooding a slow link. */
export const LANES = 4;

const nameForm = /^(\d{1,15})-[A-Za-z0-9]{1,64}$/;

/** The sequence in a snapshot's name, or null for an invalid name. */
export function sequenceOf(name: string): number | null {
  const digits = nameForm.exec(name)?.[1];
  return digits === undefined ? null : Number(digits);
}
