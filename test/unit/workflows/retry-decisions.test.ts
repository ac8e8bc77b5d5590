/** Manual retries of tasks that wait: from a step, without a message, and together with children. */
import { describe, expect, test } from 'vitest';
import type { JournalEntry, NamedValue } from '../../../src/domain/workflows/workflows-model.ts';
import type { Blame, TaskError } from '../../../src/domain/base/events.ts';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import { canBeChanged } from '../../../src/domain/tasks/decide-bulk.ts';
import { decideRetry } from '../../../src/domain/tasks/decide-retry.ts';
import { retryAdviceOf } from '../../../src/domain/tasks/retry-advice.ts';
import type { RetryRequest } from '../../../src/domain/tasks/retry-refusals.ts';
import { decideCancel } from '../../../src/domain/tasks/decide-tasks.ts';
import { accept, proposalOf } from '../support/harness.ts';
import { child, named, waitingTask, type WaitingHarness } from '../support/waiting-harness.ts';

const childFailed = { name: 'ChildFailed', message: 'a child failed' };

/** A running task in a fleet of format 3, which can be raised on demand. */
function saved(name: string, journal?: JournalEntry, kind = 'step'): NamedValue {
  return { name, kind, value: `data of ${name}`, ...(journal && { journal }) };
}

/** Assigns the task if need be, and fails it for good. */
function fail(fleet: WaitingHarness, id: TaskId, blame?: Blame, error: TaskError = { message: 'broken' }) {
  if (fleet.statusOf(id) === 'pending') fleet.assign(id, 'ada');
  fleet.report(id, { kind: 'failed', error, isFinal: true, ...(blame && { blame }) });
  fleet.wait(1);
}

function retry(fleet: WaitingHarness, id: TaskId, request: RetryRequest = {}): readonly string[] {
  const warnings = accept(decideRetry(fleet, id, request));
  fleet.wait(1);
  return warnings;
}

function refusal(fleet: WaitingHarness, id: TaskId, request: RetryRequest = {}): string {
  const verdict = decideRetry(fleet, id, request);
  return verdict.kind === 'refused' ? `${verdict.problem.code}: ${verdict.problem.message}` : 'accepted';
}

const namesOf = (fleet: WaitingHarness, id: TaskId) => [...(fleet.task(id).durable?.saved.keys() ?? [])];
const numbersOf = (fleet: WaitingHarness, id: TaskId) => fleet.mailOf(id).map(({ number }) => number);
const isInBulk = (fleet: WaitingHarness, id: TaskId) => canBeChanged(fleet.state, fleet.task(id), 'retry');

/** A suspended task whose only child has failed. */
function withFailedChild(...given: Parameters<typeof waitingTask>) {
  const { fleet, id } = waitingTask(...given);
  fleet.suspend(id, { children: [child('pay')] });
  const pay = fleet.childOf(id, 'pay');
  fail(fleet, pay);
  return { fleet, id, pay };
}

/** A running task that has been shown three messages. */
function withMessages() {
  const { fleet, id } = waitingTask();
  fleet.suspend(id);
  for (const data of ['one', 'two', 'three']) fleet.send(id, { data });
  fleet.followUp();
  fleet.assign(id, 'ada');
  const receive = (name: string, order: number, number: number) =>
    fleet.save(id, {
      values: [saved(name, { after: order - 1, order, message: { number, at: 5, type: 'x' } }, 'receive')],
      read: [number],
    });
  return { fleet, id, receive };
}

