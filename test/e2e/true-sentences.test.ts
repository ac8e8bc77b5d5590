/** A page says what is so, also where a link is outdated, an action comes too late, or the screen is small. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineActor, defineWorkflow, DoNotRetry, joinFleet } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { agentOptions } from '../http/site.ts';
import { faultsOn } from './accessibility.ts';
import { hasNoBrowser, withVisitor } from './console-session.ts';

const account = defineActor('account', {
  state: () => ({ balance: 0 }),
  methods: { deposit: ({ state }, amount: number) => (state.balance += amount) },
});
const lamp = defineMachine(
  'lamp',
  createMachine({ initial: 'off', states: { off: { on: { flip: 'on' } }, on: { on: { flip: 'off' } } } }),
);
const refuse = (why: string) => () => Promise.reject(new DoNotRetry(why));
const trip = defineWorkflow('trip').handle(async ({ payload: canUndo }, { step, log }) => {
  await step('hotel', () => log('booking'), { undo: canUndo ? () => undefined : refuse('desk closed') });
  await step('car', refuse('sold out'), { commits: true });
});
const doomed = defineWorkflow('doomed').handle(refuse('no'));
const order = defineWorkflow('order').handle((_, { receive }) => receive('payment'));

describe.skipIf(hasNoBrowser)('the console', () => {
  const { open, call, excuse, fleet: documentOf } = withVisitor(['--agents', '1']);
  let agent;
  let fleet;
  beforeAll(async () => {
    const tasks = [account.handle(), lamp.handle(), trip, doomed, order];
    agent = await joinFleet(
      agentOptions({ servers: documentOf().servers, id: 'shop', electable: false, tasks }),
    );
    fleet = agent.fleet;
  });
  afterAll(() => agent.leave());
  const visit = (page, hash: string) => page.evaluate((to) => (location.hash = to), hash);
  const voteOn = async (type: string, payload: object, approval: object) => {
    const task = await fleet.submit({ type, payload, approval });
    return { task, vote: (await fleet.task(task.id)).proposal };
  };

  test('says that a late ballot was not counted, and what a decided vote was about', async () => {
    excuse(/status of 409/);
    const approval = { people: ['ina', 'bob'], approvals: 1 };
    const { task, vote } = await voteOn('refund', { amount: 950 }, approval);
    const page = await open(`#/votes/${vote}`);
    await page.getByRole('button', { name: /^Reject/ }).click();
    const confirm = page.getByRole('button', { name: 'Confirm rejection' });
    await confirm.waitFor();
    await call(`consensus/proposals/${vote}/ballots`, { voter: 'bob', decision: 'approve' });
    await confirm.click();
    await page.getByText('This ballot was not counted: the vote has ended as approved.').waitFor();
    await page.keyboard.press('Escape');
    // The list is in the order of opening, so it shows that time.
    await page
      .getByRole('navigation', { name: 'Votes' })
      .getByText(/^opened \d\d:/)
      .waitFor();

    await visit(page, '#/events?kind=vote');
    await page.getByRole('row', { name: /Approved: .*amount: 950/ }).click();
    await page.getByRole('complementary').getByText('950').first().waitFor();

    await fleet.cancel(task.id);
    await visit(page, `#/votes/task-${task.id}`);
    await page.getByText('It has ended as cancelled.').waitFor();
  });

  test('says whom the expired vote of a team awaited, and asks again', async () => {
    const { task, vote } = await voteOn('isolate', {}, { teams: ['oncall'], timeoutMs: 1 });
    await task.outcome();
    const page = await open(`#/votes/${vote}`);
    await page.getByText('It expired without a ballot from a member of oncall.').waitFor();
    await page.getByRole('img', { name: /^1 not voted/ }).waitFor();
    await page.getByRole('button', { name: 'Ask again' }).click();
    await page.getByRole('button', { name: 'Open a new vote' }).click();
    await page.getByRole('link', { name: 'View the new vote' }).waitFor();
    expect(await faultsOn(page)).toEqual([]);
  });

  test('has a notice for a link to an old event, an unknown term and a replaced actor', async () => {
    const instance = await fleet.submit({ type: 'lamp' });
    await Promise.all(Array.from({ length: 510 }, () => fleet.send(instance.id, { type: 'flip' })));
    await expect.poll(() => call(`tasks/${instance.id}/history?limit=1`)).toMatchObject({ total: 511 });
    const page = await open(`#/machines/lamp?of=${instance.id}&event=2`);
    await page.getByText('Event 2 is not loaded, so this is the latest state.').waitFor();
    await page.getByRole('button', { name: 'Load it' }).click();
    await page.getByRole('link', { name: 'Show the latest state' }).waitFor();

    await visit(page, '#/elections/99');
    await page.getByText('Term 99 does not exist.').waitFor();

    const deposit = async (argument: number) => {
      await call('tasks/calls', { task_type: 'account', name: 'erin', method: 'deposit', argument });
      return (await fleet.tasks({ type: 'account', status: 'open' })).tasks[0].id;
    };
    const old = await deposit(5);
    await fleet.cancel(old, { force: true });
    const current = await deposit(7);
    await visit(page, `#/tasks/${old}`);
    await page.getByRole('heading', { name: 'Last state' }).waitFor();
    expect(await page.getByRole('link', { name: 'View the latest actor' }).getAttribute('href')).toContain(
      current,
    );
  });

  test('lists the tasks that a line counts, and finds a name in another letter case first', async () => {
    const gpu = { type: 'order', requiredCapabilities: ['gpu'] };
    const names = ['order-4', ...[1, 2, 3, 4, 5, 6].map((each) => `order-4${each}`), 'preorder-4'];
    await fleet.submitMany([gpu, gpu, { type: 'other' }, ...names.map((name) => ({ type: 'order', name }))]);
    const page = await open();
    await page.getByRole('link', { name: '2 pending tasks need gpu' }).click();
    await page.getByLabel('Select all 2', { exact: true }).waitFor();

    await page.getByRole('button', { name: /^Find a task/ }).click();
    await page.getByRole('combobox', { name: /^Find a task/ }).fill('Order-4');
    await page.getByRole('option', { name: /preorder-4/ }).waitFor();
    await page.getByRole('option', { selected: true }).getByText('order-4', { exact: true }).waitFor();
  });

  test('has "Select all", the reason for a wait and the whole cause of a term on a phone', async () => {
    const { id } = await fleet.submit({ type: 'order', name: 'order-on-phone' });
    await expect.poll(() => fleet.task(id)).toMatchObject({ status: 'suspended' });
    const page = await open('#/tasks?name=order-on-phone', { viewport: { width: 390, height: 844 } });
    await page.locator('td[data-area=state]').getByText('payment').waitFor();
    await page.locator('td[data-area=reason]').getByText(/\w/).waitFor();
    await page.getByText('Select all 1').click();
    await page.getByText('1 selected').waitFor();
    expect(await faultsOn(page)).toEqual([]);
    await visit(page, '#/elections');
    const cause = page.getByRole('cell', { name: 'no leader at startup' });
    expect(await cause.evaluate((cell) => cell.scrollWidth - cell.clientWidth)).toBe(0);
  });

  test('offers an undone run only the retries that it takes, and its log moves no row', async () => {
    const { as_of: before } = await call('tasks?limit=1');
    const [undone, partly] = await fleet.submitMany(
      [true, false].map((payload) => ({ type: 'trip', payload })),
    );
    await Promise.all([undone.outcome(), partly.outcome()]);
    const page = await open('#/settings');
    const gate = Promise.withResolvers<void>();
    await page.route(/\/output\b/, (route) => gate.promise.then(() => route.continue()));
    const retries = () => page.getByRole('button', { name: /^Retry/ }).allTextContents();
    await visit(page, `#/tasks/${undone.id}`);
    const timeline = page.getByRole('group', { name: 'Timeline' });
    await timeline.getByText('hotel (undo)').waitFor();
    await page
      .getByRole('heading', { name: 'trip' })
      .locator('+ p')
      .getByText(/undone/)
      .waitFor();
    expect(await retries()).toEqual(['Retry from the start']);
    const place = await timeline.boundingBox();
    gate.resolve();
    await page.getByRole('group', { name: 'Log', exact: true }).waitFor();
    expect(await timeline.boundingBox()).toEqual(place);

    await visit(page, `#/tasks/${partly.id}`);
    await page.getByText('partly undone').first().waitFor();
    expect(await retries()).toEqual(['Retry']);

    const chart = page.getByRole('region', { name: 'Tasks over time' });
    await visit(page, '#/types/trip');
    await chart.getByText('2 failed').first().waitFor();
    await page.goto(new URL(`?at=${before.sequence}#/types/trip`, page.url()).href);
    await chart.getByText('Counted until').waitFor();
    await chart.getByText('0 failed').first().waitFor();
  });

  test('counts no later failure among the events before a past moment', async () => {
    const fail = async () => (await fleet.submit({ type: 'doomed' })).outcome();
    // Failures are counted by the minute, so a pair must not straddle two.
    const lastLine = async () =>
      (await call('history/events?kinds=task.failed&search=doomed')).items.at(-1).line;
    await fail();
    let between;
    do {
      await call('tasks', { task_type: 'echo' });
      between = (await call('tasks?limit=1&consistent=true')).as_of.sequence;
      await fail();
    } while ((await lastLine()).folded === undefined);
    const page = await open(`?at=${between}#/overview`);
    await page.getByRole('complementary').getByRole('link', { name: 'doomed failed', exact: true }).waitFor();
  });
});
