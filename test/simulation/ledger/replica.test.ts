/** How a replica handles a corrupt or replaced ledger: ledger rules 6 and 7 in docs/internals/design.md. */
import { expect, test } from 'vitest';
import { FORMAT_LATEST } from '../../../src/domain/base/format-table.ts';
import { charts } from '../../../actors/table.ts';
import type { Entry } from '../../../src/domain/base/events.ts';
import type { AgentId, Incarnation } from '../../../src/domain/base/ids.ts';
import { snapshotOf } from '../../../src/domain/fleet/snapshot.ts';
import { emptyState } from '../../../src/domain/fleet/empty-state.ts';
import type { FleetState } from '../../../src/domain/base/state.ts';
import type { LedgerConnection } from '../../../src/ports.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { Replica } from '../../../src/runtime/ledger/replica.ts';
import { loadNewest, restoredFrom, type Loaded } from '../../../src/runtime/ledger/snapshot-loader.ts';
import { encode } from '../../../src/wire/encoding/codec.ts';
import { encodeEntry, hashOf } from '../../../src/wire/encoding/entry.ts';
import { connect } from '../support/ledger-writer.ts';
import { bytes, portsOf, worldOf } from '../support/bus-fixture.ts';

const first: Entry = {
  v: 1,
  genesis: 'g',
  term: 1,
  leader: 'a' as AgentId,
  incarnation: 'a-1' as Incarnation,
  at: 1_750_000_000_000,
  previous: '',
  events: [{ type: 'term.started', cause: 'start', candidates: [], durationMs: 0, vacancyMs: 0 }],
};

/** The next entry, as the term's leader would write it. */
function after(before: Entry, change: Partial<Entry> = {}): Entry {
  return { ...before, previous: hashOf(encodeEntry(before)), events: [], ...change };
}

function queries() {
  const world = worldOf();
  const broken: string[] = [];
  const replica = new Replica({
    ...portsOf(world, 'a'),
    charts,
    log: silentLog,
    lossPatienceMs: 12_000,
    snapshotEntries: 10_000,
    onEntry: () => undefined,
    onAdopted: () => undefined,
    onBroken: ({ code, message }) => broken.push(`${code} ${message}`),
  });
  const receive = (sequence: number, entry: Entry): void => replica.receive(sequence, encodeEntry(entry));
  return { world, replica, receive, broken };
}

const wrongs: readonly (readonly [string, Uint8Array])[] = [
  ['a break in the chain of hashes', encodeEntry(after(first, { previous: 'another' }))],
  ['an entry of another ledger', encodeEntry(after(first, { genesis: 'another' }))],
  ['an entry of another term', encodeEntry(after(first, { term: 2 }))],
  ['a skipped term', encodeEntry(after(first, { term: 3, events: first.events }))],
  ['an entry from a non-leader', encodeEntry(after(first, { incarnation: 'b-1' as Incarnation }))],
  ['an unreadable entry', bytes('not an entry')],
];

test.each(wrongs)('%s stops the replica permanently', (_, wrong) => {
  const { replica, receive, broken } = queries();
  receive(1, first);
  replica.receive(2, wrong);
  expect(broken).toEqual([expect.stringMatching(/^LEDGER_BROKEN ledger entry 2 /)]);
  receive(2, after(first));
  expect({ isBroken: replica.isBroken, sequence: replica.state.sequence }).toEqual({
    isBroken: true,
    sequence: 1,
  });
});

test('an entry of another ledger is reported as such, whatever else is wrong with it', () => {
  const { receive, broken } = queries();
  receive(1, first);
  receive(2, after(first, { genesis: 'another', term: 7, previous: 'another' }));
  expect(broken).toEqual([expect.stringContaining('ledger entry 2 belongs to a different ledger than g')]);
});

test('only a new term may follow a handover', () => {
  const { replica, receive, broken } = queries();
  const handover = after(first, { events: [{ type: 'term.handedOver', reason: 'leave' }] });
  receive(1, first);
  receive(2, handover);
  receive(3, after(handover));
  expect(broken).toEqual([expect.stringContaining('follows the handover of its term')]);
  expect(replica.state.sequence).toBe(2);
});

test('detects a replaced ledger, also after a replay from the start', () => {
  const { replica, receive, broken } = queries();
  receive(1, first);
  replica.restart();
  receive(1, { ...first, genesis: 'another' });
  expect(broken).toEqual([expect.stringContaining('belongs to a different ledger than g')]);
});

test('detects rewritten committed entries, also after a replay from the start', () => {
  const { replica, receive, broken } = queries();
  receive(1, first);
  replica.restart();
  receive(1, { ...first, at: first.at + 1 });
  expect(broken).toEqual([expect.stringContaining('differs from the committed entry')]);
});

test('stops on a truncated ledger without a covering snapshot, after waiting for one', () => {
  const { world, replica, broken } = queries();
  const entries = [first];
  for (let last = first; entries.length < 4; entries.push(last)) last = after(last);
  const writer = connect(world, 'writer');
  for (const [expectedLast, entry] of entries.entries())
    writer.connection.append({ data: encodeEntry(entry), expectedLast, timeoutMs: 1_000 }, () => undefined);
  world.runFor(1_000);
  world.ledger('f').purgeBelow(3);
  replica.follow();
  world.runFor(1_000);
  expect(broken).toEqual([]);
  world.runFor(30_000);
  expect(broken).toEqual([
    expect.stringContaining('the ledger begins at 3, and no snapshot covers the entries before it'),
  ]);
});

function stateOf(genesis: string, sequence: number): FleetState {
  return { ...emptyState(), genesis, sequence, format: FORMAT_LATEST };
}

function dataOf(genesis: string, sequence: number): Uint8Array {
  return encode(snapshotOf(stateOf(genesis, sequence), { lastHash: 'h' }), 'msgpack');
}

test('ignores a snapshot whose content does not match the sequence in its name', () => {
  const stored = { name: '9-x', sequence: 9, bytes: 0, hash: '' };
  expect(restoredFrom(dataOf('g', 9), stored, silentLog)?.state.sequence).toBe(9);
  expect(restoredFrom(dataOf('g', 8), stored, silentLog)).toBeNull();
});

test('skips a snapshot of another ledger in favour of an older one of this ledger', () => {
  const world = worldOf();
  const { ledger } = portsOf(world, 'a');
  let saved = 0;
  const save = (connection: LedgerConnection, genesis: string, sequence: number): void =>
    connection.snapshots.saveSnapshot({ sequence, data: dataOf(genesis, sequence) }, () => (saved += 1));
  ledger.connect((outcome) => {
    if (outcome.kind !== 'opened') throw new Error(outcome.kind);
    save(outcome.connection, 'g', 5);
    save(outcome.connection, 'another', 9);
  });
  world.runUntil(() => saved === 2, { withinMs: 5_000 });
  let loaded: Loaded | null = null;
  loadNewest(
    { ledger, genesis: 'g', log: silentLog, clock: { setTimeout: () => expect.unreachable() } },
    (found) => {
      loaded = found;
    },
  );
  world.runUntil(() => loaded !== null, { withinMs: 5_000 });
  expect(loaded).toMatchObject({ kind: 'restored', restored: { state: { genesis: 'g', sequence: 5 } } });
});
