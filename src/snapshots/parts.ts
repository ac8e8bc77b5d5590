/**
 * What the snapshot protocol needs of a broker: a store of parts. A snapshot is named `<sequence>-<random>`; its parts are
 * its chunks and its manifest.
 */
import type { Unavailable } from '../ports.ts';
import type { Steps } from '../steps.ts';

export interface SnapshotPart {
  readonly name: string;
  /** Counted from 0. Null: the manifest. */
  readonly chunk: number | null;
}

export interface PartsFound {
  readonly parts: readonly SnapshotPart[];
  /** The broker's wall clock, milliseconds; null when it does not say. */
  readonly nowMs: number | null;
}

export interface StoredPart {
  readonly data: Uint8Array;
  /** When the broker stored it, by its wall clock, milliseconds; null when it does not say. */
  readonly atMs: number | null;
}

/** Each request ends within a time limit, and with its connection. Without a usable answer it gives the steps up. */
export interface PartStore {
  /** Creates the store if there is none, and verifies it. */
  prepare?(): Steps<void>;
  /** The parts of one snapshot, or of all. None where there is no store. */
  find(name?: string): Steps<PartsFound>;
  /** Null: it is not there. */
  read(part: SnapshotPart): Steps<StoredPart | null>;
  /** Once: a part that is there already is not stored again, and that is no success. */
  store(part: SnapshotPart, data: Uint8Array): Steps<void>;
  /** Nothing there is as good as removed. */
  remove(name: string, which: 'manifest' | 'all'): Steps<void>;
  /** Runs steps that use this store. `done` is never called before this has returned. */
  run<T extends { readonly kind: string }>(
    steps: Steps<T>,
    done: (outcome: NoInfer<T> | Unavailable) => void,
  ): void;
}

/** Requests under way at once: the round trips overlap, and a slow link is not flooded. */
export const LANES = 4;

const nameForm = /^(\d{1,15})-[A-Za-z0-9]{1,64}$/;

/** The sequence that a snapshot is named by; null for what is no name of one. */
export function sequenceOf(name: string): number | null {
  const digits = nameForm.exec(name)?.[1];
  return digits === undefined ? null : Number(digits);
}
