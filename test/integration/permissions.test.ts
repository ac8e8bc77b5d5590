/**
 * What the permissions of infra/nats/permissions deny to each role: other users' subjects, the private root, and JetStream. Each
 * attempt must get a permission violation from the broker.
 */
import { randomUUID } from 'node:crypto';
import { execa } from 'execa';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { connect, type NatsConnection } from 'nats';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { adminSubjects } from '../../src/wire/admin-commands.ts';
import type { AgentId } from '../../src/domain/base/ids.ts';
import { streamNamesOf } from '../../src/nats/streams/stream-table.ts';
import { snapshotSubjectsOf } from '../../src/nats/ledger/snapshot-subjects.ts';
import { subjectsOf, type AgentOperation } from '../../src/wire/subjects.ts';
import { apiSubjects } from '../../src/wire/operations.ts';
import { root } from '../support/docs.ts';
import {
  permissionsFolder,
  startPermittedServer,
  type PermittedServer,
} from '../support/permitted-server.ts';
import { startRawServer } from '../support/raw-server.ts';
import { PATIENCE_MS } from '../support/until.ts';

const fleet = 'guarded';
const subjects = subjectsOf(fleet);
const snapshots = snapshotSubjectsOf(fleet);
const ada = 'ada' as AgentId;
let server: PermittedServer;
const connections: NatsConnection[] = [];

beforeAll(async () => {
  server = await startPermittedServer(fleet, {
    'electable-agent': ['ada', 'bob'],
    agent: ['cas'],
    client: ['shop'],
    'http-server': ['web'],
    operator: ['olga'],
    viewer: ['vic'],
    person: ['alice'],
  });
});

afterEach(async () => {
  await Promise.all(connections.splice(0).map((nc) => nc.close()));
});
afterAll(() => server.stop());

async function connectAs(name: string): Promise<NatsConnection> {
  const nc = await connect(server.login(name));
  connections.push(nc);
  return nc;
}

/** Every operation that an agent may publish. */
const operations: readonly AgentOperation[] = ['heartbeat', 'orders', 'election', 'join', 'report', 'ballot'];
const agentSubjects = (id: string): string[] => [
  ...operations.map((operation) => subjects.agent(operation, id as AgentId)),
  subjects.inspect(id as AgentId),
  subjects.output('task', id as AgentId),
];
const leading = (id: string): string[] =>
  (['orders', 'election'] as const).map((operation) => subjects.agent(operation, id as AgentId));
const asking = apiSubjects.map((operation) => subjects.api(operation));
const ordering = ([...adminSubjects, 'trigger'] as const).map((operation) => subjects.api(operation));
const telling = [subjects.event('leader.elected'), subjects.event('task.completed')];
const inboxes = [subjects.inbox(ada), `_conclave.${fleet}.inbox.cas`];
const ledger = [subjects.ledger, snapshots.manifest('5-x'), snapshots.chunk('5-x', 0)];
const replies = [
  '_INBOX.x.y',
  `${subjects.replies(ada)}.x`,
  `_INBOX_client.${fleet}.shop.x`,
  `_INBOX_http.${fleet}.web.x`,
];
const streams = streamNamesOf(subjects);

/** The calls of JetStream's API that change or empty a stream and that a leader does not need. */
const ruining = streams.flatMap((stream) => [
  ...['UPDATE', 'DELETE', 'MSG.DELETE', 'SNAPSHOT', 'RESTORE', 'LEADER.STEPDOWN', 'PEER.REMOVE'].map(
    (operation) => `$JS.API.STREAM.${operation}.${stream}`,
  ),
  `$JS.API.CONSUMER.DELETE.${stream}.x`,
  `$JS.API.CONSUMER.DURABLE.CREATE.${stream}.x`,
  `$JS.API.DIRECT.GET.${stream}`,
]);
/** Only an electable agent creates, purges and pulls. */
const writing = streams.flatMap((stream) => [
  ...['CREATE', 'PURGE'].map((operation) => `$JS.API.STREAM.${operation}.${stream}`),
  `$JS.API.CONSUMER.MSG.NEXT.${stream}.x`,
]);
const reading = [
  ...streams.flatMap((stream) =>
    ['INFO', 'MSG.GET'].map((operation) => `$JS.API.STREAM.${operation}.${stream}`),
  ),
  `$JS.API.CONSUMER.CREATE.${subjects.stream}.x`,
  `$JS.FC.${subjects.stream}.x.y`,
];
const elsewhere = [
  '$JS.API.STREAM.NAMES',
  '$JS.API.STREAM.LIST',
  '$JS.API.META.LEADER.STEPDOWN',
  '$JS.API.STREAM.CREATE.OTHER',
  '$JS.API.STREAM.INFO.CONCLAVE_other',
  `$JS.API.CONSUMER.CREATE.${subjects.stream}`,
  `$JS.ACK.${subjects.stream}.x.1.1.1.1.0`,
  '$KV.bucket.key',
  'conclave.other.api.submit',
  '_conclave.other.ledger',
  'conclave.other.agent.heartbeat.ada',
];
const account = '$JS.API.INFO';
const looking = [account, '$SYS.REQ.USER.INFO', '$SRV.PING', '$SRV.INFO.conclave-api-red'];

