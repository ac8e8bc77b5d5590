/** The rules of saving, suspending, children and messages. */
import { describe, expect, test } from 'vitest';
import { SAVED_VALUES_MAX } from '../../../src/domain/base/workflow-bounds.ts';
import { decideFollowUps } from '../../../src/domain/tasks/decide-follow-ups.ts';
import { decideDeath } from '../../../src/domain/members/decide-members.ts';
import type { ProposalId } from '../../../src/domain/base/ids.ts';
import { decideTasksDrop } from '../../../src/domain/retention/decide-drops.ts';
import { lose } from '../../../src/domain/tasks/decide-attempts.ts';
import { decideRetry } from '../../../src/domain/tasks/decide-retry.ts';
import { decideCancel, decideSubmit } from '../../../src/domain/tasks/decide-tasks.ts';
import { mustRunAlone } from '../../../src/domain/tasks/running-alone.ts';
import { pageOf } from '../../../src/runtime/leader/dispatch/workflow-pages.ts';
import { accept, type Harness, proposalOf, refusalOf, taskOf } from '../support/harness.ts';
import { child, waitingTask } from '../support/waiting-harness.ts';

const KIB = 1_024;
const DAY = 86_400_000;
const value = (name: string, bytes = 1) => ({ name, value: 'x'.repeat(bytes) });
const many = <T>(count: number, make: (key: string) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(`${i}`));
const vote = (key: string) => ({ key, proposal: proposalOf() });

describe('saving', () => {
  test('a repeated commit is applied once', () => {
    const { fleet, id } = waitingTask();
    const changes = { sends: [{ to: { id }, type: null, data: 1, start: null }] };
    expect([fleet.save(id, changes, 1), fleet.save(id, changes, 1)]).toEqual(['recorded', 'recorded']);
    expect(fleet.mailOf(id)).toHaveLength(1);
    fleet.suspend(id);
    fleet.followUp();
    fleet.assign(id, 'ada');
    fleet.save(id, changes, 1);
    expect(fleet.mailOf(id)).toHaveLength(2);
  });

  test("a stale attempt's save is refused, and does not free its slot", () => {
    const { fleet, id } = waitingTask({ runTimeoutMs: 10 });
    fleet.pass(10);
    expect(fleet.save(id, { values: [value('a')] })).toBe('stale');
    expect([fleet.task(id).durable, fleet.member('ada').lingering.size]).toEqual([undefined, 1]);
    const cancelled = fleet.running('ada');
    decideCancel(fleet, cancelled);
    expect(fleet.save(cancelled, { children: [child('k')] })).toBe('stale');
  });

  test('an abandoned attempt can save and suspend until another is assigned', () => {
    const { fleet, id } = waitingTask();
    fleet.wait(1);
    decideDeath(fleet, fleet.member('ada'), 'fell silent');
    expect(fleet.save(id, { values: [value('a')] })).toBe('recorded');
    expect(fleet.suspend(id, { children: [child('k')] })).toBe('recorded');
    expect(fleet.task(id)).toMatchObject({ status: 'suspended', failures: 0 });
    expect(fleet.suspend(id, { children: [child('k')] })).toBe('recorded');
    expect(fleet.events('task.submitted')).toHaveLength(2);
  });

  test('a task keeps a bounded number of values, and may always replace one', () => {
    const { fleet, id } = waitingTask();
    expect(fleet.save(id, { values: many(SAVED_VALUES_MAX, value) })).toBe('recorded');
    expect(fleet.save(id, { values: [value('more')] })).toBe('TOO_LARGE');
    expect(fleet.save(id, { values: [value('0', KIB)] })).toBe('recorded');
  });

  test('a task keeps 256 MiB, of which 16 MiB without a value stream', () => {
    const { fleet, id } = waitingTask();
    expect(fleet.save(id, { values: many(2, (name) => value(name, 7 * KIB * KIB)) })).toBe('recorded');
    expect(fleet.save(id, { values: [value('2', 3 * KIB * KIB)] })).toBe('TOO_LARGE');
    fleet.emit({ type: 'values.opened', stream: 'one' });
    const bytes = 30 * KIB * KIB;
    const large = (name: string) => {
      const records = [{ sequence: 1 + Number(name), offset: 0, length: bytes, hash: 'h' }];
      return { name: `large ${name}`, value: { hash: name, bytes, preview: '', stream: 'one', records } };
    };
    expect(fleet.save(id, { values: many(8, large) })).toBe('recorded');
    expect(fleet.save(id, { values: [value('2', 3 * KIB * KIB)] })).toBe('TOO_LARGE');
    expect(fleet.save(id, { values: [value('large 0'), large('8')] })).toBe('recorded');
    expect([...fleet.state.values.keys()]).toEqual(many(9, String).slice(1));
  });
});

