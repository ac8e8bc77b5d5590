/** Why a task waits, and why an agent cannot take it. Placement is the judge of who can. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decideDeath, decideDrain, decideLeave } from '../../../src/domain/members/decide-members.ts';
import { explain, type LiveFacts } from '../../../src/domain/placement/explain/explain.ts';
import type { Explanation } from '../../../src/domain/placement/explain/explanation.ts';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import { Placement } from '../../../src/domain/placement/placement.ts';
import type { FleetState, Member, MemberStatus, Task } from '../../../src/domain/base/state.ts';
import { decideBallot } from '../../../src/domain/votes/decide-proposals.ts';
import { accept, agent, Harness, proposalOf } from '../support/harness.ts';
import { act, firstFormatOf, histories, placeSome, SoftState } from '../support/random-history.ts';
import { TaskTable } from '../../../src/domain/fleet/task-table.ts';

function sightOf({ state, at }: Harness, given: Partial<LiveFacts> = {}): LiveFacts {
  const pending = [...state.tasks.values()].filter(({ status }) => status === 'pending');
  return {
    now: at,
    stateOf: ({ status }) => status,
    progress: null,
    pending,
    pendingTotal: pending.length,
    ...given,
  };
}

function explained(fleet: Harness, id: TaskId, given: Partial<LiveFacts> = {}): Explanation {
  return explain(fleet.state, fleet.task(id), sightOf(fleet, given));
}

/** `ada: slots, draining`. */
function said({ agents }: Explanation): string[] {
  return agents.map(({ id, obstacles }) => `${id}: ${obstacles.map(({ kind }) => kind).join(', ')}`);
}

describe('a pending task', () => {
  it('names the capability or type that no agent has', () => {
    const fleet = new Harness();
    const text = (given: object): string => explained(fleet, fleet.submit(given)).text;
    expect(text({})).toContain('there are no agents');
    fleet.join('ada', { handles: ['scan'], capabilities: ['a'] });
    fleet.join('bob', { handles: ['clean'], capabilities: ['b'] });
    expect(text({ type: 'cook' })).toContain('no agent handles `cook`');
    expect(text({ requiredCapabilities: ['malware_analysis'] })).toContain('no agent has `malware_analysis`');
    expect(text({ requiredCapabilities: ['a', 'b'] })).toContain(
      'no agent that handles `scan` has all of `a`, `b`',
    );
  });

  it('says that all capable agents are full, or why they are unavailable', () => {
    const fleet = new Harness();
    for (const id of ['a', 'b', 'c']) {
      fleet.join(id);
      fleet.running(id);
    }
    fleet.join('other', { handles: ['clean'] });
    const id = fleet.submit();
    expect(explained(fleet, id).text).toBe('waits: all 3 capable agents are full');
    decideDrain(fleet, agent('c'));
    expect(explained(fleet, id).text).toBe(
      'waits: none of 3 capable agents can take it now: a is full, b is full, c is full and is draining',
    );
  });

  it("lists each agent's obstacles and their fixes, closest match first", () => {
    const fleet = new Harness();
    fleet.join('full');
    fleet.running('full');
    fleet.join('drained');
    decideDrain(fleet, agent('drained'));
    fleet.join('quiet');
    fleet.join('unable', { handles: ['clean'], capabilities: ['x'] });
    fleet.join('weak', { capabilities: ['x'] });
    fleet.join('gone');
    decideDeath(fleet, fleet.member('gone'), 'was silent');
    fleet.join('away');
    decideLeave(fleet, { id: agent('away'), incarnation: fleet.member('away').incarnation });
    const id = fleet.submit();
    const seen = (member: Member): MemberStatus => (member.id === 'quiet' ? 'suspect' : member.status);
    const explanation = explained(fleet, id, { stateOf: seen });
    expect(said(explanation)).toEqual([
      'weak: ',
      'full: slots',
      'quiet: suspect',
      'drained: draining',
      'gone: dead',
      'unable: handler',
      'away: left',
    ]);
    const remedies = Object.fromEntries(
      explanation.agents.map(({ id: who, obstacles }) => [who, obstacles[0]?.remedy]),
    );
    expect(remedies).toMatchObject({
      drained: 'conclave resume drained',
      unable: expect.stringContaining('handler for `scan`') as string,
      full: expect.stringContaining('slots') as string,
    });
    const special = fleet.submit({ requiredCapabilities: ['y', 'x'] });
    const unable = explained(fleet, special).agents.find(({ id: who }) => who === 'unable');
    expect(unable?.obstacles).toMatchObject([{ kind: 'handler' }, { kind: 'capability', text: 'lacks `y`' }]);
  });

  it('leaves out agents that are gone and lack the handler, unless the task is for one of them', () => {
    const fleet = new Harness();
    for (const id of ['here', 'dead', 'left']) fleet.join(id, { handles: ['clean'] });
    fleet.join('scanner', { handles: ['scan'] });
    decideDeath(fleet, fleet.member('dead'), 'was silent');
    for (const id of ['left', 'scanner'])
      decideLeave(fleet, { id: agent(id), incarnation: fleet.member(id).incarnation });
    const explanation = explained(fleet, fleet.submit());
    expect(said(explanation)).toEqual(['here: handler', 'scanner: left']);
    expect(explanation).toMatchObject({ agentsTotal: 2, agentsLeftOut: 0 });
    expect(said(explained(fleet, fleet.submit({ options: { agent: agent('left') } })))).toEqual([
      'left: handler, left',
    ]);
  });

  it('counts the tasks ahead of it that compete for the same agents', () => {
    const fleet = new Harness();
    fleet.join('a', { handles: ['scan'] });
    fleet.running('a');
    fleet.submitAll([{ priority: 9 }, { priority: 1 }, {}, { type: 'clean', priority: 10 }]);
    const id = fleet.submit();
    fleet.submit();
    expect(explained(fleet, id).ahead).toEqual({ tasks: 2, isAtLeast: false });
    expect(explained(fleet, id).text).toContain('2 tasks are ahead of it, by priority or age');
    expect(explained(fleet, id, { pending: [], pendingTotal: 6 }).ahead).toEqual({
      tasks: 0,
      isAtLeast: true,
    });
  });

  it('lists a hundred agents, and counts the others', () => {
    const fleet = new Harness();
    for (let i = 0; i < 130; i++) fleet.join(`a${i}`, { handles: ['clean'] });
    fleet.join('z', { capabilities: [] });
    fleet.running('z');
    const { agents, agentsTotal, agentsLeftOut } = explained(fleet, fleet.submit());
    expect([agents.length, agentsTotal, agentsLeftOut]).toEqual([100, 131, 31]);
    expect(agents[0]?.id).toBe('z');
  });

  it('says that a handler which ignores the abort keeps a slot', () => {
    const fleet = new Harness();
    fleet.join('a');
    const slow = fleet.running('a', { runTimeoutMs: 10, maxRetries: 0 });
    fleet.emit({ type: 'task.failed', id: slow, end: 'timedOut', error: { message: 'slow' }, lingers: true });
    const [chance] = explained(fleet, fleet.submit()).agents;
    expect(chance?.obstacles[0]?.text).toMatch(
      /1 of 1 slots are in use, 1 by handlers that are still running/,
    );
  });
});