const speaking = [subjects.person('ada'), subjects.person('grace'), subjects.people];
const looks = (['task', 'tasks', 'explain', 'outcomes', 'proposal', 'proposals'] as const).map((operation) =>
  subjects.api(operation),
);
const seen = (
  [
    'agent',
    'agents',
    'status',
    'failures',
    'types',
    'workflow',
    'limits',
    'schedules',
    'statecharts',
  ] as const
).map((operation) => subjects.api(operation));
const changing = asking.filter((each) => !looks.includes(each) && !seen.includes(each));

/** By user: where it may not publish. */
const mute: Readonly<Record<string, readonly string[]>> = {
  cas: [
    ...agentSubjects('ada'),
    ...leading('cas'),
    subjects.person('cas'),
    ...[
      speaking,
      asking,
      telling,
      inboxes,
      ledger,
      replies,
      ruining,
      writing,
      reading,
      elsewhere,
      looking,
    ].flat(),
    subjects.watch,
  ],
  bob: [
    ...agentSubjects('ada'),
    subjects.person('bob'),
    ...speaking,
    ...asking,
    '_INBOX.x.y',
    ...ruining,
    ...elsewhere,
    ...looking.filter((each) => each !== account),
    subjects.watch,
  ],
  shop: [
    ...agentSubjects('ada'),
    ...agentSubjects('shop'),
    subjects.person('shop'),
    ...[
      speaking,
      ordering,
      telling,
      inboxes,
      ledger,
      replies,
      ruining,
      writing,
      reading,
      elsewhere,
      looking,
    ].flat(),
    subjects.watch,
  ],
  web: [
    ...agentSubjects('ada'),
    ...agentSubjects('web'),
    ...[telling, inboxes, ledger, replies, ruining, writing, elsewhere, looking].flat(),
    subjects.watch,
  ],
  olga: [
    ...agentSubjects('ada'),
    ...agentSubjects('olga'),
    ...[speaking, telling, ledger, replies, ruining, writing, elsewhere].flat(),
  ],
  vic: [
    ...agentSubjects('ada'),
    ...agentSubjects('vic'),
    ...[asking, telling, inboxes, ledger, replies, ruining, writing, reading, elsewhere, looking].flat(),
    subjects.watch,
    'anything',
  ],
  alice: [
    ...agentSubjects('ada'),
    ...agentSubjects('alice'),
    ...[speaking, changing, telling, inboxes, ledger, replies, ruining, writing, reading].flat(),
    ...elsewhere,
    ...looking,
    subjects.watch,
  ],
};

/**
 * The server's refusals, once it has logged all that `nc` has sent. It logs a connection's refusals in order, so a final
 * forbidden publish marks the end, and a missing refusal fails at once instead of after a timeout.
 */
async function refusalsAfter(nc: NatsConnection, user: string): Promise<readonly string[]> {
  const marker = `marker.${randomUUID()}`;
  nc.publish(marker);
  await vi.waitFor(() => expect(server.refused()).toContain(`${user}: Publish ${marker}`), PATIENCE_MS);
  return server.refused();
}

test.each(Object.keys(mute))(
  "%s may not publish as another user or on other roles' subjects",
  async (user) => {
    const nc = await connectAs(user);
    for (const subject of mute[user] ?? []) nc.publish(subject, '{}', { reply: 'forged.reply' });
    const refused = new Set(await refusalsAfter(nc, user));
    const expected = (mute[user] ?? []).map((subject) => `${user}: Publish ${subject}`);
    expect(expected.filter((each) => !refused.has(each))).toEqual([]);
  },
);

const wide = [
  '>',
  '*.>',
  '_conclave.>',
  `_conclave.${fleet}.>`,
  `_conclave.${fleet}.inbox.*`,
  subjects.ledger,
];
const foreignReplies = [
  '_INBOX.>',
  `_INBOX_agent.${fleet}.>`,
  `${subjects.replies(ada)}.>`,
  `_INBOX_client.${fleet}.>`,
  `_INBOX_http.${fleet}.>`,
];
const system = ['$JS.>', '$SYS.>', '$JS.API.>', `$JS.ACK.>`, snapshots.all, 'conclave.other.>'];
const private_ = [...wide, ...foreignReplies, ...system, subjects.inbox(ada)];
const requests = operations
  .filter((operation) => operation !== 'orders')
  .map((operation) => subjects.agent(operation, '*'));
