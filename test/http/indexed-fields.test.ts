/** The filter `where` over HTTP and MCP, and as the command writes it. */
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { hash } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { addCondition, conditionTexts } from '../../src/domain/tasks/where-text.ts';
import { connectFleet, defineActor } from '../../src/index.ts';
import { conclave } from '../support/command.ts';
import { assistantOn } from '../support/mcp-client.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { root, withSites } from './site.ts';

const open = withSites();
const meter = defineActor('meter', {
  state: () => ({ kWh: 0 }),
  methods: { add: ({ state }, amount) => (state.kWh += amount) },
  index: { kWh: (state) => state.kWh, is_high: (state) => state.kWh > 5 },
});

test('lists, counts and bulk changes take where, and leave the names of fields alone', async () => {
  const site = await open({ agents: [{ id: 'ada', tasks: [meter.handle()] }] });
  const fleet = await connectFleet({
    servers: site.servers,
    fleet: site.fleet,
    timeoutMs: PATIENCE_MS,
  });
  for (const [name, amount] of Object.entries({ low: 1, high: 9, top: 20 }))
    await fleet.actor(meter, name).call('add', amount);
  await fleet.close();
  const where = { kWh: { lt: 10 }, is_high: true };
  const get = async (query) => (await site.call(`${root}/tasks?type=meter&consistent=true&${query}`)).body;
  const found = await get(`where=${encodeURIComponent(JSON.stringify(where))}`);
  expect(found).toMatchObject({
    items: [{ name: 'high', index: { kWh: 9, is_high: true } }],
    total: 1,
    unindexed: 0,
  });
  expect((await get('count=true&by=is_high')).groups).toEqual([
    { value: true, count: 2 },
    { value: false, count: 1 },
  ]);
  expect(await get('where=kWh')).toMatchObject({ code: 'INVALID' });
  expect(await get('where={"other":1}')).toMatchObject({ code: 'INVALID' });
  expect(await get('tag=a&tag=b')).toMatchObject({ total: 0 });
  const json = { task_type: 'meter', where, force: true, dry_run: true, skip_unindexed: true };
  expect((await site.call(`${root}/tasks/cancel`, { json })).body).toMatchObject({ count: 1, unindexed: 0 });

  const assistant = await assistantOn(new StreamableHTTPClientTransport(new URL('/mcp', site.http.url)), {
    revision: '2026-07-28',
  });
  expect(await assistant.call('find_tasks', { type: 'meter', where })).toMatchObject({
    total: 1,
    unindexed: 0,
  });
  expect(await assistant.call('find_tasks', { type: 'meter', by: 'is_high' })).toMatchObject({
    total: 3,
    groups: [{ value: true, count: 2 }, { count: 1 }],
  });

  const run = async (words) =>
    (
      await conclave([
        'tasks',
        '--type',
        'meter',
        ...words.split(' '),
        '--servers',
        site.servers,
        '--fleet',
        site.fleet,
        '--timeout',
        '2m',
      ])
    ).stdout;
  expect(await run('--where kWh<10 --where is_high=true')).toMatch(/kWh=9 is_high=true[^]*1 of 1 shown/);
  expect(await run('--by is_high')).toMatch(/true +2\s+false +1\s+3 tasks/);
});

test('a past state has the values of its time', async () => {
  const site = await open({ agents: [{ id: 'ada', tasks: [meter.handle()] }] });
  const add = async () =>
    (
      await site.call(`${root}/tasks/calls`, {
        json: { task_type: 'meter', name: 'm', method: 'add', argument: 4 },
      })
    ).body;
  const { as_of: earlier } = await add();
  await add();
  const get = async (query) => (await site.call(`${root}/tasks?type=meter&${query}`)).body;
  const at = `at=${earlier.sequence}`;
  expect(await get(`where={"is_high":false}&${at}`)).toMatchObject({
    items: [{ index: { kWh: 4 } }],
    unindexed: 0,
  });
  expect(await get('where={"is_high":false}')).toMatchObject({ total: 0 });
  expect((await get(`count=true&by=kWh&${at}`)).groups).toEqual([{ value: 4, count: 1 }]);
  expect(await get(`where={"other":1}&${at}`)).toMatchObject({ code: 'INVALID' });
});

