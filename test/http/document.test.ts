/** The OpenAPI document matches the responses, its examples work, and its page is served correctly. */
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { problemLike, root, withSites, type Site } from './site.ts';
import { newAjv } from './fuzz-document.ts';

const open = withSites();

interface Operation {
  readonly operationId?: string;
  readonly security?: readonly object[];
  readonly summary?: string;
  readonly tags?: readonly string[];
  readonly requestBody?: {
    readonly content: Record<string, { schema: Schema; example?: unknown; examples?: object }>;
  };
  readonly parameters?: readonly { readonly name: string; readonly description?: string }[];
  readonly responses: Readonly<Record<string, { readonly content?: Record<string, { schema: Schema }> }>>;
}
interface Schema {
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly anyOf?: readonly Schema[];
  readonly description?: string;
  readonly [key: string]: unknown;
}
interface Document {
  readonly openapi: string;
  readonly security: readonly object[];
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: {
    readonly schemas: Readonly<Record<string, Schema>>;
    readonly securitySchemes: object;
  };
}

const site = (): Promise<Site> =>
  open({ agents: [{ id: 'ada', tasks: { echo: (task) => task.payload }, vote: () => 'approve' }] });
/** For tests that do not depend on the fleet's state. */
const common = open.shared(site);

async function documentOf({ call }: Site): Promise<Document> {
  const { status, body } = await call('/openapi.json');
  expect(status).toBe(200);
  return body as unknown as Document;
}

function operationsOf(document: Document): (readonly [string, Operation])[] {
  return Object.entries(document.paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(
      ([method, operation]) => [`${method.toUpperCase()} ${path}`, operation] as const,
    ),
  );
}

test('an Instance always has its snapshot, and the answer to a request need not', async () => {
  const { schemas } = (await documentOf(await common())).components;
  expect(schemas['Instance']?.['required']).toEqual(expect.arrayContaining(['task_id', 'status', 'value']));
  expect(schemas['RequestAnswer']?.['required']).toEqual(['task_id']);
});

test('the document is OpenAPI 3.1 and gives every route an id, a tag and a summary', async () => {
  const document = await documentOf(await common());
  expect(document.openapi).toBe('3.1.0');
  const operations = operationsOf(document);
  expect(operations.map(([name]) => name).sort()).toEqual([
    'DELETE /coordination/agents/{agent_id}',
    'DELETE /coordination/limits/{name}',
    'DELETE /coordination/pauses/{name}',
    'DELETE /coordination/schedules/{name}',
    'DELETE /coordination/session',
    'DELETE /coordination/settings/{setting}',
    'DELETE /coordination/tasks/{task_id}',
    'DELETE /coordination/types/{task_type}',
    'GET /coordination/agents',
    'GET /coordination/agents/{agent_id}',
    'GET /coordination/consensus/proposals',
    'GET /coordination/consensus/proposals/{proposal_id}',
    'GET /coordination/consensus/proposals/{proposal_id}/payload',
    'GET /coordination/drain-forecast',
    'GET /coordination/election',
    'GET /coordination/entries',
    'GET /coordination/events',
    'GET /coordination/failures',
    'GET /coordination/history',
    'GET /coordination/history/events',
    'GET /coordination/limits',
    'GET /coordination/live',
    'GET /coordination/machines/{kind}/{id}',
    'GET /coordination/overview',
    'GET /coordination/recent',
    'GET /coordination/schedules',
    'GET /coordination/schedules/{name}',
    'GET /coordination/session',
    'GET /coordination/settings',
    'GET /coordination/statecharts',
    'GET /coordination/statecharts/{task_type}',
    'GET /coordination/status',
    'GET /coordination/storage',
    'GET /coordination/tasks',
    'GET /coordination/tasks/output',
    'GET /coordination/tasks/snapshots',
    'GET /coordination/tasks/state',
    'GET /coordination/tasks/turns',
    'GET /coordination/tasks/{task_id}',
    'GET /coordination/tasks/{task_id}/events',
    'GET /coordination/tasks/{task_id}/explanation',
    'GET /coordination/tasks/{task_id}/history',
    'GET /coordination/tasks/{task_id}/output',
    'GET /coordination/tasks/{task_id}/snapshots',
    'GET /coordination/tasks/{task_id}/state',
    'GET /coordination/tasks/{task_id}/tries',
    'GET /coordination/tasks/{task_id}/turns',
    'GET /coordination/tasks/{task_id}/workflow',
    'GET /coordination/types',
    'GET /coordination/types/{task_type}',
    'GET /healthz',
    'GET /metrics',
    'GET /readyz',
    'POST /coordination/agents/{agent_id}/drain',
    'POST /coordination/agents/{agent_id}/resume',
    'POST /coordination/agents/{agent_id}/retire',
    'POST /coordination/consensus/proposals/{proposal_id}/ballots',
    'POST /coordination/consensus/propose',
    'POST /coordination/election/trigger',
    'POST /coordination/schedules/{name}/run',
    'POST /coordination/session',
    'POST /coordination/task-tokens',
    'POST /coordination/tasks',
    'POST /coordination/tasks/calls',
    'POST /coordination/tasks/cancel',
    'POST /coordination/tasks/cancel-reminder',
    'POST /coordination/tasks/delete',
    'POST /coordination/tasks/lower-version',
    'POST /coordination/tasks/messages',
    'POST /coordination/tasks/requests',
    'POST /coordination/tasks/retry',
    'POST /coordination/tasks/send-many',
    'POST /coordination/tasks/{task_id}/calls',
    'POST /coordination/tasks/{task_id}/cancel-reminder',
    'POST /coordination/tasks/{task_id}/delete',
    'POST /coordination/tasks/{task_id}/messages',
    'POST /coordination/tasks/{task_id}/requests',
    'POST /coordination/tasks/{task_id}/retry',
    'PUT /coordination/limits/{name}',
    'PUT /coordination/pauses/{name}',
    'PUT /coordination/schedules/{name}',
  ]);
  for (const [name, { operationId, summary, tags }] of operations) {
    expect.soft({ operationId, summary, tags }, name).toEqual({
      operationId: expect.any(String),
      summary: expect.any(String),
      tags: [expect.any(String)],
    });
  }
  expect(new Set(operations.map(([, { operationId }]) => operationId)).size).toBe(operations.length);
  expect(document.security).toEqual([{}, { token: [] }]);
  expect(document.components.securitySchemes).toMatchObject({ token: { type: 'http', scheme: 'bearer' } });
});

