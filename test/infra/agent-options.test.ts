/** Both ways of running an agent: a module has the hooks of `joinFleet`, and `joinFleet` has the command's probes. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { connectFleet, joinFleet } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { newFolder } from '../support/backups.ts';
import { startConclave } from '../support/command.ts';
import { freePort } from '../support/free-port.ts';
import { withServer } from '../support/nats-server.ts';
import { PATIENCE_MS } from '../support/until.ts';

const server = withServer();
const addressOf = (fleet) => ({ servers: server().url, fleet, log: silentLog, timeoutMs: PATIENCE_MS });

async function withModule(name, source) {
  const file = join(newFolder(), 'agent.mjs');
  writeFileSync(file, source);
  const agent = startConclave([
    'agent',
    '--id',
    'ada',
    '--module',
    file,
    '--servers',
    server().url,
    '--fleet',
    name,
  ]);
  const fleet = await connectFleet(addressOf(name));
  onTestFinished(() => fleet.close());
  return { agent, fleet };
}

async function joined(fleet, options) {
  const agent = await joinFleet({ ...addressOf(fleet), handleSignals: false, ...options });
  onTestFinished(() => agent.leave().catch(() => undefined));
  return agent;
}

/** Null if nothing listens. */
const probe = (port, path = '/readyz') =>
  fetch(`http://127.0.0.1:${port}${path}`).then(
    ({ status }) => status,
    () => null,
  );

test("a module's hooks run", async () => {
  const { fleet } = await withModule(
    'hooks',
    `import { AsyncLocalStorage } from 'node:async_hooks';
    const tenant = new AsyncLocalStorage();
    export const agentOptions = { around: [(_, run) => tenant.run('acme', run)] };
    export const tasks = { bill: () => tenant.getStore() };`,
  );
  expect(await (await fleet.submit({ type: 'bill' })).outcome()).toMatchObject({
    result: 'acme',
    agent: 'ada',
  });
});

test('a module may export only vote', async () => {
  const { agent, fleet } = await withModule('voter', "export const vote = () => 'approve';");
  await agent.line(/handles no tasks/);
  const proposal = await fleet.propose({ type: 'deploy', timeoutMs: PATIENCE_MS });
  expect(proposal).toMatchObject({ approved: true, approve: 1 });
});

test('an invalid option of a module is named', async () => {
  const { agent } = await withModule(
    'invalid',
    'export default { agentOptions: { vote() {}, around() {} } };',
  );
  expect(await agent.ended).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('around must be a list'),
  });
});

test('joinFleet serves the probes from its call until the agent has ended', async () => {
  const probes = await freePort();
  const joining = joined('probes', { id: 'worker', electable: false, probes });
  await expect.poll(() => probe(probes, '/healthz')).toBe(200);
  expect(await probe(probes)).toBe(503);
  await joined('probes', { id: 'leader' });
  const worker = await joining;
  expect(await probe(probes)).toBe(200);
  await worker.leave();
  expect(await probe(probes)).toBeNull();
});

test('agents of one process share a port, which is ready only if all are, and survives a hot reload', async () => {
  const probes = await freePort();
  const first = await joined('shared', { id: 'ada', probes });
  const reloaded = await joined('shared', { id: 'ada', probes: `127.0.0.1:${probes}` });
  await expect(first.ended).rejects.toMatchObject({ code: 'REPLACED' });
  expect(await probe(probes)).toBe(200);
  const waiting = joined('second', { id: 'gpu', electable: false, probes });
  await expect.poll(() => probe(probes)).toBe(503);
  await joined('second', { id: 'leader' });
  await waiting;
  await reloaded.leave();
  expect(await probe(probes)).toBe(200);
});

test('a failed join frees its port, and a port in use fails the join', async () => {
  const probes = await freePort();
  await expect(joined('failed', { id: 'ada', slots: -1, probes })).rejects.toMatchObject({ code: 'INVALID' });
  expect(await probe(probes)).toBeNull();
  await expect(joined('failed', { id: 'ada', probes: new URL(server().url).port })).rejects.toMatchObject({
    code: 'CONFLICT',
    message: expect.stringContaining('for probes (EADDRINUSE)'),
  });
});

test.each([0, 1.5, true, 'x', { port: 8201 }])('probes: %j is refused', async (probes) => {
  await expect(joined('refused', { id: 'ada', probes })).rejects.toMatchObject({
    fields: [{ field: 'probes' }],
  });
});
