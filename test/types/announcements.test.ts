/** What the fleet stores of its agents' types, and what `types` lists. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineActor, defineTask } from '../../src/index.ts';
import { TYPE_SCHEMA_BYTES_MAX, TYPES_KEPT } from '../../src/domain/types/types-model.ts';
import { decideLeave } from '../../src/domain/members/decide-members.ts';
import { Harness } from '../unit/support/harness.ts';
import { typeSite } from './support/type-site.ts';

const payload = z.object({ cents: z.number() });
const schemaOf = (bytes) => z.string().describe('x'.repeat(bytes));
const rowOf = async ({ fleet }, type = 'payout') => (await fleet.types({ type })).types[0];

test('agents with the same code store and send their announcement once', async () => {
  const site = await typeSite();
  let sent = 0;
  site.world
    .host('spy')
    .ports('default')
    .bus.subscribe('>', ({ subject, data }) => {
      if (subject.includes('.join.') && Buffer.from(data).includes('cents')) sent += 1;
    });
  for (const id of ['a', 'b', 'c']) await site.deploy(id, { payload });
  expect([site.events('type.announced').filter(({ id }) => id === 'payout').length, sent]).toEqual([1, 1]);
});

test('`types` lists the kind, versions, agents, defaults, methods and schemas', async () => {
  const site = await typeSite();
  const counter = defineActor('counter', { state: () => ({}), methods: { add: () => 1 } });
  const latest = site.payout({ version: 2, payload, defaults: { maxRetries: 0 }, approval: {} });
  await site.worker([site.payout({}), latest, counter.handle()], { id: 'a' });
  await site.worker({ payout: () => null }, { id: 'b' });
  expect(await rowOf(site)).toMatchObject({
    kind: 'task',
    versions: [1, 2],
    agents: ['a', 'b'],
    agentCount: 2,
    defaults: { maxRetries: 0 },
    hasApproval: true,
    schemas: { payload: { properties: { cents: { type: 'number' } } } },
  });
  expect(await rowOf(site, 'counter')).toMatchObject({ kind: 'actor', methods: ['add'] });
});

test('a type outlasts its agents until it is removed', async () => {
  const site = await typeSite();
  await site.deploy('worker', { defaults: { priority: 8 } });
  await expect(site.fleet.remove('type:payout')).rejects.toMatchObject({ code: 'CONFLICT' });
  await site.agentOf('worker').leave();
  expect(await rowOf(site)).toMatchObject({ agents: [], defaults: { priority: 8 } });
  await site.fleet.remove('type:payout');
  expect(await rowOf(site)).toBeUndefined();
  await expect(site.fleet.remove('type:payout')).rejects.toMatchObject({ code: 'NOT_FOUND' });
});

test('a schema above the limit is left out, and the defaults and the approval are not', async () => {
  const site = await typeSite();
  await site.deploy('worker', {
    payload: schemaOf(TYPE_SCHEMA_BYTES_MAX),
    defaults: { priority: 8 },
    approval: {},
  });
  const row = await rowOf(site);
  expect(row).toMatchObject({ areSchemasLeftOut: true, defaults: { priority: 8 }, hasApproval: true });
  expect(row.schemas).toBeUndefined();
});

test('an agent whose schemas exceed one message joins, and a list fits into one reply', async () => {
  const site = await typeSite();
  const many = (prefix) =>
    Array.from({ length: 10 }, (_, i) =>
      defineTask(`${prefix}${i}`, { payload: schemaOf(4_000) }).handle(() => null),
    );
  for (const id of ['a', 'b', 'c', 'd', 'e', 'f']) await site.worker(many(id), { id });
  const stored = site.events('type.announced').filter(({ schemas }) => schemas !== undefined);
  const { types } = await site.fleet.types({ limit: 100 });
  const listed = types.filter(({ schemas }) => schemas !== undefined);
  expect(types.filter(({ areSchemasLeftOut }) => areSchemasLeftOut).length).toBe(60 - listed.length);
  expect(listed.length).toBeLessThan(stored.length);
  for (const { id } of stored) expect((await rowOf(site, id)).schemas).toBeDefined();
});

test('an announcement goes with its last agent, unless it is the current one', () => {
  const fleet = new Harness();
  const digests = () => fleet.state.types.get('scan').announcements.map(({ digest }) => digest);
  const [first, second] = ['v1', 'v2'].map((digest) =>
    fleet.join(digest, { types: [{ type: 'scan', digest }] }),
  );
  expect(digests()).toEqual(['v1', 'v2']);
  decideLeave(fleet, second);
  decideLeave(fleet, first);
  expect(digests()).toEqual(['v1']);
});

test('beyond the limit, the oldest types without tasks or agents are forgotten', () => {
  const fleet = new Harness();
  const join = (id, ...names) => fleet.join(id, { types: names.map((type) => ({ type, digest: 'v1' })) });
  join('stays', 'served');
  decideLeave(fleet, join('leaves', 'used', 'unused', 'younger'));
  fleet.submit({ type: 'used' });
  join('many', ...Array.from({ length: TYPES_KEPT - 3 }, (_, i) => `t${i}`));
  expect([...fleet.state.types.keys()].slice(0, 4)).toEqual(['served', 'used', 'younger', 't0']);
});
