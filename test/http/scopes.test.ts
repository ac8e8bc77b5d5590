/**
 * A token without the scope `read` learns nothing that others stored. A marker is planted wherever a user can put text, and every
 * route, filter and MCP tool is tried. They are taken from the server's own tables, so a new one is covered without a change here.
 */
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import type { RouteOptions } from 'fastify';
import { describe, expect, onTestFinished, test } from 'vitest';
import { mapTaskFilters } from '../../src/domain/tasks/filters.ts';
import { makeToken, type Scope } from '../../src/http/access/tokens.ts';
import { defineTask, joinFleet, type Fleet, type Handlers } from '../../src/index.ts';
import { assistantOn } from '../support/mcp-client.ts';
import { readDocument } from './fuzz-document.ts';
import { notingRoutes } from './guarded-site.ts';
import { agentOptions, root, withSites, type Called, type Site } from './site.ts';

const MARKER = 'zq7secret';
const withoutRead: readonly Scope[][] = [['operate'], ['admin'], ['operate', 'admin']];
const withRead: readonly Scope[][] = [['read'], ...withoutRead.map((scopes): Scope[] => ['read', ...scopes])];
const everything: Scope[] = ['read', 'operate', 'admin'];
const nameOf = (scopes: readonly Scope[]): string => scopes.join('-');
const tokens = new Map(
  [...withoutRead, ...withRead].map((each) => [nameOf(each), makeToken(nameOf(each), each)]),
);
const bearer = (scopes: readonly Scope[]): Record<string, string> => ({
  Authorization: `Bearer ${tokens.get(nameOf(scopes))?.token ?? ''}`,
});

const tasks: Handlers = {
  wait: async (_, { step, receive, write }) => {
    await step(MARKER, () => write(MARKER));
    return receive(`${MARKER}-paid`);
  },
  fail: async (_, { step }) => {
    await step('charge', () => MARKER);
    throw new Error(`declined ${MARKER}`);
  },
  echo: () => MARKER,
  saga: (_, { step }) =>
    step(MARKER, () => Promise.reject(new Error('down')), { retries: 0 }).catch(async (error: unknown) => {
      await step('refund', () => null);
      throw error;
    }),
};
const start = withSites();

async function startSite(): Promise<{ readonly site: Site; readonly fleet: Fleet }> {
  const agents = [{ id: 'ada', tasks, slots: 10, labels: { site: MARKER }, vote: () => 'approve' as const }];
  const site = await start({ agents, http: { tokens: [...tokens.values()].map(({ entry }) => entry) } });
  return { site, fleet: site.agents[0]!.fleet };
}

/** For tests that change nothing but what they have planted. */
const common = start.shared(() => notingRoutes(startSite));

/** The values of each path parameter that name something planted, and the name of an open task. */
interface Planted {
  readonly ids: Readonly<Record<string, readonly string[]>>;
  readonly name: string;
}

let plantings = 0;

/** A type whose only agent has left. */
async function plantType({ servers, fleet }: Site): Promise<void> {
  const gone = defineTask('gone', { defaults: { target: MARKER } }).handle(() => null);
  const agent = await joinFleet(
    agentOptions({ servers, fleet, id: 'gone', electable: false, tasks: [gone] }),
  );
  await agent.leave();
}

async function plant({ site, fleet }: { readonly site: Site; readonly fleet: Fleet }): Promise<Planted> {
  const name = `open-${(plantings += 1)}`;
  const secret = { payload: { card: `a ${MARKER}` }, target: `a ${MARKER}`, group: `tenant:a${MARKER}` };
  const joining = agentOptions({ servers: site.servers, fleet: site.fleet, id: name, electable: false });
  const [agent, open, other, failed, completed, proposal] = await Promise.all([
    joinFleet({ ...joining, labels: { site: MARKER } }),
    fleet.submit({ ...secret, type: 'wait', name }),
    fleet.submit({ ...secret, type: 'wait', name: `a${MARKER}-${name}` }),
    fleet.submit({ ...secret, type: 'fail', maxRetries: 0 }),
    fleet.submit({ ...secret, type: 'echo' }),
    fleet.openProposal({
      type: 'change',
      description: MARKER,
      data: MARKER,
      people: [...tokens.keys(), MARKER],
      timeoutMs: 600_000,
    }),
    fleet.schedule(name, { cron: '0 0 1 1 *', task: { ...secret, type: 'wait' } }),
    plantType(site),
  ]);
  onTestFinished(() => agent.leave().catch(() => undefined));
  await Promise.all([failed.outcome(), completed.outcome()]);
  await expect.poll(() => fleet.task(open.id)).toMatchObject({ status: 'suspended' });
  for (const paused of [`schedule:${name}`, `type:${name}`]) await fleet.pause(paused, { reason: MARKER });
  await site.call(`${root}/status?consistent=true`, { headers: bearer(everything) });
  const task_id = [open.id, other.id, failed.id, completed.id];
  return {
    name,
    ids: {
      setting: ['quorum'],
      task_id,
      proposal_id: [proposal],
      agent_id: [name],
      task_type: ['gone'],
      name: [name, `type:${name}`],
    },
  };
}

