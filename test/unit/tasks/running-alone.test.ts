/** A task fails only for crashes that it caused: how losses are attributed, and what happens to a task that is lost repeatedly. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decideDeath, decideJoin, decideRemove } from '../../../src/domain/members/decide-members.ts';
import { decideRetry } from '../../../src/domain/tasks/decide-retry.ts';
import { decideCancel } from '../../../src/domain/tasks/decide-tasks.ts';
import { decideTimer } from '../../../src/domain/fleet/decide-time.ts';
import type { AgentId, TaskId } from '../../../src/domain/base/ids.ts';
import { explain } from '../../../src/domain/placement/explain/explain.ts';
import { Placement } from '../../../src/domain/placement/placement.ts';
import { mustRunAlone, waitingAloneOn } from '../../../src/domain/tasks/running-alone.ts';
import { isEnded, type Task } from '../../../src/domain/base/state.ts';
import { accept, agent, Harness, life } from '../support/harness.ts';
import { placeSome } from '../support/random-history.ts';

const nobodyKnown = { loadOf: () => 0, isEligible: () => true };

/** Places tasks as a new leader would, and returns the agents that got one. */
function place(fleet: Harness): string[] {
  const before = fleet.events('task.assigned').length;
  placeSome(fleet, nobodyKnown, 1_000);
  return fleet
    .events('task.assigned')
    .slice(before)
    .map((event) => event.agent);
}

/** Dies, and is started again. */
function crash(fleet: Harness, id: string): void {
  const { profile } = fleet.member(id);
  decideDeath(fleet, fleet.member(id), 'is not connected');
  accept(decideJoin(fleet, { id: agent(id), incarnation: life(`${id}-${fleet.events().length}`), profile }));
}

/** It was lost twice beside others, on an agent that is not there any more. */
function suspect(fleet: Harness, given: Parameters<Harness['submit']>[0] = {}): TaskId {
  fleet.join('crashed', { slots: 2 }, `crashed-${fleet.events().length}`);
  const [id, other] = [fleet.submit(given), fleet.submit()];
  for (const _ of [1, 2]) {
    for (const each of [id, other]) {
      fleet.assign(each, 'crashed');
      fleet.started(each);
    }
    crash(fleet, 'crashed');
  }
  decideCancel(fleet, other);
  accept(decideRemove(fleet, agent('crashed')));
  return id;
}

const emptied = (fleet: Harness): string[] =>
  [...fleet.state.members.values()]
    .filter((member) => waitingAloneOn(fleet.state, member) !== null)
    .map(({ id }) => id);

