/** Ledgers of closed formats replay to the states that the release which wrote them gave them. `stores/README.md` describes how they were recorded. */
import { readFileSync } from 'node:fs';
import { deserialize } from 'node:v8';
import { brotliDecompressSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { charts } from '../../actors/table.ts';
import { present } from '../../src/lib/assert.ts';
import { endedQueues, type EndedQueue } from '../../src/domain/base/ended-tasks.ts';
import { isRecord } from '../../src/domain/base/fields.ts';
import { FORMAT_FLOOR, FORMAT_LATEST } from '../../src/domain/base/format-table.ts';
import type { FleetState } from '../../src/domain/base/state.ts';
import { HistoryChecker } from '../../src/domain/checks/history.ts';
import { violations } from '../../src/domain/checks/invariants.ts';
import { canonical } from '../../src/domain/checks/state-hash.ts';
import { applyEntry } from '../../src/domain/fleet/apply.ts';
import { emptyState } from '../../src/domain/fleet/empty-state.ts';
import { encodeSteps, readSnapshot } from '../../src/runtime/ledger/snapshot-loader.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { decodeEntry, hashOf, recordOf } from '../../src/wire/encoding/entry.ts';

/** Each state is the text of `canonical`. */
interface History {
  readonly origin: string;
  readonly entries: readonly Uint8Array[];
  readonly snapshot: { readonly sequence: number; readonly data: Uint8Array; readonly state: string };
  readonly state: string;
  /** One more entry, which starts a term in the newest format of that release. */
  readonly raise: {
    readonly data: Uint8Array;
    readonly state: string;
    /** The ids of ended tasks in the order of their retention, which the text does not keep. */
    readonly queues: Readonly<Record<EndedQueue, readonly string[]>>;
  };
}

function historiesOf(format: number): History[] {
  const file = new URL(`stores/histories-${format}.v8.br`, import.meta.url);
  return deserialize(brotliDecompressSync(readFileSync(file))) as History[];
}

function replay(state: FleetState, entries: readonly Uint8Array[]): FleetState {
  for (const data of entries)
    applyEntry(state, present(decodeEntry(data), 'an entry'), state.sequence + 1, charts);
  return state;
}

function restored(data: Uint8Array, sequence: number): FleetState {
  const read = readSnapshot(data, { name: 'recorded', sequence }, silentLog);
  if (read === null || read instanceof Error) throw new Error('the snapshot cannot be read');
  return read.state;
}

function encoded(state: FleetState, lastHash: string): Uint8Array {
  const steps = encodeSteps(state, { lastHash });
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value;
}

const isEmpty = (value: unknown): boolean =>
  typeof value === 'object' && value !== null ? Object.values(value).every(isEmpty) : !value;

/** Leaves out the empty fields that the record lacks. Any other value there is one that an old entry must not set. */
function withoutAdditions(value: unknown, recorded: unknown): unknown {
  if (Array.isArray(value) && Array.isArray(recorded))
    return value.map((each, i) => withoutAdditions(each, recorded[i]));
  if (!isRecord(value) || !isRecord(recorded)) return value;
  return Object.fromEntries(
    Object.entries(value)
      .filter(([key, each]) => Object.hasOwn(recorded, key) || !isEmpty(each))
      .map(([key, each]) => [key, withoutAdditions(each, recorded[key])]),
  );
}

/** A later release may add any field to the state itself, such as an index, and empty fields to its records. */
function expectRecorded(state: FleetState, text: string): void {
  expect(violations(state)).toEqual([]);
  const now = canonical(state);
  if (now === text) return;
  const recorded = JSON.parse(text) as object;
  const known = Object.entries(JSON.parse(now) as object).filter(([key]) => key in recorded);
  expect(withoutAdditions(Object.fromEntries(known), recorded)).toEqual(recorded);
}

describe.each([2, 3, 4, 5, 6, 7, 8, 9, 10])('format %i', (format) => {
  describe.each(historiesOf(format))('history %# of $origin', ({ entries, snapshot, state, raise }) => {
    const expectRaised = (replayed: FleetState): void => {
      expectRecorded(replay(replayed, [raise.data]), raise.state);
      for (const queue of endedQueues) expect([...replayed[queue]]).toEqual(raise.queues[queue]);
    };

    test('replays from its first entry', () => {
      const replayed = replay(emptyState(), entries);
      expect(replayed.format).toBe(format);
      expectRecorded(replayed, state);
      expectRaised(replayed);
    });

    test('verifies', () => {
      const checker = new HistoryChecker(charts);
      for (const [i, data] of [...entries, raise.data].entries()) checker.add(recordOf(i + 1, data));
      expect(checker.report().problems).toEqual([]);
    });

    test('replays from its snapshot, and has a snapshot in each format that is written', () => {
      const replayed = restored(snapshot.data, snapshot.sequence);
      expectRecorded(replayed, snapshot.state);
      expectRecorded(replay(replayed, entries.slice(snapshot.sequence)), state);
      expectRaised(replayed);
      for (const written of [FORMAT_FLOOR, FORMAT_LATEST]) {
        if (replayed.format < written) {
          const events = [{ type: 'format.raised', format: written }] as const;
          applyEntry(replayed, { ...decodeEntry(raise.data)!, events }, replayed.sequence + 1, charts);
        }
        const again = restored(encoded(replayed, hashOf(raise.data)), replayed.sequence);
        expect(canonical(again)).toBe(canonical(replayed));
      }
    });
  });
});
