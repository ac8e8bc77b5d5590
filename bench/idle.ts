/**
 * Measures ten million idle actors on a real server. Arguments name the rows; default: both. `SCALE` multiplies the counts, and only 1
 * measures the default settings. docs/internals/performance.md describes the rows.
 */
import { defaultSettings } from 'conclave';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { isFleetSetting } from '../src/domain/settings/stored-settings.ts';
import type { Usage } from './agent-pool.ts';
import { inLanes } from './archived/orders.ts';
import {
  figure,
  MIB,
  report,
  SCALE,
  scaled,
  secondsOf,
  untilIdle,
  withSite,
  type AgentSettings,
  type Site,
} from './archived/site.ts';
import { startWatchedHttp } from './http-process.ts';
import { device, install, nameOf, plainDevice, VARIANTS } from './idle/devices.ts';
import { ask } from './processes.ts';
import { machineText } from './report/machine.ts';

const rows = { calls: measureByCalls, generated: measureGenerated };
const [BY_CALLS, GENERATED, RANDOM_CALLS] = [scaled(1_000_000), scaled(10_000_000), scaled(200_000)];
const LANES = 200;
const GIB = 1_024 * MIB;
/** Idle actors leave memory at once, and request keys expire soon, so that memory has only what lasts. */
const bare: AgentSettings = { coldAfterMs: 1, warmBytes: 1, requestWindowMs: 5_000 };
/** Filling a fleet keeps the leader busy for long stretches. */
const patient: AgentSettings = {
  appendTimeoutMs: 60_000,
  appendResignReplicatedMs: 120_000,
  leaderSilenceMs: 60_000,
  deadAfterIntervals: 60,
};
const filling: AgentSettings = { ...bare, ...patient, ledgerKeptMs: 0 };
const usual: AgentSettings =
  SCALE < 1
    ? { warmBytesMax: scaled(defaultSettings.warmBytesMax), warmBytes: scaled(defaultSettings.warmBytes) }
    : {};

async function heldBytesOf(agent: ChildProcess): Promise<number> {
  await untilIdle(agent);
  // Buffers are freed after the collection that finds them unused.
  await ask(agent, 'heap');
  const { heapBytes, bufferBytes } = await ask<Usage>(agent, 'heap');
  return heapBytes + bufferBytes;
}

/** The second half shows what one more actor costs. */
async function measureByCalls(site: Site): Promise<void> {
  const { fleet, servers } = site;
  const leader = await site.startElectable({ ...bare, ...patient });
  await site.startProgram('idle-worker');
  const http = await startWatchedHttp({ servers, fleet: 'default' });
  const half = Math.ceil(BY_CALLS / 2);
  const bytesAfter = async (first: number): Promise<number[]> => {
    await inLanes(half, LANES, (i) => install(fleet, plainDevice, first + i));
    while ((await fleet.status()).tasks.byStatus.suspended < first + half) await delay(250);
    // Expired keys go with the next write.
    await delay(2 * (bare.requestWindowMs ?? 0));
    await fleet.pause('type:other').then(() => fleet.resume('type:other'));
    return [await heldBytesOf(leader), await http.heldBytes()];
  };
  const [before, after] = [await bytesAfter(0), await bytesAfter(half)];
  for (const [i, [who, most]] of (
    [
      ['the leader', 100],
      ['an HTTP server', 15],
    ] as const
  ).entries()) {
    const each = ((after[i] ?? 0) - (before[i] ?? 0)) / half;
    report(`memory for one more of ${figure(2 * half)} idle actors, in ${who}`, `${figure(each)} bytes`, {
      text: `at most ${most}`,
      isMet: each <= most,
    });
  }
  await http.end();
}

async function measureGenerated(site: Site): Promise<void> {
  const { fleet } = site;
  const generator = await site.startProgram('idle-generator', filling);
  await site.startProgram('idle-worker');
  await inLanes(VARIANTS, 1, (number) => install(fleet, device, number));
  await ask(generator, { count: GENERATED });
  await site.stop();
  const leader = await site.startElectable(usual);
  for (const name of Object.keys(filling).filter(isFleetSetting))
    if (!(name in usual)) await fleet.resetSetting(name);
  await site.startProgram('idle-worker');
  await fleet.actor(device, nameOf(0)).call('report');
  await untilIdle(leader);
  const { stream } = await fleet.storage();
  report(`value stream for ${figure(GENERATED)} actors`, `${figure((stream?.liveBytes ?? 0) / MIB)} MiB`);
  await measurePage(site, leader);
  const callOne = () => fleet.actor(device, nameOf(Math.floor(Math.random() * GENERATED))).call('report');
  const { cpuMs } = await ask<Usage>(leader, 'usage');
  const seconds = await secondsOf(() => inLanes(RANDOM_CALLS, LANES, callOne));
  const usedMs = (await ask<Usage>(leader, 'usage')).cpuMs - cpuMs;
  report(
    'calls in random order',
    `${figure(RANDOM_CALLS / seconds)} a second; ${figure((1_000 * usedMs) / RANDOM_CALLS)} µs of the leader each`,
  );
  const held = await heldBytesOf(leader);
  const { residentBytes } = await ask<Usage>(leader, 'usage');
  report(
    "the leader's memory after those",
    `${figure(residentBytes / MIB)} MiB resident; ${figure(held / MIB)} MiB in heap and buffers`,
    { text: 'at most 1.5 GiB', isMet: residentBytes <= 1.5 * GIB },
  );
  await measureStandby(site, leader);
}

async function measurePage({ fleet }: Site, leader: ChildProcess): Promise<void> {
  await ask(leader, 'usage');
  const began = performance.now();
  const { total } = await fleet.tasks({ type: 'device', where: { model: 'X' } });
  const seconds = (performance.now() - began) / 1_000;
  const { stallMsMax } = await ask<Usage>(leader, 'usage');
  report(
    `a page by \`where\`, with its total of ${figure(total ?? NaN)}`,
    `${figure(1_000 * seconds)} ms; longest stall ${figure(stallMsMax)} ms`,
    { text: 'at most 500 and 100', isMet: seconds <= 0.5 && stallMsMax <= 100 },
  );
}

async function measureStandby(site: Site, leader: ChildProcess): Promise<void> {
  const { fleet } = site;
  const began = performance.now();
  const standby = await site.startElectable(usual);
  const { id } = await ask<Usage>(standby, 'usage');
  while (!(await fleet.agents()).some((each) => each.id === id && each.isStandby)) await delay(100);
  await untilIdle(standby);
  // `untilIdle` ends with a second in which the process has done nothing.
  const start = (performance.now() - began) / 1_000 - 1;
  report('the start of a standby, with its directory', `${figure(start)} s`, {
    text: 'at most 15',
    isMet: start <= 15,
  });
  const killed = once(leader, 'exit');
  leader.kill('SIGKILL');
  const seconds = await secondsOf(() => killed.then(() => install(fleet, device, GENERATED)));
  report('from killing the leader until a new name is accepted', `${figure(1_000 * seconds)} ms`, {
    text: 'at most 500',
    isMet: seconds <= 0.5,
  });
}

const asked = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(rows);
const unknown = asked.find((name) => !Object.hasOwn(rows, name));
if (unknown !== undefined) throw new Error(`no row ${unknown}; there are ${Object.keys(rows).join(', ')}`);
if (!(SCALE >= 0.001 && SCALE <= 1)) throw new Error('SCALE must be from 0.001 to 1');

console.log(`${machineText()}; scale ${SCALE}`);
for (const name of asked) await withSite(rows[name as keyof typeof rows]);
