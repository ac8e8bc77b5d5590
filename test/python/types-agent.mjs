/** A leader whose types have defaults, and which submits by name for the tests. */
import { defineTask, joinFleet } from '../../src/index.ts';

const [servers, id] = process.argv.slice(2);
const agent = await joinFleet({
  servers,
  id,
  slots: 10,
  settings: {
    heartbeatIntervalMs: 250,
    deadAfterIntervals: 100,
    leaderSilenceMs: 60_000,
    appendTimeoutMs: 20_000,
    appendResignReplicatedMs: 60_000,
    retryBackoffMs: 10,
  },
  tasks: [
    defineTask('ts-fixed', { defaults: { maxRetries: 0, priority: 8 } }).handle(() => null),
    defineTask('ts-computed', {
      defaults: (tenant) => ({ group: `tenant:${String(tenant)}`, priority: 8 }),
    }).handle(() => null),
    defineTask('ts-submit').handle(async ({ payload }) => (await agent.fleet.submit(payload)).id),
  ],
});
process.stdout.write('joined\n');