describe('a task that waits for something else', () => {
  it('waits for its time', () => {
    const fleet = new Harness();
    const explanation = explained(fleet, fleet.submit({ delayMs: 5_000 }));
    expect(explanation).toMatchObject({ until: fleet.at + 5_000, ahead: null, run: null });
    expect(explanation.text).toBe('is delayed; it is due in 5 s');
  });

  it('waits for its next try, and says why', () => {
    const fleet = new Harness();
    fleet.join('a');
    const id = fleet.running('a');
    fleet.failed(id);
    const { text, until } = explained(fleet, id);
    expect(text).toMatch(/^will be retried in \d+ ms: attempt 1 failed \(broke\)$/);
    expect(until).toBe(fleet.task(id).dueAt);
  });

  it('waits for the votes that are missing', () => {
    const fleet = new Harness();
    for (const id of ['a', 'b', 'c', 'd']) fleet.join(id);
    const id = fleet.submit({ approval: proposalOf({ timeoutMs: 9_000 }) });
    const proposal = fleet.task(id).spec.proposal as NonNullable<Task['spec']['proposal']>;
    accept(decideBallot(fleet, { proposal, voter: 'b', by: 'agent', decision: 'approve', reason: null }));
    const explanation = explained(fleet, id);
    expect(explanation.text).toBe(
      `waits for the approval of the fleet by proposal ${proposal}: 1 for, 0 against, 0 abstained, 3 not voted (a, c, d); decided in 9 s at the latest`,
    );
    expect(explanation).toMatchObject({
      until: fleet.at + 9_000,
      proposal: { approve: 1, notVoted: 3, awaited: ['a', 'c', 'd'] },
    });
    expect(said(explanation)).toEqual(['a: ', 'b: ', 'c: ', 'd: ']);
  });

  it('waits for people, and says who is awaited and until when', () => {
    const fleet = new Harness();
    fleet.join('a');
    const people = { names: ['alice', 'bob', 'a'], approvals: 2 };
    const alone = fleet.submit({ approval: proposalOf({ people, hasFleet: false }) });
    const proposal = fleet.task(alone).spec.proposal as NonNullable<Task['spec']['proposal']>;
    const ballot = { proposal, voter: 'alice', by: 'person', decision: 'approve', reason: null } as const;
    accept(decideBallot(fleet, ballot));
    const explanation = explained(fleet, alone);
    expect(explanation.text).toBe(
      `waits for the approval of people by proposal ${proposal}: 1 of 2 needed approvals, waiting for: bob, a; decided in 24 h at the latest`,
    );
    expect(explanation).toMatchObject({
      until: fleet.at + 86_400_000,
      proposal: { notVoted: 0, people: { approve: 1, approvals: 2, awaited: ['bob', 'a'] } },
    });
    const both = explained(fleet, fleet.submit({ approval: proposalOf({ people }) }));
    expect(both.text).toMatch(
      /people: 0 of 2 needed approvals, waiting for: alice, bob, a; fleet: 0 for, 0 against, 0 abstained, 1 not voted \(a\);/,
    );
  });
});

