/**
 * A leader is killed with SIGKILL, with and without a watcher of everything such as `nats sub '>'`. The watcher keeps the broker
 * from reporting that nobody listens. test/simulation/leadership/wildcard-subscriber.test.ts bounds the delay that this causes.
 */
import { afterEach, expect, test } from 'vitest';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { endAgents, startAgent } from '../support/agent-process.ts';
import { withFleets } from '../support/fleets.ts';
import { withServer } from '../support/nats-server.ts';
import { probingSettings } from '../support/patient-settings.ts';
import { until } from '../support/until.ts';

const server = withServer();
const { join, stranger, freshName } = withFleets(server);
afterEach(endAgents);

test.each([
  ['without', false],
  ['with', true],
])(
  '%s a subscriber to all subjects, a standby finds a killed leader gone, and finishes its task',
  async (_, isWatched) => {
    const fleet = freshName();
    const settings = { ...probingSettings, heartbeatIntervalMs: 200, unreachableMs: 300, retryBackoffMs: 10 };
    if (isWatched) {
      const watcher = await stranger();
      watcher.subscribe('>', { callback: () => undefined });
      await watcher.flush();
    }
    const ada = await startAgent({ servers: server().url, fleet, id: 'ada', settings });
    const states = new Set();
    const log = { ...silentLog, debug: ({ chart, to }) => states.add(`${chart} ${to}`) };
    const bob = await join({ fleet, id: 'bob', settings, log, tasks: { slow: () => 'by bob' } });
    await until(() => states.has('election follower'));
    await bob.fleet.drain('bob');
    const task = await bob.fleet.submit({ type: 'slow', payload: { ms: 3_600_000 } });
    await until(async () => (await task.status()) === 'running');
    // A standby asks the broker that the leader's last heartbeat names, so it must have heard one. It has when `resume` is answered.
    await (
      await stranger()
    ).subscribe(`conclave.${fleet}.agent.heartbeat.ada`, { max: 1, callback: () => undefined }).closed;
    await bob.fleet.resume('bob');

    ada.signal('SIGKILL');
    expect(await task.outcome()).toMatchObject({ result: 'by bob', attempt: 2 });
    // A standby that had to wait for `leaderSilenceMs` would give the cause `leader.silent`.
    expect(await bob.fleet.status()).toMatchObject({
      leader: 'bob',
      term: 2,
      election: { cause: 'leader.gone' },
    });
  },
);