/** Requests that aim at planted data, in addition to the route's own examples. */
function bodiesFor(id: string, route: RouteOptions, { name }: Planted): readonly unknown[] {
  const aimed: Record<string, readonly unknown[]> = {
    createTask: [{ task_type: 'wait', name }, { tasks: [{ task_type: 'wait', name }] }],
    sendMessageByName: [{ task_type: 'wait', name, message: 1 }],
    castBallot: [{ decision: 'approve' }],
    // A misspelled name would be answered with the nearest known one.
    cancelTasks: [{ task_type: 'wait' }, { agent: 'adb' }],
    sendToTasks: [{ task_type: 'wait', message: 1 }],
    retryTasks: [{ task_type: 'fail' }, { code: 'TIMED_OUX' }],
    deleteTasks: [{ task_type: 'fail' }, { agent: 'adb' }],
  };
  const examples = (route.schema?.body as { readonly examples?: readonly unknown[] } | undefined)
    ?.examples ?? [undefined];
  return [...(aimed[id] ?? []), ...examples];
}

function pathsOf(path: string, { ids }: Planted): readonly string[] {
  const [parameter, name = ''] = /(?<=\/)(?:\{(\w+)\}|:(\w+))/.exec(path)?.filter(Boolean) ?? [];
  if (parameter === undefined) return [path];
  return (ids[name] ?? ['ada']).flatMap((id) => pathsOf(path.replace(parameter, id), { ids, name }));
}

const isRead = (method: RouteOptions['method']): boolean =>
  [method].flat().some((each) => /^(GET|HEAD)$/.test(each));
const shown = ({ headers, text }: Called): string => JSON.stringify([...headers]) + text;

describe.each(['operate', 'admin'] as const)('a token with %s', (scope) => {
  const scopes = [scope];

  test('gets only ids and statuses from every write', async () => {
    const { result: started, routes } = await notingRoutes(startSite);
    const document = await readDocument(started.site.http.url);
    const allowed = routes.filter(
      ({ method, config }) => !isRead(method) && (config?.scope ?? 'admin') === scope,
    );
    expect(allowed.length).toBeGreaterThan(5);
    for (const route of allowed) {
      const operation = document.operations.find(({ id }) => id === route.schema?.operationId);
      if (operation === undefined) throw new Error(`${route.url} is not in the OpenAPI document`);
      const planted = await plant(started);
      const statuses: number[] = [];
      for (const path of pathsOf(operation.path, planted))
        for (const json of bodiesFor(operation.id, route, planted)) {
          const answer = await started.site.call(path.replace(/(requests|calls)$/, '$1?timeout_ms=100'), {
            method: operation.method,
            json,
            headers: bearer(scopes),
          });
          const contentType = answer.headers.get('Content-Type')?.split(';')[0] ?? '';
          expect.soft(shown(answer), operation.id).not.toMatch(new RegExp(`${MARKER}|did you mean`));
          expect.soft(document.faultsOf(operation, { ...answer, contentType }), operation.id).toEqual([]);
          statuses.push(answer.status);
        }
      expect.soft(Math.min(...statuses), `${operation.id} needs a request that succeeds`).toBeLessThan(300);
    }
  });

  test('is refused by every read, and finds nothing on the open routes', async () => {
    const { result: started, routes } = await common();
    const planted = await plant(started);
    const reads = routes.filter(({ method, url }) => isRead(method) && !url.startsWith('/assets/'));
    expect(reads.length).toBeGreaterThan(20);
    for (const { url, config } of reads)
      for (const path of pathsOf(url, planted)) {
        const answer = await started.site.call(path, { headers: bearer(scopes) });
        expect.soft(shown(answer), path).not.toContain(MARKER);
        if (config?.scope !== 'open' && !url.startsWith('/docs')) expect.soft(answer.status, path).toBe(403);
      }
  });
});

