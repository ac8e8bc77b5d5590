/** A million actors that calls have created: their memory, and a backup with its restore. */
import { setTimeout as delay } from 'node:timers/promises';
import { inLanes } from '../archived/orders.ts';
import { figure, report, scaled, withRestoredSite, type Site } from '../archived/site.ts';
import { startWatchedHttp } from '../http-process.ts';
import { ask } from '../processes.ts';
import { install, nameOf, plainDevice, serialOf } from './devices.ts';
import { bare, heldBytesOf, LANES, patient, reportBroker } from './settings.ts';

const BY_CALLS = scaled(1_000_000);
/** After the restore, one of this many actors is also called. */
const CALLED_EVERY = 200;

/** The second half shows what one more actor costs. */
export async function measureByCalls(site: Site): Promise<void> {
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
  reportBroker(site);
  await http.end();
  await withRestoredSite(site, (restored) => checkStates(restored, 2 * half));
}

/** In the rows, because the leader limits the rate of reads, and a million calls would double the time. Any other actor is called. */
async function checkStates(site: Site, count: number): Promise<void> {
  const reader = await site.startProgram('idle-reader', { ...bare, ...patient });
  const called = await ask<number[]>(reader, { count });
  for (let number = 0; number < count; number += CALLED_EVERY) called.push(number);
  await site.startProgram('idle-worker');
  await site.fleet.resume('*');
  await inLanes(called.length, LANES, async (i) => {
    const number = called[i] ?? 0;
    const serial = await site.fleet.actor(plainDevice, nameOf(number)).call('identify');
    if (serial !== serialOf(number)) throw new Error(`${nameOf(number)} has another state after the restore`);
  });
  report(
    'actors with their own state after the restore',
    `all ${figure(count)}, of which ${figure(called.length)} were called`,
  );
}
