/** The filter `where` over HTTP and MCP, and as the command writes it. */
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { expect, test } from 'vitest';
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
