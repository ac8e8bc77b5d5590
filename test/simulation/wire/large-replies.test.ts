/** The leader must be able to send whatever it has accepted. NATS drops an oversized message, and the caller would time out. */
import { describe, expect, test } from 'vitest';
import { rendered } from '../../../src/cli/output/styled.ts';
import { proposalText } from '../../../src/cli/output/proposal-text.ts';
import { fittingProposal } from '../../../src/runtime/leader/requests/fitting.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { contentTypes, decode, encode } from '../../../src/wire/encoding/codec.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';
import { defaultCharts } from '../../../src/runtime/node.ts';
import { Stage } from '../behaviours/stage.ts';
import { openWithVoters } from '../support/outside-voters.ts';
import { foreignAgent } from '../support/foreign-agent.ts';

const many = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));
/** Four bytes each as JSON, nine as MessagePack. */
const halves = (count: number): number[] => many(count, () => 0.5);

test('a task whose payload and result are too long for MessagePack can be read', async () => {
  const simulation = simulateFleet({ seed: 1 });
  const { fleet } = await simulation.joinFleet({ id: 'ada', tasks: { echo: (task) => task.payload } });
  const task = await fleet.submit({ type: 'echo', payload: halves(60_000) });
  await task.result();
  expect((await fleet.task(task.id)).result).toHaveLength(60_000);
  expect((await fleet.tasks()).tasks[0]?.payload).toHaveLength(60_000);
});

test('a reply that fits in no format is refused with the reason', async () => {
  const simulation = simulateFleet({ seed: 1 });
  const settings = { payloadBytesMax: 524_288, entryBytesMax: 524_288 };
  const { fleet } = await simulation.joinFleet({
    id: 'ada',
    tasks: {
      echo: ({ attempt, payload }) => {
        if (attempt === 1) throw new Error('e'.repeat(1_000));
        return payload;
      },
    },
    settings,
  });
  const task = await fleet.submit({ type: 'echo', payload: 'x'.repeat(524_000) });
  await task.result();
  await expect(fleet.task(task.id)).rejects.toMatchObject({ code: 'TOO_LARGE' });
});

test("a decision is delivered however long the voters' reasons are", async () => {
  const stage = new Stage(defaultCharts, 1);
  const { client } = stage;
  stage.join({ ada: { vote: () => 'approve' } });
  await stage.stand({ ada: 'alive' });
  const voters = many(256, (i) => `v${i}`);
  const id = await openWithVoters(stage, { voters, quorum: 1, data: 'd'.repeat(255_000) });
  expect(await stage.ask(client.proposal(id))).not.toHaveProperty('isShortened');
  const reason = '語'.repeat(1_024);
  for (const voter of voters)
    await stage.ask(client.vote({ proposal: id, voter, decision: 'approve', reason }));
  const [listed] = (await stage.ask(client.proposals())).proposals;
  const { approve, proposal } = await stage.ask(client.decision(id));
  expect([approve, proposal.ballots.length, proposal.isShortened]).toEqual([257, 257, true]);
  expect(proposal.ballots.at(-1)?.reason).toBe(`${'語'.repeat(100)}…`);
  expect(listed).toEqual(proposal);
  const shortest = fittingProposal(proposal, { answerBytesMax: 300_000 });
  expect(shortest).toEqual({ ...proposal, ballots: [], electorate: [] });
  expect(rendered(proposalText(shortest), false)).toMatch(/257 voters.*ballots +truncated/s);
});

test('a decision by people is delivered however long their reasons are', async () => {
  const { fleet } = await simulateFleet({ seed: 1 }).joinFleet({ id: 'ada', tasks: {} });
  const people = many(256, (i) => `p${i}`);
  const id = await fleet.openProposal({ type: 'wipe', people, approvals: 256, data: 'd'.repeat(255_000) });
  for (const person of people)
    await fleet.vote({ proposal: id, person, decision: 'approve', reason: '語'.repeat(1_024) });
  expect(await fleet.decision(id)).toMatchObject({ approved: true, proposal: { isShortened: true } });
});

