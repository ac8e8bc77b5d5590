/** Teams, the submitter's own ballot, and the votes of a task, as callers of the HTTP API meet them. */
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { expect, test } from 'vitest';
import { checkTokens, makeToken } from '../../src/http/access/tokens.ts';
import { defineTask, defineWorkflow } from '../../src/index.ts';
import { assistantOn } from '../support/mcp-client.ts';
import { bearer, proxy, signedIn } from './proxy-users.ts';
import { root, withSites } from './site.ts';

const isolate = defineTask('isolate', { approval: { teams: ['oncall'] } });
const respond = defineWorkflow('respond').handle(async (_, { ask, receive, call }) => {
  await receive('begin');
  const { ballots } = await ask('may', {
    type: 'contain',
    proposer: 'playbook',
    teams: ['oncall'],
    panel: ['edr'],
  });
  await call('isolate', isolate.task());
  return ballots.filter(({ isPerson }) => isPerson);
});
const made = makeToken('tina', ['read', 'vote']);
const tina = { ...made, entry: { ...made.entry, teams: ['oncall'] } };
const alice = signedIn('Alice', 'ops,staff,oncall');
const bob = signedIn('bob', 'staff,oncall');
const eve = signedIn('eve', 'staff,sales');

const start = withSites();
const common = start.shared(async () => {
  const vote = () => ({ decision: 'approve', reason: 'beacons to a known server' });
  const tasks = [isolate.handle(() => 'isolated'), respond];
  const site = await start({
    agents: [{ id: 'ada', capabilities: ['edr'], tasks, vote }],
    http: { proxy: { ...proxy, foldCase: true }, tokens: [tina.entry] },
  });
  const proposals = `${root}/consensus/proposals`;
  const list = async (headers, query) =>
    (await site.call(`${proposals}?consistent=true&${query}`, { headers })).body.items;
  return {
    site,
    fleet: site.agents[0].fleet,
    list,
    submit: async (json) => String((await site.call(`${root}/tasks`, { json, headers: alice })).body.task_id),
    get: (headers, id) => site.call(`${proposals}/${id}?consistent=true`, { headers }),
    approve: (headers, id) =>
      site.call(`${proposals}/${id}/ballots`, { json: { decision: 'approve' }, headers }),
    voteOf: async (task) => {
      await expect.poll(() => list(bob, `inbox=true&task=${task}`)).toHaveLength(1);
      return (await list(bob, `inbox=true&task=${task}`))[0];
    },
  };
});

test('a member approves, but not the one who has submitted', async () => {
  const { fleet, submit, voteOf, approve, list, get } = await common();
  const task = await submit({ task_type: 'isolate' });
  const { proposal_id: id, ...vote } = await voteOf(task);
  expect(vote).toMatchObject({ awaits_caller: true, submitter: { name: 'alice', is_verified: true } });
  expect(await list(alice, `inbox=true&task=${task}`)).toMatchObject([{ awaits_caller: false }]);
  expect((await approve(alice, id)).status).toBe(201);
  expect((await get(bob, id)).body).toMatchObject({
    status: 'open',
    awaits_caller: true,
    people: { approve: 0, awaited_members: 1 },
  });
  expect((await approve(bearer(tina), id)).status).toBe(201);
  expect(await fleet.handle(task).result()).toBe('isolated');
});

test('the verified proposer cannot be the only approver', async () => {
  const { site, approve, get } = await common();
  const json = { proposal_type: 'wipe', teams: ['oncall'] };
  const { proposal_id: id } = (await site.call(`${root}/consensus/propose`, { json, headers: alice })).body;
  await approve(alice, id);
  expect((await get(bob, id)).body).toMatchObject({ status: 'open', submitter: { name: 'alice' } });
  await approve(bob, id);
  expect((await get(bob, id)).body).toMatchObject({ status: 'approved' });
});

