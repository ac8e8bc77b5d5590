/** What a person on call sees of an actor whose calls are rejected: over HTTP and MCP, in the metrics and with the command. */
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { connect } from 'nats';
import { expect, onTestFinished, test } from 'vitest';
import { makeToken } from '../../src/http/access/tokens.ts';
import { connectFleet, defineActor } from '../../src/index.ts';
import { conclave } from '../support/command.ts';
import { assistantOn } from '../support/mcp-client.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { root, withSites } from './site.ts';

const open = withSites();
const [reader, writer] = [makeToken('reader', ['read']), makeToken('writer', ['operate'])];
const as = ({ token }) => ({ Authorization: `Bearer ${token}` });
const SECRET = 'card of ann is declined';

const subscription = defineActor('subscription', {
  state: () => ({ seats: 0 }),
  methods: {
    add: ({ state }) => (state.seats += 1),
    bill: () => Promise.reject(new RangeError(SECRET)),
  },
});

const failing = open.shared(async () => {
  const site = await open({
    agents: [{ id: 'ada', tasks: [subscription.handle()] }],
    http: { tokens: [reader.entry, writer.entry] },
  });
  const fleet = await connectFleet({ servers: site.servers, fleet: site.fleet, timeoutMs: PATIENCE_MS });
  const [events, nats] = [[], await connect({ servers: site.servers })];
  nats.subscribe(`conclave.${site.fleet}.event.>`, {
    callback: (_, message) => events.push(message.string()),
  });
  await nats.flush();
  const ann = fleet.actor(subscription, 'ann');
  await ann.call('add');
  await Promise.allSettled([ann.call('bill'), ann.call('bill')]);
  await ann.send('bill', undefined, { delayMs: 1, reminder: 'monthly' });
  const get = async (path) => (await site.call(path, { headers: as(reader) })).body;
  await until(async () => (await get(`${root}/failures`)).total === 1);
  await until(() => events.some((each) => each.includes('"lastRead":4')));
  await nats.close();
  const { id } = await ann.current();
  await fleet.close();
  return { site, get, events, id };
});

test('HTTP has the counts and the error, and no other view has the error', async () => {
  const { site, get, events, id } = await failing();
  expect((await get(`${root}/types/subscription`)).methods).toMatchObject([
    { method: 'add', calls: 1, last_rejected_at: null },
    { method: 'bill', calls: 3, rejected: 3, unawaited: 1, rejected_share: 1 },
  ]);
  expect((await get(`${root}/types`)).types).toMatchObject([{ calls: 4, rejected_calls: 3 }]);
  expect(await get(`${root}/failures?name=ann`)).toMatchObject({
    rejected: { count: 3, is_complete: true },
    groups: [{ root_cause: { message: SECRET }, example: { task_id: id, error: { name: 'RangeError' } } }],
  });
  expect((await site.call(`${root}/failures`, { headers: as(writer) })).status).toBe(403);
  const paths = [
    'overview',
    'status',
    'types/subscription',
    `tasks/${id}`,
    `tasks/${id}/history`,
    'history/events',
  ];
  const others = await Promise.all(paths.map((path) => get(`${root}/${path}`)));
  expect(others.map((each) => each.error)).toEqual(paths.map(() => undefined));
  expect(JSON.stringify([others, events])).not.toContain(SECRET);
  expect(others[0].attention).toMatchObject([
    { text: '`subscription` rejected 1 call of `bill` that nobody awaited', view: 'failures' },
  ]);
});

test('the metrics have calls, rejections and durations', async () => {
  const { site } = await failing();
  const text = await (await fetch(`${site.http.url}/metrics`, { headers: as(reader) })).text();
  const labels = 'type="subscription",method="bill",version="1"';
  expect(text.split('\n')).toEqual(
    expect.arrayContaining([
      `conclave_actor_calls_total{${labels}} 3`,
      `conclave_actor_calls_rejected_total{${labels},awaited="true"} 2`,
      `conclave_actor_calls_rejected_total{${labels},awaited="false"} 1`,
      `conclave_actor_call_seconds_bucket{le="7200",${labels}} 3`,
      `conclave_actor_call_seconds_count{${labels}} 3`,
    ]),
  );
  expect(text).not.toContain(SECRET);
});

test('an assistant gets the error as untrusted text', async () => {
  const { site, id } = await failing();
  const transport = new StreamableHTTPClientTransport(new URL('/mcp', site.http.url), {
    requestInit: { headers: as(reader) },
  });
  const assistant = await assistantOn(transport, { revision: '2026-07-28' });
  onTestFinished(() => transport.close());
  expect(await assistant.call('list_failures', { type: 'subscription' })).toMatchObject({
    total: 1,
    groups: [
      {
        root_cause: { untrusted: { message: SECRET } },
        rejected: { method: 'bill', reminder: { untrusted: 'monthly' } },
        example: { id, name: { untrusted: 'ann' } },
      },
    ],
  });
});

test('the commands lead from the type to the error, and suggest no retry', async () => {
  const { site } = await failing();
  const printed = async (...words) =>
    (await conclave([...words, '--servers', site.servers, '--fleet', site.fleet, '--timeout', '2m'])).stdout;
  const [types, type, failures] = await Promise.all([
    printed('types'),
    printed('type', 'subscription'),
    printed('failures'),
  ]);
  expect(types).toMatch(/calls +rejected\nsubscription .* 4 +3\n/);
  expect(type).toMatch(/\nbill +1 +3 +3 +1 +100 % /);
  expect(type).toMatch(/conclave failures .*--type subscription/);
  expect(failures).toMatch(/ 3 +1 +subscription +bill .* RangeError: card of ann is declined/);
  expect(failures).toContain('4 (bill), from reminder monthly');
  expect(failures).toContain('3 rejected calls, 1 not awaited');
  expect(failures).not.toContain('conclave retry');
});