describe('suspending', () => {
  test('is all or nothing', () => {
    const { fleet, id } = waitingTask();
    const changes = { values: [value('a')], votes: [vote('v')], children: [child('k'), child('k')] };
    expect(fleet.typesOf(() => expect(fleet.suspend(id, changes)).toBe('CONFLICT'))).toEqual([]);
    expect(fleet.task(id).status).toBe('running');
  });

  test('resets failures and losses, and keeps ten attempts', () => {
    const { fleet, id } = waitingTask({ maxRetries: 1 });
    for (let i = 0; i < 30; i += 1) {
      fleet.failed(id);
      fleet.pass(1_000);
      fleet.assign(id, 'ada');
      fleet.started(id);
      lose(fleet, fleet.task(id), { reason: 'died', loss: 'beside' });
      expect(mustRunAlone(fleet.task(id))).toBe(false);
      fleet.assign(id, 'ada');
      fleet.suspend(id, {}, { at: fleet.at });
      expect(fleet.statusOf(id)).toBe('pending');
      fleet.assign(id, 'ada');
    }
    expect(fleet.task(id).attempts).toHaveLength(11);
  });

  test('a task wakes at its time, and fails if it expires first', () => {
    const { fleet, id } = waitingTask();
    const expiring = fleet.running('ada', { options: { expiresMs: 50 } });
    for (const each of [id, expiring]) fleet.suspend(each, {}, { at: fleet.at + 100 });
    fleet.pass(99);
    expect(fleet.statusOf(id)).toBe('suspended');
    expect(fleet.task(expiring).error).toMatchObject({
      code: 'EXPIRED',
      message: expect.stringContaining('while suspended'),
    });
    fleet.pass(1);
    expect(fleet.statusOf(id)).toBe('pending');
  });

  test('only a message that the attempt was not shown wakes it', () => {
    const { fleet, id } = waitingTask();
    fleet.send(id);
    fleet.suspend(id, { read: [1] });
    expect([fleet.statusOf(id), fleet.mailOf(id).length]).toEqual(['pending', 1]);
    fleet.assign(id, 'ada');
    fleet.suspend(id);
    expect(fleet.statusOf(id)).toBe('suspended');
  });

  test('an attempt that reads several messages takes only those that it was shown', () => {
    const { fleet, id } = waitingTask();
    fleet.send(id);
    fleet.send(id);
    fleet.suspend(id, { read: [1, 2] });
    expect([fleet.statusOf(id), fleet.mailOf(id).length]).toEqual(['pending', 2]);
  });

  test('a task can wait for one type of message, or for all its children', () => {
    const { fleet, id } = waitingTask();
    fleet.suspend(id, { children: [child('a'), child('b')] }, { messages: ['go'], children: 'all' });
    fleet.send(id, { type: 'other' });
    fleet.runs(fleet.childOf(id, 'a'));
    expect(fleet.statusOf(id)).toBe('suspended');
    fleet.runs(fleet.childOf(id, 'b'));
    expect(fleet.statusOf(id)).toBe('pending');
    fleet.assign(id, 'ada');
    fleet.suspend(id, {}, { messages: ['go'] });
    fleet.send(id, { type: 'go' });
    fleet.followUp();
    expect(fleet.events('task.woken').map(({ cause }) => cause)).toEqual(['child', 'message']);
  });

  test('an attempt sees the state as of its assignment, however late that is sent', () => {
    const { fleet, id } = waitingTask();
    fleet.suspend(id, { children: [child('a'), child('b')] });
    fleet.runs(fleet.childOf(id, 'a'));
    fleet.followUp();
    fleet.assign(id, 'ada');
    fleet.runs(fleet.childOf(id, 'b'));
    const { page } = pageOf(fleet.task(id).durable!, { format: 'columns', bytesMax: Infinity });
    expect(page).toMatchObject({ messages: [{ key: 'a' }], open: ['b'] });
  });
});

