/** Past states, rebuilt from an in-memory ledger. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decideDeath } from '../../../src/domain/members/decide-members.ts';
import { decideRetry } from '../../../src/domain/tasks/decide-retry.ts';
import type { Entry } from '../../../src/domain/base/events.ts';
import type { FleetState } from '../../../src/domain/base/state.ts';
import { canonical } from '../../../src/domain/checks/state-hash.ts';
import { Chronicle } from '../../../src/runtime/reads/past/chronicle.ts';
import { applyShared, copyOf } from '../../../src/runtime/reads/past/copies.ts';
import { STEP_MS } from '../../../src/runtime/reads/past/figures.ts';
import { Milestones } from '../../../src/runtime/reads/past/milestones.ts';
import { Past } from '../../../src/runtime/reads/past/past.ts';
import { PastStates } from '../../../src/runtime/reads/past/past-states.ts';
import { accept, Harness } from '../support/harness.ts';
import { paperLedger, stateAfter, type PaperLedger } from '../support/memory-ledger.ts';
import { act, firstFormatOf, histories, placeSome, SoftState, type Step } from '../support/random-history.ts';
import { runsOf } from '../../support/sample.ts';

function live(steps: readonly Step[]): Harness {
  const fleet = new Harness(
    { endedTasksMax: 8, requestKeysMax: 40, firstFormat: firstFormatOf(steps) },
    [0, 0.3, 0.9],
  );
  const soft = new SoftState();
  for (const step of steps) {
    if (step.kind === 'place') placeSome(fleet, soft);
    else act(fleet, step, soft);
  }
  return fleet;
}

/** Ada completes a task every second; each takes two entries, behind two that begin the ledger. */
function busy(tasks: number): Harness {
  const fleet = new Harness();
  fleet.join('ada');
  for (let i = 0; i < tasks; i += 1) {
    fleet.wait(500);
    const id = fleet.running('ada', { target: `egg ${i}` });
    fleet.wait(500);
    fleet.completed(id);
  }
  return fleet;
}

/** Two tasks have failed: one is tried again by hand, the other one's agent was not dead after all. */
function revived(): Harness {
  const fleet = new Harness();
  fleet.join('ada');
  const failed = fleet.running('ada');
  fleet.failed(failed, true);
  fleet.running('ada', { maxRetries: 0 });
  decideDeath(fleet, fleet.member('ada'), 'was silent');
  fleet.wait(1);
  accept(decideRetry(fleet, failed));
  fleet.wait(1);
  fleet.join('ada');
  return fleet;
}

function goOn(state: FleetState, entries: readonly Entry[]): void {
  for (const entry of entries.slice(state.sequence)) applyShared(state, entry, state.sequence + 1);
}

const chronicleOf = (source: PaperLedger): Chronicle => new Chronicle(source, new Milestones());
const pastOf = (source: PaperLedger): Past => new Past({ source, fleet: 'test' });

describe('the state at a past entry', () => {
  it('equals a replay up to that entry, from any starting point and in any query order', async () => {
    const places = fc.array(fc.nat(1_000), { minLength: 1, maxLength: 6 });
    await fc.assert(
      fc.property(histories(60), places, places, async (steps, asked, taken) => {
        const { entries } = live(steps);
        const within = (place: number): number => 1 + (place % entries.length);
        const snapshots = [...new Set(taken.map(within))].sort((a, b) => a - b);
        const source = paperLedger(entries, { snapshots });
        // In half of the cases, the ledger has been read before.
        const milestones = new Milestones(4);
        if (asked.length % 2 === 0) await new Chronicle(source, milestones).history({});
        const pastStates = new PastStates({ source, fleet: 'test', milestones });
        for (const sequence of asked.map(within)) {
          const found = await pastStates.at(sequence);
          const state = found.kind === 'still' ? canonical(found.pastState.state) : found;
          expect(state).toEqual(canonical(stateAfter(entries, sequence)));
        }
      }),
      { numRuns: runsOf(60) },
    );
  });

  it('is independent of its copies', () => {
    const { entries } = revived();
    const last = canonical(stateAfter(entries, entries.length));
    for (let sequence = 0; sequence <= entries.length; sequence += 1) {
      const state = stateAfter(entries, sequence);
      const copy = copyOf(state);
      goOn(state, entries);
      expect.soft(canonical(copy)).toEqual(canonical(stateAfter(entries, sequence)));
      goOn(copy, entries);
      expect.soft([state, copy].map(canonical)).toEqual([last, last]);
    }
  });

  it('shares no collection with its copy, so a later pause does not appear in the past', () => {
    const { state } = revived();
    const copy = copyOf(state);
    const shared = (Object.keys(state) as (keyof FleetState)[]).filter(
      (name) => 'size' in Object(state[name]) && state[name] === copy[name],
    );
    expect(shared).toEqual([]);
  });

  it('caches intermediate states for later queries', async () => {
    const milestones = new Milestones(20);
    const pastStates = new PastStates({ source: paperLedger(busy(20).entries), fleet: 'test', milestones });
    await pastStates.at(40);
    expect(Array.from(milestones.states, ({ sequence }) => sequence)).toEqual([7, 13, 19, 25, 31, 37]);
  });

  it('is computed once for concurrent callers', async () => {
    const source = paperLedger(busy(20).entries);
    const past = pastOf(source);
    const asked = [past.look({ at: 30 }, 'status', null), past.look({ at: 30 }, 'tasks', {})];
    await Promise.all([...asked, past.look({ at: 30 }, 'agents', {})]);
    expect(new Set(source.read.entries).size).toBe(source.read.entries.length);
  });

  it('is unavailable before the oldest snapshot of a compacted ledger', async () => {
    const { entries } = busy(20);
    const past = pastOf(paperLedger(entries, { first: 11, snapshots: [4, 10, 20] }));
    expect(await past.look({ at: 9 }, 'status', null)).toEqual({ kind: 'purged', oldest: 10 });
    expect(await past.look({ at: 10 }, 'status', null)).toMatchObject({ asOf: { sequence: 10 } });
    expect(await past.look({ at: 43 }, 'status', null)).toEqual({ kind: 'unwritten', last: 42 });
  });

  it('can be selected by time, as the last entry up to then', async () => {
    const { entries } = busy(20);
    const past = pastOf(paperLedger(entries));
    for (const sequence of [1, 7, 30, 42]) {
      const at = entries[sequence - 1]?.at ?? 0;
      const [then, later] = await Promise.all(
        [at, at + 1].map((time) => past.look({ time }, 'status', null)),
      );
      // The first two were written at once.
      const asOf = { sequence: Math.max(2, sequence) };
      expect.soft([then, later]).toMatchObject([{ asOf }, { asOf }]);
    }
  });
});

