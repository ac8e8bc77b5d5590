/** The event log: bounded, and from every position that it still keeps without a gap or a repeat. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Entry } from '../../../src/domain/base/events.ts';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import { emptyState } from '../../../src/domain/fleet/empty-state.ts';
import { snakeKeys } from '../../../src/http/events/event-json.ts';
import { EventLog, type EventLogOptions, type Position } from '../../../src/http/events/event-log.ts';

/** A fake ledger that produces entries of `n` events. */
class Source {
  readonly state = emptyState();
  startedBehind: number | null = 0;
  #listen: ((entry: Entry, sequence: number) => void) | null = null;
  #gap: (() => void) | null = null;

  onEntry(listen: (entry: Entry, sequence: number) => void): { close: () => void } {
    this.#listen = listen;
    return { close: () => (this.#listen = null) };
  }

  onGap(listen: () => void): { close: () => void } {
    this.#gap = listen;
    return { close: () => (this.#gap = null) };
  }

  /** Entries up to here were purged: the state resumed from a snapshot. */
  jump(sequence: number): void {
    this.state.sequence = sequence;
    this.#gap?.();
  }

  /** `data`: of each of them. */
  add(n: number, data?: object): void {
    this.state.sequence += 1;
    const events = Array.from({ length: n }, (_, i) => ({
      type: 'task.due' as const,
      id: `task-${i}` as TaskId,
      // Only declared fields are published, and users' data is not converted.
      ...(data === undefined ? {} : { type: 'member.updated', profile: { labels: data } }),
    }));
    const entry = {
      v: 1,
      genesis: 'g',
      term: 3,
      leader: 'ada',
      incarnation: 'ada-1',
      at: 1_000 + this.state.sequence,
    };
    this.#listen?.({ ...entry, previous: '', events } as unknown as Entry, this.state.sequence);
  }
}

function logOf(given: Omit<EventLogOptions, 'readReplica'> = {}): { source: Source; log: EventLog } {
  const source = new Source();
  return { source, log: new EventLog({ readReplica: source, ...given }) };
}

const idOf = ({ sequence, index }: Position): string => `${sequence}.${index}`;

/** Ids from an ordinal to the end. */
function idsFrom(log: EventLog, ordinal: number): string[] {
  const ids: string[] = [];
  for (let at = ordinal; at < log.end; at += 1) {
    const event = log.at(at);
    ids.push(event === undefined ? 'gone' : idOf(event));
  }
  return ids;
}

const sizes = fc.array(fc.nat(6), { minLength: 1, maxLength: 60 });
const idsIn = (entries: readonly number[]): string[] =>
  entries.flatMap((n, i) => Array.from({ length: n }, (_, index) => `${i + 1}.${index}`));

describe('the event log', () => {
  it('discards everything before a gap, and reports its new start', () => {
    const { source, log } = logOf();
    source.add(2);
    source.add(1);
    const before = log.end;
    source.jump(50);
    // A reader that was at the end is now behind the new start.
    expect([log.first, log.end, log.bytes, log.oldest]).toEqual([before + 1, before + 1, 0, '51.0']);
    expect(log.after({ sequence: 2, index: Infinity })).toBeNull();
    expect(log.after({ sequence: 50, index: Infinity })).toBe(before + 1);
    source.add(2);
    expect(idsFrom(log, log.first)).toEqual(['51.0', '51.1']);
  });

  it('returns everything after a retained position, and refuses other positions', async () => {
    await fc.assert(
      fc.property(
        sizes,
        fc.integer({ min: 1, max: 40 }),
        fc.nat(65),
        fc.nat(7),
        (entries, eventsMax, sequence, index) => {
          const { source, log } = logOf({ eventsMax });
          for (const n of entries) source.add(n);
          const all = idsIn(entries);
          const kept = idsFrom(log, log.first);
          expect(kept).toEqual(all.slice(all.length - kept.length));
          expect(kept.length).toBeLessThanOrEqual(eventsMax);
          if (kept.length > 0) expect([log.oldest, log.oldest.split('.')[1]]).toEqual([kept[0], '0']);
          const position = { sequence, index: index === 7 ? Infinity : index };
          const isAfter = (id: string): boolean => {
            const [of = 0, place = 0] = id.split('.').map(Number);
            return of > sequence || (of === sequence && place > position.index);
          };
          const expected = all.filter(isAfter);
          const from = log.after(position);
          if (from === null) expect(expected.length).toBeGreaterThan(kept.length);
          else expect(idsFrom(log, from)).toEqual(expected);
        },
      ),
      { numRuns: 1_000 },
    );
  });

  it("drops an entry's events only when they no longer fit", async () => {
    await fc.assert(
      fc.property(sizes, fc.integer({ min: 6, max: 40 }), (entries, eventsMax) => {
        const { source, log } = logOf({ eventsMax });
        for (const n of entries) source.add(n);
        const dropped = idsIn(entries).length - (log.end - log.first);
        const last = idsIn(entries)[dropped - 1]?.split('.')[0];
        const size = last === undefined ? Infinity : (entries[Number(last) - 1] ?? 0);
        expect(log.end - log.first + size).toBeGreaterThan(eventsMax);
      }),
    );
  });

  it('delivers each event once to readers that join and leave at any time', async () => {
    await fc.assert(
      fc.property(sizes, fc.array(fc.nat(20), { maxLength: 60 }), (entries, pauses) => {
        const { source, log } = logOf();
        const seen: string[] = [];
        let position: Position = { sequence: 0, index: Infinity };
        entries.forEach((n, i) => {
          source.add(n);
          const from = log.after(position) ?? -1;
          for (let at = from; at < Math.min(log.end, from + (pauses[i] ?? 3)); at += 1) {
            position = log.at(at) ?? position;
            seen.push(idOf(position));
          }
        });
        expect([...seen, ...idsFrom(log, log.after(position) ?? -1)]).toEqual(idsIn(entries));
      }),
    );
  });

  it('is bounded in bytes, estimated close to the text size', () => {
    const { source, log } = logOf({ bytesMax: 2_000 });
    for (let i = 0; i < 100; i += 1) source.add(3);
    expect(log.bytes).toBeLessThanOrEqual(2_000);
    const texts = idsFrom(log, log.first).map((_, i) => log.at(log.first + i)?.text ?? '');
    const written = texts.reduce((sum, text) => sum + Buffer.byteLength(text), 0);
    expect(log.bytes / written).toBeGreaterThan(0.8);
    expect(log.bytes / written).toBeLessThan(1.25);
    expect(log.after({ sequence: 1, index: Infinity })).toBeNull();
  });

  it('does not render events that would be dropped at once', () => {
    const { source, log } = logOf({ eventsMax: 10 });
    source.startedBehind = 100;
    for (let i = 0; i < 90; i += 1) source.add(1);
    expect([log.first, log.end, log.oldest]).toEqual([0, 0, '91.0']);
    for (let i = 0; i < 10; i += 1) source.add(1);
    expect([log.end - log.first, log.oldest]).toEqual([10, '91.0']);
    expect(log.after({ sequence: 89, index: Infinity })).toBeNull();
    expect(log.after({ sequence: 90, index: Infinity })).toBe(log.first);
  });

  it('frees old events while ordinals keep increasing', () => {
    const { source, log } = logOf({ eventsMax: 100 });
    for (let i = 0; i < 20_000; i += 1) source.add(1);
    expect([log.first, log.end]).toEqual([19_900, 20_000]);
    expect(log.at(19_899)).toBeUndefined();
    expect(log.at(19_900)?.sequence).toBe(19_901);
  });

  it('renders an event lazily and only once', () => {
    const { source, log } = logOf();
    let written = 0;
    source.add(3, { toJSON: () => (written += 1) });
    expect([log.end, written]).toEqual([3, 0]);
    expect(log.at(1)?.text).toBe(log.at(1)?.text);
    expect(written).toBe(1);
  });

  it('writes one envelope for each event', () => {
    const { source, log } = logOf();
    source.add(2);
    expect(JSON.parse(log.at(1)?.text ?? '')).toEqual({
      id: '1.1',
      sequence: 1,
      kind: 'task.due',
      term: 3,
      at: 1_001,
      committed: true,
      item: { id: 'task-1', type: null },
    });
  });
});

describe('keys in snake_case', () => {
  it('apply only to our own fields, not to user data', () => {
    const theirs = { camelCase: [{ innerKey: 1 }] };
    const item = {
      durationMs: 1,
      payload: theirs,
      result: theirs,
      data: theirs,
      labels: { aB: 'c' },
      list: [{ notBefore: null }],
    };
    expect(snakeKeys(item)).toEqual({
      duration_ms: 1,
      payload: theirs,
      result: theirs,
      data: theirs,
      labels: { aB: 'c' },
      list: [{ not_before: null }],
    });
  });
});
