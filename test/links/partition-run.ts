/**
 * One partition of three hosts, each with a server of infra/nats/three-nodes, an agent and a client. Host `a` leads both the fleet and the
 * ledger's stream. Must run in private namespaces, whose end also ends everything that it starts.
 */
import { execFileSync, fork } from 'node:child_process';
import { connect } from 'nats';
import { prepareNamespaces } from '../chaos/network.ts';
import { commonEnvironment, login, newServer, startAll } from '../support/configured-servers.ts';
import { until } from '../support/until.ts';

const { drops, isRoutesOnly, working, folder } = JSON.parse(process.argv[2]);
const ROUTE_PORT = 6222;
/** Packets sent through this gateway vanish. With a blackhole route, the sender would get an error instead. */
const NOWHERE = '10.77.0.250';
/** At five a second, these outlast the timeouts that could cause a second stall. */
const RESULTS_IN_PARTITION = 100;

const ip = (host, command) => execFileSync('ip', ['-n', host, ...command.split(' ')]);
const network = await prepareNamespaces();
const hosts = {};
for (const name of 'abc') {
  hosts[name] = { ...(await network.place(name)), results: [] };
  ip(name, `neighbour add ${NOWHERE} lladdr 02:00:00:00:00:01 dev eth0`);
  ip(name, `route add default via ${NOWHERE} table 100`);
}
const all = Object.values(hosts);

async function serverOn({ name, address, within }) {
  const env = {
    ...(await commonEnvironment(name, folder)),
    NATS_LISTEN: `${address}:4222`,
    NATS_MONITOR_LISTEN: `${address}:8222`,
    NATS_ROUTE_LISTEN: `${address}:${ROUTE_PORT}`,
    NATS_ROUTES: JSON.stringify(all.map((each) => `nats://route:secret@${each.address}:${ROUTE_PORT}`)),
    NATS_ROUTE_PASSWORD: 'secret',
  };
  return newServer(name, `three-nodes/${name}.conf`, env, within);
}

function startOn({ name, address, within: [execPath, ...words], results }) {
  const options = { ...login, servers: address, id: name, priority: name === 'a' ? 9 : 1 };
  fork(new URL('./partition-host.ts', import.meta.url), [JSON.stringify(options)], {
    execPath,
    execArgv: [...words, process.execPath, ...process.execArgv],
  })
    .on('message', () => results.push(performance.now()))
    .on('exit', () => process.exit(1));
}

function untilResults(names, count) {
  const since = performance.now();
  return until(() => names.every((name) => hosts[name].results.at(-count) > since));
}

function changeRules(verb) {
  process.stderr.write(`${new Date().toISOString()} ${verb} the partition\n`);
  const selectors = isRoutesOnly ? [` sport ${ROUTE_PORT}`, ` dport ${ROUTE_PORT}`] : [''];
  for (const [from, to] of drops)
    for (const selector of selectors) ip(from, `rule ${verb} to ${hosts[to].address}${selector} table 100`);
}

function longestGapSeconds(name, since) {
  const times = [since, ...hosts[name].results.filter((at) => at > since)];
  return Math.round(Math.max(...times.slice(1).map((at, i) => at - times[i])) / 100) / 10;
}

await startAll(await Promise.all(all.map(serverOn)), folder, []);
for (const host of all) {
  startOn(host);
  await untilResults([host.name], 1);
}
const nc = await connect({ ...login, servers: hosts.a.address });
const ask = (verb) =>
  nc.request(`$JS.API.STREAM.${verb}.CONCLAVE_default`).then(
    (reply) => reply.json(),
    () => ({}),
  );
while ((await ask('INFO')).cluster?.leader !== 'a') {
  await ask('LEADER.STEPDOWN');
  await untilResults(['a'], 3);
}
await untilResults(Object.keys(hosts), 10);

const cutAt = performance.now();
changeRules('add');
await untilResults(working, RESULTS_IN_PARTITION);
const stalls = Object.fromEntries(working.map((name) => [name, longestGapSeconds(name, cutAt)]));
const { routes } = await (await fetch(`http://${hosts[drops[0][0]].address}:8222/routez`)).json();
const peers = routes.map((route) => route.remote_name);
changeRules('delete');
await untilResults(Object.keys(hosts), 10);
process.stdout.write(JSON.stringify({ stalls, peers }), () => process.exit(0));
