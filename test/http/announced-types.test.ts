/** What HTTP, the command and MCP show of an announced type, and that a task submitted through each gets the type's defaults. */
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import { makeToken } from '../../src/http/access/tokens.ts';
import { connectFleet, defineActor, defineTask } from '../../src/index.ts';
import { conclave } from '../support/command.ts';
import { assistantOn } from '../support/mcp-client.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { problemLike, root, withSites, type Site } from './site.ts';

const open = withSites();
const reader = makeToken('reader', ['read']);
const writer = makeToken('writer', ['operate']);
const admin = makeToken('admin', ['read', 'operate', 'admin']);
const as = ({ token }: { readonly token: string }) => ({ Authorization: `Bearer ${token}` });
const tokens = [reader.entry, writer.entry, admin.entry];
const signingKeys = ['a-signing-key-of-this-test-0123456789'];

const defaults = { maxRetries: 0, priority: 9, backoff: { firstMs: 2_000 }, carried: { costCentre: 'a7' } };
const refund = defineTask('refund', { payload: z.object({ orderId: z.string() }), defaults });
const payout = defineTask('payout', { defaults: () => ({ maxRetries: 1, priority: 8 }) });
const account = defineActor('account', {
  state: () => ({ balance: 0 }),
  defaults: { maxRetries: 9 },
  schemas: { addFunds: z.object({ inCents: z.number() }) },
  methods: { addFunds: ({ state }, { inCents }) => (state.balance += inCents), close: () => null },
});
const tasks = [refund.handle(() => null), payout.handle(() => null), account.handle()];
const schemas = { payload: { properties: { orderId: { type: 'string' } }, required: ['orderId'] } };

const announced = open.shared(() => open({ agents: [{ id: 'ada', tasks }], http: { tokens, signingKeys } }));

const command = (site: Site, ...words: string[]) =>
  conclave([...words, '--servers', site.servers, '--fleet', site.fleet, '--timeout', '2m']);

async function assistantOf(site: Site) {
  const transport = new StreamableHTTPClientTransport(new URL('/mcp', site.http.url), {
    requestInit: { headers: as(admin) },
  });
  onTestFinished(() => transport.close());
  return assistantOn(transport, { revision: '2026-07-28' });
}

async function clientOf({ servers, fleet }: Site) {
  const client = await connectFleet({ servers, fleet, timeoutMs: PATIENCE_MS });
  onTestFinished(() => client.close());
  return client;
}

test("HTTP renames the options, but not the keys of the user's data", async () => {
  const site = await announced();
  const rowOf = async (query: string) =>
    (
      (await site.call(`${root}/types?consistent=true&${query}`, { headers: as(reader) })).body[
        'types'
      ] as object[]
    )[0];
  expect(await rowOf('task_type=refund')).toMatchObject({
    kind: 'task',
    agents: ['ada'],
    defaults: { max_retries: 0, backoff: { first_ms: 2_000 }, carried: { costCentre: 'a7' } },
    schemas,
  });
  expect(await rowOf('task_type=payout')).toMatchObject({ defaults: 'computed' });
  expect(await rowOf('task_type=account')).toMatchObject({
    kind: 'actor',
    methods: ['addFunds', 'close'],
    schemas: { methods: { addFunds: { required: ['inCents'] } } },
  });
  expect(await rowOf('task_type=refund&schemas=false')).not.toHaveProperty('schemas');
});

test('a definition needs the scope read, which no task token has', async () => {
  const site = await announced();
  const json = { task_type: 'account', name: 'ann' };
  const { body } = await site.call(`${root}/task-tokens`, { json, headers: as(admin) });
  for (const token of [writer.token, String(body['token'])])
    expect((await site.call(`${root}/types`, { headers: as({ token }) })).status).toBe(403);
});

test('the command lists the definitions, and shows one in full', async () => {
  const site = await announced();
  const [list, one, json] = await Promise.all([
    command(site, 'types'),
    command(site, 'types', '--type', 'account'),
    command(site, 'types', '--type', 'refund', '--json'),
  ]);
  expect(list.stdout).toMatch(/^refund +task +1 +1 +payload +.*maxRetries: 0/m);
  expect(one.stdout).toMatch(/^methods +addFunds, close$/m);
  expect(one.stdout).toContain('"inCents"');
  expect(JSON.parse(json.stdout)).toMatchObject({ types: [{ kind: 'task', defaults, schemas }] });
});

