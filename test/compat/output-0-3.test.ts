/** The output and heartbeats of this release's steps, under a real leader and reader of release 0.3.0. */
import { createRequire } from 'node:module';
import { expect, onTestFinished, test } from 'vitest';
import * as current from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { read, shown } from '../simulation/support/output.ts';
import { withServer } from '../support/nats-server.ts';
import { oldRelease } from '../support/old-release.ts';
import { until } from '../support/until.ts';

const release = await oldRelease('0.3.0');
const server = withServer();

test.skipIf(release === null)('output of parallel steps is saved, streamed and read', async () => {
  const old = createRequire(import.meta.url)(release?.index ?? '') as typeof current;
  const address = { servers: server().url, log: silentLog };
  const leader = await old.joinFleet({ ...address, id: 'old' });
  let finish = (): void => undefined;
  const work: current.Handler = async (_, { step, write, progress }) => {
    const text = step('text', async () => {
      write('a');
      await new Promise<void>((resolve) => (finish = resolve));
      write('b');
    });
    await step('title', () => write('T'));
    progress(0.5);
    await text;
  };
  const worker = await current.joinFleet({ ...address, id: 'new', electable: false, tasks: { work } });
  onTestFinished(async () => {
    await worker.leave();
    await leader.leave();
  });
  const task = await leader.fleet.submit({ type: 'work' });
  // Progress arrives in a heartbeat that also names the running step.
  await until(async () => (await leader.fleet.task(task.id)).progress !== null);
  expect((await leader.fleet.task(task.id)).output).toMatchObject([{ kept: 2 }]);
  finish();
  expect(await task.outcome()).toMatchObject({ status: 'completed', attempt: 1 });
  expect(shown(await read(task))).toEqual(['a', 'T', 'b']);
});