test('a token that may also read gets the whole task from a write', async () => {
  const { result: started } = await common();
  const json = { task_type: 'wait', name: (await plant(started)).name };
  const submit = (scopes: Scope[]) => started.site.call(`${root}/tasks`, { json, headers: bearer(scopes) });
  expect((await submit(everything)).text).toContain(MARKER);
  expect(Object.keys((await submit(['operate'])).body).toSorted()).toEqual(['as_of', 'status', 'task_id']);
});

test('a refusal shows neither the steps nor the name of a task to a token that may not read', async () => {
  const { site, fleet } = (await common()).result;
  const { id } = await (await fleet.submit({ type: 'saga', name: MARKER })).outcome();
  for (const json of [{}, { from: 'unknown' }, { only: 'unknown' }, { dry_run: true }]) {
    const retry = (scopes: Scope[]) =>
      site.call(`${root}/tasks/${id}/retry`, { json, headers: bearer(scopes) });
    const [whole, reduced] = [await retry(everything), await retry(['operate'])];
    expect(whole.text).toContain(MARKER);
    expect(shown(reduced)).not.toContain(MARKER);
    expect([reduced.status, reduced.body['code']]).toEqual([whole.status, whole.body['code']]);
  }
  const sent = await site.call(`${root}/tasks/${id}/messages`, {
    json: { message: 1 },
    headers: bearer(['operate']),
  });
  expect(sent.status).toBe(409);
  expect(shown(sent)).not.toContain(MARKER);
});

test.each(['cancel', 'retry'])(
  "without the read scope, no filter of %s reveals a task's text",
  async (change) => {
    const { result: started } = await common();
    await plant(started);
    const count = async (scopes: Scope[], filter: object): Promise<unknown> => {
      const json = { ...filter, dry_run: true };
      const { body } = await started.site.call(`${root}/tasks/${change}`, { json, headers: bearer(scopes) });
      return body['count'] ?? body['code'];
    };
    for (const [name, { value }] of Object.entries(mapTaskFilters((row) => row))) {
      if (value !== 'text') continue;
      expect([name, await count(['operate'], { [name]: MARKER })]).toEqual([
        name,
        await count(['operate'], { [name]: 'absent' }),
      ]);
    }
    expect(await count(['operate'], { search: MARKER })).toBe('FORBIDDEN');
    expect(await count(['operate'], { tag: MARKER })).toBe('FORBIDDEN');
    expect(await count(['operate'], { step: MARKER })).toBe('FORBIDDEN');
    expect(await count(['read', 'operate'], { search: MARKER })).toBeGreaterThan(0);
  },
);

test('every MCP tool needs the scope read, and those that write also need operate', async () => {
  const { result: started } = await common();
  // A task that has ended, so that no tool waits for it.
  const id = (await plant(started)).ids['task_id']?.at(-1);
  const url = new URL('/mcp', started.site.http.url);
  const transport = new StreamableHTTPClientTransport(url, { requestInit: { headers: bearer(everything) } });
  const { client, call } = await assistantOn(transport, { revision: '2025-11-25' });
  expect(JSON.stringify(await call('explain_task', { id }))).toContain(MARKER);
  for (const { name, annotations } of (await client.listTools()).tools)
    for (const scopes of [...withoutRead, ...withRead]) {
      const json = { jsonrpc: '2.0', id: 1, method: 'tools/call', params: { name, arguments: { id } } };
      const headers = { ...bearer(scopes), Accept: 'application/json, text/event-stream' };
      const { status, text } = await started.site.call('/mcp', { json, headers });
      const isOffered = annotations?.readOnlyHint === true || scopes.includes('operate');
      const outcome =
        status === 403 ? 'forbidden' : text.includes(`${name} not found`) ? 'hidden' : 'offered';
      const expected = !scopes.includes('read') ? 'forbidden' : isOffered ? 'offered' : 'hidden';
      expect([name, scopes, outcome]).toEqual([name, scopes, expected]);
    }
});
