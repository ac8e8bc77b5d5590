/** The commands on a sealed fleet, and the ways in which a process gets its keys. */
import { writeFileSync } from 'node:fs';
import { join as joinPath } from 'node:path';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { afterEach, expect, test, vi } from 'vitest';
import { connectFleet, lazyFleet } from '../../src/index.ts';
import { expectContinues, fill, managerOf, newFolder, newServer, startAgent } from '../support/backups.ts';
import { conclave, program } from '../support/command.ts';
import { withFleets } from '../support/fleets.ts';
import { assistantOn } from '../support/mcp-client.ts';
import { withServer } from '../support/nats-server.ts';
import { patiently, until } from '../support/until.ts';
import { idOf, NEW, OLD } from './support.ts';

const server = withServer();
const { join, client, stranger, freshName } = withFleets(server);
afterEach(() => void vi.unstubAllEnvs());

const on = (servers: string, keys: string | undefined, fleet = 'default') => {
  const env = keys === undefined ? {} : { CONCLAVE_ENCRYPTION_KEYS: keys };
  const run = (line: string, input?: Uint8Array) =>
    conclave([...line.split(' '), '--servers', servers, '--fleet', fleet, '--timeout', '2m'], {
      env,
      ...(input && { input }),
    });
  return Object.assign(run, {
    json: async (line: string) => JSON.parse((await run(`${line} --json`)).stdout),
  });
};

test('the SDK takes keys from an option, a file or a variable, and never takes a missing secret for none', async () => {
  const fleet = freshName();
  const { stdout: key } = await conclave(['encryption', 'key']);
  const file = joinPath(newFolder(), 'fleet.key');
  writeFileSync(file, key);
  await join({ fleet, id: 'ada', encryptionKeysFile: file });
  const isServed = async (options = {}) =>
    (await client(fleet, options)).status().then(
      () => true,
      (error: unknown) => (error as { code: string }).code,
    );
  expect([await isServed(), await isServed({ encryptionKeys: [key] })]).toEqual(['NO_KEY', true]);
  vi.stubEnv('CONCLAVE_ENCRYPTION_KEYS', key);
  expect([await isServed(), await isServed({ encryptionKeys: OLD })]).toEqual([true, 'NO_KEY']);
  vi.stubEnv('CONCLAVE_ENCRYPTION_KEYS', '');
  expect(() => lazyFleet()).toThrow(expect.objectContaining({ code: 'INVALID' }));
  const servers = server().url;
  for (const wrong of [
    { encryptionKeys: [undefined] },
    { encryptionKeysFile: OLD },
    { encryptionKeys: OLD, encryptionKeysFile: file },
  ])
    await expect(connectFleet({ servers, ...wrong })).rejects.toMatchObject({
      code: 'INVALID',
      message: expect.not.stringContaining(OLD),
    });
  await expect(
    join({ fleet, id: 'bob', encryptionKeys: OLD, settings: { formatMax: 10 } }),
  ).rejects.toMatchObject({ code: 'INVALID' });
});

test('the command and MCP work with the key, and show it nowhere', async () => {
  const fleet = freshName();
  await join({
    fleet,
    id: 'ada',
    encryptionKeys: OLD,
    tasks: { double: ({ payload }) => 2 * Number(payload) },
  });
  const run = on(server().url, OLD, fleet);
  expect(await run('submit double --payload 21 --wait')).toMatchObject({ exitCode: 0, stdout: '42\n' });
  expect(await run.json('verify')).toMatchObject({ ok: true });
  const mistakes = [`config --set encryptionKeysFile=${OLD}`, `encryption ${OLD}`, `status --set ${OLD}`];
  for (const line of ['config', 'config --json', ...mistakes]) {
    const { stdout, stderr } = await run(line);
    expect(stdout + stderr, line).not.toContain(OLD.slice(13, 40));
  }
  for (const [keys, code] of [
    [undefined, 3],
    [NEW, 3],
    ['', 2],
    [OLD.slice(0, -1), 2],
  ] as const) {
    const ended = await on(server().url, keys, fleet)('verify');
    expect([ended.exitCode, ended.stderr]).toEqual([code, expect.not.stringContaining(OLD.slice(13, 40))]);
  }
  expect((await on(server().url, NEW, fleet)('doctor')).stdout).toMatch(
    /^error +ledger entries: .* → .* encryptionKeys to this command$/m,
  );
  const args = [program, 'mcp', '--allow', 'submit=double', '--servers', server().url, '--fleet', fleet];
  const transport = new StdioClientTransport({
    command: process.execPath,
    args,
    env: { CONCLAVE_ENCRYPTION_KEYS: OLD },
  });
  const { call } = await assistantOn(transport, { revision: '2025-11-25' });
  const task = (await call('submit_task', { key: 'once', type: 'double', payload: 4 })) as object;
  expect(await call('wait_for_task', task)).toMatchObject({ result: { untrusted: 8 } });
});

