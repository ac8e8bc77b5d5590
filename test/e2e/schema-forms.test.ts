/** The console shows a type's definition, and its forms start from the type's schemas. */
import type { Page } from 'playwright-core';
import { describe, expect, onTestFinished, test } from 'vitest';
import { setup } from 'xstate';
import { z } from 'zod';
import { connectFleet, defineActor, defineTask, defineWorkflow, joinFleet } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { patientSettings } from '../support/patient-settings.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { faultsOn } from './accessibility.ts';
import { hasNoBrowser, withVisitor } from './console-session.ts';

const refund = defineTask('refund', {
  payload: z.object({ orderId: z.string(), amount: z.coerce.number(), note: z.string().optional() }),
  defaults: { maxRetries: 0, priority: 9, runTimeoutMs: 30_000 },
});
const account = defineActor('account', {
  state: () => ({ balance: 0 }),
  schemas: { deposit: z.object({ amount: z.number() }) },
  methods: {
    deposit: ({ state }, { amount }: { amount: number }) => (state.balance += amount),
    balance: ({ state }) => state.balance,
  },
});
const payments = z.discriminatedUnion('type', [
  z.object({ type: z.literal('cancel'), reason: z.string() }),
  z.object({ type: z.literal('paid'), amount: z.number() }),
]);
const order = defineWorkflow('order', { messages: payments });
const invoice = defineMachine(
  'invoice',
  setup({}).createMachine({
    initial: 'open',
    states: { open: { on: { paid: 'settled', cancel: 'settled' } }, settled: { type: 'final' } },
  }),
  { events: payments },
);
const tasks = [
  refund.handle(({ payload }) => payload.amount),
  account.handle(),
  order.handle((_, { receive }) => receive('payment', { type: 'paid' })),
  invoice.handle(),
];

const regionOf = (page: Page, name: string) => page.getByRole('region', { name, exact: true });
const jsonIn = (page: Page, name: string) =>
  expect.poll(
    async () => JSON.parse((await page.getByRole('textbox', { name }).inputValue()) || 'null') as unknown,
  );
const warningOn = (page: Page) => page.getByText('The agent may refuse this');

