/** The sender of the last message that a run has read cannot be the only approver of its vote. */
import { expect, onTestFinished, test } from 'vitest';
import { setup } from 'xstate';
import { FORMAT_FLOOR } from '../../../src/domain/base/format-table.ts';
import { defineWorkflow } from '../../../src/index.ts';
import { personToken } from '../../../src/lib/person-token.ts';
import { defineMachine, fromVote } from '../../../src/machines/index.ts';
import { FleetSession } from '../../../src/sdk/fleet/session.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { callerHeader } from '../../../src/wire/subjects.ts';

const log = { debug() {}, info() {}, warn() {}, error() {} };
const may = { type: 'isolate', teams: ['oncall'] };
let isBroken = false;
const flow = defineWorkflow('flow').handle(async ({ payload }, { receive, ask, step, continueAsNew }) => {
  if (payload !== 'continued') await receive('request');
  if (payload === 'second message') await receive('remark');
  if (payload === 'successor') return continueAsNew('continued');
  await step('prepare', () => (isBroken ? Promise.reject(new Error('broken')) : null), { retries: 0 });
  return (await ask('may', may)).status;
});
const chart = setup({ actors: { vote: fromVote() } }).createMachine({
  initial: 'idle',
  states: {
    idle: { on: { request: 'asking' } },
    asking: { invoke: { src: 'vote', input: may, onDone: 'done' } },
    done: { type: 'final' },
  },
});

async function siteOf(task, settings = {}) {
  const sim = simulateFleet({ seed: 1 });
  onTestFinished(() => expect(sim.report().problems).toEqual([]));
  const tasks = [flow, defineMachine('chart', chart).handle()];
  const { fleet } = await sim.joinFleet({ id: 'ada', log, settings, tasks });
  const { id } = await fleet.submit({ ...task, maxRetries: 0 });
  const { caller } = new FleetSession(sim.world.host('web').ports('default'), 'default', {
    wait: sim.settled,
  });
  const send = async (name, isVerified = true) => {
    const headers = { [callerHeader]: personToken(name) };
    const message = task.type === 'chart' ? { type: 'request' } : 1;
    await caller.ask('send', { id, key: `key-${name}`, message }, { isVerified, headers });
    await sim.pass(1_000);
  };
  const approve = async (person, team = 'oncall') => {
    const [{ id: proposal }] = (await fleet.proposals()).proposals;
    await sim.voteAsMember({ proposal, person, team, decision: 'approve' });
    return fleet.proposal(proposal);
  };
  return { sim, fleet, id, send, approve };
}

test.each([
  ['a workflow', { type: 'flow' }],
  ['a successor', { type: 'flow', payload: 'successor' }],
  ['a machine', { type: 'chart' }],
])('the sender of the last message cannot approve alone: %s', async (_, task) => {
  const { send, approve } = await siteOf(task);
  await send('alice');
  expect(await approve('alice')).toMatchObject({ status: 'open', sender: 'alice' });
  await expect(approve('eve', 'sales')).rejects.toMatchObject({ code: 'NOT_A_VOTER' });
  expect(await approve('bob')).toMatchObject({ status: 'approved' });
});

test('a repair that reads the message again keeps its sender', async () => {
  const { sim, fleet, id, send, approve } = await siteOf({ type: 'flow' });
  isBroken = true;
  await send('alice');
  isBroken = false;
  await fleet.retry(id, { from: 'request' });
  await sim.pass(1_000);
  expect(await approve('alice')).toMatchObject({ status: 'open' });
});

test.each([true, false])('only the last message counts (its sender is verified: %s)', async (isVerified) => {
  const { send, approve } = await siteOf({ type: 'flow', payload: 'second message' });
  await send('alice');
  await send('bob', isVerified);
  const { status, sender } = await approve('alice');
  expect([status, sender]).toEqual(['approved', isVerified ? 'bob' : undefined]);
});

test('the previous format records no sender', async () => {
  const { send, approve } = await siteOf({ type: 'flow' }, { formatMax: FORMAT_FLOOR });
  await send('alice');
  expect(await approve('alice')).toMatchObject({ status: 'approved' });
});
