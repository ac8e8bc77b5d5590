/**
 * Measures the console with 10,000 busy agents and 100,000 tasks: the server with zero, one and ten viewers, and one browser
 * while it scrolls and types. `CONCLAVE_CHROMIUM` overrides the browser in `PATH`.
 */
import { startPrivateServer } from 'conclave';
import { setTimeout as delay } from 'node:timers/promises';
import { chromium, type Page } from 'playwright-core';
import { WebSocket } from 'ws';
import { browserPath } from '../test/support/browser.ts';
import { startWatchedHttp } from './http-process.ts';
import { SyntheticFleet } from './synthetic-fleet.ts';

/** The browser globals that this file uses. */
declare const requestAnimationFrame: (next: (now: number) => void) => void;
declare const PerformanceObserver: new (
  hear: (list: { readonly getEntries: () => readonly { readonly duration: number }[] }) => void,
) => { readonly observe: (what: object) => void };

const SHAPE = { agents: 10_000, slots: 4, pending: 20_000, ended: 50_000 };
const WORK_EVERY_MS = 100;
const TASKS_AT_ONCE = 20;
const MEASURED_MS = 5_000;
/** The streams that the overview page subscribes to. */
const streams = ['live', 'recent'];
const lists = [
  { at: '#/tasks', text: 'host_12' },
  { at: '#/agents', text: 'agent_12' },
];

const server = await startPrivateServer({ binary: process.env['CONCLAVE_NATS_SERVER'], syncAlways: false });
const where = { servers: server.url, fleet: 'large' };
const fleet = await SyntheticFleet.start({ ...where, ...SHAPE, startedAt: Date.now() - 60_000 });
// Wait until the retention limit for ended tasks is reached.
while (fleet.state.ended.size < SHAPE.ended) await fleet.work(1_000);
await fleet.save();
fleet.beat();
const working = setInterval(() => void fleet.work(TASKS_AT_ONCE), WORK_EVERY_MS);
const http = await startWatchedHttp(where);

const sockets: WebSocket[] = [];
for (const viewers of [0, 1, 10]) {
  while (sockets.length < viewers * streams.length) {
    const stream = streams[sockets.length % streams.length] ?? '';
    sockets.push(new WebSocket(`${http.url.replace('http', 'ws')}/coordination/${stream}`));
  }
  await delay(1_000);
  await http.usage();
  await delay(MEASURED_MS);
  const { cpuMs, stallMsMax } = await http.usage();
  const share = Math.round((cpuMs / MEASURED_MS) * 1_000) / 10;
  console.log(`${viewers} viewers: ${share} % of a core, longest stall ${Math.round(stallMsMax)} ms`);
}
for (const socket of sockets) socket.close();

const executablePath = browserPath();
if (executablePath === null) console.log('SKIPPED: there is no Chromium');
else {
  const browser = await chromium.launch({ executablePath, args: ['--no-sandbox', '--disable-gpu'] });
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  for (const { at, text } of lists) {
    await page.goto(`${http.url}/${at}`);
    await page.locator('tr[data-row]').first().waitFor();
    const { perSecond, longestMs } = await scrolled(page);
    const answeredMs = await typed(page, text);
    console.log(
      `${at}: ${perSecond} frames per second, longest frame ${longestMs} ms, input latency ${answeredMs} ms`,
    );
  }
  await browser.close();
}
clearInterval(working);
await http.end();
await fleet.close();
await server.stop();

/** Scrolls the list by a few rows per frame. */
async function scrolled(page: Page): Promise<{ readonly perSecond: number; readonly longestMs: number }> {
  const times = await page.locator('.scroller').evaluate(
    (box: { scrollTop: number }, ms) =>
      new Promise<number[]>((resolve) => {
        const frames: number[] = [];
        const next = (now: number): void => {
          frames.push(now);
          box.scrollTop += 90;
          if (now - (frames[0] ?? now) < ms) requestAnimationFrame(next);
          else resolve(frames);
        };
        requestAnimationFrame(next);
      }),
    MEASURED_MS,
  );
  const gaps = times.slice(1).map((time, i) => time - (times[i] ?? time));
  const total = gaps.reduce((sum, gap) => sum + gap, 0);
  return { perSecond: Math.round((gaps.length / total) * 1_000), longestMs: Math.round(Math.max(...gaps)) };
}

/** The longest delay from a key press to the next paint, which the browser rounds to 8 ms; 0 means under 16 ms. */
async function typed(page: Page, text: string): Promise<number> {
  const seen = await page.evaluateHandle(() => {
    const seen = { ms: 0 };
    new PerformanceObserver((list) => {
      for (const { duration } of list.getEntries()) seen.ms = Math.max(seen.ms, duration);
    }).observe({ type: 'event', durationThreshold: 16 });
    return seen;
  });
  await page.getByRole('searchbox', { name: 'Find' }).first().pressSequentially(text, { delay: 150 });
  await delay(1_000);
  return (await seen.jsonValue()).ms;
}
