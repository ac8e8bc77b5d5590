/** The ledger in short sentences: what each event says, with and without the names of what it is about. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  decideDeath,
  decideDrain,
  decideLeave,
  decideRemove,
} from '../../../src/domain/members/decide-members.ts';
import { decideBallot } from '../../../src/domain/votes/decide-proposals.ts';
import type { LedgerEvent } from '../../../src/domain/base/events.ts';
import {
  lineOf,
  namesIn,
  namesUnknown,
  sentenceOf,
  type Names,
} from '../../../src/runtime/reads/events/event-lines.ts';
import type { LineView } from '../../../src/wire/views/history.ts';
import { accept, agent, Harness } from '../support/harness.ts';
import { act, firstFormatOf, histories, placeSome, SoftState } from '../support/random-history.ts';

/** The lines of all that `run` does, each made when its event has been applied. */
function linesOf(fleet: Harness, run: () => void, names: Names = namesIn(() => fleet.state)): LineView[] {
  const lines: LineView[] = [];
  const { emit } = fleet;
  fleet.emit = (event: LedgerEvent) => {
    emit(event);
    const { entries } = fleet;
    const entry = entries.at(-1);
    if (entry !== undefined) lines.push(lineOf(event, { entry, sequence: entries.length }, names));
  };
  run();
  fleet.emit = emit;
  return lines;
}

const said = (lines: readonly LineView[]): string[] =>
  lines.map((line) => `${line.tone}: ${sentenceOf(line)}`);

