/** The bounds of the logs of snapshots. */
import { expect, test, vi } from 'vitest';
import { textIn } from '../../../src/domain/base/stored-value.ts';
import type { LedgerEvent } from '../../../src/domain/base/events.ts';
import type { FleetState } from '../../../src/domain/base/state.ts';
import { emptyWorkflow } from '../../../src/domain/workflows/workflow-state.ts';
import { InstanceLogs } from '../../../src/runtime/reads/instances/instance-logs.ts';

function start() {
  const task = (id: string) => [id, { spec: { id }, status: 'suspended', durable: emptyWorkflow() }] as const;
  const tasks = new Map([task('a'), task('b')]);
  const state = { sequence: 0, tasks, names: new Map() };
  const clock = { ms: 0, now: () => clock.ms };
  const logs = new InstanceLogs(clock, () => state as unknown as FleetState);
  const save = (id: string, value: string): void => {
    state.sequence += 1;
    tasks.get(id)?.durable.saved.set('machine', { name: 'machine', value, at: 0 });
    logs.observe({ type: 'task.saved', id, values: [{ name: 'machine', value }] } as unknown as LedgerEvent);
    logs.flush();
  };
  const onChange = vi.fn();
  const watch = logs.watch({ id: 'a' }, onChange);
  const { position } = watch.after(null, Infinity);
  const unseen = (bytesMax = Infinity): unknown[] =>
    watch.after(position, bytesMax).snapshots.map(({ state }) => textIn(state)?.trim());
  return { logs, clock, save, onChange, unseen };
}

test('saves of other instances wake no watcher and take no room', () => {
  const { save, onChange, unseen } = start();
  save('a', '1');
  save('a', '2');
  for (let i = 0; i < 1_000; i += 1) save('b', ' '.repeat(200_000));
  expect(onChange).toHaveBeenCalledTimes(2);
  expect(unseen()).toEqual(['1', '2']);
});

test('a reader gets as many snapshots as fit, and at least one', () => {
  const { save, unseen } = start();
  for (const text of ['1', '2', '3']) save('a', text.padEnd(10_000));
  expect([unseen(0), unseen(25_000)]).toEqual([['1'], ['1', '2']]);
});

test('a reader that is 64 MiB behind continues with the latest', () => {
  const { save, unseen } = start();
  for (let i = 1; i <= 400; i += 1) save('a', String(i).padEnd(200_000));
  expect(unseen()).toEqual(['400']);
});

test('a reader that is 30 s behind continues with the latest', () => {
  const { save, clock, unseen } = start();
  save('a', '1');
  clock.ms = 29_000;
  save('a', '2');
  expect(unseen()).toEqual(['1', '2']);
  clock.ms = 31_000;
  save('a', '3');
  expect(unseen()).toEqual(['3']);
});

test('a reader continues with the latest when the replica has skipped entries', () => {
  const { logs, save, onChange, unseen } = start();
  save('a', '1');
  save('a', '2');
  logs.restart();
  expect([onChange.mock.calls.length, unseen()]).toEqual([3, ['2']]);
});
