/** Checks every view of the scripted night in `test/night` for accessibility, phone screens and reduced motion. */
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { makeToken } from '../../src/http/access/tokens.ts';
import { perimeter } from '../night/perimeter.ts';
import { stage, type Stage } from '../night/stage.ts';
import { faultsOn } from './accessibility.ts';
import { hasNoBrowser, withReader } from './console-session.ts';
import { useBuiltPast } from '../http/built-past.ts';

/** The number of samples to take of moving elements. */
const LOOKS = 6;

const story = perimeter();
const { tasks, proposals, sequence } = story.writer.state;
const idOf = (specs: Iterable<{ readonly spec: { readonly id: string } }>, text: string): string =>
  [...specs].findLast(({ spec }) => JSON.stringify(spec).includes(text))?.spec.id ?? '';
const task = (target: string): string => `#/tasks/${idOf(tasks.values(), target)}`;
const vote = (description: string): string => `#/votes/${idOf(proposals.values(), description)}`;

type View = readonly [address: string, text: string];

/** Each with a text, or the name of a drawing, that is there once all is. */
const views: Readonly<Record<string, readonly View[]>> = {
  overview: [
    ['#/overview', 'block_address'],
    ['#/fleet', 'Fleet map'],
  ],
  tasks: [
    ['#/tasks', 'invoice_8841.iso'],
    [task('invoice_8841.iso'), 'Why is it waiting?'],
    [task('mail-02'), 'no route to host'],
    [task('db-07'), 'View the vote'],
    ['#/tasks/new', 'Submit the task'],
  ],
  agents: [
    ['#/agents', 'dead since'],
    ['#/agents/hunter_1', 'Profile'],
  ],
  schedules: [
    ['#/limits', 'room when a task ends'],
    ['#/schedules/sweep', 'the previous task was still open'],
    ['#/limits/.pause', 'What to pause'],
    [task('203.0.113.4'), 'feed:partner: 2 of 2 starts used'],
  ],
  votes: [
    ['#/votes', 'voting as oncall'],
    [vote('Delete the samples of November'), 'two cases are still open'],
    ['#/votes/new', 'Open the vote'],
  ],
  elections: [['#/elections', 'Candidates']],
  events: [
    ['#/events', 'will be retried'],
    [`#/events/${sequence}.0`, 'View fleet at this time'],
  ],
  machines: ['agent', 'election', 'coordinator', 'member', 'task', 'proposal'].map((chart) => [
    `#/machines/${chart}`,
    `The statechart ${chart}, in state`,
  ]),
  past: [
    [`?at=${sequence - 40}#/overview`, 'Viewing the past'],
    ['?at=1#/overview', 'Viewing the past'],
    ['?at=1#/limits', 'No limits are set'],
    ['?at=1#/votes', 'No votes had been held yet'],
  ],
};

