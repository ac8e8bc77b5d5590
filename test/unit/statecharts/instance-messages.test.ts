/** The leader's decisions about messages from instances: what becomes of delayed ones, and when their sender waits. */
import { expect, test } from 'vitest';
import { BACKLOG_BYTES_MAX, UNREAD_MAX } from '../../../src/domain/base/workflow-bounds.ts';
import type { ReportedMessage } from '../../../src/domain/reports/changes.ts';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import { decideRetry } from '../../../src/domain/tasks/decide-retry.ts';
import { taskOf } from '../support/harness.ts';
import { child, named, waitingTask } from '../support/waiting-harness.ts';

const byName = { type: 'scan', name: 'a' };

function stage() {
  const { fleet, id: sender } = waitingTask();
  const recipient = fleet.running('ada', named('a'));
  const send = (to: ReportedMessage['to'], count = 1, more: Partial<ReportedMessage> = {}): string => {
    const sends = Array.from({ length: count }, () => ({ to, type: null, data: 1, start: null, ...more }));
    return fleet.save(sender, { states: [], sends });
  };
  return {
    fleet,
    sender,
    recipient,
    send,
    delayed: () => [...fleet.state.backlogs.values()].flatMap(({ messages }) => messages).length,
    drops: () => fleet.events().flatMap((event) => (event.type === 'task.messageDropped' ? event.cause : [])),
    /** Decides timers until no backlog moves. */
    settle: (ms = 1) => {
      fleet.pass(ms);
      for (let before = -1; before !== fleet.events().length;) {
        before = fleet.events().length;
        fleet.pass(0);
      }
    },
  };
}

test('senders wait when the backlog of their recipient is full, but a result is not refused', () => {
  const { fleet, sender, send, delayed } = stage();
  expect(send(byName, 5, { data: 'x'.repeat(BACKLOG_BYTES_MAX / 4) })).toBe('recorded');
  expect([send(byName), send({ type: 'scan', name: 'b' })]).toEqual(['LIMIT_REACHED', 'recorded']);
  const sends = [{ to: byName, type: null, data: 1, start: null }];
  expect([fleet.finish(sender, { states: [], sends }), delayed()]).toEqual(['recorded', 6]);
});

test('when the recipient ends, delayed messages to its id are dropped, and those to its name go to the next holder', () => {
  const { fleet, recipient, send, delayed, drops, settle } = stage();
  send(byName, UNREAD_MAX);
  send({ id: recipient });
  send(byName, 1, { data: 'second', start: taskOf(named('a')) });
  send(byName, 1, { data: 'third' });
  fleet.completed(recipient, 'done');
  settle();
  const next = fleet.state.names.get('scan a')?.latest as TaskId;
  expect([delayed(), drops()]).toEqual([0, ['ended']]);
  expect(fleet.mailOf(next)).toMatchObject([{ data: 'second' }, { data: 'third' }]);
});

test('delayed messages outlive their sender', () => {
  const { fleet, sender, send, settle } = stage();
  send({ type: 'scan', name: 'b' });
  fleet.completed(sender, 'done');
  fleet.emit({ type: 'tasks.dropped', ids: [sender] });
  settle(50_000);
  const late = fleet.running('ada', named('b'));
  settle();
  expect(fleet.mailOf(late)).toHaveLength(1);
});

test('the backlog of a failed task goes when the task is no longer kept', () => {
  const { fleet, recipient, send, delayed, drops, settle } = stage();
  fleet.failed(recipient, true);
  send({ id: recipient }, UNREAD_MAX);
  send({ id: recipient });
  settle(3_600_000);
  expect(delayed()).toBe(1);
  settle(31 * 86_400_000);
  expect([delayed(), drops()]).toEqual([0, ['ended']]);
});

test('a message to a failed task that has lost its name is dropped', () => {
  const { fleet, recipient, send, drops } = stage();
  fleet.failed(recipient, true);
  fleet.running('ada', named('a', { replaces: true }));
  send({ id: recipient });
  expect(drops()).toEqual(['ended']);
});

test('skip does not drop a message that was kept for the retry', () => {
  const { fleet, recipient, send } = stage();
  fleet.failed(recipient, true);
  fleet.wait(1);
  send(byName);
  decideRetry(fleet, recipient, { skip: true });
  expect(fleet.mailOf(recipient)).toHaveLength(1);
});

test('a child that ended unnoticed is treated like any other recipient', () => {
  const { fleet, sender, send, drops } = stage();
  fleet.save(sender, { children: [child('done'), child('failed')] });
  const failed = fleet.childOf(sender, 'failed');
  fleet.runs(fleet.childOf(sender, 'done'));
  fleet.assign(failed, 'ada');
  fleet.failed(failed, true);
  send({ child: 'done' });
  send({ child: 'failed' });
  expect([drops(), fleet.mailOf(failed).length]).toEqual([['ended'], 1]);
});

test('an awaited message passes the delayed ones of other senders, but not those of its own', () => {
  const { fleet, recipient, send, delayed } = stage();
  fleet.suspend(recipient, {}, { messages: ['release'] });
  send(byName, UNREAD_MAX);
  send(byName);
  send(byName, 1, { type: 'release' });
  fleet.save(fleet.running('ada'), {
    states: [],
    sends: [{ to: byName, type: 'release', data: 'other', start: null }],
  });
  expect([delayed(), fleet.mailOf(recipient).slice(UNREAD_MAX)]).toMatchObject([2, [{ data: 'other' }]]);
});
