/**
 * Finds the newest snapshot that is whole, of a known version and of this ledger: one that was made anew may have
 * those of its predecessor beside it. Owns the connection that it is read over.
 */
import { restore, type Restored } from '../../domain/snapshot.ts';
import type { Ledger, Snapshots, StoredSnapshot, Unavailable } from '../../ports.ts';
import { answerTo, attempt, available, run, type Steps } from '../../steps.ts';
import { decodeTrusted } from '../../wire/codec.ts';
import type { Log } from '../messaging/log.ts';

export type Loaded =
  | { readonly kind: 'restored'; readonly restored: Restored }
  /** All were looked at: none can be used. */
  | { readonly kind: 'none' }
  /** Not to be known now. */
  | Unavailable;

interface Wanted {
  readonly genesis: string;
  readonly log: Log;
}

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

function* newestIn(store: Snapshots, wanted: Wanted): Steps<Loaded> {
  for (const stored of (yield* listOf(store)).toReversed()) {
    const restored = yield* readBack(store, stored, wanted.log);
    if (restored?.state.genesis === wanted.genesis) return { kind: 'restored', restored };
  }
  return { kind: 'none' };
}

/** Oldest first. */
export function* listOf(store: Snapshots): Steps<readonly StoredSnapshot[]> {
  return available(yield* answerTo(store.listSnapshots.bind(store))).snapshots;
}

/** Null: it is gone, corrupt, or cannot be restored. */
export function* readBack(store: Snapshots, stored: StoredSnapshot, log: Log): Steps<Restored | null> {
  const loaded = available(yield* answerTo(store.loadSnapshot.bind(store, stored.name)));
  return loaded.kind === 'snapshot' ? restoredFrom(loaded.data, stored, log) : null;
}

/** Null: it is not what its name says, or of a version that is not known here. */
export function restoredFrom(
  data: Uint8Array,
  { name, sequence }: Pick<StoredSnapshot, 'name' | 'sequence'>,
  log: Log,
): Restored | null {
  try {
    const restored = restore(decodeTrusted(data));
    if (restored.state.sequence === sequence) return restored;
    log.warn(
      { name, sequence: restored.state.sequence },
      'a snapshot is of another entry than its name says',
    );
  } catch (error) {
    log.warn({ name, err: error }, 'a snapshot cannot be used');
  }
  return null;
}
