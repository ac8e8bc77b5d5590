/** Joining, changing, draining, leaving and dying. */
import { describe, expect, it } from 'vitest';
import {
  decideDeath,
  decideDrain,
  decideJoin,
  decideLeave,
  decideRemove,
  decideResume,
  holderToProbe,
  type HolderVerdict,
} from '../../../src/domain/members/decide-members.ts';
import { decideBallot } from '../../../src/domain/votes/decide-proposals.ts';
import { decideCancel } from '../../../src/domain/tasks/decide-tasks.ts';
import { recordLateEnd } from '../../../src/domain/reports/decide-reports.ts';
import { violations } from '../../../src/domain/checks/invariants.ts';
import { restore, snapshotOf } from '../../../src/domain/fleet/snapshot.ts';
import { UNLISTED_MAX } from '../../../src/domain/base/state.ts';
import { decideTimer } from '../../../src/domain/fleet/decide-time.ts';
import type { Profile } from '../../../src/domain/base/events.ts';
import { accept, agent, goneHolder, Harness, life, profileOf, refusalOf } from '../support/harness.ts';

const request = (id: string, incarnation: string, profile: Partial<Profile> = {}) => ({
  id: agent(id),
  incarnation: life(incarnation),
  profile: profileOf(profile),
});

describe('a join', () => {
  it('creates a live member', () => {
    const fleet = new Harness();
    const member = fleet.join('a', { slots: 3, capabilities: ['x'] });
    expect(member).toMatchObject({
      status: 'alive',
      incarnation: 'a-1',
      since: fleet.at,
      joinedAt: fleet.at,
    });
    expect(member.profile).toMatchObject({ slots: 3, capabilities: ['x'] });
  });

  it('repeated by the same process changes nothing', () => {
    const fleet = new Harness();
    fleet.join('a');
    expect(fleet.typesOf(() => fleet.join('a'))).toEqual([]);
  });

  it('repeated by the same process with a new profile updates it and keeps its work', () => {
    const fleet = new Harness();
    fleet.join('a', { slots: 2 });
    const id = fleet.running('a');
    expect(fleet.typesOf(() => fleet.join('a', { slots: 1, priority: 4 }))).toEqual(['member.updated']);
    expect(fleet.member('a').profile).toMatchObject({ slots: 1, priority: 4 });
    expect(fleet.member('a').held).toEqual(new Set([id]));
  });

  it('beyond the limit is refused, except for a known member', () => {
    const fleet = new Harness({ membersMax: 1 });
    fleet.join('a');
    expect(refusalOf(decideJoin(fleet, request('b', 'b-1')))).toBe('LIMIT_REACHED');
    decideDeath(fleet, fleet.member('a'), 'fell silent');
    expect(refusalOf(decideJoin(fleet, request('b', 'b-1')))).toBe('LIMIT_REACHED');
    expect(refusalOf(decideJoin(fleet, request('a', 'a-2')))).toBe('accepted');
  });
});

