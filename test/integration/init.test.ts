/** `conclave init` on real servers. */
import { expect, test } from 'vitest';
import { cleanUpAfterAll } from '../support/clean-up.ts';
import { answerOf, conclave } from '../support/command.ts';
import {
  limitedAccount,
  limitedCluster,
  managed,
  serverWith,
  type Access,
} from '../support/limited-account.ts';
import { purse, purseAgent, recordingLog, temporaryFolder } from '../support/lost-ledger.ts';
import { until } from '../support/until.ts';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

cleanUpAfterAll();

const [SNAPSHOTS, LEDGER, VALUES] = [
  'CONCLAVE-SNAPSHOTS_default',
  'CONCLAVE_default',
  'CONCLAVE-VALUES_default',
];
const big = 'x'.repeat(2_000_000);
const tasks = { echo: ({ payload }) => payload };

async function plainServer(): Promise<Access> {
  return { servers: [(await serverWith('jetstream { store_dir: "$FOLDER/js" }')).url] };
}

function wordsFor({ servers, creds }: Access, ...more: string[]): string[] {
  const file = join(temporaryFolder(), 'user.creds');
  if (creds !== undefined) writeFileSync(file, creds);
  const login = creds === undefined ? [] : ['--creds', file];
  return ['init', '--servers', servers.join(), '--timeout', '60s', ...login, ...more];
}

const namesOn = async (access: Access) =>
  (await managed(access, ({ streams }) => streams.names().next())).sort();
const remove = (access: Access, stream: string) => managed(access, ({ streams }) => streams.delete(stream));
const createdBy = async (access: Access, ...more: string[]) =>
  (await answerOf<{ streams: { stream: string; isNew: boolean }[] }>(wordsFor(access, ...more))).streams
    .filter(({ isNew }) => isNew)
    .map(({ stream }) => stream);

test.concurrent('it creates three streams for the agents that wait without having had a ledger, and is idempotent', async () => {
  const access = await plainServer();
  const { log, has } = recordingLog();
  const joining = purseAgent({ ...access, id: 'ada', createLedger: false, tasks, log });
  await until(() => has(/createLedger is false; if the fleet is new, run `conclave init`/));
  const { exitCode, stdout, stderr } = await conclave(wordsFor(access));
  expect({ exitCode, stderr }).toEqual({
    exitCode: 0,
    stderr: expect.stringContaining('warning: created an empty ledger'),
  });
  expect(stdout).toMatch(/CONCLAVE_default +1 +1024 MiB +created/);
  const { fleet } = await joining;
  expect(await (await fleet.submit({ type: 'echo', payload: big })).result()).toBe(big);
  expect(await conclave(wordsFor(access))).toMatchObject({ exitCode: 0, stderr: '' });
  expect(await createdBy(access)).toEqual([]);
});

test.concurrent('every stream gets the replicas and the placement', async () => {
  const access = await limitedCluster({ disk_storage: 4e9, streams: -1, consumer: -1 });
  const words = wordsFor(
    access,
    '--replicas',
    '3',
    '--ledger-cluster',
    'trio',
    '--ledger-bytes-max',
    '64MiB',
  );
  // A cluster that has just formed may not know all of its servers yet.
  await until(async () => (await conclave(words)).exitCode === 0);
  for (const stream of [SNAPSHOTS, LEDGER, VALUES]) {
    const { config } = await managed(access, ({ streams }) => streams.info(stream));
    expect(config).toMatchObject({ num_replicas: 3, placement: { cluster: 'trio' } });
  }
});

test.concurrent('in an account of two streams it warns and succeeds', async () => {
  const access = await limitedAccount({ disk_storage: 4e9, streams: 2, consumer: -1 });
  for (let i = 0; i < 2; i += 1)
    expect(await conclave(wordsFor(access))).toMatchObject({
      exitCode: 0,
      stderr: expect.stringContaining(`warning: stream ${VALUES} cannot be created`),
    });
  expect(await namesOn(access)).toEqual([SNAPSHOTS, LEDGER]);
});

test.concurrent('three replicas on one server are refused, and nothing is created', async () => {
  const access = await plainServer();
  expect(await conclave(wordsFor(access, '--replicas', '3'))).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining('set replicas (--replicas) to 1'),
  });
  expect(await namesOn(access)).toEqual([]);
});

test.concurrent('while an agent waits for its ledger, it needs --force', async () => {
  const access = await plainServer();
  const ada = await purseAgent({ ...access, id: 'ada', settings: { snapshotLookMs: 200 } });
  await ada.fleet.actor(purse, 'alice').call('deposit', 500);
  await remove(access, LEDGER);
  expect(await conclave(wordsFor(access))).toMatchObject({
    exitCode: 1,
    stderr: expect.stringMatching(/is not new: agent ada has worked with.*--force/),
  });
  expect(await namesOn(access)).toEqual([SNAPSHOTS]);
  expect(await createdBy(access, '--force')).toEqual([LEDGER, VALUES]);
  await expect(ada.ended).rejects.toMatchObject({ code: 'LEDGER_BROKEN' });
});

test.concurrent('an existing fleet gets the streams that its ledger has never used, and no other', async () => {
  const access = await plainServer();
  const settings = { snapshotEntries: 5, snapshotLookMs: 100, ledgerKeptMs: 0 };
  await (await purseAgent({ ...access, id: 'ada' })).leave();
  await remove(access, SNAPSHOTS);
  expect(await createdBy(access)).toEqual([SNAPSHOTS, VALUES]);

  const ada = await purseAgent({ ...access, id: 'ada', createLedger: false, tasks, settings });
  await (await ada.fleet.submit({ type: 'echo', payload: big })).result();
  await until(async () => {
    await (await ada.fleet.submit({ type: 'echo' })).result();
    return (await managed(access, ({ streams }) => streams.info(LEDGER))).state.first_seq > 1;
  });
  await ada.leave();
  for (const stream of [VALUES, SNAPSHOTS]) {
    await remove(access, stream);
    const before = await namesOn(access);
    expect(await conclave(wordsFor(access, '--force'))).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining(`stream ${stream} is missing, and has held`),
    });
    expect(await namesOn(access)).toEqual(before);
  }
});

test.concurrent('data in another stream shows that the fleet is not new', async () => {
  const access = await plainServer();
  const ada = await purseAgent({ ...access, id: 'ada', tasks });
  await (await ada.fleet.submit({ type: 'echo', payload: big })).result();
  await ada.leave();
  await remove(access, LEDGER);
  expect(await conclave(wordsFor(access))).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining(`is not new: data of its earlier ledger is in ${VALUES}`),
  });
  expect(await namesOn(access)).not.toContain(LEDGER);
});
