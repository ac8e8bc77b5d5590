/**
 * Peak memory of a fleet that is as full as its settings allow, for several kinds of payload: of the leader, a standby, an HTTP
 * server, and an agent that starts from a snapshot.
 *
 * `KEPT_MIB` sets `keptBytesMax`. `LIMIT_MIB` gives each process half of that as its heap, as Node does in a container.
 * Arguments name the rows; default: the payloads. `machines` and `conversations` are idle fleets, whose size `SCALE` multiplies.
 * `STORE` names a folder that keeps them for the next run.
 */
import { ConclaveError, connectFleet, defaultSettings, startPrivateServer, type Fleet } from 'conclave';
import { connect } from 'nats';
import { randomBytes } from 'node:crypto';
import { startAgent, type Usage } from './agent-pool.ts';
import { startWatchedHttp } from './http-process.ts';
import { ask, endProcess } from './processes.ts';
import { machineText } from './report/machine.ts';
import { idleColumns, idleKinds, measureIdle } from './idle-fleet.ts';

const MIB = 2 ** 20;
/** A full fleet refuses a submit only after the client has retried for this long. */
const SUBMIT_TIMEOUT_MS = 20_000;
/** A process is silent while it takes a snapshot. */
const PATIENCE_MS = 300_000;
const text = (length: number): string => randomBytes(length / 2).toString('hex');

interface Shape {
  readonly batch: number;
  readonly payload: () => unknown;
}

const shapes: Readonly<Record<string, Shape>> = {
  none: { batch: 1_000, payload: () => null },
  '1kb': { batch: 300, payload: () => ({ text: text(1_000) }) },
  '200kb': { batch: 2, payload: () => text(200_000) },
  // One character beyond Latin-1 makes V8 store the whole string with two bytes for each character.
  '200kb-unicode': { batch: 2, payload: () => `€${text(200_000)}` },
};

const keptBytesMax = Number(process.env['KEPT_MIB'] ?? defaultSettings.keptBytesMax / MIB) * MIB;
const limitMib = Number(process.env['LIMIT_MIB'] ?? 3_072);
/** Nothing leaves memory, as without a value stream. Snapshots come sooner than by default, and a long pause does not change who leads. */
const settings = {
  keptBytesMax,
  coldAfterMs: 0,
  snapshotEntries: 2_000,
  leaderSilenceMs: 60_000,
  deadAfterIntervals: 60,
};
process.env['NODE_OPTIONS'] = `${process.env['NODE_OPTIONS'] ?? ''} --max-old-space-size=${limitMib / 2}`;

/** Submits until the fleet refuses. */
async function fill(servers: string, { batch, payload }: Shape): Promise<void> {
  const fleet = await connectFleet({ servers, timeoutMs: SUBMIT_TIMEOUT_MS });
  for (;;) {
    try {
      await fleet.submitMany(Array.from({ length: batch }, () => ({ type: 'nobody', payload: payload() })));
    } catch (error) {
      if (!(error instanceof ConclaveError && error.code === 'LIMIT_REACHED')) throw error;
      return fleet.close();
    }
  }
}

/** Writes small entries until two snapshots of the full state have been saved. */
async function snapshotTwice(fleet: Fleet, servers: string): Promise<void> {
  const connection = await connect({ servers });
  const { sequence } = await fleet.status();
  const saved = new Set<string>();
  const manifests = connection.subscribe('_conclave.default.snapshot.*.manifest');
  const listening = (async () => {
    for await (const { subject } of manifests)
      if (Number.parseInt(subject.split('.')[3] ?? '', 10) >= sequence) saved.add(subject);
  })();
  while (saved.size < 2) {
    await fleet.pause('type:other');
    await fleet.resume('type:other');
  }
  await connection.close();
  await listening;
}

async function measure(name: string, shape: Shape): Promise<void> {
  const server = await startPrivateServer({ binary: process.env['CONCLAVE_NATS_SERVER'], syncAlways: false });
  const servers = server.url;
  const leader = await startAgent({ servers, settings, id: 'leader', priority: 9 });
  const standby = await startAgent({ servers, settings, id: 'standby' });
  const http = await startWatchedHttp({ servers, fleet: 'default' });
  const fleet = await connectFleet({ servers, timeoutMs: PATIENCE_MS });
  await fill(servers, shape);
  const tasks = (await fleet.status()).tasks.total;
  await snapshotTwice(fleet, servers);
  const late = await startAgent({ servers, settings, id: 'late' });
  while ((await fleet.agents()).every(({ id, isStandby }) => id !== 'late' || !isStandby))
    await new Promise((resolve) => setTimeout(resolve, 250));
  const agents = [leader, standby, late];
  const usages = await Promise.all(agents.map((agent) => ask<Usage>(agent, 'heap')));
  const peaks = [...usages, await http.usage()].map(({ peakBytes }) => Math.round(peakBytes / MIB));
  const heap = Math.round((usages[0]?.heapBytes ?? NaN) / MIB);
  console.log(`| ${[name, tasks, heap, ...peaks].join(' | ')} |`);
  await fleet.close();
  await http.end();
  for (const agent of agents) await endProcess(agent);
  await server.stop();
}

const all = [...Object.keys(shapes), ...Object.keys(idleKinds)];
const asked = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(shapes);
const unknown = asked.find((name) => !all.includes(name));
if (unknown !== undefined) throw new Error(`no row ${unknown}; there are ${all.join(', ')}`);
console.log(
  `${machineText()}; keptBytesMax ${keptBytesMax / MIB} MiB; limit ${limitMib} MiB. Memory is in MiB.`,
);
const backlogs = Object.entries(shapes).filter(([name]) => asked.includes(name));
if (backlogs.length > 0)
  console.log('| payload | tasks | live heap | peak: leader | standby | new agent | HTTP server |');
for (const [name, shape] of backlogs) await measure(name, shape);
const idle = Object.entries(idleKinds).filter(([name]) => asked.includes(name));
if (idle.length > 0) console.log(`| ${idleColumns.join(' | ')} |`);
const options = { scale: Number(process.env['SCALE'] ?? 1), store: process.env['STORE'] };
for (const [name, kind] of idle) console.log(`| ${(await measureIdle(name, kind, options)).join(' | ')} |`);
