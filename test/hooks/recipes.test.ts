/** The recipes of the guide with the real libraries on a real server, and what HTTP carries. */
import * as openTelemetry from '@opentelemetry/api';
import { NodeTracerProvider } from '@opentelemetry/sdk-trace-node';
import { AsyncLocalStorage } from 'node:async_hooks';
import pino from 'pino';
import { expect, onTestFinished, test } from 'vitest';
import { defineActor } from '../../src/index.ts';
import { root, withSites } from '../http/site.ts';
import { withFleets } from '../support/fleets.ts';
import { withServer } from '../support/nats-server.ts';
import { until } from '../support/until.ts';
import { trace } from './support/propagator.ts';
import { entryPoints, runRecipe, shop } from './support/recipes.ts';

const fleets = withFleets(withServer());
const site = withSites();
const { traceparent } = trace;

test('one trace runs from a request through steps, a sleep, a child and a call, and every span ends', async () => {
  const spans = [];
  const done = () => Promise.resolve();
  const provider = new NodeTracerProvider({
    spanProcessors: [
      { onStart: (span) => spans.push(span), onEnd: () => undefined, forceFlush: done, shutdown: done },
    ],
  });
  // Another file may have registered its provider in this process.
  openTelemetry.trace.disable();
  provider.register();
  onTestFinished(() => {
    for (const api of [openTelemetry.trace, openTelemetry.context, openTelemetry.propagation]) api.disable();
  });
  const { order, tasks } = shop(() => openTelemetry.trace.getActiveSpan().spanContext().traceId);
  let here;
  const joinFleet = async (options) => (here = await site({ agents: [options] }));
  const connectFleet = (options) => fleets.client(here.fleet, { servers: here.servers, ...options });
  const [fleet, tracer] = await runRecipe(
    'OpenTelemetry',
    { openTelemetry, tasks, joinFleet, connectFleet },
    '[fleet, tracer]',
  );

  const { body } = await here.call(`${root}/tasks`, {
    json: { task_type: 'order' },
    headers: { traceparent },
  });
  expect(await fleet.handle(body.task_id).result()).toEqual(Array(3).fill('a'.repeat(32)));
  expect(new Set(spans.map((span) => span.spanContext().traceId)).size).toBe(1);
  const nameOf = (id) => spans.find((span) => span.spanContext().spanId === id)?.name ?? 'request';
  expect(new Set(spans.map((span) => `${nameOf(span.parentSpanContext.spanId)} > ${span.name}`))).toEqual(
    new Set([
      'request > attempt order',
      'attempt order > step charge',
      'request > attempt pack',
      'request > attempt stock',
      'request > call reserve',
      'call reserve > step query',
    ]),
  );

  await tracer.startActiveSpan('second request', async (span) => {
    expect(await (await fleet.submit(order, null)).result()).toEqual(
      Array(3).fill(span.spanContext().traceId),
    );
    span.end();
  });
  await until(() => spans.every(({ ended }) => ended));
});

test('each order runs as its tenant', async () => {
  const { order, tasks } = shop(() => tenants.getStore() ?? 'nobody');
  const [fleet, tenants] = await runRecipe(
    'A tenant',
    { AsyncLocalStorage, tasks, ...entryPoints(fleets) },
    '[fleet, tenants]',
  );
  const results = ['ann', 'bob', undefined].map((tenant) =>
    tenants.run(tenant, async () => (await fleet.submit(order, null)).result()),
  );
  expect(await Promise.all(results)).toEqual(['ann', 'bob', 'nobody'].map((each) => Array(3).fill(each)));
});

test('pino gets a line once, with its task', async () => {
  const lines = [];
  const { order, tasks } = shop(() => null);
  const { joinFleet, connectFleet } = entryPoints(fleets);
  await runRecipe('pino', {
    tasks,
    joinFleet,
    pino: () => pino({}, { write: (line) => lines.push(JSON.parse(line)) }),
  });
  const task = await (await connectFleet()).submit(order, null, { carried: { tenant: 'acme' } });
  await task.result();
  expect(lines.filter(({ msg }) => msg === 'placed')).toMatchObject([
    { items: 2, task: task.id, type: 'order', tenant: 'acme' },
  ]);
});

test('a backend sets carried over HTTP, and a page can neither set nor read it', async () => {
  const cart = defineActor('cart', { state: () => ({}), methods: { look: ({ carried }) => carried } });
  const { call } = await site({ agents: [{ id: 'ada', tasks: [cart.handle()] }] });
  const [address, carried] = [{ task_type: 'cart', name: 'a' }, { tenantId: 'acme' }];
  const look = (more, headers) =>
    call(`${root}/tasks/calls`, {
      json: { ...address, method: 'look', ...more },
      headers: { traceparent, ...headers },
    });
  const { body } = await look({ carried });
  expect(body.answer).toEqual({ ...carried, traceparent });
  const path = `${root}/tasks/${String(body.task_id)}`;
  expect((await call(`${path}/calls`, { json: { method: 'look', carried } })).body.answer).toEqual(carried);
  expect((await call(path)).body.carried).toEqual(carried);
  const tooLarge = { carried: { a: 'x'.repeat(2_048) } };
  for (const refused of [
    await look(tooLarge),
    await call(`${root}/tasks`, { json: { task_type: 'a', ...tooLarge } }),
  ])
    expect(refused.body).toMatchObject({ code: 'INVALID', detail: expect.stringContaining('carried') });

  const mint = (more) => call(`${root}/task-tokens`, { json: { ...address, send: ['look'], ...more } });
  const headers = { Authorization: `Bearer ${String((await mint()).body.token)}` };
  expect((await look({}, headers)).body.answer).toEqual({});
  expect((await look({ carried }, headers)).status).toBe(403);
  expect((await look({ propagated: carried }, headers)).status).toBe(403);
  const seen = await call(path, { headers });
  expect([seen.status, seen.body.carried]).toEqual([200, undefined]);
  expect((await mint({ start: { carried } })).body.code).toBe('INVALID');
});
