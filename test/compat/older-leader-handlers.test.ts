/** Two handlers of one type under a real leader of release 0.5.0, which knows only one version for each agent. */
import { createRequire } from 'node:module';
import { expect, onTestFinished, test } from 'vitest';
import * as current from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { withServer } from '../support/nats-server.ts';
import { oldRelease } from '../support/old-release.ts';
import { PATIENCE_MS } from '../support/until.ts';

const release = await oldRelease('0.5.0');
const server = withServer();

const [v1, v2] = [current.defineTask('order'), current.defineTask('order', { version: 2 })];
const tasks = [v1, v2].map((type) =>
  type.handle(async ({ startVersion }, { receive }) => {
    await receive('go');
    return { version: type.version, startVersion };
  }),
);

test.skipIf(release === null)('it sees only the lowest handler, so no task changes its code', async () => {
  const old = createRequire(import.meta.url)(release?.index ?? '') as typeof current;
  const address = { servers: server().url, log: silentLog, handleSignals: false };
  const warnings: string[] = [];
  const log = { ...silentLog, warn: (_, message) => warnings.push(message) };
  const oldLeader = await old.joinFleet({ ...address, id: 'old' });
  onTestFinished(() => oldLeader.leave());
  const worker = await current.joinFleet({ ...address, id: 'both', electable: false, tasks, log });
  onTestFinished(() => worker.leave());
  const { fleet } = worker;

  const [needsNew, begun] = [await fleet.submit(v2), await fleet.submit(v1)];
  await expect.poll(() => begun.status(), { timeout: PATIENCE_MS }).toBe('suspended');
  expect(await needsNew.status()).toBe('pending');
  expect(warnings).toContainEqual(expect.stringContaining('upgrade the electable agents'));
  await expect(fleet.check(tasks)).rejects.toMatchObject({
    code: 'CONFLICT',
    message: expect.stringContaining('a release before 0.6.0'),
  });

  const leader = await current.joinFleet({ ...address, id: 'new' });
  onTestFinished(() => leader.leave());
  await oldLeader.leave();
  for (const task of [begun, needsNew]) await fleet.handle(task.id, v2).send('go');
  expect(await begun.result()).toEqual({ version: 1, startVersion: 1 });
  expect(await needsNew.result()).toEqual({ version: 2, startVersion: 2 });
  await worker.leave();
});
