/** The rate of submits with an idempotency key that a fleet sustains. */
import { defaultSettings, type Fleet } from 'conclave';
import type { ChildProcess } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';
import type { Usage } from '../agent-pool.ts';
import { ask } from '../processes.ts';
import { inLanes, keyedTask, runTasks } from './orders.ts';
import { figure, MIB, report, reportProfile, scaled, secondsOf, withSite, type Site } from './site.ts';

const RATE = 1_000;
const LANES = 200;
const TICKS_PER_SECOND = 50;
const WINDOW_SECONDS = defaultSettings.idempotencyWindowMs / 1_000;
const settings = {
  requestKeysMax: scaled(defaultSettings.requestKeysMax),
  requestWindowMs: scaled(defaultSettings.requestWindowMs),
  valueStreamBytesMax: scaled(defaultSettings.valueStreamBytesMax),
};

async function runOne(fleet: Fleet): Promise<void> {
  await (await fleet.submit(keyedTask())).result();
}

async function reportRoom(site: Site, leader: ChildProcess): Promise<void> {
  const [{ peakBytes }, { health, reasons }] = [await ask<Usage>(leader, 'usage'), await site.fleet.status()];
  const sizes = `archive ${figure((await site.archiveBytes()) / MIB)} MiB, leader's peak ${figure(peakBytes / MIB)} MiB`;
  report('the fleet with those keys', [sizes, health, ...reasons].join('; '));
}

/** Stores the keys of one window at the target rate as fast as it can, and then measures single submits on top of those. */
export function measureKeys(): Promise<void> {
  return withSite(async (site) => {
    const { fleet } = site;
    const leader = await site.start(settings);
    const [held, singles, first] = [scaled(RATE * WINDOW_SECONDS), scaled(200_000), keyedTask()];
    const { id } = await fleet.submit(first);
    const fillSeconds = await secondsOf(() => runTasks(fleet, held, keyedTask));
    report(`${figure(held)} keyed tasks in batches`, `${figure(held / fillSeconds)} a second`);
    const rate = singles / (await secondsOf(() => inLanes(singles, LANES, () => runOne(fleet))));
    if ((await fleet.submit(first)).id !== id) throw new Error('the first key is no longer known');
    report('single keyed submits beside those keys', `${figure(rate)} a second`, {
      text: `at least ${figure(RATE)}`,
      isMet: rate >= RATE,
    });
    await reportRoom(site, leader);
    if (rate < RATE)
      await reportProfile('the leader', leader, () => inLanes(singles / 10, LANES, () => runOne(fleet)));
  });
}

/** Offers the target rate for longer than the window, so that keys also expire. */
export function measurePacedKeys(): Promise<void> {
  return withSite(async (site) => {
    const leader = await site.start({ ...settings, idempotencyWindowMs: scaled(1_000 * WINDOW_SECONDS) });
    const count = RATE * scaled(1.25 * WINDOW_SECONDS);
    const began = performance.now();
    let lateMsMax = 0;
    await inLanes(count, RATE, async (number) => {
      const dueAt = began + (1_000 / TICKS_PER_SECOND) * Math.floor((number * TICKS_PER_SECOND) / RATE);
      if (dueAt > performance.now()) await delay(dueAt - performance.now());
      await runOne(site.fleet);
      lateMsMax = Math.max(lateMsMax, performance.now() - dueAt);
    });
    const rate = (1_000 * count) / (performance.now() - began);
    report(
      `${figure(count)} keyed submits, offered at ${figure(RATE)} a second`,
      `${figure(rate)} a second; the slowest result took ${figure(lateMsMax)} ms`,
      { text: `at least ${figure(RATE)}`, isMet: Math.round(rate) >= RATE },
    );
    await reportRoom(site, leader);
  });
}
