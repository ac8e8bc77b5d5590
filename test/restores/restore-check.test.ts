/** `conclave restore --check`, and the same checks before a restore, on one server. `restored-replicas.test.ts` has those of a cluster. */
import { truncateSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { managerOf, newFolder, newServer, proxyTo, startAgent, streamNames } from '../support/backups.ts';
import { cleanUp } from '../support/clean-up.ts';
import { answerOf, conclave } from '../support/command.ts';
import { startRawServer } from '../support/raw-server.ts';

/** A running fleet with all three streams, and its backup. */
async function backedUp() {
  const [url, dir] = [await newServer(), newFolder()];
  const { fleet } = await startAgent(url);
  await fleet.submit({ type: 'sort', payload: 'x'.repeat(600_000) });
  await answerOf(['backup', dir, '--servers', url]);
  const reserved = (await streamsOn(url)).reduce((sum, { config }) => sum + config.max_bytes, 0);
  return { url, dir, fleet, reserved };
}

async function streamsOn(url) {
  const found = await (await managerOf(url)).list().next();
  return found.map(({ config, created }) => ({ config, created }));
}

async function serverWith({ store = '100GB', account = '', more = '' }) {
  const server = await startRawServer(`
    jetstream { store_dir: "$FOLDER", max_file_store: ${store} }
    accounts { shop { jetstream { ${account} }, users: [{ user: ada, password: secret }] } }
    no_auth_user: ada
    ${more}`);
  cleanUp(() => server.stop());
  return server.url;
}

const check = (dir, url) => conclave(['restore', '--check', dir, '--servers', url]);

test('a check changes nothing, on a running fleet and on an empty server, and names what it cannot see', async () => {
  const { url, dir, fleet } = await backedUp();
  const [before, empty] = [await streamsOn(url), await newServer()];
  expect(await answerOf(['restore', '--check', dir, '--servers', url])).toMatchObject({
    existing: streamNames,
  });
  expect(await streamsOn(url)).toEqual(before);
  expect(await (await fleet.submit({ type: 'double', payload: 2 })).result()).toBe(4);
  expect(await check(dir, empty)).toMatchObject({
    exitCode: 0,
    stdout: expect.stringContaining('not checked: the free disk space'),
  });
  expect(await streamsOn(empty)).toEqual([]);
});

test('a check finds a message above max_payload, and a damaged file', async () => {
  const { url, dir } = await backedUp();
  expect(await check(dir, await serverWith({ more: 'max_payload: 64KB' }))).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining('max_payload is 65536'),
  });
  truncateSync(join(dir, 'values/stream.arc.s2'), 100);
  expect(await check(dir, url)).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining('damaged or partial'),
  });
});

test('a check and a restore refuse a target without room, before any upload', async () => {
  const { dir, reserved } = await backedUp();
  for (const [limits, text] of [
    [{ store: reserved - 1 }, 'raise its max_file_store'],
    [{ account: `max_file: ${reserved - 1}` }, 'the account has capacity for'],
    [{ account: 'max_streams: 2' }, 'raise its max_streams'],
    [{ account: 'disk_max_stream_bytes: 100MB' }, 'the account allows 100 MiB for each'],
  ]) {
    const url = await serverWith(limits);
    const refused = { exitCode: 1, stderr: expect.stringContaining(text) };
    expect(await check(dir, url)).toMatchObject(refused);
    expect(await conclave(['restore', dir, '--servers', url])).toMatchObject(refused);
    expect(await streamsOn(url)).toEqual([]);
  }
});

test("the fleet's own streams count as free, and others do not", async () => {
  const { dir, reserved } = await backedUp();
  for (const limits of [
    { store: reserved },
    { account: `max_file: ${reserved}` },
    { account: 'max_streams: 3' },
  ]) {
    const url = await serverWith(limits);
    await answerOf(['restore', dir, '--servers', url]);
    expect(await check(dir, url)).toMatchObject({ exitCode: 0 });
    const streams = await managerOf(url);
    await streams.delete(streamNames[0]);
    await streams.add({ name: 'other', max_bytes: 1_000 });
    expect(await check(dir, url)).toMatchObject({ exitCode: 1, stderr: expect.stringContaining('capacity') });
  }
});

test('a check refuses a server that is too old for the archives', async () => {
  const { url, dir } = await backedUp();
  const edit = (frame) =>
    String(frame).startsWith('INFO ')
      ? Buffer.from(String(frame).replace(/"version":"[^"]+"/, '"version":"2.14.8"'))
      : frame;
  expect(await check(dir, (await proxyTo(url, { edit })).url)).toMatchObject({
    exitCode: 3,
    stderr: expect.stringContaining('needs nats-server 2.15.0'),
  });
});
