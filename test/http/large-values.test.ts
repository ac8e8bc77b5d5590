/** Large values through HTTP and MCP. */
import { once } from 'node:events';
import { request } from 'node:http';
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { expect, onTestFinished, test, vi } from 'vitest';
import { assign, createMachine } from 'xstate';
import { defineMachine } from '../../src/machines/index.ts';
import { SUBMIT_BYTES_MAX } from '../../src/http/requests/limits.ts';
import { assistantOn } from '../support/mcp-client.ts';
import { until } from '../support/until.ts';
import { root, withSites } from './site.ts';

interface Part {
  readonly text: { readonly untrusted: string };
  readonly next_offset: number | null;
}

const start = withSites();
const agents = [{ id: 'ada', tasks: { echo: ({ payload }: { payload: unknown }) => payload } }];

async function completed(payload: unknown) {
  const site = await start({ agents });
  const created = await site.call(`${root}/tasks`, { json: { task_type: 'echo', payload } });
  expect(created).toMatchObject({ status: 201, body: { payload: null } });
  const id = String(created.body['task_id']);
  const path = `${root}/tasks/${id}`;
  await until(async () => (await site.call(`${path}?previews=true`)).body['status'] === 'completed');
  return { ...site, id, path };
}

test('a task has its large values whole, and a list, the past and the metrics have their size', async () => {
  const payload = { some_text: 'é'.repeat(1_000_000) };
  const bytes = Buffer.byteLength(JSON.stringify(payload));
  const { call, path } = await completed(payload);
  const { body } = await call(path);
  expect(JSON.stringify([body['payload'], body['result']]) === JSON.stringify([payload, payload])).toBe(true);
  const previews = { result: null, payload_preview: { bytes }, result_preview: { bytes } };
  expect((await call(`${root}/tasks`)).body.items).toMatchObject([previews]);
  expect((await call(`${path}?at=${(body['as_of'] as { sequence: number }).sequence}`)).body).toMatchObject(
    previews,
  );
  expect((await call('/metrics')).text).toMatch(new RegExp(`^conclave_large_value_bytes\\S* ${bytes}$`, 'm'));
});

