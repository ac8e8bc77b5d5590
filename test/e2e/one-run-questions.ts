/** An operator's questions about one run, after the night of `one-run-night.ts`. Each is answered within three clicks. */
import type { Locator, Page } from 'playwright-core';
import { expect, test } from 'vitest';
import type { Handler } from '../../src/index.ts';
import { conclave } from '../support/command.ts';
import { faultsOn } from './accessibility.ts';
import type { Visitor } from './console-session.ts';
import { MARKUP, type Night } from './one-run-night.ts';

const CLICKS_MAX = 3;
const STEPS = 5_000;
const phone = { viewport: { width: 390, height: 844 } };

const rowOf = (page: Page, label: string): Locator =>
  page.getByRole('row').filter({ has: page.locator(`.what > b:text-is("${label}")`) });
const labelsOn = (page: Page): Promise<string[]> => page.locator('.what > b').allTextContents();
const namesOn = (page: Page, tone: string): Promise<string[]> =>
  page.locator(`.chart .leaf${tone} .name`).allTextContents();

/** Defines the tests. The last three change the fleet: they retry `payout-eu`, and add runs that fail. */
export function askAboutOneRun({ open, fleet, join, call }: Visitor, night: () => Night): void {
  /** Types the run's name into Find. Choosing it is the first click, and `click` counts the others. */
  async function ask(name: string, isRun = true) {
    const page = await open('#/overview');
    await page.locator('main h1').first().waitFor({ state: 'attached' });
    let clicks = 0;
    const click = async (target: Locator): Promise<void> => {
      expect((clicks += 1)).toBeLessThanOrEqual(CLICKS_MAX);
      await target.click();
    };
    await page.keyboard.press('/');
    await page.getByRole('dialog').locator('input').fill(name);
    await click(
      page
        .getByRole('dialog')
        .getByText(new RegExp(`${name}$`))
        .first(),
    );
    if (isRun) await page.getByRole('group', { name: 'Timeline' }).waitFor();
    return { page, click };
  }

  const command = async (...words: string[]): Promise<string> =>
    (await conclave([...words, '--servers', fleet().servers])).stdout;

  test('in which step did it fail, and what did the fleet look like then?', async () => {
    const { page, click } = await ask('payout-eu');
    await page.getByRole('heading', { name: 'Error in step transfer' }).waitFor();
    await page.getByText('calling the bank').waitFor();
    await rowOf(page, 'transfer').getByText('amount must be positive').waitFor();
    expect(await page.getByText(/after \d attempts/).count()).toBe(0);
    expect(await faultsOn(page)).toEqual([]);
    await click(page.getByRole('button', { name: 'The fleet at that moment: transfer' }));
    await page.waitForURL(/\?at=\d+#\/overview/);

    const at = Number(new URL(page.url()).searchParams.get('at'));
    const then = await open(`?at=${at}#/tasks/${night().ids['payout-eu']}`);
    await then.getByRole('heading', { name: 'Error in step transfer' }).waitFor();
    expect(await then.getByRole('button', { name: /^Retry from/ }).count()).toBe(0);
    expect(await command('task', 'payout-eu')).toMatch(
      /^transfer +step +failed .* amount must be positive$/m,
    );
  });

  test('in which step does it hang?', async () => {
    const { page, click } = await ask('payout-us');
    await rowOf(page, 'transfer').getByRole('img', { name: 'running' }).waitFor();
    await click(rowOf(page, 'transfer').getByText('transfer'));
    await page.getByRole('complementary').getByText('calling the bank').waitFor();
    expect(await page.getByLabel('Message').isVisible()).toBe(false);
    expect(await command('task', 'payout-us')).toMatch(/^transfer +step +running /m);
  });

  test('how long did each step take, and what did it return?', async () => {
    const { page, click } = await ask('payout-eu');
    await expect
      .poll(async () => (await labelsOn(page)).slice(1))
      .toEqual(['load-invoices', 'fetch-rates', 'cool-off', 'convert', 'transfer']);
    await rowOf(page, 'fetch-rates').getByText('3 tries').waitFor();
    await rowOf(page, 'cool-off')
      .getByText(/^\d[\d.]* s$/)
      .waitFor();
    await click(rowOf(page, 'load-invoices').getByText('load-invoices'));
    await page.getByRole('complementary').getByText(MARKUP).waitFor();
    expect(await page.locator('main img').count()).toBe(0);
    expect(await faultsOn(page)).toEqual([]);
  });

  test('what happened in each try?', async () => {
    const { page, click } = await ask('payout-eu');
    await click(rowOf(page, 'fetch-rates').getByText('fetch-rates'));
    await expect
      .poll(() => page.getByRole('list', { name: 'Tries' }).getByRole('listitem').allTextContents())
      .toEqual([
        expect.stringMatching(/^Try 1 failed.*503asking mirror 1$/),
        expect.stringMatching(/^Try 2 failed.*socket hang upasking mirror 2$/),
        expect.stringMatching(/^Try 3 completed.*asking mirror 3$/),
      ]);
    await click(page.getByRole('button', { name: 'Rows of fetch-rates' }));
    await rowOf(page, 'try 2').getByText('socket hang up').waitFor();
    const last = await page.getByText(/^Try 3 completed after /).innerText();
    await rowOf(page, 'try 3')
      .getByText(last.replace(/.* after /, ''), { exact: true })
      .waitFor();
    expect(await faultsOn(page)).toEqual([]);
    expect(await command('tries', 'payout-eu')).toMatch(
      /^fetch-rates, try 2: failed.*\n {2}log: asking mirror 2\n {2}error: socket hang up$/m,
    );
    expect(await call(`tasks/${night().ids['payout-eu']}/tries?step=transfer`)).toMatchObject({
      tries: [{ status: 'failed', error: 'amount must be positive', log: ['calling the bank'] }],
    });
  });

  test('which runs belong to this invoice, and to its customer?', async () => {
    const { page, click } = await ask('invoice:4711', false);
    const types = page.locator('td[data-area=type]');
    await expect.poll(() => types.allTextContents()).toEqual(['payout']);
    await click(page.locator('td[data-area=status]'));
    await page.getByRole('link', { name: MARKUP }).waitFor();
    expect(await page.locator('main img').count()).toBe(0);
    await click(page.getByRole('link', { name: 'customer:Müller GmbH' }));
    await expect
      .poll(async () => (await types.allTextContents()).sort())
      .toEqual(['payout', 'payout', 'region', 'region', 'settlement']);
    expect(await page.getByRole('combobox', { name: 'Tag', exact: true }).inputValue()).toBe(
      'customer:Müller GmbH',
    );
    expect(JSON.parse(await command('tasks', '--tag', 'customer:Müller GmbH', '--json')).total).toBe(5);
  });

  test('why is it stuck? a grandchild waits for two people', async () => {
    const { page, click } = await ask('settlement-dec');
    await page.getByText(/A vote by ada, grace \(0 of 2 approvals\), until .*, in 2 h/).waitFor();
    await rowOf(page, 'sign-off').getByText('waits for ada, grace until').waitFor();
    await click(page.getByRole('button', { name: 'Rows of north' }));
    await expect.poll(() => rowOf(page, 'transfer').count()).toBe(1);
    expect(await faultsOn(page)).toEqual([]);
    await click(page.getByRole('main').getByRole('link', { name: 'A vote' }));
    await page.getByText('proposed by').getByRole('link', { name: 'payout', exact: true }).waitFor();
    expect(await command('explain', 'settlement-dec')).toMatch(
      /held up by +payout pay .*waiting for: ada, grace; decided in 3 h/,
    );
  });

  test('why is it stuck? no agent handles a grandchild', async () => {
    const { page } = await ask('restock-1');
    await page.getByText('· pending: no agent handles fax').waitFor();
    await page.getByText('start it with a handler for fax').first().waitFor();
    expect(await command('explain', 'restock-1')).toMatch(
      /held up by +fax send .*no agent handles `fax`[^]*has no handler/,
    );
  });

  test('what happened to order 17?', async () => {
    const { page, click } = await ask('order-17');
    await rowOf(page, 'sendBack').getByText('ignored').waitFor();
    expect(await page.locator('main').innerText()).not.toMatch(/xstate|\(machine\)|#\d|"version"/);
    await click(page.getByRole('link', { name: 'Chart and history' }));
    await page.getByText('14 events').waitFor();
    await expect.poll(() => namesOn(page, '.active')).toEqual(['inTransit']);
    await expect
      .poll(async () => (await namesOn(page, '.been')).sort())
      .toEqual(['awaitingPickup', 'booking', 'checkout', 'invoice', 'parcel', 'payment']);
    await page.getByRole('button', { name: /^sendBack .* ignored$/ }).waitFor();
    await click(page.getByRole('button', { name: /^declined/ }));
    await page.getByText(MARKUP).waitFor();
    await expect.poll(() => namesOn(page, '.active')).toEqual(['cart']);
    expect((await namesOn(page, '.been')).sort()).toEqual([
      'address',
      'deliveryOptions',
      'payment',
      'review',
    ]);
    expect(await page.locator('main img').count()).toBe(0);
    expect(await faultsOn(page)).toEqual([]);
    await page.keyboard.press('j');
    await expect.poll(() => namesOn(page, '.active')).toEqual(['authorising']);

    const text = await command('task', 'order-17');
    expect(text).toMatch(/^context +\{"total":17,"note":"leave at the door"\}$/m);
    expect(text).not.toMatch(/fencing|\(machine\)|"version"/);
  });

  test('a chart of 40 states opens on the state that has failed, and asks for no list of all instances', async () => {
    const page = await open('#/machines/order', { viewport: { width: 1_440, height: 900 } });
    await page.getByRole('link', { name: 'State shipping.booking, 1 instance' }).waitFor();
    await page.getByRole('link', { name: 'State fulfilment.invoice, 149 instances' }).waitFor();
    expect(await namesOn(page, '')).not.toContain('cart');
    expect(Number.parseInt(await page.locator('.zoom .num').innerText(), 10)).toBeGreaterThanOrEqual(55);
    expect(await faultsOn(page)).toEqual([]);
    await page.getByRole('button', { name: 'States in checkout' }).click();
    await page.getByRole('link', { name: 'State checkout.cart, 75 instances' }).waitFor();
    await page.getByRole('button', { name: 'Unfold all' }).click();
    await expect.poll(() => page.locator('.plane > a').count()).toBe(40);
    const sizes = await page.evaluate<number[]>(
      `performance.getEntriesByType('resource').filter(({ name }) => /coordination.tasks/.test(name)).map((each) => each.decodedBodySize)`,
    );
    expect(Math.max(...sizes)).toBeLessThan(60_000);
  });

  test('on a phone nothing scrolls sideways, and the time line is folded', async () => {
    const page = await open(`#/tasks/${night().ids['settlement-dec']}`, phone);
    await rowOf(page, 'sum-up').waitFor();
    expect(await page.evaluate('wide()')).toEqual([]);
    expect(await faultsOn(page)).toEqual([]);
    const track = page.locator('.rail .track');
    expect(await track.isVisible()).toBe(false);
    await page.getByRole('button', { name: 'Timeline' }).click();
    await track.waitFor();
    await rowOf(page, 'close-books').getByText('close-books').click();
    await page.getByRole('complementary').getByRole('button', { name: 'Retry from this step' }).waitFor();
    expect(await faultsOn(page)).toEqual([]);
  });

  test('a retry from the failed step asks first, because it renews the key', async () => {
    const { page, click } = await ask('payout-eu');
    await click(page.getByRole('button', { name: 'Retry from this step: transfer' }));
    await page.getByRole('alertdialog').getByText('with a new idempotency key').waitFor();
    await page.getByRole('button', { name: 'Leave it' }).click();
    expect(await night().client.task(night().ids['payout-eu'] ?? '')).toMatchObject({ status: 'failed' });
  });

  test('run it again from step 3', async () => {
    const id = night().ids['payout-eu'] ?? '';
    const savedAt = async () =>
      new Map((await night().client.workflow(id)).saved.map(({ name, at }) => [name, at]));
    const before = await savedAt();
    const { page, click } = await ask('payout-eu');
    await click(page.getByRole('button', { name: 'Retry from this step: cool-off' }));
    await page.getByRole('alertdialog').getByText('Can run again: cool-off, convert').waitFor();
    await page.getByRole('alertdialog').getByText('These steps do not run again').waitFor();
    await click(page.getByRole('alertdialog').getByRole('button', { name: 'Retry' }));
    await rowOf(page, 'try 2').getByText('amount must be positive').waitFor();
    const after = await savedAt();
    expect([...before.keys()].filter((name) => before.get(name) !== after.get(name))).toEqual([
      'cool-off',
      'convert',
    ]);
  });

  test('no retry books the carrier of a refunded order without naming the refund', async () => {
    const tasks = {
      sale: async (_task, { step, start, call: child }) => {
        await step('charge', () => 'paid');
        await start('receipt', { type: 'receipt' });
        await child('ship', { type: 'carrier', maxRetries: 0 }).catch(async (error) => {
          await step('refund', () => 'refunded');
          throw error;
        });
      },
      carrier: (_task, { step }) => step('book', () => Promise.reject(new Error('no truck')), { retries: 0 }),
    };
    await join({ id: 'seller', tasks });
    await (await night().client.submit({ type: 'sale', name: 'sale-5' })).outcome();
    const { page } = await ask('sale-5');
    const first = page.locator('.restarts button').first();
    await expect.poll(() => first.textContent()).toBe('Retry sale-5 from ship');
    const decline = async (button: Locator): Promise<void> => {
      await button.click();
      await page.getByRole('alertdialog').getByText('sale-5 has run refund').waitFor();
      await page.getByRole('button', { name: 'Leave it' }).click();
      await page.locator('dialog.ask').waitFor({ state: 'detached' });
    };
    await decline(first);
    await decline(page.getByRole('button', { name: 'Retry from this step: book' }));
    await page.getByRole('link', { name: 'carrier', exact: true }).click();
    await decline(page.getByRole('button', { name: 'Retry', exact: true }));
    expect((await night().client.tasks({ type: 'carrier' })).tasks).toMatchObject([
      { attempt: 1, status: 'failed' },
    ]);

    await page.getByRole('link', { name: 'Open the parent' }).click();
    await page.getByRole('link', { name: 'Open the task of receipt' }).click();
    await page.getByRole('complementary', { name: 'receipt' }).waitFor();
  });

  test('a run of 5,000 steps opens at its failure, and scrolls', async () => {
    const crunch: Handler = async (_task, { step }) => {
      for (let first = 1; first <= STEPS; first += 500)
        await Promise.all(
          Array.from({ length: 500 }, (_, index) => step(`row-${first + index}`, () => index)),
        );
      await step('publish', () => Promise.reject(new Error('disk full')), { retries: 0 });
    };
    await join({ id: 'cruncher', tasks: { crunch } });
    const task = await night().client.submit({ type: 'crunch', maxRetries: 0 });
    await task.outcome();
    const page = await open(`#/tasks/${task.id}`);
    await rowOf(page, 'publish').waitFor();
    const timeline = page.getByRole('group', { name: 'Timeline' });
    expect(await timeline.getByRole('table').getAttribute('aria-rowcount')).toBe(String(STEPS + 3));
    await timeline.evaluate((list: { scrollTop: number; scrollHeight: number }) => {
      list.scrollTop = list.scrollHeight / 2;
    });
    await rowOf(page, 'row-2505').waitFor();
    expect(await timeline.getByRole('row').count()).toBeLessThan(100);
  });
}
