/** How recent answers are: read your writes through any server, consistent reads, and what is refused as too old. */
import { connect } from 'nats';
import { expect, test, vi } from 'vitest';
import { joinFleet, startHttpServer } from '../../src/index.ts';
import { startPrivateServer } from '../../src/nats/server/private-server.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { binary } from '../support/nats-server.ts';
import { agentOptions, problemLike, root, withSites } from './site.ts';
import { PATIENCE_MS } from '../support/until.ts';

const open = withSites();
const tasks = `${root}/tasks`;
const scan = { json: { task_type: 'scan' } };

test('a write can be read at once, through the server that took it', async () => {
  const { call } = await open({ agents: [{ id: 'ada' }] });
  for (let total = 1; total <= 20; total++) {
    await call(tasks, scan);
    expect((await call(tasks)).body['total']).toBe(total);
  }
});

test('a write can be read through any other server by sending its sequence back', async () => {
  const here = await open({ agents: [{ id: 'ada' }] });
  const there = await here.another();
  for (let i = 0; i < 20; i++) {
    const written = await here.call(tasks, scan);
    const sequence = written.headers.get('Conclave-Sequence') ?? '';
    const id = String(written.body['task_id']);
    const read = await there.call(`${tasks}/${id}`, { headers: { 'Min-Sequence': sequence } });
    expect(read).toMatchObject({ status: 200, body: { task_id: id } });
    const { as_of: asOf } = read.body as unknown as { as_of: { sequence: number } };
    expect(asOf.sequence).toBeGreaterThanOrEqual(Number(sequence));
    expect(read.headers.get('Conclave-Sequence')).toBe(String(asOf.sequence));
  }
});

test('a consistent read sees what any other server has committed before', async () => {
  const here = await open({ agents: [{ id: 'ada' }] });
  const there = await here.another();
  for (let total = 1; total <= 10; total++) {
    await here.call(tasks, scan);
    expect((await there.call(`${tasks}?consistent=true&limit=1`)).body['total']).toBe(total);
  }
});

test('a read at an unwritten sequence waits, then is refused with Retry-After', async () => {
  const { call } = await open({ agents: [{ id: 'ada' }] });
  const answer = await call(tasks, { headers: { 'Min-Sequence': '1000000' } });
  expect(answer).toMatchObject(problemLike(503, 'BEHIND'));
  expect(answer.headers.get('Retry-After')).toBe('1');
  const bad = await call(tasks, { headers: { 'Min-Sequence': 'latest' } });
  expect(bad).toMatchObject(problemLike(400, 'INVALID'));
  expect(bad.body['errors']).toMatchObject([{ field: 'Min-Sequence' }]);
});

test('without a leader, reads work, and writes and consistent reads are refused with Retry-After', async () => {
  const here = await open({ agents: [{ id: 'ada' }] });
  await here.call(tasks, scan);
  // This server gives up after its default time.
  const { call, agents } = await here.another({ timeoutMs: undefined });
  await agents[0]?.leave();
  expect(await call(tasks)).toMatchObject({ status: 200, body: { total: 1 } });
  for (const refused of await Promise.all([
    call(tasks, scan),
    call(`${tasks}?consistent=true`),
    call(`${root}/consensus/propose`, { json: { proposal_type: 'x' } }),
  ])) {
    expect(refused).toMatchObject(problemLike(503, 'NO_LEADER'));
    expect(refused.headers.get('Retry-After')).toBe('1');
  }
});

test('without NATS, reads work, writes are refused, and the server is not ready', async () => {
  const nats = await startPrivateServer({ binary });
  const agent = await joinFleet(agentOptions({ servers: nats.url, id: 'ada' }));
  const http = await startHttpServer({ servers: nats.url, port: 0, log: silentLog });
  try {
    await agent.leave();
    await nats.stop();
    await vi.waitFor(async () => expect((await fetch(`${http.url}/readyz`)).status).toBe(503), PATIENCE_MS);
    expect((await fetch(`${http.url}${tasks}`)).status).toBe(200);
    expect((await fetch(`${http.url}/healthz`)).status).toBe(200);
    const refused = await fetch(`${http.url}/coordination/election/trigger`, { method: 'POST' });
    expect(refused.status).toBe(503);
    expect(await refused.json()).toMatchObject({ code: 'NO_NATS' });
  } finally {
    await http.close();
  }
});

test('every read reports a replaced ledger as broken', async () => {
  const nats = await startPrivateServer({ binary });
  const join = (id: string) => joinFleet(agentOptions({ servers: nats.url, id }));
  const first = await join('ada');
  const http = await startHttpServer({ servers: nats.url, port: 0, log: silentLog });
  const nc = await connect({ servers: nats.url });
  try {
    await first.leave();
    await (await nc.jetstreamManager()).streams.delete('CONCLAVE_default');
    const second = await join('bob');
    // The new one has to reach where the old one was.
    for (let i = 0; i < 10; i++) await second.fleet.submit({ type: 'scan' });
    await vi.waitFor(
      async () => {
        const answer = await fetch(`${http.url}${tasks}`);
        expect(answer.status).toBe(503);
        expect(await answer.json()).toMatchObject({ code: 'LEDGER_BROKEN', status: 503 });
      },
      { timeout: PATIENCE_MS, interval: 100 },
    );
    expect(await (await fetch(`${http.url}/readyz`)).json()).toMatchObject({
      ready: false,
      reasons: [expect.stringContaining('cannot be followed')],
    });
    expect((await fetch(`${http.url}/healthz`)).status).toBe(503);
    await second.leave();
  } finally {
    await http.close();
    await nc.close();
    await nats.stop();
  }
});
