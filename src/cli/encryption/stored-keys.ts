/** Counts the stored messages of each encryption key. It reads all of the fleet's streams beneath the sealing, and so needs no key. */
import { ConclaveError } from '../../domain/base/errors.ts';
import type { Ledger, LedgerConnection, Unavailable } from '../../ports.ts';
import { connectLedger, LedgerSource, piecesOf, unshortened } from '../../runtime/reads/index.ts';
import { storedKeyOf } from '../../sealing/stored.ts';

export interface StoredCounts {
  entries: number;
  snapshots: number;
  values: number;
}

export interface StoredKeys {
  readonly byKey: ReadonlyMap<string, StoredCounts>;
  /** The messages and snapshots whose key cannot be told: they are incomplete, damaged or unreadable now. */
  readonly unknown: number;
}

/** The first sequences of the ledger and the value stream. A stream that is missing or empty starts at infinity. */
export interface StreamStarts {
  readonly ledger: number;
  readonly values: number;
}

const LANES = 8;

type Note = (kind: keyof StoredCounts, data: Uint8Array | null) => void;

export function storedKeys(ledger: Ledger): Promise<StoredKeys> {
  return unshortened(async () => {
    const byKey = new Map<string, StoredCounts>();
    let unknown = 0;
    const note: Note = (kind, data) => {
      const id = data && storedKeyOf(data);
      if (id === null) unknown += 1;
      else byKey.getOrInsert(id, { entries: 0, snapshots: 0, values: 0 })[kind] += 1;
    };
    await withConnection(ledger, async (connection) => {
      await scanEntries(ledger, note);
      await scanSnapshots(connection, note);
      await scanValues(connection, note);
    });
    return { byKey, unknown };
  });
}

export function streamStarts(ledger: Ledger): Promise<StreamStarts> {
  return withConnection(ledger, async (connection) => {
    const bounds = await answerOf(connection.readBounds.bind(connection));
    const info = await answerOf(connection.values.describe.bind(connection.values));
    return { ledger: bounds.first, values: info.kind === 'found' && info.bytes > 0 ? info.first : Infinity };
  });
}

async function scanEntries(ledger: Ledger, note: Note): Promise<void> {
  const source = new LedgerSource(ledger);
  try {
    const { first, last } = await source.ends();
    if (last === 0) return;
    for await (const piece of piecesOf(source, { from: first, to: last }))
      for (const data of piece) note('entries', data);
  } finally {
    source.close();
  }
}

async function scanSnapshots({ snapshots: store }: LedgerConnection, note: Note): Promise<void> {
  const { snapshots, unreadable = [], incomplete = [] } = await answerOf(store.listSnapshots.bind(store));
  for (const _ of [...unreadable, ...incomplete]) note('snapshots', null);
  for (const { name } of snapshots) {
    const loaded = await answerOf(store.loadSnapshot.bind(store, name));
    if (loaded.kind !== 'missing') note('snapshots', loaded.kind === 'snapshot' ? loaded.data : null);
  }
}

async function scanValues({ values: stream }: LedgerConnection, note: Note): Promise<void> {
  const info = await answerOf(stream.describe.bind(stream));
  if (info.kind === 'missing') return;
  const missing: number[] = [];
  let next = Math.max(1, info.first);
  const lane = async (): Promise<void> => {
    while (next <= info.last) {
      const sequence = next++;
      const read = await answerOf(stream.read.bind(stream, { id: info.id, sequence }));
      if (read.kind === 'message') note('values', read.data);
      else missing.push(sequence);
    }
  };
  await Promise.all(Array.from({ length: LANES }, lane));
  // The server also calls a message missing that it cannot load. Only a purge explains one.
  const after = await answerOf(stream.describe.bind(stream));
  for (const sequence of missing) if (after.kind === 'found' && sequence >= after.first) note('values', null);
}

async function withConnection<T>(
  ledger: Ledger,
  use: (connection: LedgerConnection) => Promise<T>,
): Promise<T> {
  const connection = await connectLedger(ledger);
  if (connection === null) throw new ConclaveError('NOT_FOUND', 'the fleet has no ledger');
  return use(connection).finally(() => connection.close());
}

async function answerOf<T extends { readonly kind: string }>(
  ask: (done: (answer: T) => void) => void,
): Promise<Exclude<T, { readonly kind: 'unavailable' }>> {
  const answer = await new Promise<T>(ask);
  if (answer.kind !== 'unavailable') return answer as Exclude<T, { readonly kind: 'unavailable' }>;
  throw new ConclaveError(
    'NO_NATS',
    `the fleet's streams cannot be read: ${(answer as T & Unavailable).reason}`,
  );
}
