/** The rules of task names: one holder, replacement, and messages that outlive a task. */
import { describe, expect, test } from 'vitest';
import { decideTimer } from '../../../src/domain/fleet/decide-time.ts';
import { latestNamed } from '../../../src/domain/workflows/names.ts';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import { canBeChanged } from '../../../src/domain/tasks/decide-bulk.ts';
import { decideRetry } from '../../../src/domain/tasks/decide-retry.ts';
import { decideCancel, decideSubmit } from '../../../src/domain/tasks/decide-tasks.ts';
import { Timers } from '../../../src/domain/fleet/timers.ts';
import { accept, refusalOf, taskOf } from '../support/harness.ts';
import { child, named, waitingTask, type WaitingHarness } from '../support/waiting-harness.ts';

const replacing = named('a', { replaces: true });
const latest = (fleet: WaitingHarness): TaskId => latestNamed(fleet.state, 'scan', 'a')!.spec.id;
const dataOf = (fleet: WaitingHarness, id: TaskId) =>
  fleet.mailOf(id).map((each) => ('data' in each ? each.data : null));

describe('a name', () => {
  test('belongs to one open task of a type', () => {
    const { fleet, id } = waitingTask(named('a'));
    const [same, b, again, other] = fleet.submitAll([
      named('a'),
      named('b'),
      named('b'),
      { ...named('a'), type: 'other' },
    ]);
    expect([same, again]).toEqual([id, b]);
    expect(other).not.toBe(id);
    fleet.completed(id);
    expect(refusalOf(fleet.send({ type: 'scan', name: 'a' }))).toBe('NOT_FOUND');
    expect(fleet.submit(named('a'))).not.toBe(id);
  });

  test.each([
    ['its request key', ['r', 'r'], null],
    ['its idempotency key', ['r', 's'], 'once'],
  ])(
    "a submit that returned the name's holder is still recognised by %s after the holder ends",
    (_, keys, idempotencyKey) => {
      const { fleet, id } = waitingTask(named('a'));
      const submit = (key = '') =>
        accept(decideSubmit(fleet, { key, digest: '', tasks: [taskOf({ ...named('a'), idempotencyKey })] }));
      expect(submit(keys[0])).toEqual([id]);
      fleet.completed(id);
      expect(submit(keys[1])).toEqual([id]);
    },
  );

  test('cannot be replaced by a descendant that its holder waits for', () => {
    const { fleet, id } = waitingTask(named('a'));
    expect(fleet.save(id, { children: [child('k', replacing)] })).toBe('CONFLICT');
    fleet.save(id, { children: [child('k')] });
    const middle = fleet.childOf(id, 'k');
    fleet.assign(middle, 'ada');
    expect(fleet.save(middle, { children: [child('k', replacing)] })).toBe('CONFLICT');
  });

  test('stays with a failed task until that is dropped', () => {
    const { fleet, id } = waitingTask(named('a'));
    fleet.failed(id, true);
    const submit = () => decideSubmit(fleet, { key: 'k', digest: '', tasks: [taskOf(named('a'))] });
    expect([submit(), fleet.sendOrStart('a', 1), fleet.send(id)].map(refusalOf)).toEqual([
      'CONFLICT',
      'CONFLICT',
      'CONFLICT',
    ]);
    fleet.pass(31 * 86_400_000);
    expect([fleet.state.names.size, refusalOf(submit())]).toEqual([0, 'accepted']);
  });

  test('is not shared with a child, which may wait for a holder that is being cancelled', () => {
    const { fleet, id } = waitingTask();
    expect(fleet.save(id, { children: [child('1', named('a')), child('2', named('a'))] })).toBe('CONFLICT');
    fleet.save(id, { children: [child('1', named('a'))] });
    const first = fleet.childOf(id, '1');
    fleet.assign(first, 'ada');
    expect(fleet.save(id, { children: [child('2', named('a'))] })).toBe('CONFLICT');
    expect(fleet.save(id, { cancel: ['1'], children: [child('2', named('a'))] })).toBe('recorded');
    fleet.completed(first);
    expect(fleet.statusOf(fleet.childOf(id, '2'))).toBe('pending');
  });
});

