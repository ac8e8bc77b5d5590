/** A fleet of the previous release with cold actors is upgraded under calls. It also compares what a call to a cold actor costs the leader. */
import type { ChildProcess } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import type { Usage } from '../agent-pool.ts';
import { inLanes } from '../archived/orders.ts';
import { figure, report, scaled, untilIdle, type Site } from '../archived/site.ts';
import { previousRelease } from '../contestants/release.ts';
import { ask } from '../processes.ts';
import { counterOf, nameOf } from './devices.ts';
import { bare, LANES, patient } from './settings.ts';

const [ACTORS, MEASURED_CALLS] = [scaled(200_000), scaled(25_000)];
const CALLERS = 20;
const settings = { ...bare, ...patient, formatDelayMs: 1_000 };
const counter = counterOf();

export async function measureUpgrade(site: Site): Promise<void> {
  const [{ fleet }, { library, name }] = [site, await previousRelease()];
  const counts = new Uint32Array(ACTORS);
  const add = async (number = randomInt(ACTORS)): Promise<void> => {
    await fleet.actor(counter, nameOf(number)).call('add');
    counts[number] = (counts[number] ?? 0) + 1;
  };
  const old = [
    await site.startElectable(settings, library),
    await site.startProgram('idle-worker', {}, library),
  ] as const;
  await inLanes(ACTORS, LANES, add);
  const before = await costOf(old[0], add);

  const upgraded = new AbortController();
  const calls = inLanes(CALLERS, CALLERS, async () => {
    while (!upgraded.signal.aborted) await add();
  });
  const leader = await site.startElectable(settings);
  await site.startProgram('idle-worker');
  for (const agent of old.toReversed()) if (agent.kill('SIGTERM')) await once(agent, 'exit');
  // The record of a task in memory is part of its type's bytes there, and a row is not.
  while (((await fleet.storage()).types[0]?.memoryBytes ?? Infinity) > 20 * ACTORS + 2 ** 20)
    await delay(1_000);
  upgraded.abort();
  await calls;

  const after = await costOf(leader, add);
  report(
    `the leader's CPU time for a call to one of ${figure(ACTORS)} cold actors`,
    `${figure(after)} µs; ${figure(before)} in ${name}`,
    { text: 'no more', isMet: after <= before },
  );
  await inLanes(ACTORS, LANES, async (number) => {
    const count = (await fleet.actor(counter, nameOf(number)).call('add')) - 1;
    if (count !== counts[number])
      throw new Error(`${nameOf(number)} has counted ${count} of ${counts[number]} calls`);
  });
  const { current } = (await fleet.status()).format;
  report(`actors with their exact count in format ${current}`, `all ${figure(ACTORS)}`);
}

/** In microseconds. It includes moving the actors out again. A first round lets the compiler do its work. */
async function costOf(leader: ChildProcess, call: () => Promise<void>): Promise<number> {
  const cpuMsAfterRound = async (): Promise<number> => {
    await inLanes(MEASURED_CALLS, LANES, () => call());
    await untilIdle(leader);
    return (await ask<Usage>(leader, 'usage')).cpuMs;
  };
  const first = await cpuMsAfterRound();
  return (1_000 * ((await cpuMsAfterRound()) - first)) / MEASURED_CALLS;
}
