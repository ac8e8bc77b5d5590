/** A state that went through a snapshot, and its bytes, is the same state: now, and whatever comes after. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { InvariantBroken } from '../../../src/lib/assert.ts';
import { charts } from '../../../actors/table.ts';
import { applyEntry } from '../../../src/domain/fleet/apply.ts';
import { ConclaveError } from '../../../src/domain/base/errors.ts';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import { violations } from '../../../src/domain/checks/invariants.ts';
import { Placement, type Placed } from '../../../src/domain/placement/placement.ts';
import { restore, snapshotOf } from '../../../src/domain/fleet/snapshot.ts';
import { canonical } from '../../../src/domain/checks/state-hash.ts';
import { emptyState } from '../../../src/domain/fleet/empty-state.ts';
import type { FleetState } from '../../../src/domain/base/state.ts';
import type { Timer } from '../../../src/domain/fleet/timer-kinds.ts';
import { Timers } from '../../../src/domain/fleet/timers.ts';
import { Catalog } from '../../../src/runtime/reads/indexes/catalog.ts';
import { PublicEvents } from '../../../src/runtime/reads/events/public-events.ts';
import { Statistics } from '../../../src/runtime/reads/statistics/statistics.ts';
import { decode, decodeTrusted, encode } from '../../../src/wire/encoding/codec.ts';
import { END_OF_TIME, Harness } from '../support/harness.ts';
import { act, firstFormatOf, histories, placeSome, SoftState, type Step } from '../support/random-history.ts';
import { runsOf } from '../../support/sample.ts';

const settings = {
  requestKeysMax: 40,
  tasksMax: 60,
  endedTasksMax: 8,
  endedTasksMs: 300_000,
  membersMax: 5,
  maxRetries: 2,
};
const lastHash = 'ab'.repeat(32);

function live(steps: readonly Step[]): Harness {
  const fleet = new Harness({ ...settings, firstFormat: firstFormatOf(steps) }, [0, 0.3, 0.9]);
  const soft = new SoftState();
  for (const step of steps) {
    if (step.kind === 'place') placeSome(fleet, soft);
    else act(fleet, step, soft);
  }
  return fleet;
}

const throughBytes = (value: unknown): unknown => decodeTrusted(encode(value, 'msgpack'));
const throughJson = (value: unknown): unknown => decode(encode(value, 'json'));
const asTaken = (value: unknown): unknown => value;
const ways = fc.constantFrom(throughBytes, throughJson, asTaken);

const again = (state: FleetState, way: (value: unknown) => unknown): FleetState =>
  restore(way(snapshotOf(state, { lastHash }))).state;

/** Every order that a decision can come to depend on; the canonical form knows none. */
function ordersIn(state: FleetState): unknown {
  const { members, tasks, proposals, requests, keys, ended, decided, counts } = state;
  return {
    maps: [members, tasks, proposals, requests, keys, counts.tasksByType].map((map) => [...map.keys()]),
    sets: [[...ended], [...decided]],
    slots: [...members.values()].map(({ held, lingering }) => [[...held], [...lingering]]),
    ballots: [...proposals.values()].map(({ ballots }) => [...ballots.keys()]),
  };
}

describe('a restored state', () => {
  it('equals the original state, including order, with or without encoding', async () => {
    await fc.assert(
      fc.property(histories(80), ways, (steps, way) => {
        const { state } = live(steps);
        const restored = restore(way(snapshotOf(state, { lastHash })));
        expect(canonical(restored.state)).toBe(canonical(state));
        expect(ordersIn(restored.state)).toEqual(ordersIn(state));
        expect(violations(restored.state)).toEqual([]);
        expect(restored.lastHash).toBe(lastHash);
      }),
      { numRuns: runsOf(200) },
    );
  });

  it('evolves like the original at every entry, and shares nothing with it or the snapshot', async () => {
    await fc.assert(
      fc.property(histories(60), fc.nat(), ways, (steps, n, way) => {
        const { entries } = live(steps);
        const from = 1 + (n % entries.length);
        const state = emptyState();
        entries.slice(0, from).forEach((entry, i) => {
          applyEntry(state, entry, i + 1, charts);
        });
        const snapshot = way(snapshotOf(state, { lastHash }));
        const before = JSON.stringify(snapshot);
        const restored = restore(snapshot).state;
        entries.slice(from).forEach((entry, i) => {
          applyEntry(state, entry, from + i + 1, charts);
          applyEntry(restored, entry, from + i + 1, charts);
          expect(canonical(restored)).toBe(canonical(state));
          expect(ordersIn(restored)).toEqual(ordersIn(state));
        });
        expect(JSON.stringify(snapshot)).toBe(before);
      }),
      { numRuns: runsOf(150) },
    );
  });

  it('gives a leader the same placements, timers, lists and statistics', async () => {
    await fc.assert(
      fc.property(histories(80), (steps) => {
        const fleet = live(steps);
        const restored = again(fleet.state, throughBytes);
        expect(derivedFrom(restored, fleet)).toEqual(derivedFrom(fleet.state, fleet));
      }),
      { numRuns: runsOf(100) },
    );
  });

  it('publishes the same events for later entries', async () => {
    await fc.assert(
      fc.property(histories(60), fc.nat(), (steps, n) => {
        const { entries } = live(steps);
        const from = 1 + (n % entries.length);
        const state = emptyState();
        entries.slice(0, from).forEach((entry, i) => {
          applyEntry(state, entry, i + 1, charts);
        });
        const restored = again(state, throughBytes);
        const told = [state, restored].map((each) => {
          const publicEvents = new PublicEvents(() => each);
          return entries.slice(from).map((entry, i) => {
            applyEntry(each, entry, from + i + 1, charts);
            return publicEvents.tell(entry);
          });
        });
        expect(told[1]).toEqual(told[0]);
      }),
      { numRuns: runsOf(100) },
    );
  });

  it('knows who led, and how each term ended', () => {
    const fleet = new Harness();
    fleet.emit({ type: 'term.handedOver', reason: 'leave' });
    fleet.lead('b');
    fleet.emit({ type: 'term.handedOver', reason: 'trigger' });
    expect(fleet.state).toMatchObject({ handover: 'trigger', previousHandover: 'leave' });
    expect(again(fleet.state, throughBytes)).toEqual(fleet.state);
  });

  it('is never written below the floor', () => {
    expect(() => again(emptyState(), throughBytes)).toThrow(InvariantBroken);
  });
});

