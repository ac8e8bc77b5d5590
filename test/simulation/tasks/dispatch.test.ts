/** What the leader sends when its state is ahead of the commit and has already dropped the entry's task. */
import { expect, test } from 'vitest';
import { decideTasksDrop } from '../../../src/domain/retention/decide-drops.ts';
import { decideCancel } from '../../../src/domain/tasks/decide-tasks.ts';
import { decideTimer } from '../../../src/domain/fleet/decide-time.ts';
import { Dispatch } from '../../../src/runtime/leader/dispatch/dispatch.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { Rejections } from '../../../src/runtime/messaging/rejections.ts';
import { decode } from '../../../src/wire/encoding/codec.ts';
import type { InboxMessage } from '../../../src/wire/messages/work.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';
import { FAILED_TASKS_MS } from '../../../src/domain/retention/task-retention.ts';
import { accept, agent, Harness } from '../../unit/support/harness.ts';
import { portsOf, worldOf } from '../support/bus-fixture.ts';

function stage() {
  const world = worldOf();
  const fleet = new Harness({ endedTasksMs: 10, maxRetries: 0 });
  fleet.join('a');
  const { clock, bus } = portsOf(world, 'leader');
  const subjects = subjectsOf('f');
  const none = (): void => undefined;
  const { state, settings } = fleet;
  const liveness = { answered: none, unanswered: none, unreachable: none };
  const rejections = new Rejections(clock, silentLog);
  const caller = { clock, bus, subjects, rejections, serverOf: () => null };
  const lead = () => new Dispatch({ ...caller, settings, state, term: 1, liveness, onHigherTerm: none });
  const dispatch = lead();
  const heard: InboxMessage[] = [];
  portsOf(world, 'a').bus.subscribe(subjects.inbox(agent('a')), ({ data }) => {
    heard.push(decode(data) as InboxMessage);
  });
  /** Commits the last event of this type, after the task that it speaks of was dropped. */
  const commit = async (type: 'task.failed' | 'task.cancelling'): Promise<void> => {
    const event = fleet.events(type).at(-1);
    if (event === undefined) throw new Error(`no ${type}`);
    fleet.wait(FAILED_TASKS_MS + 20);
    for (const queue of ['ended', 'failed'] as const) decideTasksDrop(fleet, queue);
    expect(fleet.state.tasks.size).toBe(0);
    dispatch.observe(event);
    dispatch.flush();
    await world.advance(200);
    dispatch.stop();
  };
  return { world, fleet, lead, dispatch, heard, commit };
}

test('a handler that outlived its dropped task is still aborted', async () => {
  const { fleet, heard, commit } = stage();
  const id = fleet.running('a', { runTimeoutMs: 5 });
  decideTimer(fleet, { kind: 'task.timeout', at: fleet.at, id, attempt: 1 });
  await commit('task.failed');
  expect(heard[0]).toMatchObject({ abort: [{ id, attempt: 1, reason: 'ran too long' }] });
});

test('no abort is sent for a task that was cancelled and dropped meanwhile', async () => {
  const { fleet, heard, commit } = stage();
  const id = fleet.running('a');
  accept(decideCancel(fleet, id));
  fleet.completed(id);
  await commit('task.cancelling');
  expect(heard).toEqual([]);
});

test('an assignment waits until the start of a cleanup is committed', async () => {
  const { world, fleet, dispatch, heard } = stage();
  const id = fleet.running('a');
  fleet.emit({ type: 'task.saved', id, attempt: 1, cleanupMs: 1_000 });
  fleet.emit({ type: 'task.attemptReturned', id, attempt: 1 });
  fleet.emit({ type: 'task.assigned', id, attempt: 2, agent: agent('a') });
  accept(decideCancel(fleet, id));
  const commit = async (type: 'task.assigned' | 'task.cleanupStarted'): Promise<void> => {
    dispatch.observe(fleet.events(type).at(-1)!);
    dispatch.flush();
    await world.advance(50);
  };
  await commit('task.assigned');
  expect(heard).toEqual([]);
  await commit('task.cleanupStarted');
  dispatch.stop();
  expect(heard[0]).toMatchObject({ assign: [{ id, durable: { cancellation: { isExpiry: false } } }] });
});

test.each(['a new leader', 'its resumption'])(
  'a running attempt is told of a cleanup after %s',
  async (cause) => {
    const { world, fleet, lead, dispatch: first, heard } = stage();
    const id = fleet.running('a');
    const isResumed = cause === 'its resumption';
    fleet.emit({ type: 'task.saved', id, attempt: 1, cleanupMs: 1_000 });
    if (isResumed) fleet.emit({ type: 'task.attemptReturned', id, attempt: 1, reason: 'no answer' });
    accept(decideCancel(fleet, id));
    const dispatch = isResumed ? first : lead();
    if (isResumed) {
      const resumed = { type: 'task.attemptResumed', id, attempt: 1 } as const;
      fleet.emit(resumed);
      dispatch.observe(resumed, fleet.state.sequence);
    }
    dispatch.flush();
    await world.advance(50);
    dispatch.stop();
    expect(heard).toMatchObject([{ abort: [], cleanup: [{ id, attempt: 1, isExpiry: false }] }]);
  },
);