describe.skipIf(hasNoBrowser)('console accessibility', () => {
  const { open } = withReader();
  useBuiltPast();
  const visitor = makeToken('oncall', ['read', 'operate', 'admin']);
  let shown: Stage | undefined;
  beforeAll(async () => {
    shown = await stage(story, { visitor });
  });
  afterAll(() => shown?.close());

  async function enter(how: Parameters<typeof open>[1] = {}): Promise<Page> {
    const page = await open(shown?.http.url ?? '', how);
    // As at the server: otherwise the page would wait for a sign of life.
    await page.clock.setFixedTime(story.now);
    const [token, sentence] = [
      page.getByLabel('Token'),
      page.getByRole('heading', { name: /the fleet is degraded/ }),
    ];
    await token.or(sentence).waitFor();
    // Only the first page of a context has to log in.
    if (await token.isVisible()) {
      await token.fill(visitor.token);
      await page.getByRole('button', { name: 'Open the console' }).click();
    }
    await sentence.waitFor();
    return page;
  }

  async function show(page: Page, [address, text]: View): Promise<void> {
    await page.goto(new URL(address, `${shown?.http.url ?? ''}/`).href);
    await page.getByText(text).or(page.getByLabel(text)).locator('visible=true').first().waitFor();
    // Content of the previous moment is dimmed until the requested one has loaded.
    await page.locator('html:not([data-moving])').waitFor({ state: 'attached' });
  }

  test.each(Object.entries(views))(
    'passes the accessibility checker in light and dark mode: %s',
    async (_, all) => {
      const page = await enter();
      for (const view of all) {
        await show(page, view);
        // The loading text fades in, so its contrast is low for a moment.
        await expect.poll(() => page.locator('.loading').count()).toBe(0);
        expect(await faultsOn(page), view[0]).toEqual([]);
      }
    },
  );

  test('passes the accessibility checker in overlays', async () => {
    const page = await enter();
    await show(page, [task('invoice_8841.iso'), 'Why is it waiting?']);
    // An overlay fades in. At this rate the check begins during the fade in every run, and not only on a fast machine.
    const devTools = await page.context().newCDPSession(page);
    await devTools.send('Animation.setPlaybackRate', { playbackRate: 0.05 });
    for (const [open, role, name] of [
      [() => page.getByRole('button', { name: 'Cancel', exact: true }).click(), 'alertdialog', /Cancel/],
      [() => page.keyboard.press('/'), 'dialog', 'Find'],
      [() => page.keyboard.press('?'), 'dialog', 'Keyboard shortcuts'],
    ] as const) {
      await open();
      await page.getByRole(role, { name }).waitFor();
      expect(await faultsOn(page), String(name)).toEqual([]);
      await page.keyboard.press('Escape');
    }
  });

  test('shows a loading state until the response arrives, and only then an empty state', async () => {
    const page = await enter();
    const held = /coordination\/(entries|history\/events|tasks|agents|schedules|limits|consensus|election)/;
    await page.route(held, () => undefined);
    const claim = /No (matching|open|tasks|schedules|limits|votes|leader)/;
    for (const view of [
      'tasks',
      'agents',
      'schedules',
      'limits',
      'votes',
      'elections',
      'events?text=unheard-of',
    ]) {
      await show(page, [`#/${view}`, 'Loading…']);
      expect(await page.getByRole('main').innerText(), view).not.toMatch(claim);
    }
    await page.unroute(held);
    await page.reload();
    await page.getByText('No matching events.').waitFor();
  });

  test('fits a phone screen and respects reduced motion there', async () => {
    const phone = { viewport: { width: 390, height: 844 }, context: { hasTouch: true } };
    const page = await enter({ ...phone, reducedMotion: 'reduce' });
    for (const view of Object.values(views).flat()) {
      await show(page, view);
      const found = await page.evaluate('({ wide: wide(), unreachable: unreachable(), moving: moving() })');
      expect(found, view[0]).toEqual({ wide: [], unreachable: [], moving: [] });
    }
  });

  test.each([800, 1_100])('shows every tab in a window of %i px', async (width) => {
    const page = await enter({ viewport: { width, height: 768 } });
    await show(page, views['tasks']![0]!);
    const hidden =
      "(({ scrollWidth, clientWidth }) => scrollWidth - clientWidth)(document.querySelector('.views'))";
    expect(await page.evaluate(hidden)).toBe(0);
  });

  test('shows whole rows beside an open panel in a narrow window', async () => {
    const page = await enter({ viewport: { width: 1_024, height: 768 } });
    for (const view of [
      ...views['tasks']!.slice(1),
      views['agents']![1]!,
      views['schedules']![1]!,
      views['events']![1]!,
    ]) {
      await show(page, view);
      expect(await page.evaluate('wide()'), view[0]).toEqual([]);
    }
  });

  test('offers no write actions while showing the past', async () => {
    const page = await enter();
    const changing = page
      .getByRole('main')
      .getByRole('checkbox')
      .or(page.getByRole('link', { name: /New task|New proposal/ }))
      .or(
        page.getByRole('button', { name: /Cancel|Retry|Drain|Remove|Pause|Resume|Approve/, disabled: false }),
      );
    for (const [view, text] of [
      ['tasks', 'no agent could run it'],
      ['agents', 'dead since'],
      ['limits', 'disk replacement'],
      ['votes', 'isolate_host, proposed by analyst_1'],
    ] as const) {
      await show(page, [`?at=${sequence - 40}#/${view}`, text]);
      expect(await changing.count(), view).toBe(0);
      await show(page, [`#/${view}`, text.replace('could', 'can')]);
      expect(await changing.count(), view).toBeGreaterThan(0);
    }
  });

  test('draws no moving elements with reduced motion', async () => {
    const pictureOf = async (page: Page): Promise<string> => {
      await page.evaluate("location.hash = '#/fleet'");
      return (await page.locator('.map canvas').screenshot()).toString('base64');
    };
    const still = await enter({ reducedMotion: 'reduce' });
    const seen = new Set<string>();
    for (let each = 0; each < LOOKS; each += 1) seen.add(await pictureOf(still));
    // It may be redrawn once, after the page has measured its size.
    expect(seen.size).toBeLessThanOrEqual(2);
    const moving = await enter({ reducedMotion: 'no-preference' });
    const moves = new Set<string>();
    await expect.poll(async () => moves.add(await pictureOf(moving)).size).toBeGreaterThan(2);
  });
});
