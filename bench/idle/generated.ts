/** Ten million generated actors: the value stream, a page, calls, the leader's memory and a fail-over. */
import { defaultSettings } from 'conclave';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { isFleetSetting } from '../../src/domain/settings/stored-settings.ts';
import type { Usage } from '../agent-pool.ts';
import { inLanes } from '../archived/orders.ts';
import { figure, MIB, report, SCALE, scaled, secondsOf, untilIdle } from '../archived/site.ts';
import type { AgentSettings, Site } from '../archived/site.ts';
import { ask } from '../processes.ts';
import { device, install, nameOf, VARIANTS } from './devices.ts';
import { heldBytesOf, LANES, patient, reportBroker } from './settings.ts';

const [GENERATED, RANDOM_CALLS] = [scaled(10_000_000), scaled(60_000)];
const GIB = 1_024 * MIB;
const filling: AgentSettings = { ...patient, ledgerKeptMs: 0 };
const usual: AgentSettings =
  SCALE < 1
    ? { warmBytesMax: scaled(defaultSettings.warmBytesMax), warmBytes: scaled(defaultSettings.warmBytes) }
    : {};

export async function measureGenerated(site: Site): Promise<void> {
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
  reportBroker(site);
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
