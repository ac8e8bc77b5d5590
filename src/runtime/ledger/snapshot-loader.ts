/**
 * Finds the newest snapshot that is intact, of a known version, and of this ledger (the store may still hold snapshots of a
 * ledger that was recreated). Opens and closes its own connection.
 */
import { fromFormat1Snapshot, isFormat1Snapshot } from '../../migrations/format-1/snapshots.ts';
import { NewerFormat } from '../../domain/formats/format.ts';
import { unreadableText } from '../../domain/health/ledger-fault-text.ts';
import { restore, type Restored } from '../../domain/fleet/snapshot.ts';
import { takeTaskFrom } from '../../domain/fleet/task-rows.ts';
import type { Clock, Ledger, Snapshots, StoredSnapshot, Unavailable } from '../../ports.ts';
import { Abandoned, answerTo, attempt, available, run, type Coroutine } from '../../coroutine.ts';
import { decodeTrusted } from '../../wire/encoding/codec.ts';
import { withoutLongStrings } from '../../wire/encoding/msgpack-scan.ts';
import type { Log } from '../messaging/log.ts';
import type { FleetState } from '../../domain/base/state.ts';
import { pagedSnapshotOf, restorePaged, ROWS_PER_STEP } from '../../domain/fleet/snapshot-pages.ts';
import { encodeLarge, encodeLargeInSteps } from '../../wire/encoding/msgpack.ts';
import { decodePage, encodePage } from '../../wire/encoding/pages.ts';

/** The snapshots that were passed over although they may be intact. */
interface Skipped {
  /** A newer release wrote one. */
  readonly newerFormat: NewerFormat | null;
  /** The name of one that the broker holds and cannot read. */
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

/** Work that can pause at each `yield`. */
type Steps<T> = Generator<undefined, T>;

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

/** Reads the ledger's first sequence over a connection of its own. `done` gets null if there is no answer. */
export function readFirst(ledger: Ledger, done: (first: number | null) => void): void {
  ledger.connect((outcome) => {
    if (outcome.kind !== 'opened') {
      done(null);
      return;
    }
    outcome.connection.readBounds((bounds) => {
      outcome.connection.close();
      done(bounds.kind === 'bounds' ? bounds.first : null);
    });
  });
}

function* newestIn(store: Snapshots, wanted: Wanted): Coroutine<Loaded> {
  let newerFormat: NewerFormat | null = null;
  const listed = available(yield* answerTo(store.listSnapshots.bind(store)));
  let unreadable = listed.unreadable?.[0]?.name ?? null;
  for (const stored of listed.snapshots.toReversed()) {
    const loaded = available(yield* answerTo(store.loadSnapshot.bind(store, stored.name)));
    if (loaded.kind === 'unreadable') unreadable = stored.name;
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
  if (loaded.kind === 'unreadable') throw new Abandoned(unreadableText(`snapshot ${stored.name}`));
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
export function* checkSteps(data: Uint8Array, stored: Named, log: Log): Steps<Restored | null> {
  const shortened = withoutLongStrings(data, CHECKED_STRING_BYTES_MAX);
  if (data.length > SLOW_BYTES) yield;
  const read = yield* readSteps(shortened, stored, log, true);
  return read instanceof NewerFormat ? null : read;
}

/** Like `restoredFrom`, but returns the whole state, and distinguishes a snapshot of a newer release from a damaged one. */
export function readSnapshot(data: Uint8Array, stored: Named, log: Log): Restored | NewerFormat | null {
  return atOnce(readSteps(data, stored, log, false));
}

/** Lets the process do other work between two steps. */
export function* paced<T>(steps: Steps<T>, clock: Pick<Clock, 'setTimeout'>): Coroutine<T> {
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done === true) return step.value;
    yield (done) => clock.setTimeout(() => done(null), 0);
  }
}

function atOnce<T>(steps: Steps<T>): T {
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value;
}

function* readSteps(
  data: Uint8Array,
  { name, sequence }: Named,
  log: Log,
  isCheck: boolean,
): Steps<Restored | NewerFormat | null> {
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

function* restoreAnyFormat(snapshot: unknown, isCheck: boolean): Steps<Restored> {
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
export function* encodeSteps(state: FleetState, point: { readonly lastHash: string }): Steps<Uint8Array> {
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
