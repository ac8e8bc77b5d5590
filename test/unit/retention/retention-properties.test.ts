/** Compares the drops in any history with a reference, and checks that lists and statistics follow whole entries. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { decideProposalsDrop, decideTasksDrop } from '../../../src/domain/retention/decide-drops.ts';
import { decideCancel } from '../../../src/domain/tasks/decide-tasks.ts';
import type { LedgerEvent } from '../../../src/domain/base/events.ts';
import { violations } from '../../../src/domain/checks/invariants.ts';
import type { FleetState } from '../../../src/domain/base/state.ts';
import { Queries } from '../../../src/runtime/reads/queries.ts';
import { Statistics } from '../../../src/runtime/reads/statistics/statistics.ts';
import { passed, watched } from '../support/drops.ts';
import { accept, Harness } from '../support/harness.ts';
import { act, firstFormatOf, histories, placeSome, SoftState } from '../support/random-history.ts';
import { tell } from '../support/queries-fixture.ts';
import { runsOf } from '../../support/sample.ts';

/** The reference: keeps a list of ended records, and computes which must be dropped. */
class Ends {
  readonly list: { readonly id: string; readonly at: number }[] = [];

  /** Failed tasks, from format 3 on. */
  readonly failed: typeof this.list = [];
  readonly #failedIds = new Set<string>();

  see(event: LedgerEvent, { at, format }: FleetState): void {
    if (event.type === 'task.failed') this.#failedIds.add(event.id);
    if (event.type === 'task.retried') this.#failedIds.delete(event.id);
    if (event.type === 'task.completed' || event.type === 'task.failed' || event.type === 'task.cancelled')
      this.list.push({ id: event.id, at });
    if (event.type === 'task.retried') this.#remove(event.id);
    if (event.type === 'tasks.dropped') for (const id of event.ids) this.#remove(id, true);
    if (format < 3) return;
    for (const end of this.list.splice(0)) (this.#failedIds.has(end.id) ? this.failed : this.list).push(end);
  }

  /** The oldest of all that have ended go first. */
  #remove(id: string, isDrop = false): void {
    const list = this.failed.some((each) => each.id === id) ? this.failed : this.list;
    const place = list.findIndex((each) => each.id === id);
    if (isDrop) expect(place, `${id} is dropped in its turn`).toBe(0);
    list.splice(place, 1);
  }
}

const tiny = {
  tasksMax: 60,
  endedTasksMax: 3,
  endedTasksMs: 50_000,
  failedTasksMax: 2,
  membersMax: 5,
  maxRetries: 2,
};

it('in any history, exactly the expired or excess records are dropped, in order', async () => {
  await fc.assert(
    fc.property(histories(80), (steps) => {
      const fleet = new Harness({ ...tiny, firstFormat: firstFormatOf(steps) }, [0, 0.5]);
      const ends = new Ends();
      const timers = watched(fleet);
      tell(fleet, (event) => {
        ends.see(event, fleet.state);
      });
      const soft = new SoftState();
      for (const step of steps) {
        if (step.kind === 'place') placeSome(fleet, soft);
        else act(fleet, step, soft);
        fleet.wait(2);
        passed(fleet, timers);
        expect([...fleet.state.ended]).toEqual(ends.list.map(({ id }) => id));
        expect([...fleet.state.failed]).toEqual(ends.failed.map(({ id }) => id));
        expect(ends.failed.length).toBeLessThanOrEqual(tiny.failedTasksMax + 1);
        expect(ends.list.length).toBeLessThanOrEqual(tiny.endedTasksMax + 1);
        const oldest = ends.list[0]?.at ?? fleet.at;
        expect(fleet.at - oldest).toBeLessThanOrEqual(1.05 * tiny.endedTasksMs);
        expect(violations(fleet.state)).toEqual([]);
      }
    }),
    { numRuns: runsOf(150) },
  );
});

it('incrementally updated lists and statistics exclude dropped records', async () => {
  await fc.assert(
    fc.property(histories(80), (steps) => {
      const fleet = new Harness({ ...tiny, firstFormat: firstFormatOf(steps) }, [0, 0.5]);
      const [followed, statistics] = [queriesOf(fleet), new Statistics(fleet.state)];
      const soft = new SoftState();
      let told = fleet.events().length;
      for (const step of steps) {
        if (step.kind === 'place') placeSome(fleet, soft);
        else act(fleet, step, soft);
        decideTasksDrop(fleet);
        decideProposalsDrop(fleet);
        for (const event of fleet.events().slice(told)) {
          statistics.touch(event);
          followed.touch(event);
        }
        told = fleet.events().length;
      }
      const fresh = queriesOf(fleet);
      expect(followed.tasks({ limit: 100 })).toEqual(fresh.tasks({ limit: 100 }));
      expect(followed.proposals({ limit: 100 })).toEqual(fresh.proposals({ limit: 100 }));
      const built = new Statistics(fleet.state);
      expect(statistics.pace(fleet.at).oldestWaitingMs).toBe(built.pace(fleet.at).oldestWaitingMs);
      expect(statistics.unmet()).toHaveLength(built.unmet().length);
    }),
    { numRuns: runsOf(150) },
  );
});

it('a task that is cancelled and dropped in one entry no longer counts as waiting', () => {
  const fleet = new Harness({ endedTasksMax: 1 });
  const statistics = new Statistics(fleet.state);
  const ids = fleet.submitAll([{}, {}, {}, {}]);
  for (const event of fleet.events()) statistics.touch(event);
  const told = fleet.events().length;
  for (const id of ids) accept(decideCancel(fleet, id));
  decideTasksDrop(fleet);
  for (const event of fleet.events().slice(told)) statistics.touch(event);
  fleet.wait(500);
  expect(statistics.pace(fleet.at).oldestWaitingMs).toBeNull();
  expect(statistics.unmet()).toEqual([]);
});

/** One that has been asked before anything happened, and follows from then on. */
function queriesOf(fleet: Harness): Queries {
  const queries = new Queries({
    fleet: 'f',
    state: () => fleet.state,
    memberState: () => null,
    suspicionOf: () => null,
    roster: { get: () => undefined },
    now: () => 0,
    ledgerNow: () => fleet.at,
    hasLeader: () => true,
    fault: () => null,
    broker: () => null,
  });
  queries.prepare();
  return queries;
}
