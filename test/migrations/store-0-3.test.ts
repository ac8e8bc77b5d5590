/** The store of release 0.3.0 opens without loss. Its workflows and machines continue in the latest format, and repeat nothing. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { FORMAT_LATEST } from '../../src/domain/base/format-table.ts';
import {
  joinFleet,
  replayLedger,
  verifyLedger,
  type Agent,
  type Fleet,
  type ProposalView,
  type TaskView,
} from '../../src/index.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { withStore } from './old-store.ts';
import { digestOf, machines, tasks, VALUES } from './store-0-3-code.mjs';

interface Expected {
  /** Ids of tasks and votes, by their role in the store. */
  ids: Record<string, string>;
  receipt: object;
  stepKey: string;
  sequence: number;
  verify: object;
  instances: Record<string, { type: string; timers: number[]; context: { trail: string[] } }>;
  shown: {
    status: { format: number };
    tasks: Record<string, TaskView>;
    proposals: Record<string, ProposalView>;
    workflows: Record<
      string,
      { saved: { name: string; value: unknown }[]; waits: { name: string; kind: string }[] }
    >;
    schedules: Record<string, { ticks: number }>;
    limits: { name: string }[];
  };
}

const DECADES = 50 * 31_536_000_000;
/** Nothing may be dropped for its age, whenever the test runs. */
const settings = {
  endedTasksMs: DECADES,
  decidedProposalsMs: DECADES,
  idempotencyWindowMs: DECADES,
  forgetMembersMs: DECADES,
  formatDelayMs: 1,
  snapshotEntries: 50,
  snapshotLookMs: 100,
  ledgerKeptMs: 0,
};
const GO = { type: 'go' };

/** As `expected.json` holds a value. */
function abbreviated(value: unknown) {
  const short = (_: string, each: unknown) =>
    typeof each === 'string' && each.length > 5_000 ? digestOf(each) : each;
  return JSON.parse(JSON.stringify(value, short)) as object;
}

const store = withStore('ac2d228f');