test('the nats command still monitors, and `decode` opens what it gets', async () => {
  const fleet = freshName();
  await join({ fleet, id: 'ada', encryptionKeys: OLD, settings: { heartbeatIntervalMs: 100 } });
  const nc = await stranger();
  const next = (subject: string) =>
    new Promise<Uint8Array>((resolve) =>
      nc.subscribe(subject, { max: 1, callback: (_, { data }) => resolve(data) }),
    );
  const [heartbeat, orders] = await Promise.all([
    next(`conclave.${fleet}.agent.heartbeat.*`),
    next(`conclave.${fleet}.agent.orders.*`),
  ]);
  expect(Object.keys(JSON.parse(Buffer.from(heartbeat).toString()))).toEqual([
    'incarnation',
    'term',
    'state',
    'sealed',
  ]);
  expect((await nc.request(`$SRV.PING.conclave-api-${fleet}`, '', patiently)).json()).toMatchObject({
    id: 'ada',
  });
  const refused = await nc.request(`conclave.${fleet}.api.submit`, '{"type":"x"}', patiently);
  expect(refused.json()).toEqual({ code: 'NO_KEY', keyIds: [idOf(OLD)] });
  const { data: entry } = await (
    await nc.jetstreamManager()
  ).streams.getMessage(`CONCLAVE_${fleet}`, { seq: 1 });
  const decoded = async (keys: string | undefined, input: Uint8Array) => {
    const { exitCode, stdout } = await on(server().url, keys)('decode --json', input);
    return exitCode === 0 ? JSON.parse(stdout) : exitCode;
  };
  expect(await Promise.all([heartbeat, orders, entry].map((each) => decoded(OLD, each)))).toMatchObject([
    { keyIds: [idOf(OLD)] },
    { standbys: expect.any(Array) },
    { v: 1, leader: 'ada' },
  ]);
  expect([await decoded(undefined, heartbeat), await decoded(NEW, entry)]).toMatchObject([
    { sealed: expect.any(String) },
    3,
  ]);
});

test('a key is unused only after a rewrite, and a backup then needs only the new one', async () => {
  const servers = await newServer();
  const settings = { ledgerKeptMs: 0, valueGraceMs: 1_000 };
  const first = await startAgent(servers, { encryptionKeys: OLD, settings });
  const filled = await fill(first, await managerOf(servers));
  await first.leave();
  await startAgent(servers, { encryptionKeys: [NEW, OLD], settings });
  const run = on(servers, `${NEW},${OLD}`);
  const uses = ({ keys }) => Object.fromEntries(keys.map(({ id, use }) => [id, use]));
  await until(async () => (await run.json('encryption status')).storingKey === idOf(NEW));
  expect(uses(await run.json('encryption status'))).toEqual({ [idOf(NEW)]: 'stores', [idOf(OLD)]: 'in use' });
  expect(await run('encryption rewrite')).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('past states'),
  });
  expect(uses(await run.json('encryption rewrite --yes'))).toEqual({
    [idOf(NEW)]: 'stores',
    [idOf(OLD)]: 'unused',
  });
  expect((await run('encryption status')).stdout).toMatch(
    new RegExp(`${idOf(OLD)} +unused +0 of 1 +1 of 1 `),
  );

  expect(await run(`accept-loss --lost-key ${idOf(OLD)} --dry-run`)).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining('agent ada has key'),
  });

  const folder = newFolder();
  expect(await on(servers, undefined)(`backup ${folder}`)).toMatchObject({
    exitCode: 3,
    stderr: expect.stringContaining(idOf(NEW)),
  });
  expect(await on(servers, NEW)(`backup ${folder}`)).toMatchObject({ exitCode: 0 });
  const target = await newServer();
  await (await startAgent(target, { encryptionKeys: NEW })).leave();
  expect(await on(target, undefined)(`restore ${folder}`)).toMatchObject({
    exitCode: 3,
    stderr: expect.stringContaining(idOf(NEW)),
  });
  expect(await on(target, NEW)(`restore --no-hold ${folder}`)).toMatchObject({ exitCode: 0 });
  await expectContinues(target, filled, { encryptionKeys: NEW });
});

test('a sealed agent objects to a new ledger, also to a process without keys', async () => {
  const servers = await newServer();
  await startAgent(servers, { encryptionKeys: OLD, settings: { leaveGraceMs: 200 } });
  await (await managerOf(servers)).delete('CONCLAVE_default');
  expect(await on(servers, undefined)('init')).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining('agent ada'),
  });
});