describe('a retry from a step', () => {
  const history = [
    saved('old 1'),
    saved('old call', undefined, 'call'),
    saved('old 2'),
    saved('old call (part 1)', undefined, 'part'),
    saved('early', { after: 0, order: 1 }),
    saved('open', { after: 1 }, 'receive'),
    saved('inner', { after: 1, order: 2, of: 'outer', isInner: true }),
    saved('ship (failure 1)', { after: 1, order: 3, of: 'ship' }, 'failure'),
    saved('outer', { after: 1, order: 5 }),
    saved('outer (part 1)', { after: 1, of: 'outer' }, 'part'),
    saved('late', { after: 5 }, 'sleep'),
  ];
  const old = ['old 1', 'old call', 'old 2', 'old call (part 1)'];

  test.each([
    ['late', history.slice(0, -1).map(({ name }) => name)],
    ['open', history.map(({ name }) => name).filter((name) => name !== 'open')],
    ['ship', [...old, 'early', 'open', 'inner']],
    ['ship (failure 1)', [...old, 'early', 'open', 'inner']],
    ['outer', [...old, 'early', 'open']],
    ['early', old],
    ['old 2', ['old 1', 'old call', 'old call (part 1)']],
    ['old call', ['old 1']],
  ])('from %s forgets that step and everything that ended after it', (from, kept) => {
    const { fleet, id } = waitingTask();
    fleet.save(id, { values: history });
    fail(fleet, id);
    retry(fleet, id, { from });
    expect(namesOf(fleet, id)).toEqual(kept);
  });

  test('accepts a suspended task, and abandons only the children and votes of forgotten waits', () => {
    const { fleet, id } = waitingTask();
    const values = [
      saved('kept', { after: 0 }, 'call'),
      saved('a', { after: 0, order: 1 }),
      saved('list', { after: 1 }, 'call'),
      saved('may', { after: 1 }, 'ask'),
    ];
    const children = [child('kept'), child('list[0]'), child('list[1]')];
    fleet.suspend(
      id,
      { values, children, votes: [{ key: 'may', proposal: proposalOf() }] },
      { children: 'all' },
    );
    const open = fleet.childOf(id, 'list[1]');
    fleet.runs(fleet.childOf(id, 'list[0]'));
    expect(refusal(fleet, id)).toMatch(/^CONFLICT: .* a suspended one with `from`/);
    retry(fleet, id, { from: 'a' });
    expect([fleet.statusOf(id), fleet.statusOf(open), fleet.mailOf(id)]).toEqual([
      'pending',
      'cancelled',
      [],
    ]);
    expect([...(fleet.task(id).durable?.children.keys() ?? [])]).toEqual(['kept']);
  });

  test.each([
    [{ from: 'second' }, [1, 2]],
    [{ fresh: true }, [1, 2, 3]],
  ])('%j makes the messages of forgotten waits unread again, in order', (request, numbers) => {
    const { fleet, id, receive } = withMessages();
    receive('first', 1, 3);
    receive('second', 2, 1);
    fail(fleet, id);
    retry(fleet, id, request);
    expect(numbersOf(fleet, id)).toEqual(numbers);
    expect(fleet.mailOf(id)[0]).toEqual({
      kind: 'sent',
      number: 1,
      at: 5,
      type: 'x',
      data: 'data of second',
    });
  });

  test('knows the step that threw, and lists the steps for an unknown name', () => {
    const { fleet, id } = waitingTask();
    fleet.save(id, { values: [saved('a', { after: 0, order: 1 })] });
    fail(fleet, id, { step: 'b' });
    expect(refusal(fleet, id, { from: 'c' })).toMatch(/^INVALID: from must name .* its steps are a, b$/);
    expect(refusal(fleet, id, { from: 'a', fresh: true })).toMatch(/^INVALID: from cannot be combined/);
    retry(fleet, id, { from: 'b' });
    expect(namesOf(fleet, id)).toEqual(['a']);
  });

  test('counts generations, also of a task that has saved nothing', () => {
    const { fleet, id } = waitingTask();
    const generations = [{}, { fresh: true }, { skip: true }, { from: 'a' }].map((request) => {
      fail(fleet, id, { step: 'a' });
      retry(fleet, id, request);
      return fleet.task(id).generation;
    });
    expect([generations, fleet.task(id).durable]).toEqual([[undefined, 1, 1, 2], undefined]);
  });

  test.each([named('only'), { idempotencyKey: 'once' }])(
    'lets a child with %j be submitted again',
    (given) => {
      const { fleet, id } = waitingTask();
      const changes = { values: [saved('pay', { after: 0 }, 'call')], children: [child('pay', given)] };
      fleet.suspend(id, changes);
      fail(fleet, fleet.childOf(id, 'pay'));
      fail(fleet, id, undefined, childFailed);
      retry(fleet, id, { from: 'pay' });
      fleet.assign(id, 'ada');
      expect(fleet.save(id, { children: [child('other', given)] })).toBe('CONFLICT');
      expect(fleet.suspend(id, changes)).toBe('recorded');
    },
  );
});

