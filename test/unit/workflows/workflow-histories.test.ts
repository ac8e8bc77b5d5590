/** Random histories of tasks that wait: no decision breaks an invariant, and copies of the state stay as they were. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { violations } from '../../../src/domain/checks/invariants.ts';
import { canonical } from '../../../src/domain/checks/state-hash.ts';
import type { TaskChanges } from '../../../src/domain/reports/changes.ts';
import { decideFollowUps } from '../../../src/domain/tasks/decide-follow-ups.ts';
import { decideDeath } from '../../../src/domain/members/decide-members.ts';
import type { Blame } from '../../../src/domain/base/events.ts';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import { emptyState } from '../../../src/domain/fleet/empty-state.ts';
import { isEnded, type Task } from '../../../src/domain/base/state.ts';
import { decideRetry } from '../../../src/domain/tasks/decide-retry.ts';
import { decideCancel, decideSubmit, type TaskRequest } from '../../../src/domain/tasks/decide-tasks.ts';
import { applyShared, copyOf } from '../../../src/runtime/reads/past/copies.ts';
import { proposalOf, taskOf } from '../support/harness.ts';
import { child, named, WaitingHarness } from '../support/waiting-harness.ts';
import { sample } from '../../support/sample.ts';

type Draw = (count: number) => number;
const oneOf = <T>(draw: Draw, items: readonly T[]): T => items[draw(items.length)] as T;
const some = <T>(draw: Draw, make: () => T): T[] => Array.from({ length: oneOf(draw, [0, 0, 1, 2]) }, make);

/** Two fill a mailbox. */
const large = 'x'.repeat(400_000);

function requestOf(draw: Draw): Partial<TaskRequest> {
  const name = oneOf(draw, ['a', 'b']);
  const replacing = named(name, { replaces: true, maxDelayMs: 30_000 });
  const expiring = named(name, { replaces: true, expiresMs: 20_000 });
  return oneOf(draw, [
    {},
    {},
    { approval: proposalOf() },
    named(name),
    replacing,
    { ...replacing, delayMs: 20_000 },
    expiring,
  ]);
}

function changesOf(draw: Draw, other: TaskId): Partial<TaskChanges> {
  const key = (): string => oneOf(draw, ['k', 'l', 'm', 'n']);
  const letter = { type: oneOf(draw, [null, 'go']), data: oneOf(draw, ['data', 'data', large]), start: null };
  const message = { number: draw(5), at: 0, type: null };
  const journal = { after: draw(3), ...oneOf(draw, [{}, { of: key() }, { order: 1 + draw(4), message }]) };
  const byName = { to: { type: 'scan', name: oneOf(draw, ['a', 'b']) } };
  const start = { to: { type: 'scan', name: 'a' }, start: taskOf(named('a')) };
  return {
    values:
      draw(2) === 0 ? [] : [{ name: key(), value: 'x'.repeat(draw(9)), ...oneOf(draw, [{}, { journal }]) }],
    read: some(draw, () => 1 + draw(4)),
    cancel: some(draw, key),
    children: some(draw, () => child(key(), requestOf(draw))),
    votes: draw(5) === 0 ? [{ key: key(), proposal: proposalOf() }] : [],
    sends: some(draw, () => ({
      ...letter,
      ...oneOf(draw, [{ to: { child: key() } }, { to: { id: other } }, byName, start]),
    })),
    ...oneOf(draw, [{}, { states: ['a'] }]),
  };
}