describe.skipIf(hasNoBrowser)('an announced type in the console', () => {
  const { open, join, fleet } = withVisitor(['--agents', '1']);

  async function shop(id: string) {
    await join({ id, tasks });
    const client = await connectFleet({ servers: fleet().servers, timeoutMs: PATIENCE_MS });
    onTestFinished(() => client.close());
    return client;
  }

  test('a new task starts from the schema, is sent despite a warning, and gets the defaults', async () => {
    const client = await shop('submits');
    const page = await open('#/tasks/new');
    await page.getByRole('complementary').getByRole('combobox', { name: 'Type' }).fill('refund');
    await jsonIn(page, 'Payload').toEqual({ orderId: '', amount: 0 });
    const priority = page.getByRole('textbox', { name: 'Priority' });
    expect([await priority.inputValue(), await priority.getAttribute('placeholder')]).toEqual(['', '9']);
    await page.getByRole('textbox', { name: 'Payload' }).fill('{"orderId":"o1","amount":"12"}');
    await warningOn(page).getByText('amount').waitFor();
    expect(await faultsOn(page)).toEqual([]);
    const sent = page.waitForRequest((request) => request.method() === 'POST');
    await page.getByRole('button', { name: 'Submit the task' }).click();
    const payload = { orderId: 'o1', amount: '12' };
    expect((await sent).postDataJSON()).toEqual({ task_type: 'refund', payload });
    await page.getByRole('heading', { name: 'Result' }).waitFor();
    const [listed] = (await client.tasks({ type: 'refund' })).tasks;
    expect(await client.task(listed?.id ?? '')).toMatchObject({ result: 12, maxRetries: 0, priority: 9 });

    await page.getByRole('link', { name: 'New task' }).click();
    await page.getByRole('complementary').getByRole('combobox', { name: 'Type' }).fill('refund');
    const copy = page.getByRole('button', { name: 'Copy the latest task' });
    await copy.waitFor();
    expect(await priority.inputValue()).toBe('');
    await copy.click();
    await jsonIn(page, 'Payload').toEqual(payload);
    expect(await priority.inputValue()).toBe('9');
  });

  test("a call offers the actor's methods, and starts from the argument's schema", async () => {
    const actor = (await shop('calls')).actor(account, 'ann');
    await actor.call('balance');
    const page = await open(`#/tasks/${(await actor.current()).id}`);
    const form = regionOf(page, 'Call a method');
    await form.getByRole('button', { name: 'deposit' }).click();
    await jsonIn(page, 'Argument').toEqual({ amount: 0 });
    await form.getByLabel('Argument').fill('{}');
    await warningOn(page).waitFor();
    expect(await faultsOn(page)).toEqual([]);
    await form.getByLabel('Argument').fill('{"amount":7}');
    await warningOn(page).waitFor({ state: 'detached' });
    await form.getByRole('button', { name: 'Call' }).click();
    await until(async () => (await actor.call('balance')) === 7);
    await form.getByRole('button', { name: 'balance' }).click();
    await jsonIn(page, 'Argument').toBeNull();
  });

  test('a message starts from the schema of the type that the run waits for', async () => {
    const run = await (await shop('messages')).submit(order, null);
    const page = await open(`#/tasks/${run.id}`);
    await jsonIn(page, 'Message').toEqual({ type: 'paid', amount: 0 });
    await page.getByRole('button', { name: 'cancel', exact: true }).click();
    await jsonIn(page, 'Message').toEqual({ type: 'cancel', reason: '' });
    await page.getByRole('textbox', { name: 'Message' }).fill('{"type":"paid"}');
    await warningOn(page).getByText('amount').waitFor();
    expect(await faultsOn(page)).toEqual([]);
    await page.getByRole('textbox', { name: 'Message' }).fill('{"type":"paid","amount":5}');
    await page.getByRole('button', { name: 'Send the message' }).click();
    expect(await run.result()).toEqual({ type: 'paid', amount: 5 });
  });

  test('a refused message is under failures, with its recipient and its retry', async () => {
    const client = await shop('refuses');
    const run = await client.submit(order, null);
    await client.send(run.id, { type: 'paid' });
    const kept = async () => (await client.failures()).groups[0]?.example;
    await expect.poll(kept).toMatchObject({ messageFor: run.id });
    const id = (await kept())?.id ?? '';
    const page = await open('#/failures');
    await page.locator('.groups').getByRole('link').first().click();
    const panel = page.getByRole('complementary', { name: 'order:refused' });
    await panel.getByRole('link', { name: '1 refused message' }).waitFor();
    expect(await panel.getByRole('link', { name: 'View the recipient' }).getAttribute('href')).toContain(
      run.id,
    );
    expect(await faultsOn(page)).toEqual([]);
    await panel.getByRole('button', { name: 'Retry this' }).click();
    await page
      .getByRole('alertdialog')
      .getByRole('button', { name: /^Retry/ })
      .click();
    await until(async () => (await client.task(id)).status === 'completed');
  });

  test('an agent without slots shows those of each kind of work', async () => {
    await join({ id: 'pooled', tasks });
    const page = await open('#/agents/pooled');
    await expect
      .poll(() => regionOf(page, 'Slots').getByRole('listitem').allInnerTexts())
      .toEqual(['0 of 1 for plain tasks', '0 of 10 for workflows', '0 of 10 for actors and machines']);
  });

  test("an event starts from the machine's schema", async () => {
    const instance = await (await shop('events')).submit({ type: 'invoice', name: 'i1' });
    const page = await open(`#/machines/type:invoice?of=${instance.id}`);
    await page.getByRole('group', { name: 'Events that this state handles' }).getByText('paid').click();
    await jsonIn(page, 'Fields').toEqual({ amount: 0 });
    await page.getByLabel('Fields').fill('{"amount":"x"}');
    await warningOn(page).getByText('amount').waitFor();
  });

  test('the page of a type shows its definition, and removes it once no agent has it', async () => {
    const legacy = defineTask('legacy', {
      payload: z.object({ zipCode: z.string() }),
      defaults: { maxRetries: 1, runTimeoutMs: 30_000 },
    });
    const { servers } = fleet();
    const agent = await joinFleet({
      id: 'old',
      servers,
      handleSignals: false,
      settings: patientSettings,
      tasks: [legacy.handle(() => null)],
    });
    const page = await open();
    await regionOf(page, 'Types').getByRole('link', { name: 'legacy', exact: true }).click();
    const definition = regionOf(page, 'Definition');
    await definition.getByText('max_retries: 1').waitFor();
    await definition.getByText('Schema of the payload').click();
    await definition.getByText('"zipCode"').first().waitFor();
    const remove = definition.getByRole('button', { name: 'Remove' });
    expect(await remove.count()).toBe(0);
    await agent.leave();
    await remove.waitFor();
    expect(await faultsOn(page)).toEqual([]);
    await remove.click();
    await page.getByRole('button', { name: 'Remove the type' }).click();
    await regionOf(page, 'Types').waitFor();
    expect((await (await shop('after')).types({ type: 'legacy' })).total).toBe(0);
  });
});