describe('a lost attempt', () => {
  it('uses no retry if it ran beside others, whichever caused the crash', () => {
    const fleet = new Harness();
    fleet.join('a', { slots: 3 });
    const ids = [fleet.running('a', { maxRetries: 0 }), fleet.running('a', { maxRetries: 0 })];
    crash(fleet, 'a');
    for (const id of ids)
      expect(fleet.task(id)).toMatchObject({
        status: 'pending',
        failures: 0,
        attempts: [{ loss: 'beside' }],
      });
  });

  it('whose start was not yet recorded uses a retry only if its agent had accepted it', () => {
    for (const isAccepted of [true, false]) {
      const fleet = Object.assign(new Harness(), { isAccepted: () => isAccepted });
      fleet.join('a', { slots: 1 });
      const id = fleet.submit({ maxRetries: 0 });
      fleet.assign(id, 'a');
      crash(fleet, 'a');
      expect(fleet.task(id).status).toBe(isAccepted ? 'failed' : 'pending');
    }
  });

  it('uses a retry if it is lost at once on an agent that was emptied for it', () => {
    const fleet = Object.assign(new Harness(), { isAccepted: () => true });
    const id = suspect(fleet, { maxRetries: 0 });
    fleet.join('a', { slots: 2 });
    const other = fleet.running('a');
    expect(place(fleet)).toEqual(['a']);
    fleet.wait(100);
    fleet.completed(other);
    fleet.wait(1);
    crash(fleet, 'a');
    expect(fleet.task(id)).toMatchObject({ status: 'failed', attempts: [{}, {}, { loss: 'alone' }] });
  });

  it('uses no retry if it ran beside a handler that outlived its attempt', () => {
    const fleet = new Harness();
    fleet.join('a', { slots: 2 });
    const deaf = fleet.running('a', { runTimeoutMs: 1, maxRetries: 0 });
    const id = fleet.running('a', { maxRetries: 0 });
    decideTimer(fleet, { kind: 'task.timeout', at: fleet.at, id: deaf, attempt: 1 });
    crash(fleet, 'a');
    expect(fleet.task(id)).toMatchObject({ status: 'pending', failures: 0 });
  });

  it('uses no retry if its neighbours were recorded as lost before a leader change', () => {
    const fleet = new Harness();
    const member = fleet.join('a', { slots: 3 });
    const [one, two] = [fleet.running('a'), fleet.running('a', { maxRetries: 0 })];
    fleet.emit({ type: 'task.attemptLost', id: one, attempt: 1, reason: 'silent', loss: 'beside' });
    fleet.lead('another');
    decideDeath(fleet, member, 'was silent');
    expect(fleet.task(two)).toMatchObject({ status: 'pending', failures: 0 });
  });

  it('uses no retry while others run on its agent or after they end, since one may have sent a signal', () => {
    const fleet = new Harness();
    fleet.join('a', { slots: 2 });
    const [guilty, id] = [fleet.running('a'), fleet.running('a', { maxRetries: 0 })];
    fleet.wait(100);
    fleet.failed(guilty);
    crash(fleet, 'a');
    expect(fleet.task(id)).toMatchObject({ status: 'pending', failures: 0, attempts: [{ loss: 'beside' }] });
  });

  it('uses a retry if it began after all others had ended', () => {
    const fleet = new Harness();
    fleet.join('a', { slots: 2 });
    const others = [fleet.running('a'), fleet.running('a')];
    fleet.wait(100);
    for (const each of others) fleet.completed(each);
    fleet.wait(100);
    const id = fleet.running('a');
    crash(fleet, 'a');
    expect(fleet.task(id)).toMatchObject({ failures: 1, attempts: [{ loss: 'alone' }] });
  });

  it('uses a retry if it ran alone, and the final error says how often its agents died', () => {
    const fleet = new Harness();
    fleet.join('a', { slots: 3 });
    const id = fleet.submit({ maxRetries: 2 });
    for (const failures of [1, 2, 3]) {
      fleet.assign(id, 'a');
      fleet.started(id);
      crash(fleet, 'a');
      expect(fleet.task(id).failures).toBe(failures);
    }
    expect(fleet.task(id).error?.message).toBe(
      'agent a is not connected; the task crashed its agent 3 times while running alone',
    );
  });

  it('never uses a retry if an operator removed its agent', () => {
    const fleet = new Harness();
    const id = fleet.submit({ maxRetries: 0 });
    for (let i = 0; i < 12; i += 1) {
      fleet.join('a', {}, `a-${i}`);
      fleet.assign(id, 'a');
      if (i % 2 === 0) fleet.started(id);
      accept(decideRemove(fleet, agent('a')));
    }
    expect(fleet.task(id)).toMatchObject({ status: 'pending', failures: 0 });
    expect(mustRunAlone(fleet.task(id))).toBe(false);
  });

  it('that had not started beside others never fails the task, which runs alone after ten losses', () => {
    const fleet = new Harness();
    fleet.join('a', { slots: 2 });
    const [id, other] = fleet.submitAll([{ maxRetries: 0 }, { maxRetries: 0 }]) as [TaskId, TaskId];
    for (let i = 0; i < 10; i += 1) {
      expect(mustRunAlone(fleet.task(id))).toBe(false);
      for (const each of [id, other]) fleet.assign(each, 'a');
      crash(fleet, 'a');
    }
    expect(fleet.task(id)).toMatchObject({ status: 'pending', failures: 0 });
    expect(mustRunAlone(fleet.task(id))).toBe(true);
  });
});