describe('a join by a new process under a present id', () => {
  const second = request('a', 'a-2');

  it('is the only join that requires probing the holder', () => {
    const fleet = new Harness();
    expect(holderToProbe(fleet, second)).toBeNull();
    fleet.join('a');
    expect(holderToProbe(fleet, request('a', 'a-1'))).toBeNull();
    expect(holderToProbe(fleet, second)).toBe(fleet.member('a'));
    decideDrain(fleet, agent('a'));
    expect(holderToProbe(fleet, second)).toBe(fleet.member('a'));
    decideDeath(fleet, fleet.member('a'), 'fell silent');
    expect(holderToProbe(fleet, second)).toBeNull();
  });

  it.each<[HolderVerdict | undefined, string]>([
    ['alive', 'ID_TAKEN'],
    ['silent', 'HOLDER_SILENT'],
    [undefined, 'HOLDER_SILENT'],
  ])('is refused while the holder is %s, and the holder is named', (holder, code) => {
    const fleet = new Harness();
    fleet.join('a');
    const types = fleet.typesOf(() => {
      const probed = holder === undefined ? null : { incarnation: life('a-1'), verdict: holder };
      const verdict = decideJoin(fleet, second, probed);
      expect(refusalOf(verdict)).toBe(code);
      expect(verdict).toMatchObject({ problem: { message: expect.stringContaining('a-1') } });
    });
    expect(types).toEqual([]);
  });

  it('is refused if the probed holder is no longer the current one', () => {
    const fleet = new Harness();
    fleet.join('a');
    const found = goneHolder(fleet, 'a');
    accept(decideJoin(fleet, second, found));
    const types = fleet.typesOf(() => {
      expect(refusalOf(decideJoin(fleet, request('a', 'a-3'), found))).toBe('HOLDER_SILENT');
    });
    expect(types).toEqual([]);
    expect(fleet.member('a')).toMatchObject({ status: 'alive', incarnation: 'a-2' });
  });

  it('replaces a holder that is gone, and marks its attempts lost in the same entry', () => {
    const fleet = new Harness();
    fleet.join('a', { slots: 3 });
    const ids = [fleet.running('a'), fleet.running('a')];
    fleet.wait(1);
    accept(decideJoin(fleet, second, goneHolder(fleet, 'a')));
    const types = fleet.entries.at(-1)?.events.map((event) => event.type);
    expect(types).toEqual(['task.attemptLost', 'task.attemptLost', 'member.died', 'member.joined']);
    expect(fleet.member('a')).toMatchObject({ status: 'alive', incarnation: 'a-2', held: new Set() });
    for (const id of ids)
      expect(fleet.task(id)).toMatchObject({ status: 'pending', attempts: [{ end: 'lost' }] });
  });

  it.each([
    ['left', (fleet: Harness) => decideLeave(fleet, fleet.member('a'))],
    ['died', (fleet: Harness) => decideDeath(fleet, fleet.member('a'), 'fell silent')],
  ])('needs no probe when the holder has %s', (_, go) => {
    const fleet = new Harness();
    fleet.join('a');
    go(fleet);
    expect(fleet.typesOf(() => accept(decideJoin(fleet, second)))).toEqual(['member.joined']);
    expect(fleet.member('a')).toMatchObject({ status: 'alive', incarnation: 'a-2' });
  });
});

it('a dead member that returns is alive and keeps its completed count', () => {
  const fleet = new Harness();
  fleet.join('a');
  fleet.completed(fleet.running('a'));
  decideDeath(fleet, fleet.member('a'), 'fell silent');
  fleet.wait(10);
  expect(fleet.join('a')).toMatchObject({ status: 'alive', completed: 1, joinedAt: fleet.at });
});

describe('draining', () => {
  it('keeps running work and takes no new work until resumed', () => {
    const fleet = new Harness();
    fleet.join('a', { slots: 2 });
    const id = fleet.running('a');
    accept(decideDrain(fleet, agent('a')));
    expect(fleet.member('a')).toMatchObject({ status: 'draining', held: new Set([id]) });
    const waiting = fleet.submit();
    expect(() => fleet.assign(waiting, 'a')).toThrow('draining');
    accept(decideResume(fleet, agent('a')));
    expect(fleet.member('a').status).toBe('alive');
  });

  it('twice, or resuming a member that is not draining, changes nothing', () => {
    const fleet = new Harness();
    fleet.join('a');
    expect(fleet.typesOf(() => accept(decideResume(fleet, agent('a'))))).toEqual([]);
    decideDrain(fleet, agent('a'));
    expect(fleet.typesOf(() => accept(decideDrain(fleet, agent('a'))))).toEqual([]);
  });

  it('an unknown member is refused', () => {
    const fleet = new Harness();
    expect(refusalOf(decideDrain(fleet, agent('a')))).toBe('NOT_FOUND');
    decideLeave(fleet, fleet.join('a'));
    expect(refusalOf(decideDrain(fleet, agent('a')))).toBe('NOT_FOUND');
    expect(refusalOf(decideResume(fleet, agent('a')))).toBe('NOT_FOUND');
  });
});