test('membership counts when the ballot is cast, and others neither see nor decide the vote', async () => {
  const { submit, voteOf, approve, list, get } = await common();
  const task = await submit({ task_type: 'isolate' });
  const { proposal_id: id } = await voteOf(task);
  for (const outsider of [eve, signedIn('bob', 'staff')]) {
    for (const query of ['', 'inbox=true', `task=${task}`]) expect(await list(outsider, query)).toEqual([]);
    // The answer is true of a vote of others, and the same as for one that does not exist.
    const other = `${id.slice(0, -1)}${id.endsWith('Z') ? 'Y' : 'Z'}`;
    const [hidden, unknown] = [await get(outsider, id), await get(outsider, other)];
    expect([hidden.status, hidden.body.detail]).toEqual([404, expect.stringContaining('for other people')]);
    expect(unknown.body.detail.replace(other, id)).toBe(hidden.body.detail);
    expect((await approve(outsider, id)).body.code).toBe('NOT_A_VOTER');
  }
  expect((await approve(signedIn('eve', 'staff,oncall'), id)).status).toBe(201);
  expect((await get(bob, id)).body.status).toBe('approved');
});

test("a workflow's id finds its ask and then its child's approval, and each needs a second person", async () => {
  const { fleet, submit, voteOf, approve, list, get } = await common();
  const task = await submit({ task_type: 'respond' });
  expect(await list(bob, `task=${task}`)).toEqual([]);
  await fleet.send(task, 'go');
  const { proposal_id: ask } = await voteOf(task);
  await expect
    .poll(async () => (await get(bob, ask)).body.ballots)
    .toMatchObject([{ seat: 'edr', reason: 'beacons to a known server' }]);
  for (const person of [alice, bob]) expect((await approve(person, ask)).status).toBe(201);
  const { proposal_id: approval, task: child } = await voteOf(task);
  expect(child).not.toBeNull();
  for (const person of [alice, bob]) expect((await approve(person, approval)).status).toBe(201);
  expect(await fleet.handle(task).result()).toMatchObject([
    { voter: 'alice' },
    { voter: 'bob', team: 'oncall' },
  ]);
});

test('earlier votes are those on the same type of task that the caller may see', async () => {
  const { fleet, list } = await common();
  const ids = [];
  for (const [type, team] of [
    ['wipe', 'oncall'],
    ['wipe', 'finance'],
    ['refund', 'oncall'],
    ['wipe', 'oncall'],
    ['wipe', 'finance'],
  ])
    ids.push((await fleet.task((await fleet.submit({ type, approval: { teams: [team] } })).id)).proposal);
  const like = async (headers, id) => (await list(headers, `like=${id}`)).map((each) => each.proposal_id);
  expect(await like(bob, ids[3])).toEqual([ids[0]]);
  expect(await like(bearer(tina), ids[3])).toEqual([ids[0], ids[1]]);
  expect(await like(bob, ids[4])).toEqual([]);
});

test("an assistant casts a member's ballot only after a confirmation", async () => {
  const { site, fleet } = await common();
  const proposal = await fleet.openProposal({ type: 'wipe', teams: ['oncall'] });
  const transport = new StreamableHTTPClientTransport(new URL('/mcp', site.http.url), {
    requestInit: { headers: bearer(tina) },
  });
  const { call, asked } = await assistantOn(transport, { revision: '2026-07-28', person: true });
  await call('vote', { proposal, decision: 'approve' });
  expect(asked).toHaveLength(1);
  expect((await fleet.proposal(proposal)).people.ballots).toMatchObject([{ voter: 'tina', team: 'oncall' }]);
});

test("a schedule's view has its teams as they were given", async () => {
  const { fleet } = await common();
  const approval = { people: ['ciso'], teams: ['oncall'], approvals: 2 };
  await fleet.schedule('yearly', { cron: '0 0 1 1 *', task: { type: 'wipe', approval } });
  expect((await fleet.schedules({ name: 'yearly' }))[0].task.approval).toMatchObject(approval);
});

test('a token refuses teams that are no list of names', () => {
  for (const teams of ['oncall', [''], [' oncall']])
    expect(() => checkTokens([{ ...made.entry, teams }])).toThrow(
      expect.objectContaining({ fields: [expect.objectContaining({ field: 'tokens.0.teams' })] }),
    );
});
