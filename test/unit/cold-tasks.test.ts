/** The decisions by which parts of tasks move to the value stream, and the compressed form of a cold task. */
import { expect, test } from 'vitest';
import { taskBytes } from '../../src/domain/base/bytes.ts';
import type { TaskId } from '../../src/domain/base/ids.ts';
import { violations } from '../../src/domain/checks/invariants.ts';
import { canonical } from '../../src/domain/checks/state-hash.ts';
import { decideDepartures, decidePartMoves, planDeparture } from '../../src/domain/cold/departures.ts';
import { pagedSnapshotOf } from '../../src/domain/fleet/snapshot-pages.ts';
import { decideCancel } from '../../src/domain/tasks/decide-tasks.ts';
import { decideRelease, decideSeal } from '../../src/domain/values/decide-values.ts';
import type { Segment } from '../../src/domain/values/segments.ts';
import { throughPages } from '../simulation/support/value-fleet.ts';
import { Harness, refusalOf } from './harness.ts';

const EVENT_BYTES = 100_000;
const text = (salt: string, length: number): string => JSON.stringify(salt.repeat(length));

function stage() {
  const fleet = new Harness();
  fleet.join('ada', { slots: 100 });
  fleet.emit({ type: 'format.raised', format: 4 });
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
