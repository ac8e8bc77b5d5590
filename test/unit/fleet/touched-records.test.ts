/** A checker that looks only at what an entry touched misses nothing that the entry changed. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { charts } from '../../../actors/table.ts';
import { applyEntry } from '../../../src/domain/fleet/apply.ts';
import { decideDeath } from '../../../src/domain/members/decide-members.ts';
import { violationsIn } from '../../../src/domain/checks/invariants.ts';
import { areAlike } from '../../../src/domain/checks/state-hash.ts';
import { emptyState } from '../../../src/domain/fleet/empty-state.ts';
import { touchedBy } from '../../simulation/support/touched.ts';
import { Harness } from '../support/harness.ts';
import { act, firstFormatOf, histories, placeSome, SoftState, type Step } from '../support/random-history.ts';

function live(steps: readonly Step[]): Harness {
  const fleet = new Harness({
    tasksMax: 60,
    endedTasksMax: 4,
    endedTasksMs: 60_000,
    membersMax: 5,
    firstFormat: firstFormatOf(steps),
  });
  const soft = new SoftState();
  for (const step of steps) {
    if (step.kind === 'place') placeSome(fleet, soft);
    else act(fleet, step, soft);
  }
  return fleet;
}

it('every record that an entry changes is marked as touched, and touched records are valid', async () => {
  await fc.assert(
    fc.property(histories(60), (steps) => {
      const state = emptyState();
      live(steps).entries.forEach((entry, i) => {
        const before = structuredClone({ ...state, tasks: new Map(state.tasks) });
        applyEntry(state, entry, i + 1, charts);
        const touched = touchedBy(entry.events, state);
        for (const name of ['tasks', 'members', 'proposals'] as const) {
          expect([...touched[name]]).toEqual(
            expect.arrayContaining(changedIn(before[name], new Map<string, unknown>(state[name]))),
          );
        }
        expect(violationsIn(state, touched, entry.events)).toEqual([]);
      });
    }),
    { numRuns: 100 },
  );
});

it('a task that ends and is dropped in one entry touches its agent', () => {
  const fleet = new Harness({ endedTasksMax: 0 });
  fleet.join('a');
  const id = fleet.running('a');
  fleet.emit({ type: 'task.completed', id, attempt: 1, result: null });
  fleet.emit({ type: 'tasks.dropped', ids: [id] });
  const since = fleet.events().slice(-2);
  expect(touchedBy(since, fleet.state).members).toContain('a');
});

it('a falsely dead agent that returns with fewer slots is not reported as overloaded', () => {
  const fleet = new Harness();
  fleet.join('a', { slots: 2 });
  const before = fleet.events().length;
  fleet.running('a');
  fleet.running('a');
  decideDeath(fleet, fleet.member('a'), 'fell silent');
  fleet.join('a', { slots: 1 });
  const since = fleet.events().slice(before);
  expect(violationsIn(fleet.state, touchedBy(since, fleet.state), since)).toEqual([]);
});

it('detects damage to a touched record', () => {
  const fleet = new Harness();
  fleet.join('a');
  const before = fleet.events().length;
  fleet.running('a');
  const since = fleet.events().slice(before);
  const { state } = fleet;
  expect(violationsIn(state, touchedBy(since, state), since)).toEqual([]);
  fleet.member('a').held.clear();
  expect(violationsIn(state, touchedBy(since, state), since).join()).toContain('I4');
  state.counts.tasksDropped += 1;
  expect(violationsIn(state, touchedBy([], state), []).join()).toContain('I5');
});

function changedIn(before: ReadonlyMap<string, unknown>, after: ReadonlyMap<string, unknown>): string[] {
  const ids = new Set([...before.keys(), ...after.keys()]);
  return [...ids].filter((id) => !areAlike(before.get(id), after.get(id)));
}