describe('an agent that was falsely declared dead', () => {
  it("refunds its tasks' retries", () => {
    const fleet = new Harness();
    fleet.join('a');
    const id = fleet.running('a', { maxRetries: 1 });
    decideDeath(fleet, fleet.member('a'), 'was silent');
    expect(fleet.task(id).failures).toBe(1);
    fleet.join('a');
    expect(fleet.task(id)).toMatchObject({ failures: 0, attempts: [{ end: 'lost', loss: 'excused' }] });
    fleet.join('b');
    fleet.assign(id, 'b');
    fleet.started(id);
    crash(fleet, 'b');
    expect(fleet.task(id)).toMatchObject({ status: 'pending', failures: 1 });
  });

  it('refunds no retries that were lost before a manual retry', () => {
    const fleet = new Harness();
    fleet.join('a');
    const id = fleet.running('a', { maxRetries: 0 });
    decideDeath(fleet, fleet.member('a'), 'was silent');
    accept(decideRetry(fleet, id));
    fleet.join('a');
    expect(fleet.task(id)).toMatchObject({ status: 'pending', failures: 0 });
  });

  it('refunds retries only if the same process returns', () => {
    const fleet = new Harness();
    fleet.join('a');
    const id = fleet.running('a', { maxRetries: 1 });
    crash(fleet, 'a');
    expect(fleet.task(id).failures).toBe(1);
    expect(fleet.member('a').lingering.size).toBe(0);
  });

  it('lets its tasks run beside others again in a long-lived placement', () => {
    const fleet = new Harness();
    const id = fleet.submit();
    fleet.join('a', { slots: 2 });
    fleet.join('b', { slots: 2 });
    for (const each of ['a', 'b']) {
      fleet.assign(id, each);
      fleet.started(id);
      fleet.running(each);
      decideDeath(fleet, fleet.member(each), 'was silent');
    }
    const placement = new Placement(fleet.state, nobodyKnown);
    expect(mustRunAlone(fleet.task(id))).toBe(true);
    fleet.join('a', { slots: 9 });
    placement.observe(fleet.events('member.joined').at(-1) as never);
    const placed: TaskId[] = [];
    placement.place(9, (choice) => {
      placed.push(choice.id);
      fleet.emit({ type: 'task.assigned', ...choice });
      placement.observe({ type: 'task.assigned', ...choice });
    });
    expect(placed[0]).toBe(id);
    expect(placed).toHaveLength(3);
    expect(fleet.member('a').apart).toBeNull();
  });

  it('keeps its slots in use until the old handlers return, and their reports are ignored', () => {
    const fleet = new Harness();
    fleet.join('a');
    const id = fleet.running('a');
    decideDeath(fleet, fleet.member('a'), 'was silent');
    fleet.join('a');
    expect(place(fleet)).toEqual([]);
    expect(fleet.report(id, { kind: 'started' })).toBe('stale');
    expect(fleet.report(id, { kind: 'completed', result: 1 })).toBe('stale');
    expect(fleet.task(id).status).toBe('pending');
    expect(place(fleet)).toEqual(['a']);
  });
});

