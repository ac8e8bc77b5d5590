/** `explain` names each rule by which a ready task waits although an agent seems to be free. */
import { expect, test } from 'vitest';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import { decideDeath } from '../../../src/domain/members/decide-members.ts';
import { decidePlacement } from '../../../src/domain/placement/decide-placement.ts';
import { presentAbilities } from '../../../src/domain/placement/eligibility/ability.ts';
import { requirementOf } from '../../../src/domain/placement/eligibility/requirement.ts';
import { explain, type LiveFacts } from '../../../src/domain/placement/explain/explain.ts';
import { judgeAgents } from '../../../src/domain/placement/explain/verdicts.ts';
import { FailingFleet } from '../support/failing-fleet.ts';
import type { Harness } from '../support/harness.ts';
import { LimitedFleet } from '../support/limited-fleet.ts';

function explained(fleet: Harness, id: TaskId, facts: Partial<LiveFacts> = {}) {
  const pending = [...fleet.state.tasks.values()].filter(({ status }) => status === 'pending');
  const known = { now: fleet.at, progress: null, pending, pendingTotal: pending.length };
  return explain(fleet.state, fleet.task(id), { ...known, stateOf: ({ status }) => status, ...facts });
}

test('a window that a younger task of another group has reserved', () => {
  const fleet = new LimitedFleet();
  fleet.join('a', { slots: 9 });
  fleet.limit('*', { starts: 3, perMs: 1_000 });
  const [first, second] = fleet.add({ group: 't:a' }, 2);
  fleet.add({ group: 't:b', cost: 3 });
  expect(fleet.place()).toEqual([first]);
  expect(explained(fleet, second)).toMatchObject({
    limits: [{ name: '*', kind: 'starts', used: 1 }],
    until: fleet.at + 1_000,
    text: expect.stringContaining('a more costly task goes first'),
  });
});

test('the slot that is kept for a moving daemon', () => {
  const fleet = new LimitedFleet();
  fleet.join('old', { slots: 2 });
  fleet.add({ options: { daemon: true } }, 2);
  for (const id of fleet.place()) fleet.started(id);
  fleet.join('new');
  fleet.wait(30_000);
  const id = fleet.submit();
  expect(fleet.place()).toEqual([]);
  expect(fleet.events('task.moving')).toMatchObject([{ to: 'new' }]);
  expect(explained(fleet, id).text).toContain('new keeps its last slot for a daemon that moves there');
});

test('a failing agent, also when the one that failed the retry has gone', () => {
  const fleet = new FailingFleet({ gone: 10, bad: 10, good: 1 });
  fleet.runOn('good');
  const [id] = fleet.failOn('gone', 5, { maxRetries: 1 });
  fleet.failOn('bad', 5, { maxRetries: 1 });
  expect(fleet.place()).toEqual({});
  decideDeath(fleet, fleet.member('gone'), 'fell silent');
  expect(fleet.place()).toEqual({});
  const { agents } = explained(fleet, id, { failingAgents: fleet.placement.avoidance.failingAgents() });
  expect(agents.filter(({ canTake }) => canTake)).toEqual([]);
});

/** The codes of each agent's obstacles, and the text, as the leader has them. */
function judged(fleet: FailingFleet, id: TaskId) {
  const { placement, state, at } = fleet;
  const facts = {
    now: at,
    stateOf: ({ status }) => status,
    failingAgents: placement.avoidance.failingAgents(),
    withheldSlots: [...placement.withheldSlots()],
  };
  const task = fleet.task(id);
  const demand = { task, requirement: requirementOf(task), abilities: presentAbilities(state, {}) };
  const codes = judgeAgents(state, demand, facts).map(({ id: agent, obstacles }) => [
    agent,
    obstacles.map(({ code }) => code),
  ]);
  return { ...Object.fromEntries(codes), text: explained(fleet, id, facts).text };
}

