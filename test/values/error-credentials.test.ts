/** Whoever may read a task sees no credentials in its errors. */
import { expect, test } from 'vitest';
import { defineTask, defineWorkflow } from '../../src/index.ts';
import { taskErrorOf } from '../../src/runtime/agent/attempts/task-error.ts';
import { restored, storedError } from '../../src/values/errors/stored-error.ts';
import { decodeEntry } from '../../src/wire/encoding/entry.ts';
import { masked } from '../../src/wire/encoding/error-credentials.ts';
import { rejectionView } from '../../src/wire/messages/calls.ts';
import { stage } from '../simulation/support/workflow-stage.ts';
import { storedTextsIn } from './support/observe.ts';

const [SECRET, REDACTED] = ['hunter2', '[redacted]'];
const LINK = 'https://pay.example/confirm?session=17';
const config = {
  method: 'post',
  baseURL: `https://ada:${SECRET}@sms.example`,
  url: `/send?key=${SECRET}`,
  auth: { username: 'shop', password: SECRET },
  data: SECRET,
};
const bare = { method: 'post', baseURL: 'https://sms.example', url: '/send' };
const at = new Date(5);
const axiosError = () =>
  Object.assign(new Error('status 503'), {
    name: 'AxiosError',
    config,
    response: { status: 503, config },
    toJSON: () => ({ name: 'AxiosError', config }),
  });

test.each([
  [{ config }, { config: bare }],
  [{ response: { req: { ...config, headers: {} } } }, { response: { req: bare } }],
  [{ request: `https://a.example/b?k=${SECRET}` }, { request: 'https://a.example/b' }],
  [{ auth: { user: 'ada', pass: SECRET } }, { auth: {} }],
  [{ auth: `ada:${SECRET}` }, { auth: REDACTED }],
  [
    { headers: { 'X-API-Key': SECRET, 'set-cookie': [SECRET], age: '1' } },
    { headers: { 'X-API-Key': REDACTED, 'set-cookie': [REDACTED], age: '1' } },
  ],
  [
    { id_token: SECRET, userIdToken: SECRET, credentials: { key: SECRET, tries: 2 } },
    { id_token: REDACTED, userIdToken: REDACTED, credentials: { key: REDACTED, tries: 2 } },
  ],
  [{ sent: new Map([['Authorization', SECRET]]) }, { sent: new Map([['Authorization', REDACTED]]) }],
  [
    { url: `https://ada:${SECRET}@a.example/?page=2&access_token=${SECRET}` },
    { url: 'https://ada:redacted@a.example/?page=2&access_token=redacted' },
  ],
  [
    { response: { status: 503, url: `https://a.example/?key=${SECRET}`, data: { status: 402, url: LINK } } },
    { response: { status: 503, url: 'https://a.example/?key=redacted', data: { status: 402, url: LINK } } },
  ],
  [{ status: 402, url: LINK, body: { message: LINK } }],
  [{ request: { method: 'card', amount: 5 }, config: { retries: 3 } }],
  [{ invalidToken: 'a', nextPageToken: 'b', passwordChangedAt: at, path: ['password', 'again'] }],
])('%j is stored without its credentials', (fields, expected = fields) => {
  const stored = storedError(new Error('outer', { cause: Object.assign(new Error(), fields) }));
  expect({ ...restored(stored).cause }).toEqual(expected);
});

test.each([
  'GET https://a.example/b?key=*&sig=* failed',
  "for url 'https://a.example/b?token=*'.",
  'with url: /b?key=* (Caused by a reset)',
  'https://a.example/b?wsdl&empty=&city=* Street&key=*#top',
  String.raw`{"url":"https://a.example/b?a=*\u0026key=*"}`,
  'at load (file:///app/a.mjs?t=*:8:4)',
  'why? a = b && c, where id=? and x=1',
])('a message and a stack have no value of a query: %s', (text) => {
  const error = new Error(`first\n    ${text.replaceAll('*', SECRET)}`);
  const message = `first\n    ${text.replaceAll('*', 'redacted')}`;
  expect([storedError(error).message, taskErrorOf(error).message]).toEqual([message, message]);
  expect(storedError(restored(storedError(error))).message).toBe(message);
  expect(JSON.stringify([storedError(error), taskErrorOf(error)])).not.toContain(SECRET);
});