test('an assistant gets what agents wrote as untrusted, and can read it in parts', async () => {
  const { call } = await assistantOf(await announced());
  expect(await call('list_types', { type: 'refund' })).toMatchObject({
    types: [
      {
        kind: 'task',
        agents: ['ada'],
        defaults: { untrusted: { max_retries: 0 } },
        schemas: { untrusted: schemas },
      },
    ],
  });
  expect(await call('read_value', { of: 'type', id: 'refund', field: 'schemas' })).toMatchObject({
    text: { untrusted: expect.stringContaining('"orderId"') as unknown },
  });
});

type Options = { readonly priority?: number };
interface Way {
  readonly submit: (site: Site, type: string, options: Options) => Promise<unknown>;
  readonly call: (site: Site, name: string) => Promise<unknown>;
}

const payload = { orderId: 'o1' };
const ways: Record<string, Way> = {
  http: {
    submit: async (site, type, options) =>
      (
        await site.call(`${root}/tasks`, {
          json: { task_type: type, payload, ...options },
          headers: as(writer),
        })
      ).body['task_id'],
    call: (site, name) =>
      site.call(`${root}/tasks/calls`, {
        json: { task_type: 'account', name, method: 'addFunds', argument: { inCents: 1 } },
        headers: as(writer),
      }),
  },
  command: {
    submit: async (site, type, { priority }) => {
      const flags = priority === undefined ? [] : ['--priority', String(priority)];
      return (
        await command(site, 'submit', type, '--payload', JSON.stringify(payload), ...flags)
      ).stdout.trim();
    },
    call: (site, name) => command(site, 'call', 'account', name, 'addFunds', '{"inCents":1}'),
  },
  mcp: {
    submit: async (site, type, options) => {
      const key = `${type}-${options.priority}`;
      return (await (await assistantOf(site)).call('submit_task', { key, type, payload, ...options }))['id'];
    },
    call: async (site, name) =>
      (await assistantOf(site)).call('call_actor', {
        key: name,
        type: 'account',
        name,
        method: 'addFunds',
        argument: { inCents: 1 },
      }),
  },
};

test.each(Object.entries(ways))(
  "a type's defaults apply through %s, and own options win",
  async (name, way) => {
    const site = await announced();
    const fleet = await clientOf(site);
    const ended = async (type: string, options: Options = {}) => {
      const id = String(await way.submit(site, type, options));
      await until(async () => (await fleet.task(id)).status === 'completed');
      return fleet.task(id);
    };
    expect(await ended('refund')).toMatchObject(defaults);
    expect(await ended('refund', { priority: 5 })).toMatchObject({ maxRetries: 0, priority: 5 });
    expect(await ended('payout')).toMatchObject({ maxRetries: 1, priority: 8 });
    await way.call(site, name);
    const { id } = await fleet.actor(account, name).current();
    expect(await fleet.task(id)).toMatchObject({ maxRetries: 9 });
  },
);

test('an admin removes a type once no agent announces it', async () => {
  const site = await open({ agents: [{ id: 'ada' }, { id: 'bob', tasks }], http: { tokens } });
  const remove = (token = admin) =>
    site.call(`${root}/types/refund`, { method: 'DELETE', headers: as(token) });
  expect(await remove()).toMatchObject(problemLike(409, 'CONFLICT'));
  await site.agents[1]?.leave();
  expect((await site.call(`${root}/types/refund?consistent=true`, { headers: as(reader) })).status).toBe(200);
  expect((await remove(writer)).status).toBe(403);
  expect(await remove()).toMatchObject({ status: 200, body: { task_type: 'refund' } });
  expect(await remove()).toMatchObject(problemLike(404, 'NOT_FOUND'));
  await command(site, 'remove', 'type:payout');
  expect((await (await clientOf(site)).types()).types).toMatchObject([{ type: 'account', agentCount: 0 }]);
});
