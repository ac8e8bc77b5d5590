/** One server of a cluster loses its routes, and goes on answering its clients. */
import { expect, test } from 'vitest';
import { connectFleet, joinFleet, startHttpServer } from '../../src/index.ts';
import { openNatsPorts } from '../../src/nats/ports.ts';
import { reachesLeader } from '../../src/nats/search/probes.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { cleanUp } from '../support/clean-up.ts';
import { startCluster } from '../support/nats-cluster.ts';
import { startTcpProxy } from '../support/tcp-proxy.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

test('a whole fleet leaves the only server that it was given, for those that this once advertised', async () => {
  const routes = [];
  const routeBetween = async (from, to, port) => {
    if (from !== 'one' && to !== 'one') return port;
    const proxy = await startTcpProxy({ port }, { isRaw: true });
    cleanUp(() => proxy.stop());
    routes.push(proxy);
    return Number(new URL(proxy.url).port);
  };
  const cluster = await startCluster({ routeBetween, isAdvertised: true });
  cleanUp(() => cluster.stop());
  const common = { servers: cluster.urlOf('one'), log: silentLog, timeoutMs: PATIENCE_MS };
  for (const own of [
    { id: 'ada', replicas: 3 },
    { id: 'bob', electable: false, tasks: { echo: ({ payload }) => payload } },
  ]) {
    const agent = await joinFleet({ ...common, handleSignals: false, ...own });
    cleanUp(() => agent.leave());
  }
  const fleet = await connectFleet(common);
  cleanUp(() => fleet.close());
  const http = await startHttpServer({ ...common, port: 0 });
  cleanUp(() => http.close());
  const witness = await openNatsPorts({
    servers: common.servers,
    log: silentLog,
    fleet: 'default',
    role: 'client',
    id: 'eve',
    staysOnServer: true,
  });
  cleanUp(() => witness.close());
  const isLed = () => reachesLeader(witness.bus.request.bind(witness.bus), 'conclave.default.api.status');
  await until(isLed);

  for (const route of routes) route.cut();
  // The leader is still on this server, and must not attract the processes of the majority.
  expect(await isLed()).toBe(false);
  // This agent starts during the partition, and its other address works only once it has connected.
  const [near, far] = await Promise.all(
    ['one', 'two'].map((name) => startTcpProxy({ port: Number(new URL(cluster.urlOf(name)).port) })),
  );
  for (const proxy of [near, far]) cleanUp(() => proxy.stop());
  far.cut();
  const joining = joinFleet({ ...common, servers: [near.url, far.url], id: 'cy', handleSignals: false });
  const task = await fleet.submit({ type: 'echo', payload: 7 });
  expect(await task.result()).toBe(7);
  // The HTTP server has sent the leader nothing, and reads from its own replica.
  await until(async () => (await (await fetch(`${http.url}/coordination/tasks`)).text()).includes(task.id));
  far.heal();
  const late = await joining;
  await late.leave();
});
