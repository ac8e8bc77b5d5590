/**
 * What one heartbeat of a charger costs the leader: its processor time, and the entries and bytes of the ledger. The
 * leader is this process, and has no handlers. A child process is the worker, and publishes the heartbeats at a steady rate.
 *
 *   node dist/examples/devices/cost.js [RATE] [SECONDS]
 */
import { joinFleet, startPrivateServer } from 'conclave';
import { connect } from 'nats';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { charger, reports, SILENCE_MS } from './charger.ts';

const [rate = 200, seconds = 20] = process.argv.slice(2, 4).map(Number);
/** Each sends three heartbeats within its silence. */
const chargers = Math.ceil((rate * SILENCE_MS) / 3_000);
const WARM_UP_MS = 15_000;
const shared = { fleet: 'devices', handleSignals: false };

async function work(servers: string): Promise<void> {
  const connection = await connect({ servers });
  await (await connection.jetstreamManager()).streams.add({ name: 'CHARGERS', subjects: ['chargers.>'] });
  await joinFleet({
    ...shared,
    servers,
    id: 'bob',
    electable: false,
    tasks: [reports.handle(), charger.handle()],
  });
  process.once('disconnect', () => process.exit());
  process.send?.('ready');
  const startedAt = performance.now();
  for (let sent = 0; ;) {
    await delay(1);
    for (; sent < ((performance.now() - startedAt) * rate) / 1_000; sent += 1)
      connection.publish(`chargers.c${sent % chargers}.heartbeat`, '{"site":"north","firmware":1}');
  }
}

async function measure(): Promise<void> {
  const server = await startPrivateServer({ syncAlways: false });
  const leader = await joinFleet({ ...shared, servers: server.url, id: 'ada' });
  const connection = await connect({ servers: server.url });
  const { streams } = await connection.jetstreamManager();
  const worker = fork(import.meta.filename, [String(rate), String(seconds), server.url]);
  const sample = async () => {
    const [{ sources = [] }, { state }] = await Promise.all([
      leader.fleet.status(),
      streams.info(`CONCLAVE_${shared.fleet}`),
    ]);
    const { last_seq: last, bytes } = state;
    const { user, system } = process.cpuUsage();
    return { heartbeats: sources[0]?.position ?? 0, cpuMicroseconds: user + system, entries: last, bytes };
  };
  try {
    await once(worker, 'message');
    await delay(WARM_UP_MS);
    const before = await sample();
    await delay(seconds * 1_000);
    const after = await sample();
    const heartbeats = after.heartbeats - before.heartbeats;
    const each = (['cpuMicroseconds', 'entries', 'bytes'] as const).map(
      (name) => `${name} ${((after[name] - before[name]) / heartbeats).toFixed(2)}`,
    );
    console.log(
      `${heartbeats} heartbeats of ${chargers} chargers in ${seconds} s; for each: ${each.join(', ')}`,
    );
  } finally {
    worker.disconnect();
    await connection.close();
    await leader.leave();
    await server.stop();
  }
}

const [servers] = process.argv.slice(4);
await (servers === undefined ? measure() : work(servers));
