/** A fleet as `nats micro` discovers it, using the NATS library's micro client, which validates the replies. */
import {
  connect,
  JSONCodec,
  RequestStrategy,
  type NatsConnection,
  type ServiceClient,
  type ServiceInfo,
  type ServiceStats,
} from 'nats';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { connectFleet, joinFleet, type Agent, type Fleet } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import type { Heartbeat } from '../../src/wire/messages/heartbeats.ts';
import { conclave } from '../support/command.ts';
import { startJsonAgent } from '../support/json-agent.ts';
import { withServer } from '../support/nats-server.ts';
import { PATIENCE_MS, patiently } from '../support/until.ts';

const server = withServer();
const json = JSONCodec<Heartbeat>();
let agents: Agent[];
let fleet: Fleet;
let nc: NatsConnection;

beforeAll(async () => {
  const shared = { servers: server().url, handleSignals: false, log: silentLog };
  const tasks = {
    echo: ({ payload }: { payload: unknown }) => payload,
    'shop.fail': () => {
      throw new Error('no');
    },
  };
  agents = [
    await joinFleet({ ...shared, id: 'ada', priority: 2 }),
    await joinFleet({ ...shared, id: 'cas', electable: false, tasks }),
    await joinFleet({ ...shared, id: 'ada', fleet: 'other' }),
  ];
  fleet = await connectFleet({ servers: server().url, log: silentLog });
  nc = await connect({ servers: server().url });
});

afterAll(async () => {
  await nc.close();
  await fleet.close();
  for (const each of agents.reverse()) await each.leave();
});

async function all<T>(found: Promise<AsyncIterable<T>>): Promise<T[]> {
  const list: T[] = [];
  for await (const each of await found) list.push(each);
  return list;
}

/** For questions to one instance. */
const askingOne = (): ServiceClient =>
  nc.services.client({ strategy: RequestStrategy.Count, maxMessages: 1, maxWait: PATIENCE_MS });

/** The command listens only for a moment, so on a slow machine it can miss an agent. */
async function fleetsListed(): Promise<unknown> {
  return JSON.parse((await conclave(['fleets', '--json'], { env: { NATS_URL: server().url } })).stdout);
}

const idsOf = (found: readonly { readonly id: string }[]): string[] => found.map(({ id }) => id).sort();

test('each agent is an instance of its fleet, found by its id', async () => {
  const client = nc.services.client();
  // The client listens only for a moment, so on a slow machine it can miss an instance.
  await expect
    .poll(async () => idsOf(await all(client.ping('conclave-agent-default'))))
    .toEqual(['ada', 'cas']);
  await expect.poll(async () => idsOf(await all(client.ping('conclave-agent-other')))).toEqual(['ada']);
  await expect
    .poll(async () => new Set((await all(client.ping())).map(({ name }) => name)))
    .toEqual(
      new Set([
        'conclave-agent-default',
        'conclave-agent-other',
        'conclave-api-default',
        'conclave-api-other',
      ]),
    );
  const [info]: ServiceInfo[] = await all(askingOne().info('conclave-agent-default', 'cas'));
  expect(info).toMatchObject({
    description: expect.stringMatching(/^cas /) as string,
    metadata: { fleet: 'default', agent: 'cas', language: 'javascript', protocol: '1' },
    endpoints: [{ name: 'status', subject: 'conclave.default.status.cas' }],
  });
});

test('an agent replies with its last heartbeat and its work statistics', async () => {
  await (await fleet.submit({ type: 'echo' })).result();
  await (await fleet.submit({ type: 'shop.fail', maxRetries: 0 })).outcome();
  let asked = 0;
  const beat = async (): Promise<Heartbeat> => {
    asked += 1;
    return json.decode((await nc.request('conclave.default.status.cas', '', patiently)).data);
  };
  // The last heartbeat may be from the time of a task.
  await expect.poll(beat).toMatchObject({ intervalMs: 1_000, electable: false, running: [] });
  const [stats]: ServiceStats[] = await all(askingOne().stats('conclave-agent-default', 'cas'));
  const [status, ...types] = stats?.endpoints ?? [];
  expect(types).toMatchObject([
    { name: 'echo', num_requests: 1, num_errors: 0, last_error: '' },
    { name: 'shop_fail', data: { type: 'shop.fail' }, num_requests: 1, num_errors: 1, last_error: 'Error' },
  ]);
  expect(types[0]?.processing_time).toBeGreaterThan(0);
  expect(status).toMatchObject({ num_requests: asked, num_errors: 0 });
  expect(status?.data).toMatchObject({ role: 'worker', term: 1, running: 0, completed: 1, failed: 1 });
  expect(JSON.stringify(status?.data).length).toBeLessThan(1_024);
});

test('the leader counts requests and errors by verb', async () => {
  await nc.request('conclave.default.api.task', '{"id":"nope"}', patiently);
  const [stats]: ServiceStats[] = await all(askingOne().stats('conclave-api-default', 'ada'));
  const task = stats?.endpoints?.find(({ name }) => name === 'task');
  expect(task).toMatchObject({ num_requests: 1, num_errors: 1 });
  expect(task?.last_error).toBe('NOT_FOUND');
});

test('`conclave fleets` lists every fleet of the account, including one without agents', async () => {
  const left = await joinFleet({
    servers: server().url,
    id: 'eve',
    fleet: 'left',
    handleSignals: false,
    log: silentLog,
  });
  await left.leave();
  await expect.poll(fleetsListed).toEqual([
    { fleet: 'default', leader: 'ada', agents: 2 },
    { fleet: 'left', leader: null, agents: 0 },
    { fleet: 'other', leader: 'ada', agents: 1 },
  ]);
});

test('`conclave fleets` counts an agent that is not a micro service', async () => {
  const stranger = await startJsonAgent({ servers: server().url, id: 'py', handles: ['nothing'] });
  onTestFinished(() => stranger.close());
  await expect.poll(fleetsListed).toContainEqual({ fleet: 'default', leader: 'ada', agents: 3 });
});

test('connection names include fleet, role and id', async () => {
  const answer = await nc.request('$SYS.REQ.ACCOUNT.PING.CONNZ', '{}', patiently);
  const { connections } = answer.json<{ data: { connections: { name?: string }[] } }>().data;
  expect(connections.map(({ name }) => name)).toEqual(
    expect.arrayContaining([
      'conclave/default/agent/ada',
      'conclave/default/agent/cas',
      'conclave/other/agent/ada',
    ]),
  );
});