/** What a leader that begins with this state makes of it. */
function derivedFrom(state: FleetState, fleet: Harness): unknown {
  const placed: Placed[] = [];
  const holding = new Map([...state.members].map(([id, { held }]) => [id, held.size]));
  const placement = new Placement(state, { loadOf: (id) => holding.get(id) ?? 0, isEligible: () => true });
  placement.place(20, (each) => placed.push(each));
  const timers = new Timers(state, fleet.settings);
  const due: Timer[] = [];
  for (let next = timers.takeDue(END_OF_TIME); next !== null; next = timers.takeDue(END_OF_TIME))
    due.push(next);
  const catalog = new Catalog(state);
  const page = { skip: 0, take: 200, order: 'oldest' } as const;
  const statistics = new Statistics(state);
  return {
    placed,
    due,
    tasks: catalog.tasks({}, page).items.map(({ spec }) => spec.id),
    proposals: catalog.proposals({}, page).items.map(({ spec }) => spec.id),
    pace: statistics.pace(fleet.at),
    unmet: statistics.unmet(),
  };
}

describe('an invalid snapshot is refused:', () => {
  const snapshot = (): Record<string, unknown> => {
    const fleet = new Harness();
    fleet.join('a', { slots: 3, labels: { zone: 'x' } });
    fleet.join('b');
    fleet.completed(fleet.running('a', { idempotencyKey: 'k' }));
    fleet.failed(fleet.running('a'), true);
    fleet.running('a');
    fleet.propose({ voters: ['bob'] });
    return throughBytes(snapshotOf(fleet.state, { lastHash })) as Record<string, unknown>;
  };
  const codeOf = (value: unknown): string => {
    try {
      restore(value);
      return 'restored';
    } catch (error) {
      if (!(error instanceof ConclaveError)) throw error;
      return error.code;
    }
  };

  it.each([[undefined], [null], [7], ['text'], [[]], [{}], [{ v: 6 }], [new Map()]])('%j', (value) => {
    expect(codeOf(value)).toBe('LEDGER_BROKEN');
  });

  it('another version, which the error names', () => {
    expect(() => restore({ ...snapshot(), v: 1 })).toThrow('version is 1');
    expect(() => restore({ ...snapshot(), v: 99 })).toThrow(
      'written by a newer release: upgrade this process',
    );
  });

  it('any missing field', () => {
    expect(codeOf(snapshot())).toBe('restored');
    for (const name of Object.keys(snapshot())) {
      const { [name]: _, ...rest } = snapshot();
      expect.soft(codeOf(rest), name).toBe('LEDGER_BROKEN');
    }
  });

  it('any missing count', () => {
    const counts = snapshot()['counts'] as Record<string, unknown>;
    for (const name of Object.keys(counts)) {
      const { [name]: _, ...rest } = counts;
      expect.soft(codeOf({ ...snapshot(), counts: rest }), name).toBe('LEDGER_BROKEN');
    }
  });

  it.each(['members', 'tasks', 'proposals', 'requests', 'keys', 'ended'])('a missing field in %s', (name) => {
    const rows = snapshot()[name] as unknown[];
    const [first, ...rest] = rows;
    expect(first).toBeDefined();
    const short = Array.isArray(first) ? first.slice(1) : null;
    expect(codeOf({ ...snapshot(), [name]: [short, ...rest] })).toBe('LEDGER_BROKEN');
  });

  it('a member or ended list that refers to a missing task', () => {
    expect(codeOf({ ...snapshot(), tasks: [] })).toBe('LEDGER_BROKEN');
    const ended = snapshot()['ended'] as TaskId[];
    expect(codeOf({ ...snapshot(), ended: [...ended, 'nothing'] })).toBe('LEDGER_BROKEN');
    expect(codeOf({ ...snapshot(), ended: ended.slice(1) })).toBe('LEDGER_BROKEN');
    expect(codeOf({ ...snapshot(), decided: ['nothing'] })).toBe('LEDGER_BROKEN');
  });

  it('any replaced value causes no other kind of error', async () => {
    const odd = fc.oneof(fc.constantFrom(null, -1, 0.5, '', 'x', [], {}, [null], true), fc.jsonValue());
    await fc.assert(
      fc.property(fc.nat(), odd, (n, value) => {
        const damaged = snapshot();
        const places = placesIn(damaged);
        const [holder, key] = places[n % places.length] as [Record<string, unknown>, string];
        holder[key] = value;
        expect(['LEDGER_BROKEN', 'restored']).toContain(codeOf(damaged));
      }),
      { numRuns: 500 },
    );
  });
});

/** Every position in a value. */
function placesIn(value: unknown): [Record<string, unknown>, string][] {
  if (typeof value !== 'object' || value === null) return [];
  const holder = value as Record<string, unknown>;
  const found: [Record<string, unknown>, string][] = [];
  for (const key of Object.keys(holder)) found.push([holder, key], ...placesIn(holder[key]));
  return found;
}
