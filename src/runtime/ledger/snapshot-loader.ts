/**
 * Finds the newest snapshot that is intact, of a known version, and of this ledger (the store may still hold snapshots of a
 * ledger that was recreated). Opens and closes its own connection.
 */
import { fromFormat1Snapshot, isFormat1Snapshot } from '../../migrations/format-1/snapshots.ts';
import { NewerFormat } from '../../domain/formats/format.ts';
import { unreadableText } from '../../domain/health/ledger-fault-text.ts';
import { restore, type Restored } from '../../domain/fleet/snapshot.ts';
import { takeTaskFrom } from '../../domain/fleet/task-rows.ts';
import type {
  BoundsOutcome,
  Clock,
  Ledger,
  LedgerConnection,
  Snapshots,
  StoredSnapshot,
  Unavailable,
} from '../../ports.ts';
import {
  Abandoned,
  answerTo,
  atOnce,
  attempt,
  available,
  paced,
  run,
  type Coroutine,
  type Pausable,
} from '../../coroutine.ts';
import { decodeTrusted } from '../../wire/encoding/codec.ts';
import { withoutLongStrings } from '../../wire/encoding/msgpack-scan.ts';
import type { Log } from '../messaging/log.ts';
import type { FleetState } from '../../domain/base/state.ts';
import { pagedSnapshotOf, restorePaged, ROWS_PER_STEP } from '../../domain/fleet/snapshot-pages.ts';
import { encodeLarge, encodeLargeInSteps } from '../../wire/encoding/msgpack.ts';
import { decodePage, encodePage } from '../../wire/encoding/pages.ts';
import { decodeEntry } from '../../wire/encoding/entry.ts';

/** The snapshots that were passed over although they may be intact. */
interface Skipped {
  /** A newer release wrote one. */
  readonly newerFormat: NewerFormat | null;
  /** Why one cannot be read: the broker fails to, or this process lacks its key. */
  readonly unreadable: string | null;
}

export type Loaded =
  | ({ readonly kind: 'restored'; readonly restored: Restored } & Skipped)
  /** Every snapshot was checked, and none is usable. */
  | ({ readonly kind: 'none' } & Skipped)
  /** The store cannot be read now. */
  | Unavailable;

interface Wanted {
  readonly genesis: string;
  readonly log: Log;
  readonly clock: Pick<Clock, 'setTimeout'>;
}

/** No id, name or key is this long. */
const CHECKED_STRING_BYTES_MAX = 4_096;

/** Each pass over a snapshot of this size takes long enough to be a step of its own. */
const SLOW_BYTES = 4 * 2 ** 20;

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

/** Reads the ledger's first sequence. `done` gets null if there is no answer. */
export function readFirst(ledger: Ledger, done: (first: number | null) => void): void {
  withBounds(ledger, done, (_, { first }, found) => found(first));
}

/** Reads the genesis in the ledger's last entry. `done` gets null if that cannot be read. */
export function readGenesis(ledger: Ledger, done: (genesis: string | null) => void): void {
  withBounds(ledger, done, (connection, { last }, found) =>
    connection.readSlot(last, (read) =>
      found(read.kind === 'entry' ? (decodeEntry(read.data)?.genesis ?? null) : null),
    ),
  );
}

/** Uses a connection of its own. */
function withBounds<T>(
  ledger: Ledger,
  done: (found: T | null) => void,
  read: (
    connection: LedgerConnection,
    bounds: Extract<BoundsOutcome, { kind: 'bounds' }>,
    found: typeof done,
  ) => void,
): void {
  ledger.connect((outcome) => {
    if (outcome.kind !== 'opened') {
      done(null);
      return;
    }
    const { connection } = outcome;
    const end: typeof done = (found) => {
      connection.close();
      done(found);
    };
    connection.readBounds((bounds) => (bounds.kind === 'bounds' ? read(connection, bounds, end) : end(null)));
  });
}