describe.each(['whole', 'purged'])('fleet %s', (name) => {
  const address = () => store.addressOf(name);
  const options = () => ({ ...address(), settings, timeoutMs: PATIENCE_MS, handleSignals: false });
  const agents: Agent[] = [];
  let was: Expected;
  let fleet: Fleet;
  const id = (role: string) => was.ids[role]!;
  const result = (role: string) => fleet.handle(id(role)).result();
  const resultAfter = async (role: string, message: object) => {
    await fleet.send(id(role), message);
    return result(role);
  };
  const instance = (role: string) =>
    fleet.named(machines[was.instances[role]!.type as keyof typeof machines], role);
  /** A vote stays open for a year at most. Returns how it ended. */
  const approve = async (role: string, person: string) => {
    const { deadlineAt } = await fleet.proposal(id(role));
    if (deadlineAt < Date.now()) return (await fleet.decision(id(role))).status;
    await fleet.vote({ proposal: id(role), person, decision: 'approve' });
    return 'approved';
  };

  beforeAll(() => {
    was = store.expectedOf(name);
  });
  afterAll(() => Promise.all(agents.map((agent) => agent.leave())));

  test('verifies, and shows what that release showed', async () => {
    expect(await verifyLedger(address())).toMatchObject({ ...was.verify, problems: [] });
    const state = await replayLedger(address());
    expect(state.status).toMatchObject({ ...was.shown.status, format: { current: 3 } });
    for (const task of Object.values(was.shown.tasks))
      expect(abbreviated(state.task(task.id))).toMatchObject(task);
    for (const proposal of Object.values(was.shown.proposals))
      expect(abbreviated(state.proposal(proposal.id))).toMatchObject(proposal);
  });

  test('is raised by a new leader, which shows its saved values, instances, schedules and limits', async () => {
    agents.push(await joinFleet({ ...options(), id: 'leader' }));
    fleet = agents[0]!.fleet;
    await expect.poll(async () => (await fleet.status()).format.current).toBe(FORMAT_LATEST);
    for (const [task, { saved, waits }] of Object.entries(was.shown.workflows)) {
      const records = [...saved.map(({ name, value }) => ({ name, value })), ...waits];
      expect(abbreviated((await fleet.workflow(task)).saved)).toEqual(
        expect.arrayContaining(records.map((record) => expect.objectContaining(record))),
      );
    }
    for (const [role, { timers, context }] of Object.entries(was.instances)) {
      const snapshot = await instance(role).snapshot();
      expect([abbreviated(snapshot.context), snapshot.timers.map(({ at }) => at)]).toEqual([context, timers]);
    }
    const namesOf = (list: readonly { name: string }[]) => list.map((each) => each.name).sort();
    expect(namesOf(await fleet.schedules())).toEqual(Object.keys(was.shown.schedules).sort());
    expect(namesOf(await fleet.limits())).toEqual(namesOf(was.shown.limits));
  });

  test('knows its names and message keys', async () => {
    const receipt = await fleet.send(id('keeper'), { type: 'note', n: 3 }, { idempotencyKey: 'note-3' });
    expect(receipt).toMatchObject(was.receipt);
    expect((await fleet.submit({ type: 'waiter', name: 'host-7' })).id).toBe(id('holder'));
  });

  test('runs paused and limited tasks once an agent has their handlers', async () => {
    agents.push(await joinFleet({ ...options(), id: 'worker', electable: false, slots: 16, tasks }));
    await Promise.all(['acme1', 'acme2', 'acme3', 'ticked'].map(result));
    expect(await fleet.handle(id('frozen')).status()).toBe('pending');
    for (const pause of ['tenant:frozen', 'type:counter', 'type:alarm', 'type:impatient'])
      await fleet.resume(pause);
    expect(await result('frozen')).toBe('opened');
  });

  test('ends sleeps and timeouts, and prefers a message that arrived in time', async () => {
    expect(await result('sleepSoon')).toEqual(['made', 'made', 'opened']);
    expect(await result('timeoutSoon')).toEqual(['made', null]);
    expect([await result('heard'), await result('unheard')]).toEqual([
      ['made', GO],
      ['made', null],
    ]);
    expect(await resultAfter('timeoutFar', GO)).toEqual(['made', GO]);
    expect(await fleet.task(id('sleepFar'))).toMatchObject({
      waiting: was.shown.tasks[id('sleepFar')]?.waiting,
    });
  });

  test('replays saved values, and delivers read and unread messages', async () => {
    await fleet.send(id('keeper'), { type: 'never' });
    expect(await resultAfter('keeper', GO)).toEqual({
      values: VALUES,
      cursor: { page: 2 },
      steps: [
        { when: '1970-01-01T00:00:00.000Z', bytes: [1, 200], era: 'made' },
        { name: 'RangeError', message: 'made' },
      ],
      messages: [{ type: 'first', n: '1' }, null, GO, { type: 'note', n: 1 }, '123', { type: 'note', n: 3 }],
    });
    expect(await resultAfter('thrower', GO)).toEqual(['opened', GO]);
    expect(await resultAfter('behind', GO)).toEqual(['456', 'made', GO]);
    const sizes = {
      payload: 250_000,
      made: 262_000,
      huge: 262_000,
      left: 90_000,
      right: 90_000,
      read: 262_000,
      unread: 200_000,
    };
    expect(await resultAfter('bulky', GO)).toEqual(
      Object.entries(sizes).map(([tag, size]) => `<${tag} ${size}`),
    );
  });

  test('finishes calls and votes without starting them again', async () => {
    await fleet.named('waiter', 'inner').send(GO);
    const children = ['made', 'order 2 failed', 'child', ['grandchild', 'made', GO]];
    expect(await result('parent')).toEqual(['made', 'order 1 failed', 'made', ...children]);
    expect((await fleet.tasks({ parent: id('parent') })).total).toBe(6);
    const status = await approve('askerVote', 'alice@example.com');
    expect(await result('asker')).toEqual(['rejected', 'made', status]);
  });

  test('repeats an interrupted step with its key, and retries failed workflows', async () => {
    expect(await result('killed')).toEqual(['made', was.stepKey]);
    await fleet.retry(id('broken'));
    await fleet.retry(id('brokenTwice'), { fresh: true });
    await fleet.retry(id('bereaved'), { skip: true });
    expect(await Promise.all(['broken', 'brokenTwice', 'bereaved'].map(result))).toEqual([
      ['made', 'opened'],
      ['opened', 'opened'],
      ['made', 'made', 'opened'],
    ]);
  });

  test('passes a name on to the task that waits for it', async () => {
    expect(await resultAfter('holder', GO)).toEqual(['first', 'made', GO]);
    expect(await resultAfter('successor', GO)).toEqual(['second', 'opened', GO]);
  });

  test('continues machines from their history states, and migrates one', async () => {
    for (const [role, working, entered] of [
      ['deep', 'review', ['review opened']],
      ['shallow', 'draft', []],
    ] as const) {
      await fleet.send(id(role), { type: role });
      await expect
        .poll(() => instance(role).snapshot())
        .toMatchObject({ value: { open: { working } }, timers: [] });
      const { context } = was.instances[role]!;
      const closed = abbreviated(await resultAfter(role, { type: 'close' }));
      expect(closed).toEqual({ ...context, trail: [...context.trail, ...entered] });
    }
    await fleet.send(id('order'), { type: 'touch' });
    await expect
      .poll(() => instance('order').snapshot())
      .toMatchObject({
        version: 2,
        value: 'unpaid',
        context: { input: 'tea', trail: ['touched opened'] },
        timers: was.instances['order']!.timers.map((at) => ({ at })),
      });
  });

  test('fires the timers of machines, after events that came in time', async () => {
    for (const [role, end] of [
      ['alarmSoon', 'rang'],
      ['inTime', 'stopped'],
      ['tooLate', 'rang'],
    ] as const)
      expect(await result(role)).toMatchObject({ trail: ['armed made', `${end} opened`] });
    const reminder = () => instance('reminder').snapshot();
    const far = { at: Math.max(...was.instances['reminder']!.timers) };
    await expect
      .poll(reminder)
      .toMatchObject({ value: 'reminded', context: { about: 'tea' }, timers: [far] });
    await fleet.send(id('reminder'), { type: 'wake' });
    await expect.poll(reminder).toMatchObject({ timers: [] });
  });

  test('delivers unread events and the results of actors', async () => {
    const trail = ['taken', 'before the snapshot', 'after the snapshot'];
    expect(await resultAfter('counter', { type: 'close' })).toMatchObject({ trail });
    await fleet.retry(id('poisoned'), { skip: true });
    expect(await resultAfter('poisoned', { type: 'close' })).toMatchObject({ trail: [1, 2, 3] });
    const review = await approve('releaseVote', 'grace');
    expect(await resultAfter('release', { type: 'nudge' })).toEqual({
      ...was.instances['release']!.context,
      ...{ build: 'built', review, help: 'opened', pong: true, extra: 'spawned' },
    });
    expect((await fleet.tasks({ parent: id('release') })).total).toBe(4);
  });

  test('is compacted, and the next leader continues from a snapshot in the latest format', async () => {
    await expect
      .poll(async () => (await verifyLedger(address())).snapshotSequence)
      .toBeGreaterThan(was.sequence);
    for (const agent of agents.splice(0).reverse()) await agent.leave();
    agents.push(await joinFleet({ ...options(), id: 'next', tasks }));
    fleet = agents[0]!.fleet;
    expect(await resultAfter('mortal', GO)).toEqual(['old', 'made', GO]);
    expect((await verifyLedger(address())).problems).toEqual([]);
  });
});
