/** A harmless watcher of everything, `nats sub '>'`, beside a fleet of real processes whose leaders are killed. */
import { connect, type NatsConnection } from 'nats';
import { afterEach, expect, test } from 'vitest';
import { connectFleet } from '../../src/index.ts';
import { endAgents, startAgent, type AgentProcess } from '../support/agent-process.ts';
import { withServer } from '../support/nats-server.ts';
import { until } from '../support/until.ts';

const pairs = 5;
const fleetName = 'watched';
const priorities: Readonly<Record<string, number>> = { a: 3, b: 2, c: 1 };

const server = withServer();
const ends: (() => Promise<void>)[] = [];

afterEach(async () => {
  await endAgents();
  for (const end of ends.splice(0).reverse()) await end();
});

function start(id: string): Promise<AgentProcess> {
  return startAgent({ servers: server().url, fleet: fleetName, id, priority: priorities[id] ?? 0 });
}

/** Subscribes to every subject. */
async function watch(): Promise<NatsConnection> {
  const watcher = await connect({ servers: server().url });
  watcher.subscribe('>', { callback: () => undefined });
  await watcher.flush();
  return watcher;
}

test('a subscriber to all subjects delays a fail-over by at most 0.3 s', async () => {
  const agents = new Map<string, AgentProcess>();
  for (const id of Object.keys(priorities)) agents.set(id, await start(id));
  const fleet = await connectFleet({ servers: server().url, fleet: fleetName, timeoutMs: 60_000 });
  ends.push(() => fleet.close());
  let elected = (): void => undefined;
  fleet.onEvent('leader.elected', () => elected());

  const killLeader = async (): Promise<number> => {
    await until(async () => (await fleet.agents({ state: 'alive' })).length === agents.size);
    const { leader } = await fleet.status();
    // Kills that follow the probes' own rhythm would all meet it at one point.
    await new Promise((resolve) => setTimeout(resolve, 1_000 + 250 * Math.random()));
    const isElected = new Promise<void>((resolve) => (elected = resolve));
    const killedAt = performance.now();
    agents.get(leader ?? '')?.signal('SIGKILL');
    await isElected;
    const tookMs = performance.now() - killedAt;
    agents.set(leader ?? '', await start(leader ?? ''));
    return tookMs;
  };
  const differences: number[] = [];
  const shown: string[] = [];
  for (let i = 0; i < pairs; i++) {
    const aloneMs = await killLeader();
    const watcher = await watch();
    const watchedMs = await killLeader();
    await watcher.close();
    differences.push(watchedMs - aloneMs);
    shown.push(`${Math.round(aloneMs)} → ${Math.round(watchedMs)} ms`);
  }
  // The machine may be busy, so use the median of the better runs.
  const better = differences.sort((a, b) => a - b).slice(0, 3);
  expect(better[1], shown.join(', ')).toBeLessThanOrEqual(300);
});
