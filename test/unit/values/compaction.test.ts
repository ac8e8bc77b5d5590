/** What compaction plans, and whether its plans keep up with a steady load. */
import { describe, expect, test } from 'vitest';
import { emptyState } from '../../../src/domain/fleet/empty-state.ts';
import {
  copiedBytesOf,
  planCompaction,
  roundBytesOf,
  type CompactionInput,
} from '../../../src/domain/values/compaction.ts';
import { lackOfCapacity } from '../../../src/domain/values/stream-capacity.ts';
import { StreamUsage } from '../../../src/runtime/leader/values/stream-usage.ts';
import { sumOf } from '../../../src/lib/sum.ts';

const BYTES_MAX = 1_000_000;

/** A stream of packs that are live or garbage as a whole. */
function model() {
  const state = emptyState();
  const stream = (state.valueStream = { id: 'one', last: 0, sealed: 0, released: 0, releases: [] });
  const stored = new Map<number, number>();
  const usage = new StreamUsage();
  let bytes = 0;
  const write = (size: number, isLive: boolean) => {
    const sequence = (stream.last += 1);
    stored.set(sequence, size);
    usage.wrote(sequence, size);
    bytes += size;
    if (isLive) state.packs.set(sequence, { sequence, bytes: size, liveBytes: size });
  };
  const purge = (upTo: number) => {
    for (const [sequence, size] of stored) if (sequence <= upTo && stored.delete(sequence)) bytes -= size;
  };
  const facts = () => {
    const [first = stream.last + 1] = stored.keys();
    return { id: 'one', first, last: stream.last, bytes, bytesMax: BYTES_MAX };
  };
  const plan = (input: Partial<CompactionInput> = {}) => {
    const { sizes, churn } = usage;
    return planCompaction(state, {
      facts: facts(),
      last: stream.last,
      sizes,
      churn,
      recordBytes: 5_000,
      ...input,
    });
  };
  return { state, stream, usage, write, purge, facts, plan };
}

/** Sizes of messages: positive if they are live, and negative if they are garbage. */
const times = (count: number, size: number) => Array.from({ length: count }, () => size);

test.each<[string, number[], Partial<CompactionInput>, object | null]>([
  ['everything is garbage', times(10, -10), {}, { upTo: 10, copies: [] }],
  ['everything is live', times(10, 80_000), {}, null],
  ['garbage comes first', [-10, -10, 10], {}, { upTo: 2, copies: [] }],
  ['half is garbage', [20_000, 20_000, -40_000], {}, { upTo: 3, copies: [1, 2] }],
  ['that is too little to move a pack', [-10, 10, 10, -20], {}, { upTo: 1, copies: [] }],
  ['many tiny messages lie behind a large one', [100_000, ...times(40, -1_000)], {}, null],
  ['an earlier leader wrote them', [100_000, ...times(40, -1_000)], { sizes: new Map() }, null],
  ['garbage before it would pay for that copy', [-200_000, 100_000, -1], {}, { upTo: 1, copies: [] }],
  ['one large message lies behind many tiny ones', [1, 1, 1, -100_000], {}, { upTo: 4, copies: [1, 2, 3] }],
  ['less than half is garbage, and there is room', [...times(5, 100_000), -150_000], {}, null],
  [
    'garbage has half of the spare room',
    [50_000, ...times(5, 90_000), -210_000],
    {},
    { upTo: 1, copies: [1] },
  ],
  ['it is written fast', [50_000, 450_000, -150_000], { churn: 30_000 }, { upTo: 1, copies: [1] }],
  ['a deleted task is to be erased', [10, 10, -1, 10], { erase: 3 }, { upTo: 3, copies: [1, 2] }],
  ['an upload is in progress', [10, -20_000, -20_000, -10, 10], { last: 3 }, { upTo: 3, copies: [1] }],
])('compaction when %s', (_, sizes, input, expected) => {
  const { write, plan } = model();
  for (const size of sizes) write(Math.abs(size), size > 0);
  const planned = plan(input);
  expect(planned && { ...planned, copies: planned.copies.map(({ sequence }) => sequence) }).toEqual(expected);
});

test('rounds of compaction whose leaders die leave room for another', () => {
  const stream = { bytes: 1_600_000, bytesMax: 2_000_000 };
  for (let round = 0; round < 6; round += 1) stream.bytes += roundBytesOf(stream, 32_768);
  expect(roundBytesOf(stream, 32_768)).toBe(32_768);
});

describe('a steady load beside long-lived data that lies in one run', () => {
  const [PASSES_A_GRACE, RECORD] = [10, 5_000];

  /** The shares are of the stream: what is live, and what is written within a grace. */
  function run(liveShare: number, churnShare: number) {
    const { state, stream, usage, write, purge, facts, plan } = model();
    const liveBytes = RECORD * Math.floor((liveShare * BYTES_MAX) / RECORD);
    for (let i = 0; i < liveBytes; i += RECORD) write(RECORD, true);
    const size = (churnShare * BYTES_MAX) / PASSES_A_GRACE;
    const releases: number[] = [];
    const totals = { refused: 0, written: 0, copied: 0 };
    for (let pass = 0; totals.written < 4 * BYTES_MAX && totals.refused < 100; pass += 1) {
      usage.update(pass, { first: facts().first, liveBytes, graceMs: PASSES_A_GRACE });
      purge(releases[pass - PASSES_A_GRACE - 1] ?? 0);
      for (let next = plan(); next !== null; next = plan()) {
        for (const each of next.copies) state.packs.delete(each.sequence);
        for (const each of next.copies) write(copiedBytesOf(each), true);
        usage.copied(sumOf(next.copies, copiedBytesOf));
        totals.copied += sumOf(next.copies, copiedBytesOf);
        stream.released = next.upTo;
      }
      releases.push(stream.released);
      if (lackOfCapacity('payload', { ...facts(), liveBytes, recordBytes: RECORD }, size) !== null)
        totals.refused += 1;
      else {
        write(size, false);
        totals.written += size;
      }
    }
    return totals;
  }

  test.each([0.01, 0.03, 0.06, 0.1, 0.15])('is never refused at the bound for a churn of %d', (churn) => {
    // The manual's rule for the size, twice the live bytes plus six times the churn, leaves a margin of 5 % to this.
    expect(run(0.55 - 3 * churn, churn).refused).toBe(0);
  });

  test('copies no more than it frees while the stream is far from full', () => {
    const { copied, written } = run(0.2, 0.02);
    expect(copied).toBeLessThanOrEqual(written);
  });

  test('that is too fast is slowed down, and never stopped', () => {
    const { refused, written } = run(0.5, 0.1);
    expect(refused).toBeGreaterThan(0);
    expect(written).toBeGreaterThan(refused * 2_000);
  });
});