describe('a stored failure', () => {
  test('is final, and only a retry with from or fresh is accepted', () => {
    const { fleet, id } = waitingTask({ maxRetries: 5 });
    const blame = { step: 'ship', isStored: true } as const;
    fleet.report(id, { kind: 'failed', error: { message: 'no stock' }, isFinal: false, blame });
    expect([fleet.statusOf(id), isInBulk(fleet, id)]).toEqual(['failed', false]);
    for (const request of [{}, { skip: true }])
      expect(refusal(fleet, id, request)).toMatch(/^CONFLICT: .*step ship.*`from`.*`fresh`/);
    expect(retryAdviceOf(fleet.state, fleet.task(id))?.allows).toBe('restart');
    expect(refusal(fleet, id, { from: 'ship' })).toBe('accepted');
  });

  test('does not hinder the retry of a task that has expired since', () => {
    const { fleet, id } = waitingTask({ options: { expiresMs: 100 } });
    fail(fleet, id, { step: 'ship', isStored: true });
    retry(fleet, id, { fresh: true });
    fleet.pass(100);
    expect([fleet.statusOf(id), refusal(fleet, id)]).toEqual(['failed', 'accepted']);
  });
});

describe('skip', () => {
  test.each([
    [{ message: 2 }, [1, 3]],
    [{ step: 'a' }, [1, 2, 3]],
    [undefined, [2, 3]],
  ])('with the blame %j leaves the messages %j', (blame, numbers) => {
    const { fleet, id } = withMessages();
    fail(fleet, id, blame);
    expect(retry(fleet, id, { skip: true })).toHaveLength(numbers.length - 2);
    expect(numbersOf(fleet, id)).toEqual(numbers);
  });

  test('forgets the wait that has read the message, and what ended after it', () => {
    const { fleet, id, receive } = withMessages();
    for (const number of [1, 2, 3]) receive(`receive ${number}`, number, number);
    fail(fleet, id, { message: 2, isStored: true });
    retry(fleet, id, { skip: true });
    expect([namesOf(fleet, id), numbersOf(fleet, id)]).toEqual([['receive 1'], [3]]);
  });

  test('after ChildFailed drops only the results of children that cannot be retried', () => {
    const { fleet, id } = waitingTask();
    fleet.suspend(id, { children: [child('done'), child('failed'), child('cancelled')] });
    fleet.runs(fleet.childOf(id, 'done'));
    fail(fleet, fleet.childOf(id, 'failed'));
    decideCancel(fleet, fleet.childOf(id, 'cancelled'));
    fail(fleet, id, undefined, childFailed);
    expect(retryAdviceOf(fleet.state, fleet.task(id))?.text).toMatch(/is cancelled; .*`skip`/);
    retry(fleet, id, { skip: true });
    expect([...(fleet.task(id).durable?.children.values() ?? [])]).toMatchObject([
      { key: 'done', status: 'completed' },
      { key: 'failed', status: 'open' },
    ]);
  });

  test('keeps the result that a retried child has given since the failure', () => {
    const { fleet, id, pay } = withFailedChild();
    fail(fleet, id);
    retry(fleet, pay);
    fleet.runs(pay, 'paid');
    retry(fleet, id, { skip: true });
    expect(fleet.mailOf(id)).toMatchObject([{ id: pay, result: 'paid' }]);
  });

  test('is refused if it would repeat the steps of a child that has a stored failure', () => {
    const { fleet, id } = waitingTask();
    fleet.suspend(id, { children: [child('saga')] });
    fail(fleet, fleet.childOf(id, 'saga'), { isStored: true });
    fail(fleet, id, undefined, childFailed);
    expect(refusal(fleet, id, { skip: true })).toMatch(/^CONFLICT: skip would repeat/);
    expect(retry(fleet, id)).toEqual([expect.stringMatching(/^a child cannot be retried .*`fresh`/)]);
  });
});