describe('replacing', () => {
  test('waits for a holder that has begun, and cancels one that has not', () => {
    const { fleet, id } = waitingTask(named('a'));
    const [second, third] = [fleet.submit(replacing), fleet.submit({ ...replacing, delayMs: 10 })];
    fleet.pass(20);
    expect([id, second, third].map((each) => fleet.statusOf(each))).toEqual([
      'running',
      'cancelled',
      'suspended',
    ]);
    fleet.completed(id);
    expect(fleet.statusOf(third)).toBe('pending');
    const fourth = fleet.submit(replacing);
    expect([third, fourth].map((each) => fleet.statusOf(each))).toEqual(['cancelled', 'pending']);
  });

  test('expires while it waits for the holder, also after its delay has passed', () => {
    const { fleet } = waitingTask(named('a'));
    const next = fleet.submit({ ...named('a', { replaces: true, expiresMs: 100 }), delayMs: 10 });
    const timers = new Timers(fleet.state, fleet.settings);
    for (const ms of [10, 90]) {
      fleet.wait(ms);
      const timer = timers.takeDue(fleet.at);
      if (timer !== null) decideTimer(fleet, timer);
    }
    expect(fleet.task(next).error?.code).toBe('EXPIRED');
  });

  test('keeps its delay when the holder ends sooner', () => {
    const { fleet, id } = waitingTask(named('a'));
    const next = fleet.submit({ ...replacing, delayMs: 100 });
    fleet.completed(id);
    fleet.pass(99);
    expect(fleet.statusOf(next)).toBe('suspended');
    fleet.pass(1);
    expect(fleet.statusOf(next)).toBe('pending');
  });

  test('a failed task loses its name, its children and its messages for good', () => {
    const { fleet, id } = waitingTask(named('a'));
    fleet.save(id, { children: [child('k')] });
    const orphan = fleet.childOf(id, 'k');
    fleet.sendOrStart('a', 1);
    fleet.failed(id, true);
    const next = fleet.submit(replacing);
    expect([fleet.statusOf(orphan), dataOf(fleet, next)]).toEqual(['cancelled', [1]]);
    expect([refusalOf(decideRetry(fleet, id)), canBeChanged(fleet.state, fleet.task(id), 'retry')]).toEqual([
      'CONFLICT',
      false,
    ]);
  });
});

describe('unread messages', () => {
  test.each(['completes', 'is cancelled'])(
    'with orStart go to a new task when the holder %s, in the same entry',
    (end) => {
      const { fleet, id } = waitingTask(named('a'));
      fleet.sendOrStart('a', 1);
      fleet.send(id, { data: 2 });
      fleet.sendOrStart('a', 3);
      if (end === 'is cancelled') accept(decideCancel(fleet, id));
      expect(fleet.typesOf(() => fleet.completed(id)).at(-1)).toBe('task.submitted');
      expect([dataOf(fleet, id), dataOf(fleet, latest(fleet))]).toEqual([[2], [1, 3]]);
      expect(fleet.task(latest(fleet)).spec.payload).toBe(1);
    },
  );

  test('start at most one task each, so a handler that reads none does not run for ever', () => {
    const { fleet } = waitingTask();
    for (const data of [1, 2, 3]) fleet.sendOrStart('a', data);
    let runs = 0;
    for (; runs < 10 && fleet.statusOf(latest(fleet)) === 'pending'; runs += 1) fleet.runs(latest(fleet));
    expect(runs).toBe(3);
  });

  test('go to the task that waits for the name, if there is one', () => {
    const { fleet, id } = waitingTask(named('a'));
    const next = fleet.submit(replacing);
    fleet.sendOrStart('a', 1);
    fleet.completed(id);
    expect([latest(fleet), dataOf(fleet, next)]).toEqual([next, [1]]);
  });
});
