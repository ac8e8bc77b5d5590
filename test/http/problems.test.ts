/** Refusals, their problem documents and their limits, and request ids. */
import { connect } from 'nats';
import { expect, test } from 'vitest';
import { ConclaveError, errorKinds, type ErrorCode } from '../../src/domain/base/errors.ts';
import { BODY_BYTES_MAX, HEADER_BYTES_MAX, URL_LENGTH_MAX } from '../../src/http/requests/limits.ts';
import { documentOf, HttpError, httpKinds, type HttpCode } from '../../src/http/requests/problem.ts';
import { problemLike, root, withSites } from './site.ts';
import { holdWallClock } from './wall-clock.ts';
import { rawExchange } from './fuzz-raw.ts';

const open = withSites();
const tasks = `${root}/tasks`;
const site = open.shared(() => open({ agents: [{ id: 'ada' }] }));

test('a problem document has all its parts, and no stack', async () => {
  const { call } = await site();
  const { body, headers } = await call(tasks, { json: { priority: 0 } });
  expect(body).toEqual({
    type: 'urn:conclave:problem:invalid',
    title: expect.any(String),
    status: 400,
    detail: 'task_type is required; priority must be >= 1',
    code: 'INVALID',
    errors: [
      { field: 'task_type', message: 'is required' },
      { field: 'priority', message: 'must be >= 1' },
    ],
    request_id: headers.get('X-Request-Id'),
  });
});

test('a compressed body is refused with a specific error', async () => {
  const { call } = await site();
  const headers = { 'Content-Encoding': 'gzip' };
  const answer = await call(tasks, { json: { task_type: 'scan' }, headers });
  expect(answer).toMatchObject(problemLike(415, 'UNSUPPORTED_MEDIA_TYPE'));
  expect(answer.body['detail']).toContain('Content-Encoding');
});

test('an unknown path gets 404, and a wrong method 405 with the allowed methods', async () => {
  const { call } = await site();
  expect(await call('/coordination/nothing')).toMatchObject(problemLike(404, 'NOT_FOUND'));
  expect(await call('/nothing')).toMatchObject(problemLike(404, 'NOT_FOUND'));
  const answer = await call(`${tasks}/x`, { method: 'PATCH' });
  expect(answer).toMatchObject(problemLike(405, 'METHOD_NOT_ALLOWED'));
  expect(answer.headers.get('Allow')).toBe('DELETE, GET, HEAD');
  const inner = await call(`${tasks}/retry`, { method: 'PUT' });
  expect([inner.status, inner.headers.get('Allow')]).toEqual([405, 'POST']);
  // Fastify asks for its body first, of which nothing would be read here.
  expect(await call(`${tasks}/x`, { method: 'QUERY' })).toMatchObject(problemLike(405, 'METHOD_NOT_ALLOWED'));
});

test('malformed or unacceptable JSON is refused', async () => {
  const { call } = await site();
  const json = { 'Content-Type': 'application/json' };
  const bad = [
    '{"task_type":',
    'nonsense',
    '{"__proto__":{"a":1},"task_type":"scan"}',
    `{"task_type":"scan","payload":${'['.repeat(40)}${']'.repeat(40)}}`,
    'null',
    '[]',
    '"scan"',
  ];
  for (const raw of bad) {
    expect(await call(tasks, { raw, headers: json }), raw).toMatchObject(problemLike(400, 'INVALID'));
  }
  const parameters = { 'Content-Type': 'application/json; charset=utf-8' };
  expect((await call(tasks, { raw: '{"task_type":"scan"}', headers: parameters })).status).toBe(201);
});

test('another content type gets 415, and a missing body counts as empty', async () => {
  const { call } = await site();
  for (const type of [
    'text/plain',
    'application/x-www-form-urlencoded',
    'application/xml',
    'multipart/form-data',
  ]) {
    const answer = await call(tasks, { raw: '{"task_type":"scan"}', headers: { 'Content-Type': type } });
    expect(answer, type).toMatchObject(problemLike(415, 'UNSUPPORTED_MEDIA_TYPE'));
  }
  expect((await call(tasks, { method: 'POST' })).body['errors']).toEqual([
    { field: 'task_type', message: 'is required' },
  ]);
});

test('an invalid query or path is refused, naming the field', async () => {
  const { call } = await site();
  expect((await call(`${tasks}?unknown=1&limit=x`)).body['errors']).toMatchObject([
    { field: 'unknown', message: 'is unknown' },
    { field: 'limit' },
  ]);
  expect(await call(`${tasks}?limit=1&limit=2`)).toMatchObject(problemLike(400, 'INVALID'));
  expect(await call(`${tasks}/%zz`)).toMatchObject(problemLike(400, 'INVALID'));
  expect(await call(`${tasks}/${'x'.repeat(64)}`)).toMatchObject(problemLike(400, 'INVALID'));
});

