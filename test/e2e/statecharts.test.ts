/** The Statecharts view over a real fleet: one of a user's machines, and one instance of it. */
import type { Page } from 'playwright-core';
import { describe, expect, onTestFinished, test } from 'vitest';
import { assign, createMachine, sendTo, setup, spawnChild } from 'xstate';
import { connectFleet } from '../../src/index.ts';
import { defineMachine, fromTask } from '../../src/machines/index.ts';
import { conclave } from '../support/command.ts';
import { faultsOn } from './accessibility.ts';
import { hasNoBrowser, openInFleet, withVisitor } from './console-session.ts';

const alert = defineMachine(
  'alert',
  setup({
    types: { context: {} as { by: string }, events: {} as { type: 'dismiss'; by: string } },
    actors: { probe: fromTask('probe') },
  }).createMachine({
    context: { by: 'nobody' },
    initial: 'probing',
    states: {
      probing: { invoke: { src: 'probe', onDone: 'watching' } },
      watching: {
        after: { 3_600_000: 'probing' },
        on: { dismiss: { target: 'closed', actions: assign({ by: ({ event }) => event.by }) } },
      },
      closed: { type: 'final' },
    },
  }),
);

const payment = createMachine({
  initial: 'authorising',
  states: {
    authorising: { on: { authorised: 'capturing' } },
    capturing: { after: { 3_600_000: 'captured' } },
    captured: { type: 'final' },
  },
});
const parcel = createMachine({
  initial: 'packing',
  states: { packing: { on: { packed: 'sent' } }, sent: {} },
});
const order = defineMachine(
  'order',
  setup({ actors: { payment, parcel } }).createMachine({
    entry: [spawnChild('parcel', { id: 'books' }), spawnChild('parcel', { id: 'tea' })],
    initial: 'paying',
    states: {
      paying: {
        invoke: { id: 'card', src: 'payment', onDone: 'paid' },
        on: { go: { actions: [sendTo('card', { type: 'authorised' }), sendTo('tea', { type: 'packed' })] } },
      },
      paid: { type: 'final' },
    },
  }),
);

function isIn(page: Page, state: string): Promise<void> {
  return page.getByRole('img', { name: `The statechart alert, in state ${state}` }).waitFor();
}