test('every field and every parameter has a description', async () => {
  const document = await documentOf(await common());
  const bare: string[] = [];
  const walk = (where: string, schema: Schema): void => {
    for (const [name, property] of Object.entries(schema.properties ?? {})) {
      if (property.description === undefined && property['$ref'] === undefined) bare.push(`${where}.${name}`);
      walk(`${where}.${name}`, property);
    }
    if (schema.items !== undefined) walk(`${where}[]`, schema.items);
    for (const each of schema.anyOf ?? []) walk(where, each);
  };
  for (const [name, schema] of Object.entries(document.components.schemas)) walk(name, schema);
  for (const [name, { requestBody, parameters = [] }] of operationsOf(document)) {
    for (const { schema } of Object.values(requestBody?.content ?? {})) walk(name, schema);
    for (const each of parameters) if (each.description === undefined) bare.push(`${name}?${each.name}`);
  }
  expect(bare).toEqual([]);
});

test('generated clients get one type per resource, alone or in a list, and the event filters', async () => {
  const document = await documentOf(await common());
  const text = JSON.stringify(document);
  for (const name of ['Task', 'Proposal', 'Agent'])
    expect(text).toContain(`"items":{"type":"array","items":{"$ref":"#/components/schemas/${name}"}`);
  const events = operationsOf(document).find(([name]) => name === 'GET /coordination/events');
  expect(events?.[1].parameters?.map(({ name }) => name)).toEqual([
    'since',
    'kind',
    'type',
    'agent',
    'name',
    'where',
  ]);
});

test('generated clients can read write responses without narrowing a union', async () => {
  const operations = new Map(operationsOf(await documentOf(await common())));
  const rows: readonly (readonly [operation: string, status: string, field: string])[] = [
    [`POST ${root}/tasks`, '201', 'task_id'],
    [`DELETE ${root}/tasks/{task_id}`, '202', 'status'],
    [`POST ${root}/tasks/{task_id}/retry`, '200', 'status'],
    [`POST ${root}/consensus/propose`, '201', 'status'],
  ];
  for (const [name, status, field] of rows) {
    const schema = operations.get(name)?.responses[status]?.content?.['application/json']?.schema;
    expect(schema?.properties, name).toHaveProperty(field);
  }
});