describe('a task that was lost twice beside others', () => {
  it('runs alone on an empty agent until it ends', () => {
    const fleet = new Harness();
    const id = suspect(fleet);
    fleet.join('a', { slots: 3 });
    expect(place(fleet)).toEqual(['a']);
    fleet.submitAll([{}, { priority: 10 }]);
    expect(place(fleet)).toEqual([]);
    fleet.started(id);
    fleet.completed(id);
    expect(place(fleet)).toEqual(['a', 'a']);
  });

  it('reserves one agent, which gets no new work, and no other is emptied meanwhile', () => {
    const fleet = new Harness();
    const [id, second] = [suspect(fleet), suspect(fleet)];
    for (const each of ['a', 'b', 'c', 'd']) fleet.join(each, { slots: 3 });
    const busy = ['a', 'b', 'c', 'd'].map((each) => fleet.running(each));
    expect(place(fleet)).toEqual(['a']);
    expect(emptied(fleet)).toEqual(['a']);
    fleet.submitAll(Array.from({ length: 9 }, () => ({})));
    expect(place(fleet).sort()).toEqual(['b', 'b', 'c', 'c', 'd', 'd']);
    expect(fleet.task(id).status).toBe('assigned');
    expect(fleet.task(second).status).toBe('pending');
    fleet.completed(busy[0] as TaskId);
    expect(emptied(fleet)).toEqual([]);
  });

  it('reserves the agent with the youngest work, since old work may run for long', () => {
    const fleet = new Harness();
    const id = suspect(fleet);
    fleet.join('a', { slots: 2 });
    fleet.running('a');
    fleet.wait(60_000);
    fleet.join('b', { slots: 3 });
    fleet.running('b');
    fleet.running('b');
    place(fleet);
    expect(fleet.task(id).attempts.at(-1)?.agent).toBe('b');
  });

  it.each<[string, (fleet: Harness) => void]>([
    ['is drained', (fleet) => fleet.emit({ type: 'member.draining', id: agent('a') })],
    ['cannot do it any more', (fleet) => void fleet.join('a', { slots: 2, handles: ['clean'] })],
    ['dies', (fleet) => decideDeath(fleet, fleet.member('a'), 'was silent')],
    ['is removed', (fleet) => void decideRemove(fleet, agent('a'))],
  ])('goes elsewhere when its reserved agent %s', (_, befall) => {
    const fleet = new Harness();
    const id = suspect(fleet, { maxRetries: 0 });
    fleet.join('a', { slots: 2 });
    fleet.running('a');
    place(fleet);
    expect(emptied(fleet)).toEqual(['a']);
    fleet.join('b', { slots: 2 });
    fleet.running('b');
    befall(fleet);
    place(fleet);
    expect(emptied(fleet)).toEqual(['b']);
    expect(fleet.task(id)).toMatchObject({ status: 'assigned', failures: 0 });
  });

  it('goes elsewhere when another agent is empty, or when this one takes too long', () => {
    const fleet = new Harness();
    const id = suspect(fleet);
    fleet.join('a', { slots: 2 });
    fleet.running('a');
    place(fleet);
    fleet.wait(50_000);
    fleet.join('b', { slots: 3 });
    const short = fleet.running('b');
    place(fleet);
    expect(emptied(fleet)).toEqual(['a']);
    fleet.wait(20_000);
    fleet.running('b');
    place(fleet);
    expect(emptied(fleet)).toEqual(['b']);
    fleet.join('c');
    place(fleet);
    expect(fleet.task(id).attempts.at(-1)?.agent).toBe('c');
    expect(fleet.task(short).status).toBe('running');
  });

  it('is cancelled at once while it waits for its agent', () => {
    const fleet = new Harness();
    const id = suspect(fleet);
    fleet.join('a', { slots: 2 });
    fleet.running('a');
    place(fleet);
    expect(accept(decideCancel(fleet, id))).toEqual({ status: 'cancelled' });
    fleet.submit();
    expect(place(fleet)).toEqual(['a']);
  });

  it('still runs alone after a manual retry', () => {
    const fleet = new Harness();
    const id = suspect(fleet, { maxRetries: 0 });
    fleet.join('a', { slots: 2 });
    place(fleet);
    fleet.started(id);
    crash(fleet, 'a');
    expect(fleet.task(id).status).toBe('failed');
    accept(decideRetry(fleet, id));
    place(fleet);
    expect(fleet.member('a').apart).toBe(id);
  });
});

it('explains its wait, as do tasks whose agent is reserved for it', () => {
  const fleet = new Harness();
  const textOf = (id: TaskId): string => {
    const sight = { now: fleet.at, progress: null, pending: [], pendingTotal: 0 };
    return explain(fleet.state, fleet.task(id), { ...sight, stateOf: ({ status }) => status }).text;
  };
  const [id, second] = [suspect(fleet), suspect(fleet)];
  fleet.join('a', { slots: 3 });
  const busy = fleet.running('a');
  place(fleet);
  const other = fleet.submit();
  place(fleet);
  expect(textOf(id)).toBe('waits to run alone: a is reserved for it, and still runs 1 more');
  expect(textOf(second)).toContain(`it must run alone, and a is reserved for task ${id} first`);
  expect(textOf(other)).toContain('a is reserved for a task that must run alone');
  fleet.completed(busy);
  fleet.started(id);
  expect(textOf(id)).toContain('runs on a');
  expect(textOf(second)).toContain('it must run alone, since its agents died when it ran beside others');
});

