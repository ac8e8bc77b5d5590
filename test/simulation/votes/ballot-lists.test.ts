/** What concurrent panels send: ballots share requests, and a client reads only the decisions that it awaits. */
import { expect, onTestFinished, test } from 'vitest';
import { groupsOf } from '../../../src/runtime/agent/ballot-groups.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { decode, encode } from '../../../src/wire/encoding/codec.ts';

const asked = { type: 'quarantine', panel: ['dns'] };
const times = (length, make) => Array.from({ length }, make);

/** Opens ten votes, which the voter answers together at `answer`. */
async function siteOf({ settings = {}, proposal = asked } = {}) {
  const sim = simulateFleet({ seed: 1 });
  onTestFinished(() => expect(sim.report().problems).toEqual([]));
  let answer;
  const answered = new Promise((resolve) => (answer = resolve));
  const calls = [];
  const vote = ({ id }) => (calls.push(id), answered);
  await sim.joinFleet({ id: 'web', settings });
  await sim.joinFleet({ id: 'dns', capabilities: ['dns'], electable: false, vote });
  const fleet = await sim.connectFleet();
  const { bus } = sim.world.host('observer').ports('default');
  const record = (subject) => {
    const bodies = [];
    bus.subscribe(`conclave.default.${subject}`, ({ data, headers }) => bodies.push(decode(data, headers)));
    return bodies;
  };
  const [sent, reads] = [record('agent.ballot.dns'), record('api.proposal')];
  const ids = await Promise.all(times(10, () => fleet.openProposal(proposal)));
  await sim.pass(2_000);
  const approved = async () => (await fleet.proposals({ status: 'approved' })).proposals.length;
  const sizes = () => sent.map(({ ballots }) => ballots?.length ?? 'alone');
  return { ...sim, fleet, bus, ids, answer, calls, reads, approved, sizes };
}

test('seats that are decided together share a request', async () => {
  const site = await siteOf();
  site.answer('approve');
  await site.pass(1_000);
  expect([await site.approved(), site.sizes()]).toEqual([10, [10]]);
});

test('ballots without a seat go alone', async () => {
  const site = await siteOf({ proposal: { type: 'policy' } });
  site.answer('approve');
  await site.pass(1_000);
  expect([await site.approved(), site.sizes()]).toEqual([10, times(10, () => 'alone')]);
});

test('the ballots of a list that is too large for the leader are resent alone', async () => {
  const site = await siteOf({ settings: { entryBytesMax: 5_000, payloadBytesMax: 1_000 } });
  site.answer({ decision: 'approve', reason: 'x'.repeat(1_000) });
  await site.pass(2_000);
  expect([await site.approved(), site.sizes()]).toEqual([10, [10, ...times(10, () => 'alone')]]);
});

test('a list that is lost with its leader reaches the next, without another call of the voter', async () => {
  const site = await siteOf();
  site.hostOf('web').crash();
  site.answer('approve');
  await site.joinFleet({ id: 'next' });
  await site.pass(5_000);
  expect([await site.approved(), site.calls.length]).toEqual([10, 10]);
});

test('a refused ballot does not affect the others of its list', async () => {
  const { bus, ids, settled, approved } = await siteOf();
  const send = async (agent, ballots) => {
    const subject = `conclave.default.agent.ballot.${agent}`;
    const request = { subject, data: encode({ ballots }, 'json'), timeoutMs: 1_000 };
    const reply = await settled(new Promise((resolve) => bus.request(request, resolve)));
    return decode(reply.data, reply.headers);
  };
  const [first, second] = ids.map((proposal) => ({ proposal, seat: 'dns', decision: 'approve' }));
  expect(await send('stranger', [first])).toMatchObject({ code: 'NOT_A_MEMBER' });
  expect(
    await send(
      'dns',
      times(65, () => first),
    ),
  ).toMatchObject({ code: 'INVALID', fields: [{ field: 'ballots' }] });
  const { refusals } = await send('dns', [
    { ...first, seat: 'edr' },
    first,
    { ...first, decision: 'reject' },
    second,
  ]);
  expect(refusals).toMatchObject([
    { index: 0, code: 'NOT_A_VOTER' },
    { index: 2, code: 'ALREADY_VOTED' },
  ]);
  expect(await approved()).toBe(2);
});

test('a client reads only the decisions that it awaits', async () => {
  const { fleet, ids, answer, pass, reads } = await siteOf();
  const decision = fleet.decision(ids[0]);
  await pass(100);
  answer('approve');
  expect((await decision).status).toBe('approved');
  await pass(1_000);
  expect(reads.map(({ id }) => id)).toEqual([ids[0], ids[0]]);
});

test('a list is bounded in number and bytes, and has no errors', () => {
  const sizesOf = (count, fields) =>
    groupsOf(times(count, () => ({ proposal: 'p', seat: 'dns', decision: 'abstain', ...fields }))).map(
      ({ length }) => length,
    );
  expect(sizesOf(130)).toEqual([64, 64, 2]);
  expect(sizesOf(20, { reason: 'x'.repeat(1_000) })).toEqual([15, 5]);
  expect(sizesOf(2, { isError: true })).toEqual([1, 1]);
});