test('a replay and a caller get the link in a field, and a view does not', async () => {
  const error = Object.assign(new Error('pay first'), { link: LINK });
  const type = defineWorkflow('pay');
  const handler = type.handle(async (_, { step, sleep }) => {
    const { link } = await step('charge', () => Promise.reject(error), { retries: 0 }).catch(
      (each: unknown) => each,
    );
    await sleep('replay', 60_000);
    return link;
  });
  const { fleet, pass } = await stage([handler]);
  const task = await fleet.submit(type, null);
  await pass(10_000);
  const shown = JSON.stringify(await fleet.workflow(task.id, { preview: 1_000 }));
  expect([shown.includes('session=redacted'), shown.includes(LINK)]).toEqual([true, false]);
  expect([await task.result(), rejectionView(storedError(error)).link]).toEqual([LINK, LINK]);
});

test('the ledger gets none from a step, a child, or an error in a result', async () => {
  const child = defineTask('child');
  const type = defineWorkflow('notify');
  const fail = () => Promise.reject(axiosError());
  const handler = type.handle(async (_, { step, call, sleep }) => {
    const error = await step('sms', fail, { retries: 0 }).catch((thrown: unknown) => thrown);
    await call('child', child, null, { maxRetries: 0 }).catch(() => null);
    await step('returned', axiosError);
    await sleep('replay', 60_000);
    return { config: error.config, error: axiosError() };
  });
  const { fleet, world } = await stage([handler, child.handle(fail)]);
  expect((await (await fleet.submit(type, null)).result()).config).toEqual(bare);
  const { entries } = world.ledger('default');
  expect(
    storedTextsIn(
      entries.map(({ data }) => decodeEntry(data)),
      SECRET,
    ),
  ).toEqual([]);
});

test('nor from an address in the message of a step or a task', async () => {
  const message = `cannot reach 'postgres://ada:${SECRET}@db.example/shop' or https://a.example?api_key=${SECRET} now`;
  const type = defineWorkflow('notify');
  const fail = () => Promise.reject(new Error(message, { cause: new Error(message) }));
  const handler = type.handle(async (_, { step }) => {
    await step('query', fail, { retries: 1 }).catch(() => null);
    return fail();
  });
  const { fleet, world } = await stage([handler]);
  const task = await fleet.submit(type, null, { maxRetries: 0 });
  await expect(task.result()).rejects.toThrow(message.replaceAll(SECRET, 'redacted'));
  const entries = world.ledger('default').entries.map(({ data }) => decodeEntry(data));
  expect(storedTextsIn(entries, SECRET)).toEqual([]);
});

/** As earlier releases have stored it. */
const earlier = { name: 'Error', message: 'status 503', config, $classes: ['Error'] };

test('views mask an error that is already stored, and its task gets it unchanged', async () => {
  const type = defineWorkflow('notify');
  const handler = type.handle(async (_, { save, saved, sleep }) => {
    if (saved.kept === undefined) await save('kept', { error: earlier, password: 'not in an error' });
    await sleep('replay', 60_000);
    return saved.kept.error.config;
  });
  const { fleet, pass } = await stage([handler]);
  const task = await fleet.submit(type, null);
  await pass(10_000);
  const { saved } = await fleet.workflow(task.id, { value: 'kept' });
  expect(saved[0].value).toEqual({ error: { ...earlier, config: bare }, password: 'not in an error' });
  expect(JSON.stringify(await fleet.workflow(task.id, { preview: 200 }))).not.toContain(SECRET);
  expect(await task.result()).toEqual(config);
});

test.each([
  [{ thrown: JSON.stringify(earlier) }, false],
  [[axiosError()], false],
  [{ ...earlier, $python: { marks: JSON.stringify({ attributes: { password: SECRET } }) } }, false],
  [{ error: { config } }, true],
])('views mask it in every stored form (%#)', (value, isFailure) => {
  const shown = masked(`${JSON.stringify(value)} \t\r\t\r`, isFailure);
  expect([shown.includes(SECRET), shown.endsWith(' \t\r\t\r')]).toEqual([false, true]);
});

test('the view of a rejection is masked', () => {
  expect(rejectionView(earlier).config).toEqual(bare);
});