test('problems are documented for every route below /coordination', async () => {
  const document = await documentOf(await common());
  for (const [name, { responses, operationId, security }] of operationsOf(document)) {
    if (!name.includes('/coordination/')) continue;
    const isSocket = /^follow/.test(operationId ?? '');
    expect.soft(Object.keys(responses).includes('101'), name).toBe(isSocket);
    // Operations without authentication do not call the fleet either.
    const isOpen = security?.length === 0;
    for (const status of isOpen || isSocket ? ['400', '403', '429'] : ['400', '401', '403', '429', '503']) {
      expect
        .soft(responses[status]?.content?.['application/problem+json']?.schema, `${name} ${status}`)
        .toEqual({ $ref: '#/components/schemas/Problem' });
    }
  }
});

/** Says whether a body is as the document has it. */
function validatorOf(
  document: Document,
): (path: string, method: string, status: number, body: unknown) => string[] {
  const ajv = newAjv();
  ajv.addSchema({ $id: 'doc', components: document.components });
  return (path, method, status, body) => {
    const content = document.paths[path]?.[method]?.responses[String(status)]?.content ?? {};
    const schema = Object.values(content)[0]?.schema;
    if (schema === undefined) return [`${method} ${path} has no ${status}`];
    const text = JSON.stringify(schema).replaceAll('"#/components', '"doc#/components');
    const check = ajv.compile(JSON.parse(text) as object);
    return check(body)
      ? []
      : (check.errors ?? []).map((each) => `${each.instancePath} ${each.message ?? ''}`);
  };
}

test('responses match the document', async () => {
  const here = await common();
  const document = await documentOf(here);
  const check = validatorOf(document);
  const api = async (
    method: string,
    template: string,
    options: Parameters<Site['call']>[1] = {},
    id = 'x',
  ): Promise<Record<string, unknown>> => {
    const path = template.replace(/\{\w+\}/, id);
    const { status, body } = await here.call(path, { method: method.toUpperCase(), ...options });
    expect
      .soft(check(template.split('?')[0] ?? '', method, status, body), `${method} ${path} ${status}`)
      .toEqual([]);
    return body;
  };
  const json = { task_type: 'echo', payload: { a: 1 }, approval: { people: ['grace'] } };
  const task = String((await api('post', `${root}/tasks`, { json: { task_type: 'echo' } }))['task_id']);
  await api('post', `${root}/tasks`, { json: { tasks: [json] } });
  await api('post', `${root}/tasks`, { json: { priority: 0 } });
  await api('get', `${root}/tasks`);
  await api('get', `${root}/tasks/{task_id}`, {}, task);
  await api('get', `${root}/tasks/{task_id}`);
  await api('delete', `${root}/tasks/{task_id}`);
  await api('get', `${root}/agents`);
  await api('get', `${root}/agents/{agent_id}`, {}, 'ada');
  await api('post', `${root}/agents/{agent_id}/drain`, {}, 'ada');
  await api('post', `${root}/agents/{agent_id}/retire`, {}, 'ada');
  await api('post', `${root}/agents/{agent_id}/resume`, {}, 'ada');
  await api('delete', `${root}/agents/{agent_id}`, {}, 'nobody');
  const proposal = { proposal_type: 'x', people: ['grace'], timeout_seconds: 60 };
  const id = String((await api('post', `${root}/consensus/propose`, { json: proposal }))['proposal_id']);
  await api('get', `${root}/consensus/proposals`);
  const ballot = { voter: 'grace', decision: 'approve' };
  await api('post', `${root}/consensus/proposals/{proposal_id}/ballots`, { json: ballot }, id);
  await api('get', `${root}/consensus/proposals/{proposal_id}`, {}, id);
  const approval = String((await api('post', `${root}/tasks`, { json }))['proposal']);
  await api('get', `${root}/consensus/proposals/{proposal_id}/payload`, {}, approval);
  await api('post', `${root}/election/trigger`);
  await api('get', `${root}/election`);
  await api('get', `${root}/status`);
  await api('get', `${root}/overview`);
  await api('get', `${root}/overview?at=1`);
  await api('get', `${root}/history`);
  await api('get', `${root}/entries`);
  await api('get', `${root}/history/events`);
  await api('get', `${root}/tasks?at=1000000`);
  await api('get', '/healthz');
  await api('get', '/readyz');
});

test('an optional body is not marked as required', async () => {
  const operations = new Map(operationsOf(await documentOf(await common())));
  expect(operations.get('PUT /coordination/pauses/{name}')?.requestBody).toMatchObject({ required: false });
  expect(operations.get('POST /coordination/tasks')?.requestBody).toMatchObject({ required: true });
});