function* newestIn(store: Snapshots, wanted: Wanted): Coroutine<Loaded> {
  let newerFormat: NewerFormat | null = null;
  const listed = available(yield* answerTo(store.listSnapshots.bind(store)));
  const [unlisted] = listed.unreadable ?? [];
  let unreadable = unlisted === undefined ? null : unreadableText(`snapshot ${unlisted.name}`);
  for (const stored of listed.snapshots.toReversed()) {
    const loaded = available(yield* answerTo(store.loadSnapshot.bind(store, stored.name)));
    if (loaded.kind === 'unreadable')
      unreadable = unreadableText(`snapshot ${stored.name}`, loaded.missingKey);
    if (loaded.kind !== 'snapshot') continue;
    const read = yield* paced(readSteps(loaded.data, stored, wanted.log, false), wanted.clock);
    if (read instanceof NewerFormat) newerFormat ??= read;
    else if (read?.state.genesis === wanted.genesis)
      return { kind: 'restored', restored: read, newerFormat, unreadable };
  }
  return { kind: 'none', newerFormat, unreadable };
}

/** Oldest first. */
export function* listOf(store: Snapshots): Coroutine<readonly StoredSnapshot[]> {
  return available(yield* answerTo(store.listSnapshots.bind(store))).snapshots;
}

/** Null if the snapshot is missing, corrupt or cannot be restored. Throws `Abandoned` if the broker cannot read it. */
export function* readBack(store: Snapshots, stored: StoredSnapshot, log: Log): Coroutine<Restored | null> {
  const loaded = available(yield* answerTo(store.loadSnapshot.bind(store, stored.name)));
  if (loaded.kind === 'unreadable')
    throw new Abandoned(unreadableText(`snapshot ${stored.name}`, loaded.missingKey));
  return loaded.kind === 'snapshot' ? restoredFrom(loaded.data, stored, log) : null;
}

type Named = Pick<StoredSnapshot, 'name' | 'sequence'>;

/**
 * Null if the snapshot is damaged, does not match its name, or has an unknown version. The state lacks its long strings and its pages, so it only
 * serves to check the snapshot: no string can fail to decode, and decoding them would double the process's memory.
 */
export function restoredFrom(data: Uint8Array, stored: Named, log: Log): Restored | null {
  return atOnce(checkSteps(data, stored, log));
}

/** `restoredFrom`, in steps. */
export function* checkSteps(data: Uint8Array, stored: Named, log: Log): Pausable<Restored | null> {
  const shortened = withoutLongStrings(data, CHECKED_STRING_BYTES_MAX);
  if (data.length > SLOW_BYTES) yield;
  const read = yield* readSteps(shortened, stored, log, true);
  return read instanceof NewerFormat ? null : read;
}

/** Like `restoredFrom`, but returns the whole state, and distinguishes a snapshot of a newer release from a damaged one. */
export function readSnapshot(data: Uint8Array, stored: Named, log: Log): Restored | NewerFormat | null {
  return atOnce(readSteps(data, stored, log, false));
}

function* readSteps(
  data: Uint8Array,
  { name, sequence }: Named,
  log: Log,
  isCheck: boolean,
): Pausable<Restored | NewerFormat | null> {
  try {
    const snapshot = decodeTrusted(data);
    if (data.length > SLOW_BYTES) yield;
    const restored = yield* restoreAnyFormat(snapshot, isCheck);
    if (restored.state.sequence === sequence) return restored;
    log.warn({ name, sequence: restored.state.sequence }, "a snapshot's sequence does not match its name");
  } catch (error) {
    log.warn({ name, err: error }, 'a snapshot cannot be used');
    if (error instanceof NewerFormat) return error;
  }
  return null;
}

function* restoreAnyFormat(snapshot: unknown, isCheck: boolean): Pausable<Restored> {
  const { pages } = (snapshot ?? {}) as { readonly pages?: readonly Uint8Array[] };
  if (pages !== undefined) return yield* restorePaged(snapshot, decoded(pages), isCheck);
  if (!isFormat1Snapshot(snapshot)) return restore(snapshot, takeTaskFrom);
  const restored = restore(fromFormat1Snapshot(snapshot));
  restored.state.format = 1;
  return restored;
}

function* decoded(pages: readonly Uint8Array[]): Iterable<unknown> {
  for (const page of pages) yield decodePage(page);
}

/** Takes the snapshot in its first step, so the state may change from then on. */
export function* encodeSteps(state: FleetState, point: { readonly lastHash: string }): Pausable<Uint8Array> {
  const { main, pages: plain } = pagedSnapshotOf(state, point);
  const { kept } = state.bytes;
  const pages: Uint8Array[] = [];
  for (const page of plain) {
    yield;
    pages.push(encodePage(page));
  }
  if (pages.length === 0) return encodeLarge(main, kept);
  return yield* encodeLargeInSteps({ ...main, pages }, { expectedBytes: kept, itemsMax: ROWS_PER_STEP });
}