describe('the history', () => {
  it('gives the written, completed and waiting counts for each step', async () => {
    const { entries } = busy(20);
    const history = await pastOf(paperLedger(entries)).history({ steps: 4 });
    const begin = entries[0]?.at ?? 0;
    expect(history).toMatchObject({
      from: begin,
      stepMs: 2 * STEP_MS,
      // A task is completed on the full second, the twentieth with the third step.
      figures: {
        entries: [21, 20, 1],
        completed: [9, 10, 1],
        retries: [0, 0, 0],
        pending: [0, 0, 0],
        waitMs: [0, 0, null],
        sequences: [21, 41, 42],
      },
      terms: [{ term: 1, leader: 'leader' }],
      moments: [{ kind: 'leader.elected' }, { text: 'ada joined' }],
      oldest: { sequence: 1, at: begin },
      newest: { sequence: 42 },
    });
  });

  it('is the same whether read from the start or backwards from a snapshot', async () => {
    const { entries } = busy(50);
    const steps = { from: entries[0]?.at ?? 0, steps: 10 };
    const whole = chronicleOf(paperLedger(entries));
    const backwards = chronicleOf(paperLedger(entries, { snapshots: [20, 60, 90] }));
    const expected = await whole.history(steps);
    // Waits until all of it is read.
    await backwards.around(steps.from);
    expect(await backwards.history(steps)).toEqual(expected);
  });

  it('reads each entry once, however often it is asked', async () => {
    const source = paperLedger(busy(50).entries, { snapshots: [20, 60, 90] });
    const chronicle = chronicleOf(source);
    await Promise.all([chronicle.history({}), chronicle.history({}), chronicle.around(0)]);
    await chronicle.history({});
    expect(source.read.entries.toSorted((a, b) => a - b)).toEqual(
      Array.from({ length: 102 }, (_, i) => i + 1),
    );
  });
});

describe('entries', () => {
  it('are listed around a given entry, with descriptions', async () => {
    const past = pastOf(paperLedger(busy(20).entries));
    const around = async (at: number): Promise<unknown> => {
      const found = await past.entries({ at, limit: 5 });
      return 'kind' in found ? found : found.map(({ sequence }) => sequence);
    };
    expect(await around(20)).toEqual([18, 19, 20, 21, 22]);
    expect(await around(1)).toEqual([1, 2, 3, 4, 5]);
    expect(await around(42)).toEqual([38, 39, 40, 41, 42]);
    expect(await around(1_000)).toEqual([38, 39, 40, 41, 42]);
    expect(await past.entries({ at: 4, limit: 1 })).toMatchObject([
      { sequence: 4, leader: 'leader', lines: [{ text: 'ada completed scan egg 0' }], linesLeftOut: 0 },
    ]);
  });

  it('are distinguished from purged entries', async () => {
    const past = pastOf(paperLedger(busy(20).entries, { first: 11, snapshots: [10] }));
    expect(await past.entries({ at: 10, limit: 5 })).toEqual({ kind: 'purged', oldest: 11 });
  });
});