describe('leaving', () => {
  it('hands back all attempts without using retries, and marks the member as left', () => {
    const fleet = new Harness();
    fleet.join('a', { slots: 3 });
    const running = fleet.running('a', { maxRetries: 0 });
    const assigned = fleet.submit();
    fleet.assign(assigned, 'a');
    const cancelling = fleet.running('a');
    decideCancel(fleet, cancelling);
    accept(decideLeave(fleet, fleet.member('a')));
    expect(fleet.task(running)).toMatchObject({
      status: 'pending',
      failures: 0,
      attempts: [{ end: 'returned' }],
    });
    expect(fleet.task(assigned).status).toBe('pending');
    expect(fleet.task(cancelling).status).toBe('cancelled');
    expect(fleet.member('a')).toMatchObject({ status: 'left', held: new Set(), since: fleet.at });
    expect(fleet.state.counts.deaths).toBe(0);
  });

  it.each([
    ['an unknown agent', 'b', 'b-1'],
    ['another life', 'a', 'a-0'],
  ])('of %s changes nothing', (_, id, incarnation) => {
    const fleet = new Harness();
    fleet.join('a');
    const types = fleet.typesOf(() =>
      accept(decideLeave(fleet, { id: agent(id), incarnation: life(incarnation) })),
    );
    expect(types).toEqual([]);
  });

  it('twice changes nothing', () => {
    const fleet = new Harness();
    const { id, incarnation } = fleet.join('a');
    accept(decideLeave(fleet, { id, incarnation }));
    expect(fleet.typesOf(() => accept(decideLeave(fleet, { id, incarnation })))).toEqual([]);
  });
});

describe('a death', () => {
  it('is counted, with its reason', () => {
    const fleet = new Harness();
    decideDeath(fleet, fleet.join('a'), 'is not connected');
    expect(fleet.member('a').status).toBe('dead');
    expect(fleet.state.counts.deaths).toBe(1);
    expect(fleet.events('member.died')).toMatchObject([{ id: 'a', reason: 'is not connected' }]);
  });

  it('of a draining member also counts', () => {
    const fleet = new Harness();
    fleet.join('a');
    decideDrain(fleet, agent('a'));
    decideDeath(fleet, fleet.member('a'), 'fell silent');
    expect(fleet.member('a').status).toBe('dead');
  });

  it("does not affect other members' work", () => {
    const fleet = new Harness();
    fleet.join('a');
    fleet.join('b');
    const id = fleet.running('b');
    decideDeath(fleet, fleet.member('a'), 'fell silent');
    expect(fleet.task(id).status).toBe('running');
  });
});

describe('a removal', () => {
  it('records a death, loses the work, settles proposals and deletes the member in one entry', () => {
    const fleet = new Harness();
    fleet.join('a');
    fleet.join('b');
    const id = fleet.running('a');
    const proposal = fleet.propose({ quorum: 0.5 });
    accept(decideBallot(fleet, { proposal, voter: 'b', by: 'agent', decision: 'abstain', reason: null }));
    expect(fleet.typesOf(() => decideRemove(fleet, agent('a')))).toEqual([
      'task.attemptLost',
      'member.died',
      'proposal.decided',
      'member.removed',
    ]);
    expect(fleet.state.members.has(agent('a'))).toBe(false);
    expect(fleet.task(id)).toMatchObject({ status: 'pending', attempts: [{ agent: 'a', end: 'lost' }] });
  });

  it('refuses that process for a day, and no other', () => {
    const fleet = new Harness();
    fleet.join('a');
    accept(decideRemove(fleet, agent('a')));
    expect(refusalOf(decideJoin(fleet, request('a', 'a-1')))).toBe('REMOVED');
    accept(decideJoin(fleet, request('a', 'a-2')));
    fleet.wait(24 * 3_600_000 - 1);
    expect(refusalOf(decideJoin(fleet, request('a', 'a-1'), goneHolder(fleet, 'a')))).toBe('REMOVED');
    fleet.wait(1);
    fleet.join('b');
    expect(
      refusalOf(decideJoin(fleet, request('a', 'a-1'), { ...goneHolder(fleet, 'a'), verdict: 'alive' })),
    ).toBe('ID_TAKEN');
    expect(fleet.state.removed.size).toBe(0);
  });

  it('of a departed or dead member deletes it at once, without counting a death', () => {
    const fleet = new Harness();
    decideLeave(fleet, fleet.join('a'));
    decideDeath(fleet, fleet.join('b'), 'fell silent');
    for (const id of ['a', 'b'])
      expect(fleet.typesOf(() => decideRemove(fleet, agent(id)))).toEqual(['member.removed']);
    expect(fleet.state.members.size).toBe(0);
    expect(fleet.state.counts.deaths).toBe(1);
  });

  it('is refused for an unknown member, or when too many removals are remembered', () => {
    const fleet = new Harness({ membersMax: 1 });
    expect(refusalOf(decideRemove(fleet, agent('a')))).toBe('NOT_FOUND');
    fleet.join('a');
    accept(decideRemove(fleet, agent('a')));
    accept(decideJoin(fleet, request('a', 'a-2')));
    expect(refusalOf(decideRemove(fleet, agent('a')))).toBe('LIMIT_REACHED');
  });
});