describe('children', () => {
  test('inherit priority, group and trace, unless they have their own', () => {
    const traceparent = `00-${'1'.repeat(32)}-${'2'.repeat(16)}-01`;
    const { fleet, id } = waitingTask({
      priority: 9,
      traceparent,
      options: { group: 'tenant:a', tracestate: 'a=1', cost: 5 },
    });
    fleet.suspend(id, {
      children: [child('a'), child('b', { priority: 1, traceparent: 'own', options: { group: 'tenant:b' } })],
    });
    const [a, b] = ['a', 'b'].map((key) => fleet.task(fleet.childOf(id, key)).spec);
    expect([a?.priority, a?.traceparent, a?.options]).toEqual([
      9,
      traceparent,
      { group: 'tenant:a', tracestate: 'a=1' },
    ]);
    expect([b?.priority, b?.traceparent, b?.options]).toEqual([1, 'own', { group: 'tenant:b' }]);
  });

  test('at most 1,000 are open', () => {
    const { fleet, id } = waitingTask();
    expect(fleet.save(id, { children: many(1_000, child) })).toBe('recorded');
    expect(fleet.save(id, { votes: [vote('v')] })).toBe('TOO_LARGE');
    expect(fleet.save(id, { cancel: ['0'], children: [child('0')] })).toBe('recorded');
  });

  test.each(['completed', 'cancelled'])(
    'are cancelled, and votes withdrawn, when the parent is %s',
    (end) => {
      const { fleet, id } = waitingTask();
      fleet.save(id, { children: [child('waits'), child('runs')], votes: [vote('v')] });
      const [waits, runs, proposal] = ['waits', 'runs', 'v'].map((key) => fleet.childOf(id, key));
      fleet.assign(runs!, 'ada');
      if (end === 'cancelled') decideCancel(fleet, id);
      fleet.completed(id);
      decideFollowUps(fleet, () => 0);
      expect(fleet.task(waits!).status).toBe('pending');
      expect([fleet.statusOf(waits!), fleet.statusOf(runs!)]).toEqual(['cancelled', 'cancelling']);
      expect(fleet.proposal(proposal as string as ProposalId).status).toBe('withdrawn');
    },
  );

  test('continue when the parent fails, until it is dropped', () => {
    const { fleet, id } = waitingTask();
    fleet.save(id, { children: [child('a'), child('b')] });
    const b = fleet.childOf(id, 'b');
    fleet.failed(id, true);
    fleet.runs(fleet.childOf(id, 'a'), 'result');
    expect([fleet.statusOf(b), fleet.mailOf(id)]).toMatchObject([
      'pending',
      [{ key: 'a', result: 'result' }],
    ]);
    fleet.wait(15 * DAY);
    decideTasksDrop(fleet, 'failed');
    expect(fleet.statusOf(b)).toBe('cancelled');
  });

  test('a result outlives its child, and a child that is retried reports once', () => {
    const { fleet, id } = waitingTask();
    fleet.suspend(id, { children: [child('a'), child('b')] }, { children: 'none' });
    const [a, b] = [fleet.childOf(id, 'a'), fleet.childOf(id, 'b')];
    fleet.runs(a, 'result');
    fleet.assign(b, 'ada');
    fleet.failed(b, true);
    accept(decideRetry(fleet, b));
    fleet.runs(b);
    fleet.pass(2 * DAY);
    expect(fleet.state.tasks.has(a)).toBe(false);
    expect(fleet.mailOf(id)).toMatchObject([{ result: 'result' }, { status: 'completed' }]);
  });

  test('a result that does not fit arrives as TOO_LARGE, even in a full mailbox', () => {
    const { fleet, id } = waitingTask();
    const count = 66;
    fleet.suspend(id, { children: many(count, child) });
    for (let i = 0; i < 1_000; i += 1) accept(fleet.send(id));
    const ids = many(count, (key) => fleet.childOf(id, key));
    for (const each of ids) fleet.runs(each, 'x'.repeat(250 * KIB));
    expect(fleet.mailOf(id).slice(-2)).toMatchObject([
      { status: 'completed' },
      { status: 'failed', id: ids.at(-1), error: { code: 'TOO_LARGE' } },
    ]);
  });

  test('the end of a cancelled child is not reported, even if it came first', () => {
    const { fleet, id } = waitingTask();
    fleet.save(id, { children: [child('a'), child('b')] });
    const b = fleet.childOf(id, 'b');
    fleet.runs(fleet.childOf(id, 'a'));
    fleet.assign(b, 'ada');
    fleet.suspend(id, { cancel: ['a', 'b', 'unknown'], children: [child('a'), child('b')] });
    expect(fleet.task(b).status).toBe('cancelling');
    fleet.completed(b);
    expect([fleet.statusOf(id), fleet.mailOf(id)]).toEqual(['suspended', []]);
  });

  test('a fresh retry discards values and children, and keeps sent messages', () => {
    const { fleet, id } = waitingTask();
    fleet.save(id, { values: [value('v')], children: [child('a'), child('b')], states: ['on'] });
    const b = fleet.childOf(id, 'b');
    fleet.runs(fleet.childOf(id, 'a'));
    fleet.send(id);
    fleet.failed(id, true);
    accept(decideRetry(fleet, id, { fresh: true }));
    expect(fleet.statusOf(b)).toBe('cancelled');
    expect(fleet.task(id).durable).toMatchObject({ savedBytes: 0, open: 0, states: [] });
    expect(fleet.mailOf(id)).toMatchObject([{ kind: 'sent' }]);
  });
});