test('a model gets a preview, and reads the value in parts', async () => {
  const payload = '😀é'.repeat(50_000);
  const { http, id } = await completed(payload);
  const transport = new StreamableHTTPClientTransport(new URL('/mcp', http.url));
  const { call } = await assistantOn(transport, { revision: '2025-11-25' });
  const preview = { bytes: 300_002, text: { untrusted: expect.stringMatching(/^"😀é/) } };
  expect(await call('wait_for_task', { id })).toMatchObject({ status: 'completed', result_preview: preview });
  expect(await call('explain_task', { id })).toMatchObject({ payload_preview: preview });
  let text = '';
  for (let offset: number | null = 0; offset !== null;) {
    const part = (await call('read_value', { id, offset })) as Part;
    text += part.text.untrusted;
    offset = part.next_offset;
  }
  expect(text === JSON.stringify(payload)).toBe(true);
});

test('a large event becomes the state of an instance, which requests, streams, views and a model read', async () => {
  const keep = { actions: assign({ text: ({ event }) => event['text'] as string }) };
  const notes = defineMachine('notes', createMachine({ context: { text: '' }, on: { keep } }));
  const { call, http } = await start({ agents: [{ id: 'ada', tasks: [notes.handle()] }] });
  const text = 'é'.repeat(700_000);
  const json = { task_type: 'notes', name: 'mine', message: { type: 'keep', text }, or_start: {} };
  const { status, body } = await call(`${root}/tasks/requests`, { json });
  expect([status, (body['context'] as { text: string }).text === text]).toEqual([200, true]);
  const id = String(body['task_id']);
  const path = `${root}/tasks/${id}`;
  expect((await call(`${path}/workflow?consistent=true`)).body['saved']).toMatchObject([
    { value: null, preview: { hash: expect.any(String) } },
  ]);
  expect((await call(`${path}/workflow?value=machine`)).text.includes(text)).toBe(true);
  const stream = await fetch(`${http.url}${path}/snapshots`);
  let events = '';
  for await (const chunk of stream.body!.pipeThrough(new TextDecoderStream())) {
    events += chunk;
    if (events.includes('"tags"')) break;
  }
  expect(events.includes(text)).toBe(true);
  const transport = new StreamableHTTPClientTransport(new URL('/mcp', http.url));
  const assistant = await assistantOn(transport, { revision: '2025-11-25' });
  expect(await assistant.call('read_value', { of: 'step', id, field: 'machine' })).toMatchObject({
    text: { untrusted: expect.stringContaining('ééé') },
    next_offset: expect.any(Number),
  });
});

test('a schedule takes a large payload, and shows its preview', async () => {
  const { call } = await start({ agents });
  const json = { every_ms: 3_600_000, task: { task_type: 'echo', payload: 'x'.repeat(1_200_000) } };
  expect((await call(`${root}/schedules/nightly`, { method: 'PUT', json })).status).toBe(200);
  expect((await call(`${root}/schedules/nightly`)).body).toMatchObject({
    task: { payload: null },
    payload_preview: { bytes: 1_200_002 },
  });
});

test('a body above the limit is refused unread, and so is one beyond the memory budget', async () => {
  const { http, call } = await start({ agents });
  /** Announces a body, and sends none of it. */
  const announce = (bytes: number) => {
    const headers = { 'Content-Type': 'application/json', 'Content-Length': bytes, Expect: '100-continue' };
    const sent = request(`${http.url}${root}/tasks`, { method: 'POST', headers, agent: false });
    sent.on('error', () => undefined).flushHeaders();
    return sent;
  };
  const [refused] = await once(announce(SUBMIT_BYTES_MAX + 1), 'response');
  expect(refused.statusCode).toBe(413);
  const held = [announce(SUBMIT_BYTES_MAX), announce(SUBMIT_BYTES_MAX)];
  await Promise.all(held.map((each) => once(each, 'continue')));
  expect((await call(`${root}/tasks`, { json: { task_type: 'echo' } })).status).toBe(201);
  const json = { task_type: 'echo', payload: 'x'.repeat(1_100_000) };
  const [busy] = await once(announce(2_000_000), 'response');
  expect(busy.statusCode).toBe(429);
  for (const each of held) each.destroy();
  await until(async () => (await call(`${root}/tasks`, { json }).catch(() => null))?.status === 201);
  const chunked = request(`${http.url}${root}/tasks`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
  });
  chunked.write(JSON.stringify(json));
  expect((await once(chunked.end(), 'response'))[0].resume().statusCode).toBe(201);
});

test("a large body is checked like a small one, but never parsed in the server's own thread", async () => {
  const { call } = await start({ agents });
  const numbers = Array.from({ length: 200_000 }, (_, i) => i);
  const parse = vi.spyOn(JSON, 'parse');
  onTestFinished(() => parse.mockRestore());
  const tasks = [numbers, 'small'].map((payload) => ({ task_type: 'unhandled', payload }));
  const ids = (await call(`${root}/tasks`, { json: { tasks } })).body['task_ids'];
  expect(parse.mock.calls.filter(([text]) => text.length > 1_000_000)).toHaveLength(0);
  for (const [i, id] of ids.entries())
    expect(String((await call(`${root}/tasks/${id}`)).body['payload']) === String(tasks[i].payload)).toBe(
      true,
    );
  const wrong = await call(`${root}/tasks`, { json: { task_type: 'echo', payload: [numbers, '\ud800'] } });
  expect(wrong.body['errors']).toMatchObject([{ field: 'payload.1' }]);

  const grants = { task_id: ids[1], send: ['file'], message_bytes: 2_000_000 };
  const headers = {
    Authorization: `Bearer ${String((await call(`${root}/task-tokens`, { json: grants })).body['token'])}`,
  };
  const statuses = [];
  for (const fields of [{ type: 'file' }, { type: 'other' }, { type: 'file', to: { xstate$$type: 1 } }])
    statuses.push(
      (await call(`${root}/tasks/${ids[1]}/messages`, { json: { message: { ...fields, numbers } }, headers }))
        .status,
    );
  expect(statuses).toEqual([201, 403, 403]);
  expect((await call(`${root}/tasks/${ids[1]}/workflow`)).body['messages']).toMatchObject([{ type: 'file' }]);
});

test('100 subscribers all get a state of 1 MB, and one whose token lacks the context does not', async () => {
  const growing = createMachine({
    context: { text: '' },
    on: { grow: { actions: assign({ text: () => 'x'.repeat(1_000_000) }) } },
  });
  const board = defineMachine('board', growing);
  const {
    http,
    call,
    agents: [{ fleet }],
  } = await start({ agents: [{ id: 'ada', tasks: [board.handle()] }] });
  const task = await fleet.submit(board, undefined);
  await call(`${root}/tasks/${task.id}?consistent=true`);
  const { token } = (await call(`${root}/task-tokens`, { json: { task_id: task.id } })).body;
  const subscribe = async (headers) => {
    const [response] = await once(
      request(`${http.url}${root}/tasks/${task.id}/snapshots`, { headers, agent: false }).end(),
      'response',
    );
    const seen = { bytes: 0, end: '' };
    response.on('data', (chunk) => {
      seen.bytes += chunk.length;
      seen.end = (seen.end + chunk.subarray(-1_000)).slice(-1_000);
    });
    await until(() => seen.end.includes('event: snapshot'));
    return seen;
  };
  const readers = await Promise.all(Array.from({ length: 100 }, () => subscribe({})));
  const page = await subscribe({ Authorization: `Bearer ${String(token)}` });
  await task.send({ type: 'grow' });
  await until(() => readers.every(({ bytes, end }) => bytes > 1_000_000 || end.includes('event: problem')));
  expect(readers.filter(({ bytes }) => bytes > 1_000_000)).toHaveLength(100);
  await until(() => page.bytes > 1_000 || page.end.split('event: snapshot').length > 2);
  expect(page.end).not.toContain('xxx');
});