describe('a failed child', () => {
  test('that is retried is open again in its parent, which gets its new end', () => {
    const { fleet, id, pay } = withFailedChild();
    fail(fleet, id, undefined, childFailed);
    expect([retry(fleet, pay), fleet.mailOf(id), fleet.statusOf(id)]).toEqual([[], [], 'failed']);
    fleet.runs(pay, 'paid');
    retry(fleet, id, { skip: true });
    expect(fleet.mailOf(id)).toMatchObject([{ id: pay, result: 'paid' }]);
  });

  test('is retried with its parent, after which its own retry changes nothing', () => {
    const { fleet, id, pay } = withFailedChild();
    fail(fleet, id, undefined, childFailed);
    retry(fleet, id);
    expect([fleet.statusOf(pay), fleet.mailOf(id)]).toEqual(['pending', []]);
    fleet.runs(pay);
    expect(retry(fleet, pay)).toEqual([expect.stringContaining('already been retried with its parent')]);
    expect(fleet.events('task.retried')).toHaveLength(2);
  });

  test('is not retried with a parent that failed on a message', () => {
    const { fleet, id, pay } = withFailedChild();
    fleet.send(id);
    fail(fleet, id, { message: 2 });
    retry(fleet, id);
    expect([fleet.statusOf(pay), numbersOf(fleet, id)]).toEqual(['failed', [1, 2]]);
  });

  test('does not change what its running parent was shown until that attempt has ended', () => {
    const { fleet, id, pay } = withFailedChild();
    fleet.followUp();
    fleet.assign(id, 'ada');
    expect(isInBulk(fleet, pay)).toBe(false);
    expect(retry(fleet, pay)).toEqual([expect.stringContaining('is running')]);
    fleet.runs(pay, 'paid');
    expect(fleet.mailOf(id)).toMatchObject([{ status: 'failed' }]);
    fail(fleet, id, { message: 1 });
    retry(fleet, id, { skip: true });
    expect(fleet.mailOf(id)).toMatchObject([{ result: 'paid' }]);
  });

  test.each([
    ['has gone on without it', (fleet, id) => fleet.suspend(id, { read: [1] })],
    ['is completed', (fleet, id) => fleet.finish(id, {})],
    ['is being cancelled', (fleet, id) => decideCancel(fleet, id)],
  ] satisfies [string, (fleet: WaitingHarness, id: TaskId) => unknown][])(
    'whose parent %s is skipped in bulk, and retried singly with a warning',
    (words, goOn) => {
      const { fleet, id, pay } = withFailedChild();
      expect(isInBulk(fleet, pay)).toBe(true);
      fleet.followUp();
      fleet.assign(id, 'ada');
      goOn(fleet, id);
      expect([isInBulk(fleet, pay), retry(fleet, pay)]).toEqual([false, [expect.stringContaining(words)]]);
      expect(fleet.task(id).durable?.open).toBe(0);
    },
  );

  test('is skipped in bulk if a higher ancestor has gone on', () => {
    const { fleet, id: top } = waitingTask();
    fleet.suspend(top, { children: [child('middle')] });
    const middle = fleet.childOf(top, 'middle');
    fleet.assign(middle, 'ada');
    fleet.suspend(middle, { children: [child('leaf')] });
    const leaf = fleet.childOf(middle, 'leaf');
    fail(fleet, leaf);
    fail(fleet, middle, undefined, childFailed);
    expect(isInBulk(fleet, leaf)).toBe(true);
    fleet.followUp();
    fleet.runs(top);
    expect(isInBulk(fleet, leaf)).toBe(false);
  });

  test('of a parent with 1,000 open children replaces its result only when it ends again', () => {
    const { fleet, id, pay } = withFailedChild();
    fleet.followUp();
    fleet.assign(id, 'ada');
    const children = Array.from({ length: 1_000 }, (_, i) => child(`${i}`));
    fleet.suspend(id, { children }, { children: 'all' });
    retry(fleet, pay);
    expect(fleet.task(id).durable?.open).toBe(1_000);
    fleet.runs(pay, 'paid');
    expect(fleet.mailOf(id)).toMatchObject([{ result: 'paid' }]);
  });
});