test('a task with many long errors can be read and listed', async () => {
  const simulation = simulateFleet({ seed: 1 });
  const message = '語'.repeat(8_000);
  const tasks = { fail: () => Promise.reject(new Error(message)) };
  const { fleet } = await simulation.joinFleet({
    id: 'ada',
    tasks,
    settings: { retryBackoffMs: 1, retryBackoffMsMax: 1 },
  });
  const handle = await fleet.submit({ type: 'fail', payload: 'p'.repeat(250_000), maxRetries: 33 });
  await simulation.pass(5_000);
  const task = await fleet.task(handle.id);
  expect(task).toMatchObject({ attempt: 34, isShortened: true, error: { message } });
  expect(task.attempts[0]?.error).toEqual({ message: `${message.slice(0, 100)}…` });
  expect((await fleet.tasks()).tasks).toEqual([task]);
});

test('a proposal that is too large to send to voters as JSON is refused', async () => {
  const { fleet } = await simulateFleet({ seed: 1 }).joinFleet({ id: 'ada', tasks: {} });
  await expect(fleet.openProposal({ type: 'wipe', data: many(180_000, () => false) })).rejects.toMatchObject({
    code: 'TOO_LARGE',
  });
});

test('a task and a vote request that do not fit in one message are sent separately', async () => {
  const simulation = simulateFleet({ seed: 1 });
  const { fleet } = await simulation.joinFleet({ id: 'ada', tasks: {} });
  const agent = foreignAgent(simulation.world, 'bob', { encoding: 'msgpack' });
  await simulation.pass(1_500);
  const task = { type: 'work', payload: halves(60_000) };
  agent.isSilent = true;
  await fleet.submit({ ...task, approval: {} });
  await fleet.submit(task);
  agent.isSilent = false;
  await simulation.pass(2_000);
  expect([agent.running.length, agent.proposals.length]).toEqual([1, 1]);
});

test('a task that is too long as MessagePack reaches its agent as JSON', async () => {
  const simulation = simulateFleet({ seed: 1 });
  const settings = { payloadBytesMax: 524_288, entryBytesMax: 524_288 };
  const { fleet } = await simulation.joinFleet({ id: 'ada', tasks: {}, settings });
  const agent = foreignAgent(simulation.world, 'bob', { encoding: 'msgpack' });
  const { id } = await fleet.submit({ type: 'work', payload: halves(125_000) });
  await simulation.pass(2_000);
  expect(agent.running).toEqual([{ id, attempt: 1 }]);
});

describe.each([
  ['short forms of long numbers', `[${many(50_000, () => '1e20').join()}]`],
  ['a shorter one of control characters', '\u0001'.repeat(100_000)],
  ['a shorter one of numbers', `[${many(25_000, () => '1E20').join()}]`],
  ['no JSON', '\u0001'.repeat(200_000)],
])('column-encoded text that expands when decoded: %s', (_, text) => {
  test('is refused as a payload, and the next task arrives', async () => {
    const simulation = simulateFleet({ seed: 1 });
    const { fleet } = await simulation.joinFleet({ id: 'ada', tasks: {} });
    const agent = foreignAgent(simulation.world, 'bob', { slots: 2 });
    const request = {
      subject: subjectsOf('default').api('submit'),
      data: encode({ type: 'work', payload: text }, 'columns'),
      headers: { 'Content-Type': contentTypes.columns },
      timeoutMs: 1_000,
    };
    let answer: unknown;
    const { bus } = simulation.world.host('client').ports('default');
    await simulation.pass(1_000);
    bus.request(request, (outcome) => {
      if (outcome.kind === 'reply') answer = decode(outcome.data);
    });
    await simulation.pass(1_000);
    const { id } = await fleet.submit({ type: 'work' });
    await simulation.pass(1_000);
    expect(agent.running).toEqual([{ id, attempt: 1 }]);
    expect(JSON.stringify(answer)).toContain('TOO_LARGE');
  });

  test('is not stored as a result, and tasks can still be listed', async () => {
    const simulation = simulateFleet({ seed: 1 });
    const { fleet } = await simulation.joinFleet({ id: 'ada', tasks: {} });
    const agent = foreignAgent(simulation.world, 'bob', {});
    const { id } = await fleet.submit({ type: 'work' });
    await simulation.pass(1_000);
    agent.report([{ kind: 'completed', id, attempt: 1, result: text }]);
    await simulation.pass(1_000);
    agent.report([{ kind: 'completed', id, attempt: 1, result: '7' }]);
    await simulation.pass(1_000);
    expect((await fleet.tasks()).tasks).toMatchObject([{ id, result: 7 }]);
  });
});
