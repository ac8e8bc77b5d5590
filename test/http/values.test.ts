/** What other clients send arrives, or is refused with its field: docs/reference/values.md, over HTTP and over NATS. */
import { connect, type NatsConnection } from 'nats';
import { afterEach, expect, test } from 'vitest';
import { contentTypes, decodeAnswer } from '../../src/wire/encoding/codec.ts';
import { subjectsOf } from '../../src/wire/subjects.ts';
import { refusalIn, valueRows } from '../support/value-rows.ts';
import { root, withSites, type Site } from './site.ts';
import { PATIENCE_MS } from '../support/until.ts';

const site = withSites();
const tasks = `${root}/tasks`;
const json = { 'Content-Type': contentTypes.json };
const agents = [{ id: 'ada', tasks: { echo: ({ payload }: { readonly payload: unknown }) => payload } }];
const common = site.shared(() => site({ agents }));

const connections: NatsConnection[] = [];
afterEach(async () => {
  for (const each of connections.splice(0)) await each.close();
});

async function asker({ servers, fleet }: Site): Promise<(body: Uint8Array | string) => Promise<object>> {
  const nc = await connect({ servers });
  connections.push(nc);
  const ask = async (operation: 'submit' | 'task', body: Uint8Array | string): Promise<object> =>
    decodeAnswer(
      (await nc.request(subjectsOf(fleet).api(operation), body, { timeout: PATIENCE_MS })).data,
      {},
    ) as object;
  return async (body) => {
    const submitted = await ask('submit', body);
    return 'id' in submitted ? ask('task', JSON.stringify(submitted)) : submitted;
  };
}

test('JSON values arrive as documented, or are refused naming the field', async () => {
  const here = await common();
  const ask = await asker(here);
  for (const [text, arrives] of valueRows('As JSON')) {
    const refusal = refusalIn(arrives);
    const answer = await here.call(tasks, { raw: `{"task_type":"echo","payload":${text}}`, headers: json });
    const shown = await ask(`{"type":"echo","payload":${text}}`);
    if (refusal === null) {
      expect(answer, text).toMatchObject({ status: 201, body: { payload: JSON.parse(arrives) as unknown } });
      expect(shown, text).toMatchObject({ payload: JSON.parse(arrives) as unknown });
      continue;
    }
    const message = expect.stringContaining(`payload.${refusal}`) as string;
    const fields = [{ field: expect.stringMatching(/^payload\./) as string }];
    expect(answer, text).toMatchObject({ status: 400, body: { detail: message, errors: fields } });
    expect(shown, text).toMatchObject({ code: 'INVALID', message, fields });
  }
});

test('HTTP cannot send the marks of Python', async () => {
  const { call } = await common();
  const raw = JSON.stringify({ task_type: 'echo', payload: 1, typeMarks: '{}' });
  expect(await call(tasks, { raw, headers: json })).toMatchObject({
    status: 400,
    body: { errors: [{ field: 'typeMarks' }] },
  });
});

test('MessagePack values arrive as documented, or are refused naming the field', async () => {
  const ask = await asker(await common());
  for (const [what, arrives, hex] of valueRows('As MessagePack')) {
    // {"type":"echo","payload":…}
    const head = '82 a4 74 79 70 65 a4 65 63 68 6f a7 70 61 79 6c 6f 61 64';
    const shown = await ask(Buffer.from(`${head}${hex}`.replaceAll(' ', ''), 'hex'));
    const refusal = refusalIn(arrives);
    if (refusal === null) expect(shown, what).toMatchObject({ payload: JSON.parse(arrives) as unknown });
    else expect(shown, what).toMatchObject({ code: 'INVALID', message: `payload.${refusal}` });
  }
});

test('no request body causes a 500, however wide, deep or long it is', async () => {
  const { call } = await common();
  const wide = (keys: number): object =>
    Object.fromEntries(Array.from({ length: keys }, (_, i) => [i.toString(36), 0]));
  const bodies: readonly (readonly [string, number])[] = [
    [JSON.stringify({ task_type: 'echo', payload: wide(70_000) }), 201],
    [JSON.stringify({ task_type: 'echo', payload: wide(30_000) }), 201],
    [JSON.stringify({ tasks: [{ task_type: 'echo', payload: wide(70_000) }] }), 201],
    [`{"task_type":"echo","payload":${'['.repeat(31)}${']'.repeat(31)}}`, 201],
    [`{"task_type":"echo","payload":${'['.repeat(33)}${']'.repeat(33)}}`, 400],
    [`{"task_type":"echo","payload":${'['.repeat(100_000)}${']'.repeat(100_000)}}`, 400],
    [`{"task_type":"echo","payload":${'9'.repeat(1_000_000)}}`, 400],
    [JSON.stringify({ task_type: 'echo', payload: { ['x'.repeat(300_000)]: { constructor: 1 } } }), 201],
  ];
  for (const [raw, status] of bodies) {
    const answer = await call(tasks, { raw, headers: json });
    expect(answer.status, raw.slice(0, 60)).toBe(status);
    if (status >= 400) expect(answer.body['detail'], raw.slice(0, 60)).toMatch(/\w/);
  }
  const proposal = { proposal_type: 'x', data: wide(70_000) };
  expect((await call(`${root}/consensus/propose`, { json: proposal })).status).toBe(413);
});
