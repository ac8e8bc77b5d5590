/** Follows docs/guides/backup.md: a fleet that lost its NATS server continues from a backup on another. */
import { execa } from 'execa';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'nats';
import { expect, onTestFinished, test } from 'vitest';
import { joinFleet, type Agent } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { blocksByHeading, textOf } from '../support/docs.ts';
import { withServer } from '../support/nats-server.ts';
import { backUpStream, restoreStream } from '../support/stream-backup.ts';
import { until } from '../support/until.ts';

const lost = withServer();
const fresh = withServer();
const guide = blocksByHeading(textOf('docs/guides/backup.md'), 'sh');

async function start(servers: string): Promise<Agent> {
  const agent = await joinFleet({
    servers,
    id: 'ada',
    handleSignals: false,
    log: silentLog,
    slots: 100,
    // Old entries go at once, so that the ledger needs its snapshots.
    settings: { snapshotEntries: 20, snapshotLookMs: 50, ledgerKeptMs: 0, leaveGraceMs: 200 },
    tasks: { double: ({ payload }) => Number(payload) * 2 },
  });
  onTestFinished(() => agent.leave());
  return agent;
}

/** Runs the commands below a heading of the guide, or does the same where the command `nats` is missing. */
async function follow(heading: string, servers: string, cwd: string): Promise<void> {
  const lines = (guide.get(heading) ?? [])
    .join('\n')
    .split('\n')
    .filter((line) => line.startsWith('nats '));
  expect(lines).toHaveLength(3);
  const hasCommand = !(await execa('nats', ['--version'], { reject: false })).failed;
  for (const line of lines) {
    const [, , operation, ...names] = line.split(' ');
    if (hasCommand) await execa(line, { shell: true, cwd, env: { NATS_URL: servers, XDG_CONFIG_HOME: cwd } });
    else if (operation === 'backup') await backUpStream(servers, names[0] ?? '', join(cwd, names[1] ?? ''));
    else await restoreStream(servers, join(cwd, names[0] ?? ''));
  }
}

test('a fleet restored from a backup continues its tasks on a new server', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-backup-'));
  onTestFinished(() => {
    rmSync(folder, { recursive: true });
  });
  const before = await start(lost().url);
  // Large enough for the value stream.
  const payload = [2, 1, 'x'.repeat(300_000)];
  const waiting = await before.fleet.submit({ type: 'sort', payload });
  let done = 0;
  const nc = await connect({ servers: lost().url });
  onTestFinished(() => nc.close());
  const { streams } = await nc.jetstreamManager();
  await until(async () => {
    const tasks = await before.fleet.submitMany(
      Array.from({ length: 20 }, (_, i) => ({ type: 'double', payload: i })),
    );
    for (const task of tasks) await task.result();
    done += tasks.length;
    return (await streams.info('CONCLAVE_default')).state.first_seq > 1;
  });
  await follow('Back up', lost().url, folder);
  await before.leave();

  await follow('Restore', fresh().url, folder);
  const after = await start(fresh().url);
  const { tasks } = await after.fleet.status();
  expect(tasks.byStatus).toMatchObject({ pending: 1, completed: done });
  expect((await after.fleet.task(waiting.id)).payload).toEqual(payload);
  const task = await after.fleet.submit({ type: 'double', payload: 21 });
  expect(await task.result()).toBe(42);
});