const answered = (['join', 'report', 'ballot'] as const).map((operation) => subjects.agent(operation, '*'));

/** By user: the subjects that it may not subscribe to. */
const deaf: Readonly<Record<string, readonly string[]>> = {
  cas: [...private_, 'conclave.>', ...requests, ...asking, subjects.event('>'), subjects.inspect(ada)],
  bob: [...private_, 'conclave.>', subjects.event('>'), subjects.inspect(ada)],
  shop: [...private_, 'conclave.>', ...requests, ...asking, subjects.inspect(ada)],
  web: [...private_, 'conclave.>', ...asking, subjects.inspect(ada)],
  olga: [...private_, 'conclave.>', ...answered, ...asking],
  vic: [...private_, 'conclave.>', ...answered, ...asking],
  alice: [...private_, 'conclave.>', ...requests, ...asking, subjects.people, subjects.inspect(ada)],
};

test.each(Object.keys(deaf))(
  "%s may not subscribe to others' inboxes, replies or the private root",
  async (user) => {
    const nc = await connectAs(user);
    for (const subject of deaf[user] ?? []) {
      // Alone, and in a queue group, which the broker checks apart.
      for (const queue of [undefined, 'q']) {
        const options = queue === undefined ? {} : { queue };
        nc.subscribe(subject, { ...options, callback: () => undefined });
      }
    }
    const refused = await refusalsAfter(nc, user);
    const expected = (deaf[user] ?? []).map((subject) => `${user}: Subscription ${subject}`);
    const times = (text: string): number => refused.filter((each) => each === text).length;
    expect(expected.filter((each) => times(each) < 2)).toEqual([]);
  },
);

test('a missing or wrong password is refused', async () => {
  const { servers } = server.login('cas');
  for (const login of [{}, { user: 'cas', pass: server.login('ada').pass }, { user: 'nobody', pass: 'x' }])
    await expect(connect({ servers, ...login })).rejects.toMatchObject({ code: 'AUTHORIZATION_VIOLATION' });
});

test('the single-server configuration works with the users that users.sh prints', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-permissions-'));
  cpSync(join(root, 'infra/nats'), folder, { recursive: true });
  const permissions = join(folder, 'permissions');
  const { stdout } = await execa(join(permissions, 'users.sh'), ['default', 'agent:web-1', 'operator:olga']);
  writeFileSync(join(permissions, 'users.conf'), stdout);
  const started = await startRawServer(`include "../${basename(folder)}/permissions/one-node.conf"`, {
    NATS_SERVER_NAME: 'one',
    NATS_LISTEN: '127.0.0.1:-1',
    NATS_MONITOR_LISTEN: '127.0.0.1:-1',
    NATS_STORE_DIR: join(folder, 'js'),
    NATS_STORE_MAX: '1GB',
    NATS_USER: 'fleet',
    NATS_PASSWORD: 'of-the-fleet',
    NATS_SYSTEM_PASSWORD: 'of-the-system',
    NATS_PASSWORD_WEB_1: 'of-web-1',
    NATS_PASSWORD_OLGA: 'of-olga',
  });
  try {
    const agent = await connect({ servers: started.url, user: 'web-1', pass: 'of-web-1' });
    agent.publish('conclave.default.agent.heartbeat.olga');
    await agent.flush();
    await agent.close();
    await vi.waitFor(() => expect(started.complaints.length).toBe(1), PATIENCE_MS);
    // The login that all shared is one no more.
    await expect(
      connect({ servers: started.url, user: 'fleet', pass: 'of-the-fleet' }),
    ).rejects.toMatchObject({
      code: 'AUTHORIZATION_VIOLATION',
    });
  } finally {
    await started.stop();
    rmSync(folder, { recursive: true, force: true });
  }
});

test.each([
  [['default'], 'usage'],
  [['a.b', 'agent:ada'], 'a.b is no name of a fleet'],
  [['default', 'king:ada'], 'there is no role king'],
  [['default', '../one-node:ada'], 'there is no role ../one-node'],
  [['default', 'agent:a*'], 'a* is no name'],
])('users.sh %j: %s', async (words, says) => {
  const { exitCode, stdout, stderr } = await execa(join(permissionsFolder, 'users.sh'), words, {
    reject: false,
  });
  expect([exitCode, stdout]).toEqual([2, '']);
  expect(stderr).toContain(says);
});