describe('a line', () => {
  it('names a task by type and target, with its agent', () => {
    const fleet = new Harness({ retryBackoffMs: 4_000 });
    fleet.join('ada');
    const id = fleet.submit({ type: 'scan', target: 'web-02', maxRetries: 1 });
    const during = (run: () => unknown): string[] => said(linesOf(fleet, () => void run()));
    expect(during(() => fleet.assign(id, 'ada'))).toEqual(['plain: scan web-02 was assigned to ada']);
    expect(during(() => fleet.started(id))).toEqual(['plain: ada started scan web-02']);
    expect(during(() => fleet.failed(id))).toEqual([
      'warn: scan web-02 will be retried: in 3 s; attempt 1 failed: broke',
    ]);
    fleet.wait(4_000);
    fleet.emit({ type: 'task.due', id });
    expect(during(() => fleet.assign(id, 'ada'))).toEqual([
      'plain: scan web-02 was assigned to ada: attempt 2',
    ]);
    fleet.started(id);
    expect(during(() => fleet.failed(id))).toEqual(['bad: scan web-02 failed: after 2 attempts: broke']);
  });

  it('names an unknown task by its id', () => {
    const fleet = new Harness();
    fleet.join('ada');
    const ids: string[] = [];
    const lines = linesOf(
      fleet,
      () => {
        const id = fleet.running('ada', { type: 'scan', target: 'web-02' });
        fleet.completed(id, { findings: 2 });
        ids.push(id);
      },
      namesUnknown,
    );
    expect(said(lines).filter((line) => !line.includes('request'))).toEqual([
      `plain: task ${ids[0]} was submitted: scan web-02, priority 5`,
      `plain: task ${ids[0]} was assigned to ada`,
      `plain: task ${ids[0]} started`,
      `plain: task ${ids[0]} completed: {"findings":2}`,
    ]);
    expect(lines.at(-1)).toMatchObject({ kind: 'task.completed', about: { kind: 'task', id: ids[0] } });
  });

  it("describes an agent's arrival and departure, and marks a death as bad", () => {
    const fleet = new Harness();
    const lines = linesOf(fleet, () => {
      fleet.join('ada', { capabilities: ['detection'], slots: 4 });
      fleet.join('bob', { handles: ['scan'], electable: false, priority: 2 });
      fleet.join('cyd');
      accept(decideDrain(fleet, agent('ada')));
      accept(decideLeave(fleet, fleet.member('ada')));
      decideDeath(fleet, fleet.member('bob'), 'was absent for 2 s');
      accept(decideRemove(fleet, agent('bob')));
    });
    expect(said(lines)).toEqual([
      'good: ada joined: detection, 4 slots',
      'good: bob joined: scan, 1 slot, priority 2, not electable',
      'good: cyd joined: any task, 1 slot',
      'good: ada is draining',
      'good: ada left',
      'bad: bob is dead: it was absent for 2 s',
      'warn: bob was removed: manually',
    ]);
    expect(lines.at(-2)).toMatchObject({ kind: 'agent.died', about: { kind: 'agent', id: 'bob' } });
  });

  it('says who leads, in which term, and why there was an election', () => {
    const fleet = new Harness();
    const lines = linesOf(fleet, () => {
      fleet.emit({ type: 'term.handedOver', reason: 'leave' });
      fleet.lead('bob');
    });
    expect(said(lines)).toEqual([
      'good: leader handed over: it is leaving the fleet',
      'good: bob leads: term 2, elected in 0 ms: there was no leader',
    ]);
    expect(lines.map(({ kind, about }) => [kind, about?.id])).toEqual([
      ['leader.lost', '1'],
      ['leader.elected', '2'],
    ]);
  });

  it('describes the proposal, the ballots and the decision', () => {
    const fleet = new Harness();
    fleet.join('ada');
    fleet.join('bob');
    const lines = linesOf(fleet, () => {
      const proposal = fleet.propose({ proposer: 'eve', description: 'cut off db-07' });
      const ballot = { proposal, by: 'agent', reason: null } as const;
      accept(decideBallot(fleet, { ...ballot, voter: 'ada', decision: 'approve', reason: 'it is ill' }));
      accept(decideBallot(fleet, { ...ballot, voter: 'bob', decision: 'approve' }));
    });
    expect(said(lines)).toEqual([
      'good: eve proposes “cut off db-07”: 2 voters, quorum 0.5',
      'plain: ada approves: cut off db-07: it is ill',
      'plain: bob approves: cut off db-07',
      'good: Approved: cut off db-07: 2 approve',
    ]);
  });

  it('names who was silent in a vote that has expired', () => {
    const fleet = new Harness();
    for (const id of ['ada', 'bob']) fleet.join(id);
    const proposal = fleet.propose({ proposer: 'eve', quorum: 1 });
    accept(decideBallot(fleet, { proposal, by: 'agent', reason: null, voter: 'ada', decision: 'approve' }));
    const lines = linesOf(fleet, () =>
      fleet.emit({ type: 'proposal.decided', id: proposal, outcome: 'expired' }),
    );
    expect(lines).toMatchObject([{ outcome: 'expired', detail: '1 approve, no ballot from bob' }]);
  });

  it('stays short, whatever users wrote', () => {
    const fleet = new Harness();
    const long = 'x y\n'.repeat(10_000);
    const lines = linesOf(fleet, () => {
      fleet.submit({ target: long });
      fleet.propose({ voters: ['eve'], description: long });
    });
    for (const line of lines) {
      expect(sentenceOf(line).length).toBeLessThan(300);
      expect(sentenceOf(line)).not.toContain('\n');
    }
  });

  it('exists for every event of any history, with no missing words', async () => {
    await fc.assert(
      fc.property(histories(60), (steps) => {
        const fleet = new Harness(
          { tasksMax: 60, membersMax: 5, maxRetries: 2, firstFormat: firstFormatOf(steps) },
          [0, 0.3, 0.9],
        );
        const soft = new SoftState();
        const lines = linesOf(fleet, () => {
          for (const step of steps) {
            if (step.kind === 'place') placeSome(fleet, soft);
            else act(fleet, step, soft);
          }
        });
        for (const line of lines)
          expect(sentenceOf(line)).not.toMatch(/undefined|null|NaN|\[object| {2}|: $/);
      }),
      { numRuns: 40 },
    );
  });
});