describe('a task that is not waiting', () => {
  it('runs, with its progress', () => {
    const fleet = new Harness();
    fleet.join('a');
    const id = fleet.submit();
    fleet.assign(id, 'a');
    expect(explained(fleet, id).text).toContain('is assigned to a for 0 ms, attempt 1, 3 retries left');
    fleet.started(id);
    fleet.wait(2_000);
    const { text, run, agents } = explained(fleet, id, {
      progress: { share: 0.4, note: '2 of 5', agoMs: 1 },
    });
    expect(text).toBe('runs on a for 2 s, attempt 1, 3 retries left, 40 % done (2 of 5)');
    expect(run).toMatchObject({ agent: 'a', attempt: 1, retriesLeft: 3, progress: { share: 0.4 } });
    expect(agents).toEqual([]);
  });

  it('is being cancelled, or has ended', () => {
    const fleet = new Harness();
    fleet.join('a', { slots: 9 });
    const cancelling = fleet.running('a');
    fleet.emit({ type: 'task.cancelling', id: cancelling });
    const [done, broken] = [fleet.running('a'), fleet.running('a', { maxRetries: 0 })];
    fleet.completed(done);
    fleet.failed(broken);
    const never = fleet.submit();
    fleet.emit({ type: 'task.cancelled', id: never });
    expect(explained(fleet, cancelling).text).toContain('the handler on a for 0 ms');
    expect(explained(fleet, done).text).toBe('was completed by a in attempt 1');
    expect(explained(fleet, broken).text).toBe('has failed in its first attempt: broke');
    expect(explained(fleet, never).text).toBe('was cancelled before it ran');
    for (const id of [done, broken, never])
      expect(explained(fleet, id)).toMatchObject({ run: null, agents: [] });
  });
});

/** Whether placement would give this task to this member, were they alone. */
function isGiven(
  state: FleetState,
  { task, member, seen }: { task: Task; member: Member; seen: MemberStatus },
): boolean {
  const alone: FleetState = {
    ...state,
    tasks: new TaskTable([task]),
    members: new Map([[member.id, member]]),
  };
  const placement = new Placement(alone, { loadOf: () => 0, isEligible: () => seen === 'alive' });
  let isPlaced = false;
  placement.place(1, () => {
    isPlaced = true;
  });
  return isPlaced;
}

it('explain says that an agent can take a task exactly if placement would assign it in isolation', async () => {
  const verdicts = new Set<boolean>();
  await fc.assert(
    fc.property(histories(40), (history) => {
      const fleet = new Harness({ firstFormat: firstFormatOf(history) });
      const soft = new SoftState();
      for (const step of history) {
        if (step.kind === 'place') placeSome(fleet, soft);
        else act(fleet, step, soft);
      }
      const seen = (member: Member): MemberStatus =>
        member.status === 'alive' && !soft.isEligible(member.id) ? 'suspect' : member.status;
      for (const task of fleet.state.tasks.values()) {
        if (task.status !== 'pending') continue;
        const { agents } = explained(fleet, task.spec.id, { stateOf: seen });
        for (const { id, canTake } of agents) {
          const member = fleet.member(id);
          verdicts.add(canTake);
          expect(canTake).toBe(isGiven(fleet.state, { task, member, seen: seen(member) }));
        }
      }
    }),
  );
  expect([...verdicts].sort()).toEqual([false, true]);
});
