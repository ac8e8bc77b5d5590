/**
 * Measures the time to show a past state, for fleets with 1,000 and with 50,000 retained tasks. The same moments are requested
 * right after the server starts, and `LOOKED_MS` after a console has drawn its time rail. A browser also opens a link to the
 * first moment on a fresh server, and a link to the present as a baseline for page load.
 */
import { startPrivateServer } from 'conclave';
import { setTimeout as delay } from 'node:timers/promises';
import { chromium } from 'playwright-core';
import { browserPath } from '../test/support/browser.ts';
import { startWatchedHttp } from './http-process.ts';
import { SyntheticFleet } from './synthetic-fleet.ts';

const SPAN_MS = 1_800_000;
const LOOKED_MS = 2_000;
/** The second one has a snapshot where its ledger reaches 64 MiB, as the snapshotter would take it. */
const shapes = [
  { ended: 1_000, agents: 20, entries: 3_000, tasks: 1, snapshotAfter: Infinity },
  { ended: 50_000, agents: 200, entries: 900, tasks: 200, snapshotAfter: 700 },
] as const;
/** Positions to request, in this order, as fractions of the ledger's length. */
const places = [0.62, 0.3, 0.31, 0.95, 0.05, 0.8, 0.801, 0.5] as const;

const server = await startPrivateServer({ binary: process.env['CONCLAVE_NATS_SERVER'], syncAlways: false });
const servers = server.url;

async function timeOf(url: string): Promise<number> {
  const startedAt = performance.now();
  const answer = await fetch(url);
  if (answer.status !== 200) throw new Error(`${url}: ${answer.status} ${await answer.text()}`);
  await answer.arrayBuffer();
  return Math.round(performance.now() - startedAt);
}

const executablePath = browserPath();
if (executablePath === null) console.log('SKIPPED: there is no Chromium to open a link with');
const browser =
  executablePath === null
    ? null
    : await chromium.launch({ executablePath, args: ['--no-sandbox', '--disable-gpu'] });

/** The time until the page shows the state that its URL names. */
async function openedIn(
  where: { readonly servers: string; readonly fleet: string },
  query: string,
): Promise<number> {
  const http = await startWatchedHttp(where);
  const page = await browser?.newPage();
  const startedAt = performance.now();
  await page?.goto(`${http.url}/${query}`);
  await page?.locator('html:not([data-moving]) .verdict').waitFor();
  const takenMs = Math.round(performance.now() - startedAt);
  await page?.close();
  await http.end();
  return takenMs;
}

for (const { ended, agents, entries, tasks, snapshotAfter } of shapes) {
  const startedAt = Date.now() - SPAN_MS;
  const shape = { agents, slots: 4, pending: 100, ended, startedAt };
  const fleet = await SyntheticFleet.start({ servers, fleet: `kept_${ended}`, ...shape });
  for (let i = 1; i <= entries; i += 1) {
    await fleet.work(tasks, startedAt + (i / entries) * SPAN_MS);
    if (i === snapshotAfter) await fleet.save();
  }
  for (const hasRail of [false, true]) {
    const http = await startWatchedHttp({ servers, fleet: `kept_${ended}` });
    const api = `${http.url}/coordination`;
    if (hasRail) {
      await timeOf(`${api}/history`);
      await delay(LOOKED_MS);
    }
    await http.usage();
    const times: number[] = [];
    for (const place of places)
      times.push(await timeOf(`${api}/overview?at=${Math.round(place * fleet.state.sequence)}`));
    const { stallMsMax, residentBytes } = await http.usage();
    const when = hasRail ? 'with a rail' : 'at once';
    const costs = `stall ${Math.round(stallMsMax)} ms, ${Math.round(residentBytes / 1e6)} MB`;
    console.log(`${ended} kept tasks, ${when}: ${times.join(', ')} ms (${costs})`);
    await http.end();
  }
  if (browser !== null) {
    const where = { servers, fleet: `kept_${ended}` };
    const link = `?at=${Math.round(places[0] * fleet.state.sequence)}`;
    const [now, then] = [await openedIn(where, ''), await openedIn(where, link)];
    console.log(`${ended} retained tasks: the page opens in ${now} ms, and a link to the past in ${then} ms`);
  }
  await fleet.close();
}
await browser?.close();
await server.stop();
