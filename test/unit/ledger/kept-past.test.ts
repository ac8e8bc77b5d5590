/** Which snapshots are kept for viewing the past. */
import { expect, it } from 'vitest';
import { run } from '../../../src/coroutine.ts';
import type { LedgerConnection, StoredSnapshot } from '../../../src/ports.ts';
import { encodeEntry } from '../../../src/wire/encoding/entry.ts';
import type { Entry } from '../../../src/domain/base/events.ts';
import { heldForPast, unneeded } from '../../../src/runtime/ledger/kept-past.ts';

const stored = (sequence: number, bytes = 1): StoredSnapshot => ({
  name: `${sequence}-x`,
  sequence,
  bytes,
  hash: '',
});
const sequencesOf = (snapshots: readonly StoredSnapshot[]): number[] =>
  snapshots.map(({ sequence }) => sequence);
const roomy = { first: 1, bytesMax: 1_000, newestBytes: 1 };

it('keeps all snapshots while there are few, except those that the ledger does not continue from', () => {
  const snapshots = [10, 20, 30].map((sequence) => stored(sequence));
  expect(sequencesOf(heldForPast(snapshots, roomy))).toEqual([10, 20, 30]);
  expect(sequencesOf(heldForPast(snapshots, { ...roomy, first: 21 }))).toEqual([20, 30]);
  expect(sequencesOf(heldForPast(snapshots, { ...roomy, first: 22 }))).toEqual([30]);
});

it('spreads many snapshots evenly over the ledger, whenever they were taken', () => {
  let held: readonly StoredSnapshot[] = [];
  for (let sequence = 10; sequence <= 5_000; sequence += 10)
    held = heldForPast([...held, stored(sequence)], roomy);
  expect(held).toHaveLength(24);
  expect(held[0]?.sequence).toBe(10);
  const gaps = held.slice(1).map((each, i) => each.sequence - (held[i]?.sequence ?? 0));
  // Evenly spread it would be 217.
  expect(Math.max(...gaps)).toBeLessThanOrEqual(2 * 217);
});

it('limits the bytes of past snapshots to leave room for the required ones', () => {
  const large = [10, 20, 30, 40].map((sequence) => stored(sequence, 100));
  expect(heldForPast(large, { first: 1, bytesMax: 1_000, newestBytes: 100 })).toHaveLength(2);
  expect(heldForPast(large, { first: 1, bytesMax: 600, newestBytes: 100 })).toEqual([]);
});

it.each([
  [400, 0],
  [520, 100],
  [750, 400],
  [5_000, 700],
])(
  'purges a ledger of %d per mille of its limit up to entry %d, however close its snapshots are',
  (bytes, upTo) => {
    const author = { genesis: 'g', term: 1, leader: 'a', incarnation: 'i' };
    const data = encodeEntry({ v: 1, ...author, at: 10, previous: '', events: [] } as unknown as Entry);
    const readSlot: LedgerConnection['readSlot'] = (_, done) => done({ kind: 'entry', data } as never);
    const bounds = { kind: 'bounds', first: 1, last: 1_000, bytes, bytesMax: 1_000 } as const;
    const found: number[] = [];
    const points = [100, 150, 200, 400, 700];
    run(unneeded({ readSlot }, { points, before: 0, bounds }), (sequence) => found.push(sequence));
    expect(found).toEqual([upTo]);
  },
);
