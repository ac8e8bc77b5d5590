/** A real leader of release 0.5.0 takes an idempotency key only from a message that comes alone. */
import { createRequire } from 'node:module';
import { expect, onTestFinished, test } from 'vitest';
import * as current from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { counterWith } from '../simulation/support/actor-fleet.ts';
import { times } from '../simulation/support/request-fleet.ts';
import { withServer } from '../support/nats-server.ts';
import { oldRelease } from '../support/old-release.ts';

const release = await oldRelease('0.5.0');
const server = withServer();

test.skipIf(release === null)('keyed calls to one actor are stored once and in order', async () => {
  const old = createRequire(import.meta.url)(release?.index ?? '') as typeof current;
  const address = { servers: server().url, log: silentLog, handleSignals: false };
  const leader = await old.joinFleet({ ...address, id: 'old' });
  const counter = counterWith();
  const worker = await current.joinFleet({
    ...address,
    id: 'new',
    electable: false,
    tasks: [counter.handle()],
  });
  onTestFinished(async () => {
    await worker.leave();
    await leader.leave();
  });
  const one = worker.fleet.actor(counter, 'one');
  for (const _ of times(2)) {
    const calls = times(30).map((each) => one.call('add', 1, { idempotencyKey: `${each}` }));
    expect(await Promise.all(calls)).toEqual(times(30).map((each) => each + 1));
  }
});