it('a task stays readable after the dead agent of its last attempt is forgotten', () => {
  const fleet = new Harness({ forgetMembersMs: 100 });
  fleet.join('a');
  const id = fleet.running('a', { maxRetries: 0 });
  decideDeath(fleet, fleet.member('a'), 'fell silent');
  fleet.wait(100);
  decideTimer(fleet, { kind: 'member.forget', at: fleet.at, id: agent('a') });
  expect(fleet.state.members.size).toBe(0);
  expect(fleet.task(id).attempts).toMatchObject([{ agent: 'a', end: 'lost' }]);
});

describe('a forgotten agent', () => {
  function forget(fleet, ...ids) {
    fleet.wait(1);
    for (const id of ids) decideDeath(fleet, fleet.member(id), 'fell silent');
    fleet.wait(100);
    decideTimer(fleet, { kind: 'member.forget', at: fleet.at, id: agent(ids[0]) });
    expect(violations(fleet.state)).toEqual([]);
  }

  function withWork(settings = {}) {
    const fleet = new Harness({ forgetMembersMs: 100, ...settings });
    fleet.join('a');
    const id = fleet.running('a', { maxRetries: 1 });
    fleet.wait(1);
    const from = { agent: agent('a'), incarnation: life('a-1') };
    const lateResult = () => recordLateEnd(fleet, from, { kind: 'completed', id, attempt: 1, result: '1' });
    return { fleet, id, lateResult };
  }

  it('resumes its attempt when it joins, and gets the retry back', () => {
    const { fleet, id } = withWork();
    forget(fleet, 'a');
    expect(fleet.state.members.size).toBe(0);
    expect(restore(snapshotOf(fleet.state, { lastHash: '' })).state.unlisted).toEqual(fleet.state.unlisted);
    fleet.join('a');
    expect(fleet.task(id)).toMatchObject({ status: 'running', attempt: 1, failures: 0 });
    expect(violations(fleet.state)).toEqual([]);
  });

  it('has its result recorded, also of an attempt that it had not acknowledged', () => {
    const { fleet, id, lateResult } = withWork();
    fleet.emit({ type: 'task.attemptReturned', id, attempt: 1, reason: 'no answer' });
    forget(fleet, 'a');
    expect([lateResult(), fleet.task(id).status, violations(fleet.state)]).toEqual([
      'recorded',
      'completed',
      [],
    ]);
  });

  it.each([
    ['it is removed', (fleet) => accept(decideRemove(fleet, agent('a')))],
    ['another process takes its id', (fleet) => fleet.join('a', {}, 'a-2')],
    ['the task has another attempt', (fleet, id) => fleet.assign(id, fleet.join('b').id)],
  ])('has lost its attempt once %s', (_, act) => {
    const { fleet, id, lateResult } = withWork();
    forget(fleet, 'a');
    act(fleet, id);
    expect([lateResult(), violations(fleet.state)]).toEqual([null, []]);
  });

  it('leaves no record if its task has gone on without it', () => {
    const { fleet, id } = withWork();
    fleet.emit({ type: 'task.attemptReturned', id, attempt: 1, reason: 'no answer' });
    fleet.assign(id, fleet.join('b').id);
    fleet.submit();
    forget(fleet, 'a');
    expect(refusalOf(decideRemove(fleet, agent('a')))).toBe('NOT_FOUND');
  });

  it('has lost its attempt when too many others were forgotten after it', () => {
    const { fleet, lateResult } = withWork();
    const others = Array.from({ length: UNLISTED_MAX }, (_, i) => `other-${i}`);
    for (const id of others) fleet.running(fleet.join(id).id, { maxRetries: 1 });
    forget(fleet, 'a', ...others);
    expect([[...fleet.state.unlisted.keys()], lateResult()]).toEqual([others, null]);
  });
});