test('HTTP, MCP and the command send to many tasks, for whoever may make a bulk change', async () => {
  const secret = (name) => name.padEnd(32, 'x');
  const tokens = [
    { name: 'olga', scopes: ['read', 'operate'] },
    { name: 'blind', scopes: ['operate'] },
    { name: 'narrow', scopes: ['read'], send: ['meter'], call: ['meter'] },
  ].map((each) => ({ ...each, sha256: hash('sha256', secret(each.name)) }));
  const site = await open({ agents: [{ id: 'ada', tasks: [meter.handle()] }], http: { tokens } });
  const fleet = await connectFleet({
    servers: site.servers,
    fleet: site.fleet,
    timeoutMs: PATIENCE_MS,
  });
  onTestFinished(() => fleet.close());
  const meters = ['a', 'b', 'c'].map((name) => fleet.actor(meter, name));
  for (const each of meters) await each.call('add', 0);
  const readings = () => Promise.all(meters.map((each) => each.call('add', 0)));
  const message = { type: 'add', argument: 1 };
  const bearer = (name) => ({ Authorization: `Bearer ${secret(name)}` });
  const post = (name, more = {}) =>
    site.call(`${root}/tasks/send-many`, {
      json: { task_type: 'meter', message, ...more },
      headers: { ...bearer(name), 'Idempotency-Key': 'wave' },
    });
  const where = { is_high: false };
  expect([(await post('narrow')).status, (await post('blind', { where })).status]).toEqual([403, 403]);
  expect((await post('olga', { where, dry_run: true })).body).toMatchObject({ count: 3, unindexed: 0 });
  for (const _ of [1, 2])
    expect((await post('olga', { where, limit: 2 })).body).toMatchObject({ count: 2, unreached: [] });
  expect(await readings()).toEqual([1, 1, 0]);

  const assistant = (name, person) =>
    assistantOn(
      new StreamableHTTPClientTransport(new URL('/mcp', site.http.url), {
        requestInit: { headers: bearer(name) },
      }),
      { revision: '2026-07-28', person },
    );
  const call = { key: 'k', type: 'meter', where: { kWh: 0 }, message };
  await expect((await assistant('narrow', true)).call('send_many', call)).rejects.toThrow(/send_many/);
  expect(await (await assistant('olga', false)).call('send_many', call)).toMatch(/^FORBIDDEN/);
  const willing = await assistant('olga', true);
  expect(await willing.call('send_many', call)).toMatchObject({ count: 1 });
  expect(willing.asked).toEqual([expect.stringContaining('1 task of type meter')]);

  const run = (...words) =>
    conclave([...words, '--servers', site.servers, '--fleet', site.fleet, '--timeout', '2m']);
  const send = ['send-many', '--type', 'meter', '--message', JSON.stringify(message), '--key', 'once'];
  expect((await run(...send)).stderr).toContain('--yes');
  for (const _ of [1, 2]) expect((await run(...send, '--yes')).stdout).toContain('3 tasks');
  expect(await readings()).toEqual([2, 2, 2]);
  expect((await run('migrate', 'meter')).stdout).toContain('all are up to date');
});

test('the conditions of the command add up, and can be written back', () => {
  const parse = (texts) => texts.reduce((all, each) => addCondition(each, all), undefined);
  const where = parse(['model=X', 'site=["a","42"]', 'level>=2', 'level<5', 'seen<1h']);
  expect(where).toEqual({
    model: { in: ['X'] },
    site: { in: ['a', '42'] },
    level: { gte: 2, lt: 5 },
    seen: { lt: '1h' },
  });
  expect(parse(conditionTexts(where))).toEqual(where);
  for (const wrong of [['model'], ['model!=X'], ['model=X', 'model=Y']])
    expect(() => parse(wrong)).toThrow(expect.objectContaining({ code: 'INVALID' }));
});