function step(fleet: WaitingHarness, draw: Draw): void {
  const tasks = [...fleet.state.tasks.values()];
  const pick = (fits: (task: Task) => boolean, act: (id: TaskId) => unknown) => () => {
    const fitting = tasks.filter(fits);
    if (fitting.length > 0) act(oneOf(draw, fitting).spec.id);
  };
  const reporting = (act: (id: TaskId, changes: Partial<TaskChanges>) => unknown) =>
    pick(
      (task) => task.attempt > 0 && !isEnded(task),
      (id) => act(id, changesOf(draw, oneOf(draw, tasks).spec.id)),
    );
  const isAlive = fleet.member('ada').status === 'alive';
  const assign = pick(
    ({ status, spec }) => isAlive && status === 'pending' && spec.options?.expiresMs === undefined,
    (id) => fleet.assign(id, 'ada'),
  );
  const wakes = [
    {},
    { at: fleet.at + 10_000 },
    { messages: ['go'], children: 'all' },
    { messages: [], children: 'none' },
  ] as const;
  const suspend = reporting((id, changes) => fleet.suspend(id, changes, oneOf(draw, wakes)));
  oneOf(draw, [
    assign,
    assign,
    assign,
    suspend,
    suspend,
    reporting((id, changes) => fleet.save(id, changes)),
    reporting((id, changes) => fleet.finish(id, changes)),
    reporting((id) => fleet.failed(id, draw(3) > 0)),
    reporting((id) => {
      const blame = oneOf<Blame>(draw, [{ step: 'k' }, { message: draw(5) }, { isStored: true }]);
      fleet.report(id, {
        kind: 'failed',
        error: { name: 'ChildFailed', message: 'x' },
        isFinal: true,
        blame,
      });
    }),
    pick(
      ({ status }) => status === 'failed' || status === 'suspended',
      (id) => decideRetry(fleet, id, oneOf(draw, [{}, { from: 'k' }, { from: 'l' }])),
    ),
    () =>
      decideSubmit(fleet, {
        key: `${fleet.state.tasksCreated}`,
        digest: '',
        tasks: [taskOf(requestOf(draw))],
      }),
    () => fleet.sendOrStart(oneOf(draw, ['a', 'b']), 'data'),
    pick(
      () => true,
      (id) => (draw(2) === 0 ? fleet.send(id, { type: 'go' }) : decideCancel(fleet, id)),
    ),
    pick(
      ({ status }) => status === 'failed',
      (id) => decideRetry(fleet, id, { fresh: draw(2) === 0, skip: draw(2) === 0 }),
    ),
    () => {
      let room = draw(4);
      decideFollowUps(fleet, () => room--);
    },
    () => fleet.pass(oneOf(draw, [1, 1, 5_000, 15_000])),
    () => {
      fleet.wait(1);
      if (!isAlive) fleet.join('ada', { slots: 10_000 });
      else if (draw(3) === 0) decideDeath(fleet, fleet.member('ada'), 'fell silent');
    },
  ])();
}

test('every history keeps the invariants, replays, and leaves earlier copies unchanged', async () => {
  const types = new Set<string>();
  const property = fc.property(
    fc.array(fc.nat(), { minLength: 1_000, maxLength: 1_000 }).map((each) => [...each]),
    (numbers) => {
      const fleet = new WaitingHarness({
        endedTasksMax: 4,
        failedTasksMax: 2,
        endedRunsMax: 4,
        failedRunsMax: 2,
      });
      while (numbers.length > 0) {
        step(fleet, (count) => (numbers.pop() ?? 0) % count);
        const found = violations(fleet.state);
        if (found.length > 0) expect(found).toEqual([]);
      }
      fleet.verify();
      for (const { type } of fleet.events()) types.add(type);
      const state = emptyState();
      const copies = fleet.entries.map((entry, i) => {
        applyShared(state, entry, i + 1);
        return i % 5 === 0 ? { copy: copyOf(state), then: canonical(state) } : null;
      });
      for (const each of copies) if (each !== null) expect(canonical(each.copy)).toBe(each.then);
    },
  );
  await fc.assert(property, {
    plugins: [fc.unbiased()],
    numRuns: sample({ large: 40, small: 15 }),
    endOnFailure: true,
  });
  expect([...types]).toEqual(
    expect.arrayContaining([
      'task.saved',
      'task.woken',
      'task.retried',
      'tasks.dropped',
      'message.released',
      'task.messageDropped',
    ]),
  );
});