describe('a thousand tasks that must run alone', () => {
  function manySuspects(fleet: Harness): readonly TaskId[] {
    const ids = fleet.submitAll(Array.from({ length: 1_000 }, () => ({})));
    for (const life of ['one', 'two']) {
      fleet.join('crashed', { slots: 1_000 }, life);
      for (const id of ids) {
        fleet.assign(id, 'crashed');
        fleet.started(id);
      }
      decideDeath(fleet, fleet.member('crashed'), 'is not connected');
    }
    return ids;
  }

  it('leave half of the agents for other tasks', () => {
    const fleet = new Harness();
    manySuspects(fleet);
    for (let i = 0; i < 8; i += 1) fleet.join(`a${i}`, { slots: 4 });
    fleet.submitAll(Array.from({ length: 100 }, () => ({})));
    expect(place(fleet)).toHaveLength(4 + 4 * 4);
  });

  it('let other tasks go first after each one ends, even with only one agent', () => {
    const fleet = new Harness();
    manySuspects(fleet);
    fleet.join('a', { slots: 4 });
    const placement = new Placement(fleet.state, nobodyKnown);
    let told = fleet.events().length;
    const tell = (): void => {
      for (const event of fleet.events().slice(told)) placement.observe(event);
      told = fleet.events().length;
    };
    const held = (): Task[] => [...fleet.member('a').held].map((id) => fleet.task(id));
    const others = fleet.submitAll(Array.from({ length: 12 }, () => ({})));
    tell();
    for (let turn = 0; turn < 40; turn += 1) {
      placement.place(1_000, (choice) => {
        fleet.emit({ type: 'task.assigned', ...choice });
        tell();
      });
      const [next] = held();
      if (next !== undefined) fleet.completed(next.spec.id);
      tell();
    }
    expect(others.filter((id) => !isEnded(fleet.task(id)))).toEqual([]);
  });
});

it('tasks that crash their agents eventually fail, and no others do', async () => {
  const fleets = fc.record({
    slots: fc.array(fc.integer({ min: 1, max: 5 }), { minLength: 1, maxLength: 4 }),
    /** True: it ends its agent. */
    tasks: fc.array(fc.boolean(), { minLength: 1, maxLength: 12 }),
    maxRetries: fc.integer({ min: 0, max: 3 }),
    lots: fc.iterator(fc.nat(99), { minLength: Infinity }),
  });
  await fc.assert(
    fc.property(fleets, ({ slots, tasks, maxRetries, lots }) => {
      const fleet = new Harness();
      const agents = slots.map((each, i) => fleet.join(`a${i}`, { slots: each }).id);
      const ids = fleet.submitAll(tasks.map(() => ({ maxRetries })));
      const endsItsAgent = (id: TaskId): boolean => tasks[ids.indexOf(id)] === true;
      for (let turn = 0; turn < 400 && ids.some((id) => !isEnded(fleet.task(id))); turn += 1) {
        place(fleet);
        const id = agents[lots.next().value % agents.length] as AgentId;
        const member = fleet.member(id);
        const waiting = waitingAloneOn(fleet.state, member);
        const sent = [...member.held].filter((each) => each !== waiting?.spec.id);
        for (const each of sent) fleet.started(each);
        const one = sent[lots.next().value % Math.max(1, sent.length)];
        if (one === undefined) continue;
        if (endsItsAgent(one)) crash(fleet, id);
        else fleet.completed(one);
      }
      expect(ids.map((id) => fleet.task(id).status)).toEqual(
        tasks.map((isBad) => (isBad ? 'failed' : 'completed')),
      );
    }),
    { numRuns: 100 },
  );
});
