/** An operator finds an actor, reads its state and calls, calls it, and repairs it. */
import type { Page } from 'playwright-core';
import { describe, expect, onTestFinished, test } from 'vitest';
import { connectFleet, defineActor, defineWorkflow } from '../../src/index.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { faultsOn } from './accessibility.ts';
import { hasNoBrowser, withVisitor } from './console-session.ts';
import { lenient } from '../support/lenient.ts';

const DAY_MS = 86_400_000;
let isMended = false;

const account = defineActor('account', {
  state: () => ({ balance: 0, owner: { name: 'Alice', country: 'NZ' } }),
  keepCaller: true,
  defaults: { requiredCapabilities: ['bank'] },
  methods: {
    note: ({ emit }, text: string) => emit({ text }),
    deposit: ({ state }, amount: number) => (state.balance += amount),
    async withdraw(
      { state, step, call, sleep },
      { amount, holdMs = 0 }: { amount: number; holdMs?: number },
    ) {
      if (amount > state.balance) throw new Error('insufficient funds');
      await call('screen', { type: 'screening', requiredCapabilities: ['bank'] });
      await step('reserve', () => amount);
      await sleep('hold', holdMs);
      return (state.balance -= amount);
    },
    // A result that cannot be stored fails the actor, since the call has begun a step.
    async charge({ state, step }, fee: number) {
      state.balance -= await step('book', () => fee);
      return isMended ? null : { receipt: () => null };
    },
  },
});

const order = defineWorkflow('order', {
  ...lenient,
  defaults: { maxRetries: 0, requiredCapabilities: ['bank'] },
});
const ordering = order.handle(async (_, { request, step }) => {
  const erin = { type: account, name: 'erin' };
  await request('pay', erin, { type: 'withdraw', argument: { amount: 30 } });
  await request('tip', erin, { type: 'withdraw', argument: { amount: 30 } }).catch(() => null);
  await step('ship', () => Promise.reject(new Error('no carrier')), { retries: 0 });
});

const regionOf = (page: Page, name: string) => page.getByRole('region', { name, exact: true });
const callsIn = (page: Page, name: string) =>
  expect.poll(async () =>
    (await regionOf(page, name).locator('li > span:not(.dim)').allInnerTexts()).map((text) => text.trim()),
  );
const showsBalance = (page: Page, balance: number) =>
  regionOf(page, 'State')
    .getByText(new RegExp(`balance"?: ${balance}\\b`))
    .waitFor();

