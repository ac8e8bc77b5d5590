/** An in-memory ledger for tests of past states: entries, the first retained sequence, and some snapshots. */
import { charts } from '../../../actors/table.ts';
import { applyEntry } from '../../../src/domain/fleet/apply.ts';
import type { Entry } from '../../../src/domain/base/events.ts';
import { snapshotOf } from '../../../src/domain/fleet/snapshot.ts';
import { emptyState } from '../../../src/domain/fleet/empty-state.ts';
import type { FleetState } from '../../../src/domain/base/state.ts';
import type { PastSource } from '../../../src/runtime/reads/past/source.ts';
import { encode } from '../../../src/wire/encoding/codec.ts';
import { encodeEntry } from '../../../src/wire/encoding/entry.ts';

/** Entries per read. */
const PIECE = 3;

export interface PaperLedger extends PastSource {
  /** Sequence of the first entry that is left. */
  first: number;
  /** Entries and snapshots that were read so far, by sequence. */
  readonly read: { readonly entries: number[]; readonly snapshots: number[] };
}

export function stateAfter(entries: readonly Entry[], sequence: number): FleetState {
  const state = emptyState();
  entries.slice(0, sequence).forEach((entry, i) => {
    applyEntry(state, entry, i + 1, charts);
  });
  return state;
}

export function paperLedger(
  entries: readonly Entry[],
  { first = 1, snapshots = [] }: { readonly first?: number; readonly snapshots?: readonly number[] } = {},
): PaperLedger {
  const read: PaperLedger['read'] = { entries: [], snapshots: [] };
  const ledger: PaperLedger = {
    first,
    read,
    ends: () => Promise.resolve({ first: ledger.first, last: entries.length }),
    snapshots: () =>
      Promise.resolve(
        snapshots.map((sequence) => ({ name: `${sequence}-x`, sequence, bytes: 1, hash: 'not looked at' })),
      ),
    snapshot: (name) => {
      const sequence = Number.parseInt(name, 10);
      read.snapshots.push(sequence);
      const taken = snapshotOf(stateAfter(entries, sequence), { lastHash: 'not looked at' });
      return Promise.resolve(encode(taken, 'msgpack'));
    },
    entry: (sequence) =>
      Promise.resolve(sequence < ledger.first ? null : encodeEntry(entries[sequence - 1]!)),
    entries: ({ from, to }) => {
      if (from < ledger.first) return Promise.resolve(null);
      const piece = entries.slice(from - 1, Math.min(to, from - 1 + PIECE));
      read.entries.push(...piece.map((_entry, i) => from + i));
      return Promise.resolve(piece.map(encodeEntry));
    },
  };
  return ledger;
}