describe.skipIf(hasNoBrowser)('the Statecharts view', () => {
  const { open, join, call, fleet } = withVisitor(['--agents', '1']);

  test('watches an instance move, sends it an event, and looks at it in the past', async () => {
    let endProbe = (): void => undefined;
    const probed = new Promise<void>((resolve) => (endProbe = resolve));
    await join({ id: 'watcher', tasks: [alert.handle(), { type: 'probe', handler: () => probed }] });
    const { servers } = fleet();
    const client = await connectFleet({ servers });
    onTestFinished(() => client.close());
    const { id } = await client.submit(alert, undefined, { name: 'host-7' });
    await client.named(alert, 'host-7').waitFor('probing');

    const page = await open('#/machines');
    await page.getByRole('link', { name: 'State probing, 1 instance' }).click();
    await page.getByRole('main').getByRole('link', { name: 'host-7' }).click();
    await isIn(page, 'probing');
    await page.getByRole('link', { name: 'probe', exact: true }).waitFor();
    endProbe();
    await isIn(page, 'watching');
    await page.getByText('after 1 h, to probing').waitFor();
    const { sequence } = await call<{ sequence: number }>('overview');

    await page.getByRole('button', { name: 'dismiss' }).click();
    await page.getByLabel('Fields').fill('{"by": "grace"}');
    expect(await faultsOn(page)).toEqual([]);
    await page.getByRole('button', { name: 'Send', exact: true }).click();
    await isIn(page, 'closed');
    await page.getByText('"grace"').first().waitFor();

    await page.goto(`${fleet().http}/?at=${sequence}#/tasks/${id}`);
    await page.getByRole('link', { name: 'watching', exact: true }).click();
    await isIn(page, 'watching');
    await page.getByText('"nobody"').waitFor();
    expect(await page.getByRole('button', { name: 'Send', exact: true }).count()).toBe(0);

    const [graph, then] = await Promise.all([
      conclave(['graph', 'alert', '--servers', servers]),
      conclave(['statecharts', 'alert', '--at', String(sequence), '--servers', servers]),
    ]);
    expect(graph.stdout).toContain('probing --> watching: done probe');
    expect(then.stdout).toMatch(/^watching +1 +0 +0 /m);
  });

  test('lists only the transitions of an instance, and adds new ones', async () => {
    const lamp = defineMachine(
      'lamp',
      createMachine({
        initial: 'off',
        on: { beat: { actions: () => undefined } },
        states: { off: { on: { flip: 'on' } }, on: { on: { flip: 'off' } } },
      }),
      { index: { isLit: ({ value }) => value === 'on' } },
    );
    await join({ id: 'lamps', tasks: [lamp.handle()] });
    const client = await connectFleet({ servers: fleet().servers });
    onTestFinished(() => client.close());
    const { id } = await client.submit(lamp, undefined, { name: 'hall' });
    const instance = client.named(lamp, 'hall');
    for (const type of ['beat', 'flip', 'beat']) await instance.request({ type });

    const page = await open(`#/machines/lamp?of=${id}`);
    const listed = () => page.locator('.history button > b').allInnerTexts();
    await expect.poll(listed).toEqual(['beat', 'flip', 'beat', 'started']);
    await page.getByLabel('Only transitions').click();
    await expect.poll(listed).toEqual(['flip', 'started']);
    for (const type of ['beat', 'flip']) await instance.request({ type });
    await expect.poll(listed).toEqual(['flip', 'flip', 'started']);
    await page.getByText('isLit=true').waitFor();
    expect(await faultsOn(page)).toEqual([]);
    await page.getByLabel('Only transitions').click();
    await expect.poll(listed).toHaveLength(6);
  });

  test('draws the child machines of an instance, with their active states and timers', async () => {
    await join({ id: 'shop', tasks: [order.handle()] });
    const client = await connectFleet({ servers: fleet().servers });
    onTestFinished(() => client.close());
    const { id } = await client.submit(order);

    const page = await open(`#/machines/type:order?of=${id}`);
    const active = () => page.locator('.chart .leaf.active .name').allTextContents();
    await expect.poll(active).toEqual(['paying', 'authorising', 'packing']);
    await client.send(id, { type: 'go' });
    await expect.poll(active).toEqual(['paying', 'capturing', 'packing', 'sent']);
    await page.getByRole('listitem').filter({ hasText: 'tea' }).getByText('in sent').waitFor();
    await page.getByText('after 1 h, to captured').waitFor();
    expect(await faultsOn(page)).toEqual([]);
  });

  test('loads the layout program only for a chart, which the keyboard, the wheel, the mouse and fingers zoom and pan', async () => {
    const page = await open('#/overview', {
      viewport: { width: 1_280, height: 720 },
      context: { hasTouch: true },
    });
    await page.getByRole('heading', { name: /the fleet is/i }).waitFor();
    expect(page.workers()).toEqual([]);
    await openInFleet(page, 'Protocol');
    await page.getByRole('link', { name: /^coordinator/ }).click();
    const chart = page.getByRole('img', { name: 'The statechart coordinator, in state term.leading' });
    await page.getByRole('link', { name: /^State Pending, \d+ tasks?$/ }).waitFor();
    const box = async () => (await chart.boundingBox())!;
    const viewport = page.getByRole('group', { name: /^Diagram/ });
    const area = (await viewport.boundingBox())!;

    await viewport.press('0');
    await expect.poll(async () => (await box()).width).toBeLessThan(area.width);
    for (let presses = 0; presses < 7; presses += 1) await viewport.press('+');
    await expect.poll(async () => (await box()).width).toBeGreaterThan(area.width + 300);
    const { x, width } = await box();
    await page.mouse.move(area.x + 300, area.y + 200);
    await page.mouse.down();
    await page.mouse.move(area.x + 200, area.y + 200, { steps: 4 });
    await page.mouse.up();
    await expect.poll(async () => x - (await box()).x).toBeCloseTo(100, -1);
    await page.keyboard.down('Control');
    await page.mouse.wheel(0, 100);
    await expect.poll(async () => (await box()).width).toBeLessThan(width);
    await page.keyboard.up('Control');
    const narrow = (await box()).width;
    const session = await page.context().newCDPSession(page);
    for (const [type, spread] of [
      ['touchStart', 40],
      ['touchMove', 60],
      ['touchMove', 80],
    ] as const) {
      const touchPoints = [-spread, spread].map((dx, id) => ({ id, x: area.x + 300 + dx, y: area.y + 200 }));
      await session.send('Input.dispatchTouchEvent', { type, touchPoints });
    }
    await expect.poll(async () => (await box()).width).toBeGreaterThan(1.2 * narrow);
    expect(page.url()).toMatch(/#\/machines\/coordinator(\?of=\w+)?$/);
  });
});
