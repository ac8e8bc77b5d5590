/**
 * Takes the console screenshots for the docs (`make pictures`). A real browser views the scripted night of `test/night` on a
 * real server. Both clocks are stopped, so the pictures are reproducible. Those of runs are of a live fleet.
 */
import { execa } from 'execa';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { chromium, type BrowserContextOptions, type Locator, type Page } from 'playwright-core';
import { makeToken } from '../../src/http/access/tokens.ts';
import { playNight } from '../../test/e2e/one-run-night.ts';
import { joinFleet, startHttpServer, startPrivateServer } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { binary } from '../../test/support/nats-server.ts';
import { incidents } from '../../test/night/incidents.ts';
import { perimeter } from '../../test/night/perimeter.ts';
import { stage, type StagedStory } from '../../test/night/stage.ts';
import { browserPath } from '../../test/support/browser.ts';
import { root, textOf } from '../../test/support/docs.ts';
import { stepsOf } from '../../test/support/tutorial.ts';
import { until } from '../../test/support/until.ts';

interface Picture {
  readonly name: string;
  readonly scheme: 'light' | 'dark';
  readonly address: string;
  /** Shows only the elements that match `selector`, in a window of this width, so that they stay legible within a page. */
  readonly crop?: { readonly width: number; readonly selector: string };
  /** Interaction before the screenshot. */
  readonly act?: (page: Page) => Promise<void>;
}

const pictures: readonly Picture[] = [
  { name: 'overview-light', scheme: 'light', address: '#/overview' },
  {
    name: 'tasks-light',
    scheme: 'light',
    address: '#/tasks',
    act: (page) => page.getByText('invoice_8841.iso').click(),
  },
  { name: 'schedules-light', scheme: 'light', address: '#/schedules/sweep' },
  { name: 'machines-dark', scheme: 'dark', address: '#/machines/election', act: chartDrawn },
];

const incidentPictures = inBothSchemes('statechart', {
  address: '#/machines',
  crop: { width: 1300, selector: '.machines > :not(.pick)' },
  act: chartDrawn,
});

function inBothSchemes(name: string, picture: Omit<Picture, 'name' | 'scheme'>): Picture[] {
  return (['light', 'dark'] as const).map((scheme) => ({ ...picture, name: `${name}-${scheme}`, scheme }));
}

function chartDrawn(page: Page): Promise<void> {
  return page.getByRole('img', { name: 'The statechart' }).waitFor();
}

const executablePath = browserPath();
if (executablePath === null) throw new Error('there is no Chromium: install the package `chromium`');
const visitor = makeToken('oncall', ['read', 'operate', 'admin']);
const browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] });
try {
  await takeHunters();
  await takeCheckout();
  await takeFleet();
  await takeRuns();
  await takeAll(perimeter(), pictures);
  await takeAll(await incidents(), incidentPictures);
} finally {
  await browser.close();
}

async function takeAll(story: StagedStory, all: readonly Picture[]): Promise<void> {
  const shown = await stage(story, { visitor });
  try {
    for (const picture of all) await take(picture, shown.http.url, story.now);
  } finally {
    await shown.close();
  }
}

/** Saves a program of the README, and returns its folder. Inside the package, the name `conclave` resolves to the package itself. */
function saveProgram(file: string): string {
  const program = stepsOf(textOf('README.md')).find((step) => step.kind === 'save' && step.file === file);
  if (program?.kind !== 'save') throw new Error(`the README has no ${file}`);
  const cwd = join(root, 'dist');
  writeFileSync(join(cwd, file), program.text);
  return cwd;
}

