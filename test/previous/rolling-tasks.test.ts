/** Real processes of the previous release are replaced one by one under load, rolled back, and replaced again; then the format is raised. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openLedgerGauge } from '../../bench/ledger-size.ts';
import { FORMAT_LATEST } from '../../src/domain/base/format-table.ts';
import * as current from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { conclave, startConclave, type Running } from '../support/command.ts';
import { withServer } from '../support/nats-server.ts';
import { PREVIOUS_FORMAT } from '../support/old-release.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { old, release } from './support/mixed-fleet.ts';

const server = withServer();

/** Both releases get the same variables. Frequent snapshots and purges make each start from the other's snapshots. */
const variables = {
  CONCLAVE_SETTINGS_SNAPSHOT_ENTRIES: '20',
  CONCLAVE_SETTINGS_SNAPSHOT_LOOK_MS: '200',
  CONCLAVE_SETTINGS_LEDGER_KEPT_MS: '0',
  CONCLAVE_SETTINGS_FORMAT_DELAY_MS: '1000',
  CONCLAVE_SETTINGS_MAX_RETRIES: '100',
};
const held = { CONCLAVE_SETTINGS_FORMAT_MAX: String(PREVIOUS_FORMAT) };
const payloads = [
  '123',
  123,
  null,
  { text: 'grüß 👋', list: [1.5, '2', false] },
  '{"a":1}',
  'x'.repeat(5_000),
];
const ids = ['a', 'b', 'c'];
/** The test starts 14 processes under load, which beside other tests can take longer than the default timeout. */
const HANG_MS = 900_000;

test.skipIf(release === null)(
  'a fleet of the previous release is upgraded, rolled back and upgraded again without loss',
  async () => {
    const address = { servers: server().url, log: silentLog };
    const oldProgram = { program: release?.command ?? '' };
    const start = (id: string, how: { program?: string; env?: object }, ...flags: string[]) => {
      const module = join(import.meta.dirname, 'support/task-handlers.mjs');
      const words = [
        'agent',
        '--id',
        id,
        '--slots',
        '12',
        '--module',
        module,
        '--servers',
        server().url,
        ...flags,
      ];
      return startConclave(words, { ...how, env: { ...variables, ...how.env } });
    };
    const agents = new Map<string, Running>(ids.map((id) => [id, start(id, oldProgram)]));
    const worker = start('worker', oldProgram, '--no-electable', '--capability', 'old');
    const oldClient = await old.connectFleet({ ...address, timeoutMs: PATIENCE_MS });
    const client = await current.connectFleet({ ...address, timeoutMs: PATIENCE_MS });
    const http = await current.startHttpServer({ ...address, port: 0, requestsPerSecond: 1_000_000 });
    const gauge = await openLedgerGauge(server().url, 'default');
    onTestFinished(async () => {
      await Promise.all([oldClient.close(), client.close(), http.close(), gauge.close()]);
    });

    // Each client keeps two kinds of task under way. Only the old worker can take the pinned ones.
    const load = {
      isOn: true,
      rounds: [0, 0, 0, 0],
      submitted: new Map<string, { task: current.TaskInput; payload: unknown }>(),
    };
    const kinds = [{ type: 'echo' }, { type: 'pinned', requiredCapabilities: ['old'] }];
    const lanes = [oldClient, client].flatMap((fleet) => kinds.map((kind) => ({ fleet, kind })));
    const loaded = Promise.all(
      lanes.map(async ({ fleet, kind }, lane) => {
        for (let round = 0; load.isOn; round += 1) {
          const tasks = payloads.map((payload, i) => ({
            ...kind,
            payload,
            idempotencyKey: `${lane}-${round}-${i}`,
          }));
          const handles = await fleet.submitMany(tasks);
          for (const [i, { id }] of handles.entries())
            load.submitted.set(id, { task: tasks[i] as current.TaskInput, payload: payloads[i] });
          expect(await Promise.all(handles.map((handle) => handle.result()))).toEqual(payloads);
          load.rounds[lane] = round + 1;
        }
      }),
    );
    const progress = async () => {
      const before = [...load.rounds];
      await Promise.race([
        loaded,
        until(() => load.rounds.every((rounds, lane) => rounds > (before[lane] ?? 0) + 1)),
      ]);
    };
    /** Waits until the present entries are purged, so that the next process has to start from a later snapshot. */
    const snapshotAhead = async () => {
      const { sequence } = await client.status();
      await expect.poll(async () => (await gauge.read()).first, { interval: 200 }).toBeGreaterThan(sequence);
    };
    /** The second one is killed; the others leave gracefully. */
    const replaceAll = async (how: { program?: string; env?: object }) => {
      for (const id of ids) {
        const { incarnation } = await client.agent(id);
        agents.get(id)?.signal(id === 'b' ? 'SIGKILL' : 'SIGTERM');
        await agents.get(id)?.ended;
        agents.set(id, start(id, how, '--priority', id === 'a' ? '9' : '0'));
        await until(async () => {
          const now = await client.agent(id);
          return now.incarnation !== incarnation && (now.isStandby || now.isLeader);
        });
        // The first replacement takes the lead, so that each release leads standbys of the other.
        while ((await client.status()).leader !== 'a') await client.elect();
        if (id !== 'c') await snapshotAhead();
        await progress();
      }
    };

    await until(async () => (await client.agents({ state: 'alive' })).length === 4);
    await snapshotAhead();

    await replaceAll({ env: held });
    await snapshotAhead();
    expect((await client.status()).format).toMatchObject({ current: PREVIOUS_FORMAT, behindTotal: 3 });
    expect((await old.verifyLedger(address)).problems).toEqual([]);

    await replaceAll({ ...oldProgram, env: held });
    await snapshotAhead();
    expect((await current.verifyLedger(address)).problems).toEqual([]);

    await replaceAll({});
    await until(async () => (await client.status()).format.current === FORMAT_LATEST);
    await snapshotAhead();

    // An electable agent of the previous release that joins now works, is named by the status, and never stands by.
    const late = start('late', oldProgram);
    await until(async () =>
      (await client.status()).reasons.some((reason) => reason.startsWith('late cannot be a standby')),
    );
    await progress();
    expect(await client.agent('late')).toMatchObject({ state: 'alive', isStandby: false });
    expect((await conclave(['status', '--servers', server().url], oldProgram)).stdout).toContain(
      'late cannot be a standby',
    );
    expect((await oldClient.propose({ type: 'go_on' })).approved).toBe(true);

    load.isOn = false;
    await loaded;
    // A consistent read takes an append, so only the first read is one: a slow machine submits thousands of tasks.
    await (await fetch(`${http.url}/coordination/status?consistent=true`)).arrayBuffer();
    const unread = load.submitted.entries();
    const read = async () => {
      for (const [id, { payload }] of unread) {
        const response = await fetch(`${http.url}/coordination/tasks/${id}`);
        expect(await response.json()).toMatchObject({ status: 'completed', payload, result: payload });
      }
    };
    await Promise.all(Array.from({ length: 16 }, read));
    const again = [...load.submitted].filter((_, i) => i % 25 === 0);
    for (const [id, { task }] of again) expect((await oldClient.submit(task)).id).toBe(id);
    const report = await current.verifyLedger(address);
    expect(report).toMatchObject({ problems: [], outcomes: { completed: load.submitted.size, failed: 0 } });
    for (const process of [worker, late]) {
      process.signal('SIGTERM');
      expect((await process.ended).exitCode).toBe(0);
    }
  },
  HANG_MS,
);
