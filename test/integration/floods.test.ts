/**
 * One agent or client floods the fleet with permitted messages. The leader refuses the excess and counts it, serves the others
 * meanwhile, keeps its term, and stays within its memory. `bench/flood.ts` measures how much a flood slows the others.
 */
import { connect, type NatsConnection } from 'nats';
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { connectFleet, type Fleet } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { endAgents, startAgent, type AgentProcess } from '../support/agent-process.ts';
import { patientSettings } from '../support/patient-settings.ts';
import { startPermittedServer, type PermittedServer } from '../support/permitted-server.ts';
import { sample } from '../support/sample.ts';
import { PATIENCE_MS } from '../support/until.ts';

const fleet = 'guarded';
const AT_ONCE = 1_000;
const ROUNDS = sample({ large: 60, small: 15 });
/** So low that the slowest machine exceeds it. */
const PER_SECOND_MAX = 100;
const MEMORY_BYTES_MAX = 256 * 1024 * 1024;

let server: PermittedServer;
let leader: AgentProcess;
let client: Fleet;
let root: NatsConnection;

beforeAll(async () => {
  const users = { 'electable-agent': ['ada', 'bob'], agent: ['cas'], client: ['shop', 'mal'] };
  server = await startPermittedServer(fleet, users);
  const limits = { agentRequestsPerSecondMax: PER_SECOND_MAX, clientRequestsPerSecondMax: PER_SECOND_MAX };
  const settings = { ...patientSettings, ...limits };
  leader = await startAgent({ servers: server.urlOf('ada'), fleet, id: 'ada', handles: ['none'], settings });
  await startAgent({ servers: server.urlOf('bob'), fleet, id: 'bob', settings });
  const inboxPrefix = `_INBOX_client.${fleet}.shop`;
  client = await connectFleet({
    ...server.login('shop'),
    fleet,
    inboxPrefix,
    log: silentLog,
    timeoutMs: PATIENCE_MS,
  });
  root = await connect({ ...server.login('root'), inboxPrefix: `_INBOX_client.${fleet}.root` });
});

afterAll(async () => {
  await Promise.all([client.close(), root.close()]);
  await endAgents();
  await server.stop();
});

/** As the leader's micro service says it. The leader answers after it has dealt with all that the broker had before. */
async function refusedByLeader(): Promise<number> {
  const answer = await root.request(`$SRV.STATS.conclave-api-${fleet}`, undefined, { timeout: PATIENCE_MS });
  const { endpoints } = answer.json<{ endpoints: { data?: { messagesRefused: number } }[] }>();
  return endpoints.find(({ data }) => data !== undefined)?.data?.messagesRefused ?? Number.NaN;
}

function residentBytes(): number {
  const [, kilobytes] = /^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${leader.pid}/status`, 'utf8')) ?? [];
  return Number(kilobytes) * 1_024;
}

const profile = { capabilities: [], priority: 0, slots: 1, electable: false, labels: {}, handles: [] };
const beat = { incarnation: 'x', number: 1, intervalMs: 1_000, running: [], reportsPending: 0 };
const result = { kind: 'completed', id: 't', attempt: 1, result: 1 };
const floods: readonly (readonly [string, string, object])[] = [
  ['cas', 'agent.heartbeat.cas', beat],
  ['cas', 'agent.report.cas', { incarnation: 'x', reports: Array.from({ length: 10 }, () => result) }],
  ['cas', 'agent.ballot.cas', { proposal: 'p', decision: 'approve' }],
  ['cas', 'agent.join.cas', { kind: 'join', incarnation: 'x', profile }],
  ['mal', 'api.status', {}],
  ['mal', 'api.barrier', {}],
];

test.skipIf(process.platform !== 'linux').each(floods)('%s floods %s', async (name, subject, body) => {
  const inboxPrefix = `_INBOX_${name === 'mal' ? 'client' : 'agent'}.${fleet}.${name}`;
  const flooder = await connect({ ...server.login(name), inboxPrefix });
  onTestFinished(() => flooder.close());
  flooder.subscribe(`${inboxPrefix}.>`, { callback: () => undefined });
  const { term } = await client.election();
  const [refusedBefore, memoryBefore] = [await refusedByLeader(), residentBytes()];
  let sent = 0;
  for (let round = 0; round < ROUNDS; round += 1) {
    for (let i = 0; i < AT_ONCE; i += 1) {
      sent += 1;
      // A heartbeat counts only if its number is higher than the last.
      const data = JSON.stringify('number' in body ? { ...body, number: sent } : body);
      flooder.publish(`conclave.${fleet}.${subject}`, data, { reply: `${inboxPrefix}.x` });
    }
    await flooder.flush();
    expect(await (await client.submit({ type: 'echo', payload: round })).result()).toBe(round);
  }
  // However slowly the rounds follow each other, the leader admits little of each.
  expect((await refusedByLeader()) - refusedBefore).toBeGreaterThanOrEqual(sent / 2);
  expect(residentBytes() - memoryBefore).toBeLessThan(MEMORY_BYTES_MAX);
  expect(await client.election()).toMatchObject({ leader: 'ada', term });
});