test('the example bodies work when posted', async () => {
  const here = await site();
  const document = await documentOf(here);
  let posted = 0;
  for (const [name, { requestBody }] of operationsOf(document)) {
    for (const { example, examples, schema } of Object.values(requestBody?.content ?? {})) {
      const shown = [
        ...(example === undefined ? [] : [example]),
        ...Object.values((examples ?? {}) as Record<string, { value: unknown }>).map(({ value }) => value),
        ...((schema['examples'] ?? []) as unknown[]),
      ];
      expect.soft(shown.length, name).toBeGreaterThan(0);
      for (const json of shown) {
        posted += 1;
        const [method = '', template = ''] = name.split(' ');
        const { status } = await here.call(await addressFor(here, template), { method, json });
        // No agent takes the event of a request.
        const wanted = /(requests|calls)$/.test(template) ? [202] : [200, 201];
        expect.soft(wanted, `${name} ${JSON.stringify(json)}: ${status}`).toContain(status);
      }
    }
  }
  expect(posted).toBeGreaterThanOrEqual(4);
});

/** An order needs an agent, a ballot a proposal that waits for its voter. */
async function addressFor(here: Site, template: string): Promise<string> {
  if (template.includes('/schedules/')) {
    await here.call('/coordination/schedules/yearly', {
      method: 'PUT',
      json: { cron: '0 0 1 1 *', task: { task_type: 'scan' } },
    });
    return template.replace('{name}', 'yearly');
  }
  if (template.endsWith('/{task_id}/retry')) {
    const task = await here.agents[0]?.fleet.submit({ type: 'nobody_runs_it', expiresMs: 1 });
    await task?.outcome();
    return template.replace('{task_id}', task?.id ?? '');
  }
  if (/(messages|requests|calls|reminder)$/.test(template)) {
    const { body } = await here.call(`${root}/tasks`, { json: { task_type: 'nobody_runs_it' } });
    return (
      template.replace('{task_id}', String(body['task_id'])) +
      (/(messages|reminder)$/.test(template) ? '' : '?timeout_ms=1')
    );
  }
  const { id } = here.agents[0] ?? { id: '' };
  const path = template.replace('{agent_id}', id).replace('{name}', 'type:scan');
  if (!path.includes('{proposal_id}')) return path;
  const json = { proposal_type: 'x', people: ['grace'] };
  const { body } = await here.call(`${root}/consensus/propose`, { json });
  return path.replace('{proposal_id}', String(body['proposal_id']));
}

test('the docs page uses only local assets, under a policy that forbids foreign scripts', async () => {
  const here = await common();
  const page = await here.call('/docs');
  expect(page.status).toBe(200);
  const html = page.text;
  const policy = page.headers.get('Content-Security-Policy') ?? '';
  expect(policy).toContain("script-src 'self'");
  expect(policy).not.toContain('upgrade-insecure-requests');
  expect(html).not.toMatch(/<script(?![^>]*\bsrc=)[^>]*>\s*\S/);
  const sources = [...html.matchAll(/(?:src|href)="([^"]+)"/g)].map(([, source]) => source ?? '');
  expect(sources.length).toBeGreaterThan(3);
  for (const source of sources) {
    expect(source).toMatch(/^\//);
    expect((await here.call(source)).status, source).toBe(200);
  }
  expect(page.headers.get('X-Content-Type-Options')).toBe('nosniff');
});

const curls = [
  `curl -X POST localhost:8200/coordination/tasks -H 'Content-Type: application/json' -d '{"task_type":"scan","priority":9,"target":"192.168.1.100"}'`,
  `curl 'localhost:8200/coordination/tasks?status=pending'`,
  `curl -X POST localhost:8200/coordination/election/trigger`,
  `curl -X POST localhost:8200/coordination/consensus/propose -H 'Content-Type: application/json' -d '{"proposal_type":"policy_change","description":"Increase detection threshold","data":{"threshold":0.95}}'`,
];

test('the four commands work as printed', async () => {
  const { http } = await site();
  const answers: unknown[] = [];
  for (const line of curls) {
    const { stdout } = await execa('sh', ['-c', `${line.replace('8200', String(http.port))} -sS`]);
    answers.push(JSON.parse(stdout));
  }
  expect(answers).toMatchObject([
    { task_type: 'scan', priority: 9, target: '192.168.1.100', status: 'pending' },
    { items: [{ task_type: 'scan' }], total: 1 },
    { has_leader: true, leader_id: 'ada', term: 2 },
    { proposal_type: 'policy_change', data: { threshold: 0.95 } },
  ]);
});

test('a plain GET of the event stream gets an explanation', async () => {
  const { call } = await common();
  expect(await call(`${root}/events`)).toMatchObject(problemLike(400, 'INVALID'));
});