describe('messages', () => {
  test('a repeated call is stored once, even after the task has ended', () => {
    const { fleet, id } = waitingTask();
    const first = fleet.send(id, {}, 'key');
    fleet.completed(id);
    expect(fleet.send(id, {}, 'key')).toEqual(first);
    expect([fleet.mailOf(id).length, refusalOf(fleet.send(id))]).toEqual([1, 'ALREADY_ENDED']);
  });

  test('a mailbox takes 1,000 messages or 1 MiB', () => {
    const { fleet, id } = waitingTask();
    const other = fleet.running('ada');
    for (let i = 0; i < 1_000; i += 1) accept(fleet.send(id));
    for (let i = 0; i < 4; i += 1) accept(fleet.send(other, { data: 'x'.repeat(255 * KIB) }));
    expect([fleet.send(id), fleet.send(other, { data: 'x'.repeat(5 * KIB) })].map(refusalOf)).toEqual([
      'LIMIT_REACHED',
      'LIMIT_REACHED',
    ]);
    const sends = [{ to: { id }, type: null, data: 1, start: null }];
    expect([fleet.suspend(other, { sends }), fleet.finish(other, { sends })]).toEqual([
      'LIMIT_REACHED',
      'recorded',
    ]);
  });

  test('a message is consumed only together with its effects', () => {
    const { fleet, id } = waitingTask();
    fleet.suspend(id);
    fleet.send(id);
    fleet.followUp();
    fleet.assign(id, 'ada');
    expect(fleet.save(id, { read: [1], values: many(20_001, value) })).toBe('TOO_LARGE');
    expect(fleet.mailOf(id)).toHaveLength(1);
    fleet.wait(1);
    decideDeath(fleet, fleet.member('ada'), 'fell silent');
    expect(fleet.finish(id, { read: [1], values: many(20_001, value) })).toBe('recorded');
    expect([fleet.statusOf(id), fleet.mailOf(id)]).toEqual(['completed', []]);
  });
});

describe('keptBytesMax', () => {
  const submit = (fleet: Harness) =>
    refusalOf(decideSubmit(fleet, { key: `${fleet.state.tasksCreated}`, digest: '', tasks: [taskOf()] }));

  test('new tasks are refused once it is reached, and awaited messages are still accepted', () => {
    const { fleet, id } = waitingTask({}, { keptBytesMax: 1_000_000 });
    const other = fleet.running('ada');
    fleet.suspend(id, { values: [value('a', 990_000)] }, { messages: [] });
    expect(submit(fleet)).toBe('accepted');
    fleet.save(other, { values: [value('a', 10_000)] });
    expect([submit(fleet), refusalOf(fleet.send(id))]).toEqual(['LIMIT_REACHED', 'accepted']);
  });

  test('beyond it, a task gets only the messages that it waits for, and finally only small ones', () => {
    const { fleet, id } = waitingTask({}, { keptBytesMax: 1_000_000 });
    fleet.suspend(id, { values: [value('a', 1_400_000)] }, { messages: [] });
    const answers = ['x'.repeat(5_000), 'yes', 'again'].map((data) => refusalOf(fleet.send(id, { data })));
    expect(answers).toEqual(['LIMIT_REACHED', 'accepted', 'LIMIT_REACHED']);
  });

  test('a task may grow until it is reached, and may always shrink or complete', () => {
    const { fleet, id } = waitingTask({}, { keptBytesMax: 1_000_000 });
    const [begun, fresh] = [fleet.running('ada'), fleet.running('ada')];
    fleet.save(begun, { values: [value('a')] });
    fleet.suspend(id, { values: [value('a', 910_000)] });
    expect(fleet.save(begun, { values: [value('b', 200_000)] })).toBe('recorded');
    expect(fleet.save(fresh, { values: [value('a')] })).toBe('LIMIT_REACHED');
    expect(fleet.save(begun, { children: [child('k')] })).toBe('LIMIT_REACHED');
    expect(fleet.save(begun, { values: [value('b', 199_000)] })).toBe('recorded');
    expect(fleet.finish(begun, { values: [value('c', 200_000)] })).toBe('recorded');
  });

  test('ended tasks are dropped to make room for suspended ones', () => {
    const { fleet, id } = waitingTask({}, { keptBytesMax: 1_000_000 });
    for (let i = 0; i < 30; i += 1) fleet.runs(fleet.submit(), 'x'.repeat(10_000));
    fleet.suspend(id, { values: [value('a', 800_000)] });
    expect(submit(fleet)).toBe('LIMIT_REACHED');
    fleet.pass(10);
    expect(submit(fleet)).toBe('accepted');
  });
});
