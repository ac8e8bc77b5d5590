/**
 * The data source for historical queries. It is asynchronous and read in batches, because the queries run in a different thread
 * from the ledger connection.
 */
import { unreadableText } from '../../../domain/health/ledger-fault-text.ts';
import { ConclaveError, problem, type Problem } from '../../../domain/base/errors.ts';
import type { StoredSnapshot } from '../../../ports.ts';
import type { Log } from '../../messaging/log.ts';
import { Abandoned, answerTo } from '../../../coroutine.ts';
import type { Reference } from '../../../domain/base/stored-value.ts';
import type { Flaw } from '../../values/records.ts';
import { SegmentReader, type FlawHandler } from '../../values/segment-reader.ts';
import type { ColdRow } from '../../../domain/archive/rows.ts';

/** Where a ledger begins and ends. */
export interface Ends {
  readonly first: number;
  /** 0 if the ledger is empty. */
  readonly last: number;
}

/** An inclusive range of sequences. */
export type Sequences = { readonly from: number; readonly to: number };

export interface PastSource {
  /** Receives warnings about unusable snapshots. Default: none. */
  readonly log?: Log;
  ends(): Promise<Ends>;
  /** The complete ones, oldest first. */
  snapshots(): Promise<readonly StoredSnapshot[]>;
  /** Null if the snapshot is gone, damaged or unreadable. */
  snapshot(name: string): Promise<Uint8Array | null>;
  /** The name of a snapshot that the broker held and could not read, in the latest listing or since. Default: none. */
  readonly unreadableSnapshot?: string | null;
  /** Null if the entry was purged. */
  entry(sequence: number): Promise<Uint8Array | null>;
  /** Entries in order starting at `from`: at least one, but not necessarily all up to `to`. Null if `from` was purged. */
  entries(range: Sequences): Promise<readonly Uint8Array[] | null>;
  /** A message of the value stream with this id, or null if it is not kept. Default: none is. */
  message?(stream: string, sequence: number): Promise<Uint8Array | null>;
  /** The present row of this task, or null if it is not cold. */
  coldRow?(id: string): Promise<ColdRow | null>;
}

/** A past state refers to messages that have been purged since, so a reader is not told to try again. */
export function unreadableInPast({ sequence }: Reference, flaw: Flaw): Problem {
  const why = flaw === 'is missing' ? 'is no longer kept, or cannot be read now' : 'is damaged';
  return problem('LEDGER_BROKEN', `is in message ${sequence} of the value stream, which ${why}`);
}

export function segmentsFrom(source: Pick<PastSource, 'message'>, onFlaw: FlawHandler): SegmentReader {
  return new SegmentReader(function* (stream, sequence) {
    const read = yield* answerTo<Uint8Array | null | Error>((done) => {
      (source.message?.(stream, sequence) ?? Promise.resolve(null)).then(done, done);
    });
    if (read instanceof Error) throw new Abandoned(read.message);
    return read;
  }, onFlaw);
}

/** The broker holds an entry or a snapshot, and cannot read it, or this process lacks its key. */
export class Unreadable extends ConclaveError {
  constructor(what: string, missingKey?: string) {
    super(missingKey === undefined ? 'NO_NATS' : 'NO_KEY', unreadableText(what, missingKey));
  }
}

/** The ledger was purged during the read, which must start over. */
export class Shortened extends ConclaveError {
  constructor() {
    super('TIMEOUT', 'the ledger was purged while it was being read; try again');
  }
}

/** A try fails only if a purge coincides with it, so a few are enough. */
const TRIES_MAX = 5;

/** Runs `attempt` again if the ledger is purged during it. */
export async function unshortened<T>(attempt: () => Promise<T>, tries = 1): Promise<T> {
  try {
    return await attempt();
  } catch (error) {
    if (error instanceof Shortened && tries < TRIES_MAX) return unshortened(attempt, tries + 1);
    throw error;
  }
}

/** All entries from `from` to `to` in batches, prefetching the next batch. Throws `Shortened`. */
export async function* piecesOf(
  source: PastSource,
  { from, to }: Sequences,
): AsyncGenerator<readonly Uint8Array[], void> {
  const ask = (next: number): ReturnType<PastSource['entries']> => {
    const piece = source.entries({ from: next, to });
    // Avoid an unhandled rejection if the consumer stops before awaiting the prefetch.
    piece.catch(() => undefined);
    return piece;
  };
  let next = from;
  let coming = ask(next);
  while (next <= to) {
    const piece = await coming;
    if (piece === null) throw new Shortened();
    next += piece.length;
    if (next <= to) coming = ask(next);
    yield piece;
  }
}
