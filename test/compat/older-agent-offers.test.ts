/** A diverged task is also offered to real agents of release 0.5.0, which a rollback may bring back. */
import { createRequire } from 'node:module';
import { expect, onTestFinished, test } from 'vitest';
import * as current from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { withServer } from '../support/nats-server.ts';
import { oldRelease } from '../support/old-release.ts';

const release = await oldRelease('0.5.0');
const server = withServer();

test.skipIf(release === null)('one that cannot follow declines it, and one that can takes it', async () => {
  const old = createRequire(import.meta.url)(release?.index ?? '') as typeof current;
  const address = { servers: server().url, log: silentLog, handleSignals: false };
  const leader = await current.joinFleet({ ...address, id: 'leader', settings: { formatDelayMs: 1 } });
  onTestFinished(() => leader.leave());
  const { fleet } = leader;
  await expect.poll(async () => (await fleet.status()).format?.current).toBeGreaterThan(5);

  let charges = 0;
  const deploy = async (sdk: typeof current, id: string, isChanged: boolean) => {
    const order = sdk.defineTask('order').handle(async (_, { step, sleep, receive }) => {
      await (isChanged ? sleep('charge', 1) : step('charge', () => (charges += 1)));
      return await receive('go');
    });
    const agent = await sdk.joinFleet({ ...address, id, electable: false, tasks: [order] });
    onTestFinished(() => agent.leave());
    return agent;
  };
  const first = await deploy(old, 'first', false);
  const task = await fleet.submit({ type: 'order', maxRetries: 0 });
  await expect.poll(() => task.status()).toBe('suspended');
  await first.leave();

  const decliner = async () => (await fleet.task(task.id)).diverged?.agent;
  const changed = await deploy(current, 'changed', true);
  await task.send('paid');
  await expect.poll(decliner).toBe('changed');
  await changed.leave();
  const changedOld = await deploy(old, 'changed-old', true);
  await expect.poll(decliner).toBe('changed-old');
  await changedOld.leave();

  await deploy(old, 'rolled-back', false);
  expect([await task.result(), charges]).toEqual(['paid', 1]);
});
