/** The decisions by which parts of tasks move to the value stream, and the compressed form of a cold task. */
import { expect, test } from 'vitest';
import { taskBytes } from '../../../src/domain/base/bytes.ts';
import { successorId, type AgentId, type TaskId } from '../../../src/domain/base/ids.ts';
import { decideDelete } from '../../../src/domain/retention/erasure-feature.ts';
import type { FleetState, Task } from '../../../src/domain/base/state.ts';
import type { CompressedTask } from '../../../src/domain/base/task-store.ts';
import { taskRow } from '../../../src/domain/fleet/task-rows.ts';
import { knownOf } from '../../../src/domain/fleet/task-models.ts';
import { differenceOf, type Sample } from '../../../src/lib/json-difference.ts';
import { violations } from '../../../src/domain/checks/invariants.ts';
import { canonical } from '../../../src/domain/checks/state-hash.ts';
import { decideDepartures, decidePartMoves, planDeparture } from '../../../src/domain/cold/departures.ts';
import { pagedSnapshotOf, ROWS_PER_STEP } from '../../../src/domain/fleet/snapshot-pages.ts';
import { decideCancel } from '../../../src/domain/tasks/decide-tasks.ts';
import { decideRelease, decideSeal } from '../../../src/domain/values/decide-values.ts';
import type { Segment } from '../../../src/domain/values/segments.ts';
import { checkSteps, encodeSteps } from '../../../src/runtime/ledger/snapshot-loader.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { throughPages } from '../../simulation/support/value-fleet.ts';
import { Harness, refusalOf } from '../support/harness.ts';

const EVENT_BYTES = 100_000;
const text = (salt: string, length: number): string => JSON.stringify(salt.repeat(length));

function stage() {
  const fleet = new Harness();
  fleet.join('ada', { slots: 100 });
  fleet.emit({ type: 'values.opened', stream: 'one' });
  const save = (id: TaskId, value: string): void =>
    fleet.emit({ type: 'task.saved', id, attempt: 1, values: [{ name: 'a', value }] });
  /** A suspended task with one saved value. */
  const waiting = (value: string, note = 'waits'): TaskId => {
    const id = fleet.running('ada');
    save(id, value);
    fleet.emit({ type: 'task.suspended', id, attempt: 1, wake: { at: 9e12 }, note });
    return id;
  };
  /** Plans now, and returns the decision that follows the write. */
  const written = (id: TaskId, sequence: number, offset = 0): (() => void) => {
    const plan = planDeparture(fleet.state, fleet.task(id), {
      isCooling: true,
      activeBytes: 100,
      namesBytes: 1_000,
    })!;
    const kinds = [...(plan.values.length > 0 ? ['saved'] : []), ...(plan.pieces === null ? [] : ['core'])];
    const segments = kinds.map((kind, i) => {
      const parts = [{ sequence, offset: offset + 100 * i, length: 100, hash: `hash ${offset}` }];
      return { kind, id: plan.nextId + i, first: 0, count: plan.pieces?.length ?? 1, parts } as Segment;
    });
    return () => decideDepartures(fleet, [{ plan, segments }], EVENT_BYTES);
  };
  return { fleet, state: fleet.state, save, waiting, written };
}

test('a saved value that was replaced while it was written stays in memory', () => {
  const { fleet, save, written } = stage();
  const id = fleet.running('ada');
  save(id, text('old', 100));
  const record = written(id, 1);
  save(id, text('new', 100));
  record();
  expect(fleet.task(id).durable?.saved.get('a')?.value).toBe(text('new', 100));
  written(id, 2)();
  expect(fleet.task(id).durable?.saved.get('a')?.value).toMatchObject({ segment: 0 });
});

test('segments that the seal has overtaken are not recorded', () => {
  const { fleet, waiting, written } = stage();
  const id = waiting(text('a', 100));
  const record = written(id, 1);
  decideSeal(fleet, 1);
  record();
  expect(fleet.task(id).segments).toBeUndefined();
});

test('a pack is released only when its live parts have been copied', () => {
  const { fleet, state, waiting, written } = stage();
  const [one, other] = [waiting(text('a', 100)), waiting(text('b', 100))];
  written(one, 1)();
  written(other, 1, 100)();
  const copy = (id: TaskId, offset: number): void => {
    decidePartMoves(fleet, [{ id, from: { sequence: 1, offset }, to: { sequence: 2, offset } }], EVENT_BYTES);
    decideRelease(fleet);
  };
  decideSeal(fleet, 1);
  copy(one, 0);
  copy(one, 0);
  expect(state.valueStream?.released).toBe(0);
  copy(other, 100);
  expect([state.valueStream?.released, [...state.packs.keys()], violations(state)]).toEqual([1, [2], []]);
});

test('a compressed task decompresses as it was, also from a snapshot, and counts as little', () => {
  const { fleet, state, waiting, written } = stage();
  const notes = ['waits', 'waits, and waits', 'wait😀', 'wait😁', 'wa"it\\', '', '語,', '$& \u0001'];
  const ids = notes.map((note) => waiting(text('a', 20_000), note));
  const open = fleet.running('ada');
  ids.forEach((id, i) => written(id, 1, 200 * i)());
  expect(taskBytes(fleet.task(ids[0]!))).toBeLessThan(150);
  const before = canonical(state);
  state.tasks.compress();
  expect([state.tasks.compressedSize, canonical(state)]).toEqual([notes.length, before]);
  const restored = throughPages(state);
  expect([restored.tasks.compressedSize, canonical(restored)]).toEqual([notes.length, before]);
  expect([...restored.tasks.keys()]).toEqual([...ids, open]);
});