test('an oversized body is refused, naming the limit', async () => {
  const { call } = await site();
  const json = { proposal_type: 'scan', data: 'x'.repeat(BODY_BYTES_MAX) };
  const answer = await call(`${root}/consensus/propose`, { json });
  expect(answer).toMatchObject(problemLike(413, 'TOO_LARGE'));
  expect(answer.body['detail']).toContain(String(BODY_BYTES_MAX));
  const payload = await call(tasks, { json: { task_type: 'scan', payload: 'x'.repeat(33_554_432) } });
  expect(payload).toMatchObject(problemLike(413, 'TOO_LARGE'));
  expect(payload.body['detail']).toContain('33554432');
});

test('oversized URLs and headers are refused', async () => {
  const { call } = await site();
  expect(await call(`${tasks}?type=${'x'.repeat(URL_LENGTH_MAX)}`)).toMatchObject(
    problemLike(414, 'URL_TOO_LONG'),
  );
  const headers = { 'X-Long': 'x'.repeat(HEADER_BYTES_MAX) };
  expect(await call(tasks, { headers })).toMatchObject(problemLike(431, 'HEADERS_TOO_LARGE'));
});

test('non-HTTP input gets a problem document and a closed connection', async () => {
  const { http } = await site();
  expect(await rawExchange(http.url, 'hello\r\n\r\n')).toMatch(
    /^HTTP\/1\.1 400 .*\r\nContent-Type: application\/problem\+json\r\n/,
  );
});

test('a client over the rate limit is told to wait, and probes are exempt', async () => {
  const { call } = await open({ http: { requestsPerSecond: 5 } });
  holdWallClock();
  const answers = await Promise.all(Array.from({ length: 30 }, () => call(tasks)));
  const refused = answers.filter(({ status }) => status === 429);
  expect(refused).toHaveLength(25);
  expect(refused[0]).toMatchObject(problemLike(429, 'LIMIT_REACHED'));
  expect(Number(refused[0]?.headers.get('Retry-After'))).toBeGreaterThan(0);
  const probes = await Promise.all(Array.from({ length: 30 }, () => call('/healthz')));
  expect(probes.every(({ status }) => status === 200)).toBe(true);
});

test("a request keeps its caller's id if that is valid", async () => {
  const { call } = await site();
  const idOf = async (given?: string): Promise<string | null> =>
    (await call(tasks, given === undefined ? {} : { headers: { 'X-Request-Id': given } })).headers.get(
      'X-Request-Id',
    );
  expect(await idOf('order-66_a')).toBe('order-66_a');
  for (const bad of [undefined, 'a b', 'x'.repeat(65), 'a"b']) {
    const made = await idOf(bad);
    expect(made).toMatch(/^[0-9a-f-]{36}$/);
    expect(made).not.toBe(bad);
  }
});

test('a port in use, a non-local address and a bad option give clear errors', async () => {
  const { http, another } = await site();
  await expect(another({ port: http.port })).rejects.toMatchObject({
    code: 'CONFLICT',
    message: expect.stringContaining(`port ${http.port}`),
  });
  await expect(another({ host: '192.0.2.1', tokens: [] })).rejects.toMatchObject({ code: 'INVALID' });
  await expect(another({ host: '0.0.0.0' })).rejects.toMatchObject({
    code: 'INVALID',
    fields: [{ field: 'host', message: expect.stringContaining('conclave token') }],
  });
  await expect(another({ origins: ['*'] })).rejects.toMatchObject({ fields: [{ field: 'origins' }] });
  await expect(another({ port: 70_000 })).rejects.toMatchObject({ fields: [{ field: 'port' }] });
});

test('the request id is forwarded to the leader', async () => {
  const { call, fleet, servers } = await site();
  const nc = await connect({ servers });
  const heard = nc.subscribe(`conclave.${fleet}.api.submit`, { max: 1 });
  await nc.flush();
  await call(tasks, { json: { task_type: 'scan' }, headers: { 'X-Request-Id': 'order-66' } });
  for await (const message of heard) expect(message.headers?.get('Conclave-Request-Id')).toBe('order-66');
  await nc.close();
});

test('every code has a status, a title and a type of its own', () => {
  const codes = [...Object.keys(errorKinds), ...Object.keys(httpKinds)] as HttpCode[];
  const documents = codes.map((code) =>
    documentOf(
      code in httpKinds
        ? new HttpError(code as keyof typeof httpKinds, 'why')
        : new ConclaveError(code as ErrorCode, 'why'),
      'id',
    ),
  );
  expect(documents.map(({ code }) => code)).toEqual(codes);
  expect(new Set(documents.map(({ type }) => type)).size).toBe(codes.length);
  for (const { code, status, title } of documents) {
    expect.soft(status, code).toBeGreaterThanOrEqual(400);
    expect.soft(title, code).not.toBe('Refused');
  }
  const statusOf = (code: HttpCode): number | undefined =>
    documents.find((each) => each.code === code)?.status;
  expect(
    ['TIMEOUT', 'LEDGER_BROKEN', 'NO_LEADER', 'NO_NATS', 'BEHIND'].map((code) => statusOf(code as HttpCode)),
  ).toEqual([503, 503, 503, 503, 503]);
});

test('an internal error is logged but not revealed', () => {
  const { status, detail, code } = documentOf(new TypeError('secret of the inside'), 'id');
  expect({ status, code }).toEqual({ status: 500, code: 'INTERNAL' });
  expect(detail).not.toContain('secret');
});