describe.skipIf(hasNoBrowser)('the page of an actor', () => {
  const { open, join, fleet, excuse } = withVisitor(['--agents', '1']);

  async function accountWith50(name: string) {
    await join({
      id: `bank-of-${name}`,
      capabilities: ['bank'],
      tasks: [account.handle(), ordering, { type: 'screening', handler: () => 'clear' }],
    });
    const client = await connectFleet({ servers: fleet().servers, timeoutMs: PATIENCE_MS });
    onTestFinished(() => client.close());
    const actor = client.actor(account, name);
    await actor.call('deposit', 50);
    return { client, actor, address: `#/tasks/${(await actor.current()).id}` };
  }

  test('is reached from the overview, and shows the state, the calls and the reminders', async () => {
    const { actor } = await accountWith50('alice');
    await actor.call('withdraw', { amount: 5 });
    await expect(actor.call('withdraw', { amount: 80 })).rejects.toThrow('insufficient');
    await actor.send('deposit', 1, { everyMs: DAY_MS, reminder: 'interest' });
    const page = await open();
    const type = regionOf(page, 'Types').getByRole('row', {
      name: /account\s*actor/,
    });
    await type.getByText('3 calls').waitFor();
    await type.getByRole('link', { name: '1 rejected calls of account' }).waitFor();
    await type.getByRole('link', { name: '1', exact: true }).click();
    await regionOf(page, 'Actor types').getByRole('link', { name: 'account', exact: true }).waitFor();
    const alice = page.getByRole('row', { name: /^alice idle/ });
    await alice.waitFor();
    expect(await faultsOn(page)).toEqual([]);
    await alice.click();
    await showsBalance(page, 45);
    await callsIn(page, 'History').toEqual([
      'withdraw {"amount":80} rejected',
      'withdraw {"amount":5}',
      'deposit 50',
      'created',
    ]);
    await callsIn(page, 'Reminders').toEqual(['deposit 1 named interest, every 1 d']);
    expect(await regionOf(page, 'Current call').count()).toBe(0);

    await actor.send('withdraw', { amount: 20, holdMs: DAY_MS });
    for (let amount = 1; amount <= 12; amount += 1) await actor.send('deposit', amount);
    await callsIn(page, 'Current call').toEqual([`withdraw {"amount":20,"holdMs":${DAY_MS}}`]);
    // The child of the earlier withdrawal has the same key, and must not appear.
    const steps = page.getByRole('group', { name: 'Timeline' }).locator('.what b');
    await expect.poll(() => steps.allTextContents()).toEqual(['withdraw', 'screen', 'reserve', 'hold']);
    await callsIn(page, 'Waiting calls').toHaveLength(10);
    await regionOf(page, 'Waiting calls').getByRole('button', { name: 'Show more' }).click();
    await callsIn(page, 'Waiting calls').toEqual(Array.from({ length: 12 }, (_, i) => `deposit ${i + 1}`));
    expect(await faultsOn(page)).toEqual([]);

    await page.evaluate("location.hash = '#/failures'");
    await page.getByText('account.withdraw').first().click();
    await callsIn(page, 'Actors').toEqual(['alice']);
    expect(await faultsOn(page)).toEqual([]);
  });

  test('traces a call back to its caller or its run, which shows the recipient and the answer', async () => {
    const { client, actor, address } = await accountWith50('erin');
    await actor.call('note', 'hello', { as: { user: 'ada' } });
    await (await client.submit(order, null, { name: 'order-17' })).outcome();
    const stream = await fetch(`${fleet().http}/coordination/tasks/snapshots?task_type=account&name=erin`);
    onTestFinished(() => stream.body.cancel());
    const page = await open(address);
    await callsIn(page, 'Latest events').toEqual(['{"text":"hello"}']);
    await page.getByText('1 listener on this server').waitFor();
    const history = regionOf(page, 'History');
    await history.getByText('{"user":"ada"}').waitFor();
    await history.getByText(/screen .*reserve .*hold/).waitFor();
    expect(await faultsOn(page)).toEqual([]);
    await history.getByRole('link', { name: 'order order-17' }).first().click();
    const timeline = page.getByRole('group', { name: 'Timeline' });
    await timeline.getByText('rejected: insufficient funds').waitFor();
    expect(await page.locator('main .button.main').allInnerTexts()).toEqual(['Retry']);
    await timeline.getByText('request to account erin').first().click();
    const panel = page.getByRole('complementary');
    await panel.getByRole('link', { name: 'account erin' }).waitFor();
    await panel.getByText('20', { exact: true }).waitFor();
    expect(await page.locator('body').innerText()).not.toContain('replied');

    // A plain retry gets the same rejection, although the account now has the money.
    const overdrawn = await client.submit(order, null, { name: 'order-18' });
    await overdrawn.outcome();
    await actor.call('deposit', 100);
    await client.retry(overdrawn.id);
    await expect.poll(() => overdrawn.status()).toBe('failed');
    await page.evaluate(`location.hash = '#/tasks/${overdrawn.id}'`);
    await page.getByText('Error in step pay').waitFor();
    await timeline.getByText('request to account erin').waitFor();
    expect(await page.locator('main .button.main').allInnerTexts()).toEqual(['Retry from this step']);
  });

  test('calls a method, and shows its result or its error', async () => {
    const { actor, address } = await accountWith50('bob');
    excuse(/\/calls\?/);
    const page = await open(address);
    const form = regionOf(page, 'Call a method');
    const press = () => form.getByRole('button', { name: 'Call' }).click();
    const unanswered = form.getByRole('button', { name: /^(Wait for it|Show its outcome)$/ });
    const call = async (method: string, argument: string, shown: RegExp): Promise<void> => {
      await form.getByLabel('Method').fill(method);
      await form.getByLabel('Argument').fill(argument);
      await press();
      // On a slow machine, any call may need a second wait.
      for (;;) {
        await form.getByText(shown).or(unanswered).waitFor();
        if (await form.getByText(shown).isVisible()) return;
        await unanswered.click();
      }
    };
    await call('deposit', '{', /^The argument/);
    await call('deposit', '7', /^57$/);
    await call('deposit', '7', /^64$/);
    await call('depost', '', /depost.*deposit/);
    await call('withdraw', '{"amount":70}', /insufficient funds/);
    await actor.call('deposit', 10);
    await call('withdraw', '{"amount":70}', /^4$/);
    // It outlasts the form's wait, and the second wait must not withdraw again.
    await call('withdraw', '{"amount":1,"holdMs":5500}', /^3$/);
    expect(await actor.call('deposit', 0)).toBe(3);
  });

  test('drops the call that blocks the actor, and says what a cancellation discards', async () => {
    const { actor, address } = await accountWith50('dora');
    await actor.send('withdraw', { amount: 20, holdMs: DAY_MS });
    await actor.send('deposit', 7);
    const page = await open(address);
    const dialog = page.locator('dialog.ask');
    await page.getByRole('group', { name: 'Timeline' }).getByText('hold').waitFor();
    await page.getByRole('button', { name: 'Drop call 2 (withdraw)' }).click();
    await dialog.getByText('screen, reserve, hold').waitFor();
    await dialog.getByRole('button', { name: 'Drop it' }).click();
    await showsBalance(page, 57);
    await callsIn(page, 'History').toContain(`withdraw {"amount":20,"holdMs":${DAY_MS}} dropped`);
    await page.getByRole('button', { name: 'End and discard the state' }).click();
    await dialog.getByText('The state of 1 actor will be discarded').waitFor();
  });

  test('skips or retries the call in which the actor has failed, and keeps its state', async () => {
    const { actor, address } = await accountWith50('carol');
    await expect(actor.call('charge', 3)).rejects.toThrow('has failed');
    const page = await open(address);
    await callsIn(page, 'Current call').toEqual(['charge 3']);
    expect(await page.getByRole('button', { name: 'Retry from the start' }).count()).toBe(0);
    expect(await faultsOn(page)).toEqual([]);
    await page.getByRole('button', { name: 'End and discard the state' }).click();
    await page.locator('dialog.ask').getByRole('button', { name: 'Keep the actor' }).click();
    await page.getByRole('button', { name: 'Skip the call of charge' }).click();
    await page.locator('dialog.ask').getByRole('button', { name: 'Skip it' }).click();
    await regionOf(page, 'Current call').waitFor({ state: 'detached' });

    await expect(actor.call('charge', 4)).rejects.toThrow('has failed');
    isMended = true;
    await page.getByRole('button', { name: 'Retry', exact: true }).click();
    await showsBalance(page, 46);

    isMended = false;
    await expect(actor.call('charge', 5)).rejects.toThrow('has failed');
    isMended = true;
    await callsIn(page, 'Current call').toEqual(['charge 5']);
    await page.getByRole('button', { name: 'Retry from this step: book' }).click();
    await page.locator('dialog.ask').getByRole('button', { name: 'Retry' }).click();
    await showsBalance(page, 41);
  });
});
