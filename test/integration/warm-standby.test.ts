/** A standby in a fresh process, on a real server, has run the code of a term before it leads. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { connectFleet, joinFleet } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { withServer } from '../support/nats-server.ts';
import { patientSettings } from '../support/patient-settings.ts';
import { PATIENCE_MS } from '../support/until.ts';

const server = withServer();
const support = join(import.meta.dirname, '../support');

test('a standby warms up unnoticed, and then leads with functions that it has already called', async () => {
  const address = { servers: server().url, fleet: 'warm-standby' };
  const options = { ...address, settings: patientSettings, handleSignals: false };
  // The standby has `whileLeading`, so a leader without it would hand over within seconds.
  const leader = await joinFleet({ ...options, id: 'ada', log: silentLog, whileLeading: () => undefined });
  onTestFinished(() => leader.leave());
  const fleet = await connectFleet({ ...address, timeoutMs: PATIENCE_MS, log: silentLog });
  onTestFinished(() => fleet.close());
  const standby = fork(join(support, 'counting-standby.mjs'), [JSON.stringify({ ...options, id: 'bob' })], {
    execArgv: [],
    // Cached code has no counters.
    env: { ...process.env, NODE_COMPILE_CACHE: undefined },
  });
  onTestFinished(() => void standby.kill('SIGKILL'));
  const exited = once(standby, 'exit');

  const [warmUp] = await once(standby, 'message');
  expect(warmUp.holdsProcess).toBe(false);
  expect(warmUp.calls.filter((text) => /handler|leading|joined/i.test(text))).toEqual([]);
  expect(await fleet.status()).toMatchObject({ leader: 'ada', term: 1 });
  expect((await fleet.tasks()).tasks).toEqual([]);

  await leader.leave();
  await (await fleet.submit({ type: 'task' })).result();
  standby.send('count');
  const [{ called, firstCalled }] = await once(standby, 'message');
  expect(firstCalled / called).toBeLessThan(0.1);
  expect(await exited).toEqual([0, null]);
});