test('an agent that has failed a last retry twice', () => {
  const fleet = new FailingFleet({ bad: 1, good: 1 }, { lastRetryWaits: true });
  fleet.runOn('good');
  const [id] = fleet.failOn('bad', 1, { maxRetries: 2 });
  fleet.failed(fleet.rerunOn('bad', id));
  expect(fleet.place()).toEqual({});
  expect(judged(fleet, id)).toEqual({
    bad: ['lastRetry'],
    good: ['slots'],
    text: expect.stringContaining('bad has failed or lost it twice, so its last retry waits'),
  });
});

test('an exclusion that outlasts the sound agent', () => {
  const fleet = new FailingFleet({ bad: 2, good: 1 });
  for (const count of [5, 1]) fleet.finishOn('good', fleet.failOn('bad', count));
  decideDeath(fleet, fleet.member('good'), 'fell silent');
  const id = fleet.submit();
  expect(fleet.place()).toEqual({ [id]: 'bad' });
  fleet.failed(id);
  expect(fleet.place(10_000)).toEqual({});
  expect(judged(fleet, id)).toEqual({
    bad: ['soundAgentAbsent'],
    good: ['dead'],
    text: expect.stringContaining('retries wait for the sound agents'),
  });
});

test('no such exclusion for a retry that only the sound agent has failed', () => {
  const fleet = new FailingFleet({ bad: 1, good: 1 });
  for (let i = 0; i < 6; i += 1) fleet.finishOn('good', fleet.failOn('bad', 1));
  fleet.runOn('bad', { type: 'other' });
  const [id] = fleet.failOn('good', 1);
  decideDeath(fleet, fleet.member('good'), 'fell silent');
  expect([fleet.place(), fleet.isExcluded('bad')]).toEqual([{}, true]);
  expect(judged(fleet, id)).toMatchObject({ bad: ['slots'] });
});

test('the slots of daemons that are down, which only work that goes before them gets', () => {
  const fleet = new FailingFleet({ box: 2 });
  const options = { daemon: true, backoff: { firstMs: 20_000 } };
  const daemons = [fleet.runOn('box', { options }), fleet.runOn('box', { options })];
  for (const id of daemons) fleet.failed((fleet.started(id), id));
  const [id, urgent] = fleet.submitAll([{ priority: 4 }, { priority: 9 }]);
  decidePlacement(fleet, fleet.placement, () => 10);
  expect([fleet.task(id).status, fleet.task(urgent).status]).toEqual(['pending', 'assigned']);
  expect(judged(fleet, id)).toEqual({
    box: ['downDaemon'],
    text: expect.stringContaining(`box keeps a slot for daemon ${daemons[0]}`),
  });
});

test('a daemon keeps a slot that the waiting task cannot use, if there is one', () => {
  const fleet = new FailingFleet({ box: 2, gpu: 1 });
  const daemon = fleet.runOn('box', { options: { daemon: true } });
  fleet.failed((fleet.started(daemon), daemon));
  const [id] = fleet.submitAll([{ options: { agent: 'gpu' } }]);
  decidePlacement(fleet, fleet.placement, () => 10);
  expect([fleet.task(daemon).status, fleet.task(id).status]).toEqual(['scheduled', 'assigned']);
});

test('a leader that has heard no agent says so, and another process does not guess', () => {
  const featuresOf = () => null;
  const fleet = new LimitedFleet({ loadOf: () => 0, isEligible: () => true, featuresOf });
  fleet.join('a');
  const [id] = fleet.add({ options: { daemon: true } });
  expect(fleet.place()).toEqual([]);
  const facts = {
    featuresOf,
    now: fleet.at,
    stateOf: () => 'alive',
    progress: null,
    pending: [],
    pendingTotal: 1,
  };
  const textOf = (isLeader) => explain(fleet.state, fleet.task(id), { ...facts, isLeader }).text;
  expect(textOf(true)).toContain('a has not yet announced what it accepts');
  expect(textOf(false)).toContain('a can take it');
});