/** Runs the README's first program, and opens the console that it serves. */
async function takeHunters(): Promise<void> {
  const cwd = saveProgram('hunters.mts');
  const nats = await startPrivateServer({ binary, syncAlways: false });
  const options = { cwd, env: { NATS_URL: nats.url }, preferLocal: true, detached: true, reject: false };
  const hunters = execa('node', ['hunters.mts'], options);
  try {
    for await (const line of hunters) {
      const [, url, address] = /^console: (.+)\/(#.+)$/.exec(line) ?? [];
      if (url === undefined || address === undefined) continue;
      const act = async (page: Page): Promise<void> => {
        await chartDrawn(page);
        await page
          .getByText(/is dead$/)
          .first()
          .waitFor();
      };
      // As a terminal does, to the whole process group. The loop ends with the program.
      await take({ name: 'hunters-dark', scheme: 'dark', address, act }, url, null).finally(() =>
        process.kill(-Number(hunters.pid), 'SIGINT'),
      );
    }
  } finally {
    await nats.stop();
  }
}

/** Runs the README's workflow as its reader does: once with a crash, and once more. */
async function takeCheckout(): Promise<void> {
  const cwd = saveProgram('checkout.mts');
  const nats = await startPrivateServer({ binary, syncAlways: false });
  const options = { servers: nats.url, log: silentLog };
  const agents = await Promise.all(
    [1, 2, 3].map((number) => joinFleet({ ...options, id: `agent_${number}` })),
  );
  const http = await startHttpServer({ ...options, port: 0, tokens: [visitor.entry] });
  try {
    const run = execa({ cwd, env: { NATS_URL: nats.url }, preferLocal: true });
    await run('node', ['checkout.mts', '--crash'], { reject: false });
    await run('node', ['checkout.mts']);
    const listed = await agents[0]?.fleet.tasks();
    const address = `#/tasks/${listed?.tasks[0]?.id}`;
    const act = (page: Page) => page.getByText('cooling-off').first().waitFor();
    const crop = { width: 1000, selector: '.run > article > :not(.beside)' };
    for (const picture of inBothSchemes('checkout', { address, crop, act }))
      await take(picture, http.url, null);
  } finally {
    await http.close();
    await Promise.all(agents.map((agent) => agent.leave()));
    await nats.stop();
  }
}

/** A healthy fleet at work. Its handlers return once the pictures are taken. */
async function takeFleet(): Promise<void> {
  const nats = await startPrivateServer({ binary, syncAlways: false });
  const options = { servers: nats.url, log: silentLog };
  let release = (): void => undefined;
  const taken = new Promise<void>((resolve) => (release = resolve));
  const work = (): Promise<void> => taken;
  const [web, worker] = [{ checkout: work }, { invoice: work, shipment: work }];
  const first = await joinFleet({ ...options, id: 'web-1', slots: 4, tasks: web });
  const others = await Promise.all(
    Object.entries({ 'web-2': web, 'worker-1': worker, 'worker-2': worker }).map(([id, tasks]) =>
      joinFleet({ ...options, id, slots: 4, tasks }),
    ),
  );
  const http = await startHttpServer({ ...options, port: 0, tokens: [visitor.entry] });
  try {
    for (let order = 0; order < 3; order += 1)
      for (const type of ['checkout', 'invoice', 'shipment']) await first.fleet.submit({ type });
    await until(async () => (await first.fleet.tasks({ status: 'running' })).total === 9);
    const crop = { width: 1000, selector: '.lead, .map' };
    for (const picture of inBothSchemes('fleet', { address: '#/fleet', crop }))
      await take(picture, http.url, null);
  } finally {
    release();
    await http.close();
    await Promise.all([first, ...others].map((agent) => agent.leave()));
    await nats.stop();
  }
}

async function takeRuns(): Promise<void> {
  const nats = await startPrivateServer({ binary, syncAlways: false });
  const night = await playNight(nats.url, 'card expired');
  const http = await startHttpServer({ servers: nats.url, port: 0, log: silentLog, tokens: [visitor.entry] });
  try {
    const { 'settlement-dec': workflow = '', 'order-17': order = '' } = night.ids;
    const act = (page: Page) => page.getByText('waits for ada, grace').waitFor();
    await take({ name: 'run-light', scheme: 'light', address: `#/tasks/${workflow}`, act }, http.url, null);
    const address = `#/machines/order?of=${order}&event=10`;
    await take({ name: 'history-dark', scheme: 'dark', address, act: regionsDrawn }, http.url, null);
  } finally {
    await http.close();
    await night.close();
    await nats.stop();
  }
}

function regionsDrawn(page: Page): Promise<void> {
  return page.getByRole('link', { name: 'State fulfilment.parcel.picking' }).waitFor();
}

/** `now` stops the browser's clock. A live page keeps reading, so its network is never idle. */
async function take(
  { name, scheme, address, crop, act }: Picture,
  url: string,
  now: number | null,
): Promise<void> {
  const place: BrowserContextOptions = { timezoneId: 'UTC', locale: 'en-GB', reducedMotion: 'reduce' };
  const size = { width: crop?.width ?? 1440, height: 900 };
  const context = await browser.newContext({
    ...place,
    viewport: size,
    colorScheme: scheme,
    deviceScaleFactor: crop === undefined ? 1 : 2,
  });
  const session = { data: { token: visitor.token }, headers: { Origin: url } };
  await context.request.post(`${url}/coordination/session`, session);
  const page = await context.newPage();
  if (now !== null) await page.clock.setFixedTime(now);
  await page.goto(`${url}/${address}`);
  await page.locator('.track .reign:not(.empty)').first().waitFor();
  await act?.(page);
  if (now !== null) await page.waitForLoadState('networkidle');
  await page.screenshot({
    path: join(root, 'docs', 'guides', 'pictures', `${name}.png`),
    ...(crop && { clip: await boxAround(page.locator(crop.selector)) }),
  });
  await context.close();
}

async function boxAround(elements: Locator): Promise<Record<'x' | 'y' | 'width' | 'height', number>> {
  await elements.last().scrollIntoViewIfNeeded();
  const found = await Promise.all((await elements.all()).map((each) => each.boundingBox()));
  const boxes = found.filter((box) => box !== null);
  const x = Math.min(...boxes.map((box) => box.x));
  const y = Math.min(...boxes.map((box) => box.y));
  const width = Math.max(...boxes.map((box) => box.x + box.width)) - x;
  return { x, y, width, height: Math.max(...boxes.map((box) => box.y + box.height)) - y };
}
