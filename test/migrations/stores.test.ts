/** Stores that earlier releases wrote open without loss, and their open work continues. */
import { createHash } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { FORMAT_FLOOR } from '../../src/domain/base/format-table.ts';
import {
  joinFleet,
  replayLedger,
  startHttpServer,
  verifyLedger,
  type Agent,
  type ProposalView,
  type TaskInput,
  type TaskView,
} from '../../src/index.ts';
import { conclave } from '../support/command.ts';
import { withStore } from './old-store.ts';

interface Expected {
  status: { sequence: number; term: number };
  verify: Record<string, unknown>;
  tasks: TaskView[];
  proposals: ProposalView[];
  agents: { id: string }[];
  keyed: { task: TaskInput; id: string }[];
  requests: { path: string; key: string; body: object; field: string; token?: string; answer: unknown }[];
  finish: string[];
  ballots: { proposal: string; voter: string; task?: string }[];
  paused: { name: string; task: string }[];
  failed: string;
}

const DECADES = 50 * 31_536_000_000;
/** Nothing may be dropped for its age, whenever the test runs. */
const settings = {
  endedTasksMs: DECADES,
  idempotencyWindowMs: DECADES,
  forgetMembersMs: DECADES,
  snapshotEntries: 10,
  snapshotLookMs: 100,
  ledgerKeptMs: 0,
};

/** Release 0.1.0 showed weights in thousandths of a vote. */
function inVotes(proposal: ProposalView, unit: number): object {
  const text = JSON.stringify(proposal, (key, value: unknown) =>
    key === 'weight' || key === 'quorumWeight' ? Number(value) / unit : value,
  );
  return JSON.parse(text) as object;
}

describe.each([
  { commit: '688384a', weightUnit: 1_000 },
  { commit: 'c4dd4a9', weightUnit: 1 },
])('the store of $commit', ({ commit, weightUnit }) => {
  const store = withStore(commit);

  describe.each(['whole', 'purged'])('fleet %s', (fleet) => {
    const address = () => store.addressOf(fleet);
    let was: Expected;
    let agent: Agent;
    const finished = async (id: string) => {
      const payload = was.tasks.find((task) => task.id === id)?.payload;
      expect(await agent.fleet.handle(id).result()).toEqual({ got: payload });
    };

    beforeAll(() => {
      was = store.expectedOf(fleet);
    });

    test('verifies', async () => {
      const { tasks, outcomes, proposals, retries, reassigned, deaths, genesis } = was.verify;
      const report = await verifyLedger(address());
      expect(report).toMatchObject({
        problems: [],
        tasks,
        outcomes,
        proposals,
        retries,
        reassigned,
        deaths,
        genesis,
      });
    });

    test('shows what that release showed', async () => {
      const state = await replayLedger(address());
      expect(state.status).toMatchObject(was.status);
      for (const task of was.tasks) {
        const now = state.task(task.id);
        expect(now).toMatchObject(task);
        expect([now?.payload, now?.result]).toEqual([task.payload, task.result]);
      }
      for (const proposal of was.proposals) {
        expect(state.proposal(proposal.id)).toMatchObject(inVotes(proposal, weightUnit));
        expect(state.proposal(proposal.id)?.data).toEqual(proposal.data);
      }
      for (const member of was.agents) expect(state.agent(member.id)).toMatchObject(member);
    });

    describe('under a new agent', () => {
      beforeAll(async () => {
        const tasks = { '*': ({ payload }: { payload: unknown }) => ({ got: payload }) };
        agent = await joinFleet({
          ...address(),
          id: 'new',
          slots: 8,
          capabilities: ['later'],
          tasks,
          vote: () => 'approve',
          settings,
          handleSignals: false,
        });
      });
      afterAll(() => agent.leave());

      test('is led by that agent, which finishes its open tasks', async () => {
        expect(await agent.fleet.status()).toMatchObject({
          term: was.status.term + 1,
          format: { current: FORMAT_FLOOR },
        });
        await Promise.all(was.finish.map(finished));
      });

      test('accepts retries, resumes and ballots', async () => {
        await agent.fleet.retry(was.failed);
        await finished(was.failed);
        for (const { name, task } of was.paused) {
          await agent.fleet.resume(name);
          await finished(task);
        }
        for (const { task, ...ballot } of was.ballots) {
          if ((await agent.fleet.proposal(ballot.proposal)).deadlineAt < Date.now()) continue;
          await agent.fleet.vote({ ...ballot, decision: 'approve' });
          expect((await agent.fleet.decision(ballot.proposal)).status).toBe('approved');
          if (task !== undefined) await finished(task);
        }
      });

      test('knows its idempotency keys, and refuses them with another body', async () => {
        for (const { task, id } of was.keyed) {
          expect((await agent.fleet.submit(task)).id).toBe(id);
          await expect(agent.fleet.submit({ ...task, payload: 'other' })).rejects.toMatchObject({
            code: 'CONFLICT',
          });
        }
        for (const { path, key, body, field, token, answer } of was.requests) {
          const sha256 = createHash('sha256')
            .update(token ?? '')
            .digest('hex');
          const tokens =
            token === undefined ? undefined : [{ name: 'ci', sha256, scopes: ['operate' as const] }];
          const http = await startHttpServer({ ...address(), port: 0, tokens });
          onTestFinished(() => http.close());
          const login = token === undefined ? {} : { Authorization: `Bearer ${token}` };
          const headers = { 'Content-Type': 'application/json', 'Idempotency-Key': key, ...login };
          const response = await fetch(http.url + path, {
            method: 'POST',
            headers,
            body: JSON.stringify(body),
          });
          expect(await response.json()).toMatchObject({ [field]: answer });
        }
      });

      test('is compacted, and the next agent starts from a new snapshot', async () => {
        await expect
          .poll(async () => {
            await (await agent.fleet.submit({ type: 'echo' })).result();
            return (await verifyLedger(address())).snapshotSequence;
          })
          .toBeGreaterThan(was.status.sequence);
        await Promise.all(was.finish.map(finished));
        await agent.leave();
        agent = await joinFleet({ ...address(), id: 'next', settings, handleSignals: false });
        await Promise.all(was.finish.map(finished));
        for (const { task, id } of was.keyed) expect((await agent.fleet.submit(task)).id).toBe(id);
        expect((await verifyLedger(address())).problems).toEqual([]);
        const { stdout } = await conclave(['doctor', '--servers', address().servers, '--fleet', fleet]);
        expect(stdout).toMatch(/ok\s+snapshots/);
      });
    });
  });
});
