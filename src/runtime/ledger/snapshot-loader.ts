/**
 * Finds the newest snapshot that is intact, of a known version, and of this ledger (the store may still hold snapshots of a
 * ledger that was recreated). Opens and closes its own connection.
 */
import { fromFormat1Snapshot, isFormat1Snapshot } from '../../compat/format-1/snapshots.ts';
import { NewerFormat } from '../../domain/formats/format.ts';
import { restore, type Restored } from '../../domain/fleet/snapshot.ts';
import type { Ledger, Snapshots, StoredSnapshot, Unavailable } from '../../ports.ts';
import { answerTo, attempt, available, run, type Coroutine } from '../../coroutine.ts';
import { decodeTrusted } from '../../wire/encoding/codec.ts';
import { withoutLongStrings } from '../../wire/encoding/msgpack-scan.ts';
import type { Log } from '../messaging/log.ts';

export type Loaded =
  /** `newerFormat`: a later snapshot was skipped because a newer release wrote it. */
  | { readonly kind: 'restored'; readonly restored: Restored; readonly newerFormat: NewerFormat | null }
  /** Every snapshot was checked, and none is usable. */
  | { readonly kind: 'none'; readonly newerFormat: NewerFormat | null }
  /** The store cannot be read now. */
  | Unavailable;

interface Wanted {
  readonly genesis: string;
  readonly log: Log;
}

/** No id, name or key is this long. */
const CHECKED_STRING_BYTES_MAX = 4_096;

/** `done` is called once. */
export function loadNewest(
  wanted: Wanted & { readonly ledger: Ledger },
  done: (loaded: Loaded) => void,
): void {
  wanted.ledger.connect((outcome) => {
    if (outcome.kind !== 'opened') {
      const reason = outcome.kind === 'broken' ? outcome.error.message : outcome.reason;
      done({ kind: 'unavailable', reason });
      return;
    }
    const { connection } = outcome;
    run(attempt(newestIn(connection.snapshots, wanted)), (loaded) => {
      connection.close();
      done(loaded);
    });
  });
}

function* newestIn(store: Snapshots, wanted: Wanted): Coroutine<Loaded> {
  let newerFormat: NewerFormat | null = null;
  for (const stored of (yield* listOf(store)).toReversed()) {
    const data = yield* bytesOf(store, stored);
    const read = data === null ? null : readSnapshot(data, stored, wanted.log);
    if (read instanceof NewerFormat) newerFormat ??= read;
    else if (read?.state.genesis === wanted.genesis) return { kind: 'restored', restored: read, newerFormat };
  }
  return { kind: 'none', newerFormat };
}

/** Oldest first. */
export function* listOf(store: Snapshots): Coroutine<readonly StoredSnapshot[]> {
  return available(yield* answerTo(store.listSnapshots.bind(store))).snapshots;
}

/** Null if the snapshot is missing, corrupt or cannot be restored. */
export function* readBack(store: Snapshots, stored: StoredSnapshot, log: Log): Coroutine<Restored | null> {
  const data = yield* bytesOf(store, stored);
  return data === null ? null : restoredFrom(data, stored, log);
}

function* bytesOf(store: Snapshots, { name }: StoredSnapshot): Coroutine<Uint8Array | null> {
  const loaded = available(yield* answerTo(store.loadSnapshot.bind(store, name)));
  return loaded.kind === 'snapshot' ? loaded.data : null;
}

type Named = Pick<StoredSnapshot, 'name' | 'sequence'>;

/**
 * Null if the snapshot is damaged, does not match its name, or has an unknown version. The state lacks its long strings, so it only
 * serves to check the snapshot: no string can fail to decode, and decoding them would double the process's memory.
 */
export function restoredFrom(data: Uint8Array, stored: Named, log: Log): Restored | null {
  const read = readSnapshot(withoutLongStrings(data, CHECKED_STRING_BYTES_MAX), stored, log);
  return read instanceof NewerFormat ? null : read;
}

/** Like `restoredFrom`, but distinguishes a snapshot of a newer release from a damaged one. */
export function readSnapshot(
  data: Uint8Array,
  { name, sequence }: Named,
  log: Log,
): Restored | NewerFormat | null {
  try {
    const restored = restoreAnyFormat(decodeTrusted(data));
    if (restored.state.sequence === sequence) return restored;
    log.warn({ name, sequence: restored.state.sequence }, "a snapshot's sequence does not match its name");
  } catch (error) {
    log.warn({ name, err: error }, 'a snapshot cannot be used');
    if (error instanceof NewerFormat) return error;
  }
  return null;
}

function restoreAnyFormat(snapshot: unknown): Restored {
  if (!isFormat1Snapshot(snapshot)) return restore(snapshot);
  const restored = restore(fromFormat1Snapshot(snapshot));
  restored.state.format = 1;
  return restored;
}