test.each([
  ['this release', false],
  ['0.4.0', true],
])(
  'a snapshot keeps nothing of a dropped task that was the model of others, compressed by %s',
  (_, isOld) => {
    const { fleet, state, written } = stage();
    const [ann, bob] = ['ann', 'bob'].map((who, i) => {
      const options = { name: `${who}-name`, group: `tenant:${who}-group` };
      const id = fleet.running('ada', { payload: `"${who}-payload"`, target: `${who}-target`, options });
      fleet.emit({
        type: 'task.suspended',
        id,
        attempt: 1,
        wake: { messages: [`${who}-reply`] },
        note: `${who}-note`,
      });
      written(id, 1, 200 * i)();
      return fleet.task(id);
    }) as [Task, Task];
    state.tasks.compress();
    if (isOld) {
      // That release took the whole row of the first task for the model.
      const [model, sample] = [ann, bob].map((task) => ({
        value: JSON.parse(JSON.stringify(taskRow(task))) as unknown,
        known: knownOf(state.tasks.head(task.spec.id) as CompressedTask),
      })) as [Sample, Sample];
      const stored = state.tasks.head(bob.spec.id) as CompressedTask;
      Object.assign(stored, { shape: { ...stored.shape, model }, difference: differenceOf(sample, model) });
    }
    decideCancel(fleet, ann.spec.id);
    fleet.emit({ type: 'tasks.dropped', ids: [ann.spec.id] });
    const textOf = (of: FleetState): string => {
      const { main, pages } = pagedSnapshotOf(of, { lastHash: '' });
      return JSON.stringify([main, ...pages]);
    };
    expect(textOf(state).includes('ann-')).toBe(isOld);
    const restored = throughPages(state);
    expect([restored.tasks.compressedSize, canonical(restored)]).toEqual([1, canonical(state)]);
    expect(textOf(restored)).toContain('bob-payload');
    expect(textOf(restored)).not.toContain('ann-');
  },
);

test('a chain is deleted whole although a task from its middle has been dropped', () => {
  const { fleet, state } = stage();
  const [other, ids] = [fleet.running('ada'), [fleet.running('ada')]];
  for (let i = 0; i < 3; i += 1) {
    const id = ids[i]!;
    const successor = successorId(id, state.at);
    fleet.emit({ type: 'task.completed', id, attempt: 1, result: undefined, successor });
    fleet.emit({ type: 'task.submitted', task: { ...fleet.task(id).spec, id: successor }, predecessor: id });
    if (i < 2) {
      fleet.emit({ type: 'task.assigned', id: successor, attempt: 1, agent: 'ada' as AgentId });
      fleet.emit({ type: 'task.started', id: successor, attempt: 1 });
    } else decideCancel(fleet, successor);
    ids.push(successor);
  }
  fleet.emit({ type: 'tasks.dropped', ids: [ids[2]!] });
  expect(decideDelete(fleet, fleet.task(ids[3]!))).toBeNull();
  expect([[...state.tasks.keys()], violations(state)]).toEqual([[other], []]);
});

test('cancelling a cold task reaches what a child left running whose failure it has read', () => {
  const { fleet, state, written } = stage();
  const childOf = (parent: TaskId, level: number): TaskId =>
    fleet.running('ada', { parent: { id: parent, key: 'child', level } });
  const id = fleet.running('ada');
  const child = childOf(id, 1);
  const grandchild = childOf(child, 2);
  fleet.failed(child, true);
  fleet.emit({ type: 'task.saved', id, attempt: 1, read: [1] });
  fleet.failed(id, true);
  written(id, 1)();
  expect(fleet.task(id).cold).toBeDefined();
  expect(refusalOf(decideCancel(fleet, id))).toBe('accepted');
  expect([[...state.orphans], violations(state)]).toEqual([[grandchild], []]);
});

test('a snapshot with pages is written and checked with pauses among the tasks that are not compressed', () => {
  const { fleet, state, waiting, written } = stage();
  written(waiting(text('a', 100)), 1)();
  state.tasks.compress();
  const stepsOf = <T>(steps: Generator<undefined, T>): [number, T] => {
    for (let count = 1; ; count += 1) {
      const step = steps.next();
      if (step.done === true) return [count, step.value];
    }
  };
  const counts = (): number[] => {
    const [writing, data] = stepsOf(encodeSteps(state, { lastHash: '' }));
    return [writing, stepsOf(checkSteps(data, { name: '', sequence: state.sequence }, silentLog))[0]];
  };
  const { spec } = fleet.task(fleet.running('ada'));
  const before = counts();
  for (let i = 0; i < 2 * ROWS_PER_STEP; i += 1)
    fleet.emit({ type: 'task.submitted', task: { ...spec, id: `task ${i}` as TaskId } });
  expect(counts()).toEqual(before.map((count) => count + 2));
  expect(canonical(throughPages(state))).toBe(canonical(state));
});

test('the pages of a snapshot stay small when request keys have many receipts', () => {
  const { state, waiting, written } = stage();
  const id = waiting(text('a', 100));
  written(id, 1)();
  state.tasks.compress();
  const receipts = Array.from({ length: 1_000 }, (_, number) => ({ id, number, isStarted: false }));
  state.requests.clear();
  for (let i = 0; i < 50; i += 1)
    state.requests.set(`key ${i}`, { digest: '', expiresAt: 9e12, tasks: [], proposal: null, receipts });
  const pages = [...pagedSnapshotOf(state, { lastHash: '' }).pages] as { requests?: unknown[] }[];
  const counts = pages.flatMap(({ requests }) => requests?.length ?? []);
  expect(counts).toEqual(Array.from({ length: 10 }, () => 5));
});
