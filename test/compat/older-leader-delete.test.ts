/** Newer requests that a real leader of release 0.4.0 must refuse, such as a deletion by filter, which shares the subject of `cancel`. */
import { createRequire } from 'node:module';
import { expect, onTestFinished, test } from 'vitest';
import * as current from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { withServer } from '../support/nats-server.ts';
import { oldRelease } from '../support/old-release.ts';

const release = await oldRelease('0.4.0');
const server = withServer();

test.skipIf(release === null)('an older leader refuses a bulk deletion, and cancels nothing', async () => {
  const old = createRequire(import.meta.url)(release?.index ?? '') as typeof current;
  const address = { servers: server().url, log: silentLog };
  const leader = await old.joinFleet({ ...address, id: 'old' });
  const fleet = await current.connectFleet(address);
  onTestFinished(async () => {
    await fleet.close();
    await leader.leave();
  });
  const task = await fleet.submit({ type: 'idle' });
  for (const selection of [{ all: true }, { type: 'idle' }, { ids: [task.id] }] as const)
    for (const dryRun of [true, false])
      await expect(fleet.deleteMany(selection, { dryRun })).rejects.toMatchObject({
        code: 'CONFLICT',
        message: expect.stringContaining('upgrade') as string,
      });
  expect(await task.status()).toBe('pending');
});

test.skipIf(release === null)(
  'it also refuses the summaries, and a bulk change by step or version',
  async () => {
    const old = createRequire(import.meta.url)(release?.index ?? '') as typeof current;
    const address = { servers: server().url, fleet: 'summaries', log: silentLog };
    const leader = await old.joinFleet({ ...address, id: 'old' });
    onTestFinished(() => leader.leave());
    const fleet = await current.connectFleet(address);
    onTestFinished(() => fleet.close());
    await expect(fleet.type('idle')).rejects.toThrow(/upgrade/);
    await expect(fleet.storage()).rejects.toThrow(/upgrade/);
    await expect(fleet.cancelMany({ type: 'idle', step: 'pay' })).rejects.toThrow(/step/);
    await expect(fleet.cancelMany({ type: 'idle', onVersion: 1 })).rejects.toThrow(/onVersion/);
  },
);

test.skipIf(release === null)('HTTP asks for an upgrade for the newer options of a retry', async () => {
  const old = createRequire(import.meta.url)(release?.index ?? '') as typeof current;
  const address = { servers: server().url, fleet: 'retries', log: silentLog };
  const leader = await old.joinFleet({ ...address, id: 'old' });
  const http = await current.startHttpServer({ ...address, port: 0 });
  onTestFinished(async () => {
    await http.close();
    await leader.leave();
  });
  const { id } = await leader.fleet.submit({ type: 'work' });
  for (const body of [{ dry_run: true }, { only: 'ship' }]) {
    const response = await fetch(`${http.url}/coordination/tasks/${id}/retry`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify(body),
    });
    expect([response.status, await response.text()]).toEqual([409, expect.stringContaining('upgrade')]);
  }
});
