/** A voter that has gone keeps its place in the votes of tasks for ten minutes. */
import { expect, onTestFinished, test } from 'vitest';
import { defineTask, defineWorkflow } from '../../../src/index.ts';
import { FORMAT_FLOOR } from '../../../src/domain/base/format-table.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';

const MINUTE = 60_000;
const log = { debug() {}, info() {}, warn() {}, error() {} };
const isolate = defineTask('isolate', { approval: {} });
const verdict = defineWorkflow('verdict');
const tasks = [
  isolate.handle(() => 'isolated'),
  verdict.handle(({ payload }, { ask }) => ask('verdict', { type: 'isolate', ...payload })),
];

/** The voter `dns-2` has the capability `dns`. Only those approve. The last voter leads. */
async function siteOf(ids = ['dns', 'edr', 'intel'], settings = {}) {
  const sim = simulateFleet({ seed: 1 });
  onTestFinished(() => expect(sim.report().problems).toEqual([]));
  const join = (id, vote = () => (id.startsWith('dns') ? 'approve' : 'reject')) =>
    sim.joinFleet({ id, log, settings, tasks, capabilities: [id.split('-')[0]], vote });
  for (const id of ids.toReversed()) await join(id);
  const fleet = await sim.connectFleet({ log });
  await sim.pass(MINUTE);
  const leave = async (...gone) => {
    for (const id of gone) await sim.settled(sim.agentOf(id).leave());
  };
  const voteAfter = async (ms) => {
    await sim.pass(ms);
    const { status, electorate } = (await fleet.proposals({ order: 'newest' })).proposals[0];
    return [status, ...electorate.map(({ id }) => id).sort()].join(' ');
  };
  return { sim, fleet, join, leave, voteAfter };
}

test.each([
  ['crash', ({ sim }, id) => sim.hostOf(id).crash(), ({ join }, id) => join(id)],
  ['leave', ({ leave }, id) => leave(id), ({ join }, id) => join(id)],
  ['drain', ({ fleet }, id) => fleet.drain(id), ({ fleet }, id) => fleet.resume(id)],
])('after a %s, the last voter does not decide alone', async (_, go, comeBack) => {
  const site = await siteOf();
  for (const id of ['edr', 'intel']) await go(site, id);
  await site.sim.pass(30_000);
  const task = await site.fleet.submit(isolate);
  expect(await site.voteAfter(2 * MINUTE)).toBe('open dns edr intel');
  expect(JSON.stringify(await site.fleet.explain(task.id))).toContain('keeps its place');
  const [{ electorate }] = (await site.fleet.proposals({ order: 'newest' })).proposals;
  expect(electorate.flatMap(({ id, isKept }) => (isKept ? id : [])).sort()).toEqual(['edr', 'intel']);
  for (const id of ['edr', 'intel']) await comeBack(site, id);
  expect(await site.voteAfter(5_000)).toBe('rejected dns edr intel');
});

test('a vote that has its quorum waits for a place that could prevent the approval, and for no other', async () => {
  const { fleet, join, leave, voteAfter } = await siteOf(['dns', 'edr']);
  await leave('edr');
  await fleet.submit(verdict, {});
  expect(await voteAfter(2 * MINUTE)).toBe('open dns edr');
  await join('edr');
  expect(await voteAfter(5_000)).toBe('rejected dns edr');
  await join('dns-2');
  await voteAfter(5_000);
  await leave('edr');
  await fleet.submit(verdict, {});
  expect(await voteAfter(5_000)).toBe('approved dns dns-2 edr');
});

test('each voter that joins fills one place, by its capabilities, and the others lapse in the open vote', async () => {
  const { fleet, join, leave, voteAfter } = await siteOf(['dns', 'dns-2', 'edr', 'intel']);
  await leave('dns-2', 'edr', 'intel');
  await fleet.submit(verdict, {});
  await voteAfter(MINUTE);
  await join('dns-3');
  expect(await voteAfter(8 * MINUTE)).toBe('open dns dns-3 edr intel');
  expect(await voteAfter(MINUTE + 5_000)).toBe('approved dns dns-3 intel');
  await fleet.submit(verdict, {});
  expect(await voteAfter(5_000)).toBe('approved dns dns-3');
});

test('an operator ends a place, and a retired voter and a client keep none', async () => {
  const { fleet, leave, voteAfter } = await siteOf(['dns', 'edr', 'intel', 'mail']);
  await fleet.retire('mail');
  await leave('edr', 'intel', 'mail');
  await fleet.propose({ type: 'isolate' });
  expect(await voteAfter(0)).toBe('approved dns');
  await fleet.submit(isolate);
  expect(await voteAfter(5_000)).toBe('open dns edr intel');
  await fleet.remove('edr');
  expect(await voteAfter(MINUTE)).toBe('open dns intel');
  await fleet.retire('intel');
  expect(await voteAfter(0)).toBe('approved dns');
});

test('a replacement that has started first fills the place, and one that started together does not', async () => {
  const { sim, fleet, join, leave, voteAfter } = await siteOf(['dns']);
  await join('dns-2');
  await join('dns-3');
  await sim.pass(5_000);
  await leave('dns');
  await fleet.submit(isolate);
  expect(await voteAfter(5_000)).toBe('approved dns-2 dns-3');
  await leave('dns-2');
  await fleet.submit(isolate);
  expect(await voteAfter(MINUTE)).toBe('open dns-2 dns-3');
});

test('a voter that was up when the vote opened does not lapse, and can be replaced', async () => {
  const { fleet, join, leave, voteAfter } = await siteOf(['dns']);
  const silent = () => new Promise(() => {});
  await join('edr', silent);
  await join('intel', silent);
  await fleet.submit(verdict, {});
  await voteAfter(10_000);
  await leave('edr', 'intel');
  await join('edr-2');
  expect(await voteAfter(5_000)).toBe('rejected dns edr-2 intel');
  await join('intel', silent);
  await fleet.submit(verdict, { quorum: 1 });
  await voteAfter(10_000);
  await leave('intel');
  expect(await voteAfter(11 * MINUTE)).toBe('open dns edr-2 intel');
});

test('the previous format keeps no place', async () => {
  const { fleet, leave, voteAfter } = await siteOf(['dns', 'edr'], { formatMax: FORMAT_FLOOR });
  await leave('edr');
  await fleet.submit(isolate);
  expect(await voteAfter(5_000)).toBe('approved dns');
});
