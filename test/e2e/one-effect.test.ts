/** Every action of the console has one effect, after a double click and after a lost response. The effects are counted in the ledger. */
import type { Locator, Page, Request } from 'playwright-core';
import { describe, expect, onTestFinished, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineActor, defineTask, defineWorkflow, joinFleet } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { hasNoBrowser, withVisitor } from './console-session.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { patientSettings } from '../support/patient-settings.ts';

interface Action {
  readonly name: string;
  /** Returns the address of the page. `mark` is a name that no other test uses. */
  readonly prepare: (mark: string) => Promise<string>;
  readonly fill?: (page: Page, mark: string) => Promise<unknown>;
  /** The names of the buttons to press. The last one writes. */
  readonly buttons: readonly (string | RegExp)[];
  /** The kind of the event that is the effect. */
  readonly effect: string;
}

const fail = (): never => {
  throw new Error('boom');
};
const hour = 3_600_000;
const tasks = [
  defineTask('boom').handle(fail),
  defineWorkflow('till').handle(async (_, { receive }) => {
    for (let n = 0; ; n += 1) await receive(`payment-${n}`, { type: 'paid' });
  }),
  defineWorkflow('broken').handle((_, { step }) => step('ship', fail, { retries: 0 })),
  defineWorkflow('tidy').handle(async (_, { sleep }) => {
    await sleep('first', hour).catch(async (error: unknown) => {
      await sleep('cleanup', hour);
      throw error;
    });
  }),
  defineActor('account', {
    state: () => ({ balance: 0 }),
    methods: { deposit: ({ state }) => (state.balance += 1), hold: ({ sleep }) => sleep('hold', hour) },
  }).handle(),
  defineMachine(
    'bell',
    createMachine({ initial: 'on', states: { on: { on: { ring: { target: 'on', reenter: true } } } } }),
  ).handle(),
];

describe.skipIf(hasNoBrowser)('an action in the console', () => {
  const { fleet, open, call, join, excuse } = withVisitor(['--agents', '1'], { formatDelayMs: 1 });
  const write = async (method: string, path: string, body: object = {}): Promise<void> => {
    const headers = { 'Content-Type': 'application/json' };
    const response = await fetch(`${fleet().http}/coordination/${path}`, {
      method,
      headers,
      body: JSON.stringify(body),
    });
    expect(response.status).toBeLessThan(300);
  };
  const until = (path: string, fields: object) => expect.poll(() => call(path)).toMatchObject(fields);
  /** The path of a task that has reached this status. */
  const task = async (type: string, status: string, more: object = {}): Promise<string> => {
    const { task_id: id } = await call<{ task_id: string }>('tasks', {
      task_type: type,
      max_retries: 0,
      ...more,
    });
    await until(`tasks/${id}`, { status });
    return `tasks/${id}`;
  };
  const actor = async (name: string, method: string): Promise<string> => {
    const body = { task_type: 'account', name, method };
    const path = `tasks/${(await call<{ task_id: string }>('tasks/calls?timeout_ms=1', body)).task_id}`;
    await until(path, { status: 'suspended' });
    return path;
  };
  const listed = (type: string, status: string) => async (mark: string) => {
    await task(type, status, { name: mark });
    return `tasks?status=${status}&search=${mark}`;
  };
  const selectAll = (page: Page) => page.getByRole('checkbox', { name: 'Select all 1' }).check();
  const typing = (name: string, text?: string) => (page: Page, mark: string) =>
    page
      .getByLabel(name, { exact: true })
      .last()
      .fill(text ?? mark);
  const at = (address: string) => () => Promise.resolve(address);
  const after =
    (method: string, path: (mark: string) => string, body: object, address = path) =>
    async (mark: string) => {
      await write(method, path(mark), body);
      return address(mark);
    };
  /** An agent that may be removed, after which it cannot leave. */
  const spare = async (id: string): Promise<string> => {
    const options = {
      servers: fleet().servers,
      handleSignals: false,
      settings: patientSettings,
      log: silentLog,
    };
    const agent = await joinFleet({ ...options, id, electable: false, tasks: [defineTask(id).handle(fail)] });
    onTestFinished(() => agent.leave().catch(() => undefined));
    return `agents/${id}`;
  };
  const yearly = { cron: '0 0 1 1 *', task: { task_type: 'echo' } };
  const vote = async (mark: string, more: object = {}): Promise<string> => {
    const body = { proposal_type: mark, people: ['ada', 'bob'], timeout_seconds: 600, ...more };
    return `votes/${(await call<{ proposal_id: string }>('consensus/propose', body)).proposal_id}`;
  };

  const actions: readonly Action[] = [
    {
      name: 'submit a task',
      prepare: at('tasks/new'),
      fill: typing('Type', 'echo'),
      buttons: ['Submit the task'],
      effect: 'task.submitted',
    },
    {
      name: 'send a message',
      prepare: () => task('till', 'suspended'),
      fill: typing('Message', '{"type":"paid","amount":1}'),
      buttons: ['Send the message'],
      effect: 'task.messaged',
    },
    {
      name: 'send an event',
      prepare: async () => (await task('bell', 'suspended')).replace('tasks/', 'machines/bell?of='),
      fill: typing('Event', 'ring'),
      buttons: ['Send'],
      effect: 'task.messaged',
    },
    {
      name: 'call a method',
      prepare: (mark) => actor(mark, 'deposit'),
      fill: typing('Method', 'deposit'),
      buttons: ['Call'],
      effect: 'task.messaged',
    },
    {
      name: 'drop a call',
      prepare: (mark) => actor(mark, 'hold'),
      buttons: [/^Drop call/, 'Drop it'],
      effect: 'task.callDropped',
    },
    {
      name: 'end an actor',
      prepare: (mark) => actor(mark, 'deposit'),
      buttons: ['End and discard the state', 'End and discard the state'],
      effect: 'task.cancelled',
    },
    {
      name: 'retry a task',
      prepare: () => task('boom', 'failed'),
      buttons: ['Retry'],
      effect: 'task.retried',
    },
    {
      name: 'retry a run',
      prepare: () => task('broken', 'failed'),
      buttons: ['Retry'],
      effect: 'task.retried',
    },
    {
      name: 'retry from a step',
      prepare: () => task('broken', 'failed'),
      buttons: ['Retry from this step', 'Retry'],
      effect: 'task.retried',
    },
    {
      name: 'retry from the start',
      prepare: () => task('broken', 'failed'),
      buttons: ['Retry from the start', 'Retry'],
      effect: 'task.retried',
    },
    {
      name: 'end a pause between tries',
      prepare: (name) =>
        task('boom', 'scheduled', {
          name,
          max_retries: undefined,
          daemon: true,
          backoff: { first_ms: hour, max_ms: hour },
        }),
      buttons: ['Retry now'],
      effect: 'task.assigned',
    },
    {
      name: 'ask again',
      prepare: () => task('echo', 'failed', { approval: { people: ['ada'], timeout_seconds: 1 } }),
      buttons: ['Ask again', 'Open a new vote'],
      effect: 'proposal.opened',
    },
    {
      name: 'cancel a workflow',
      prepare: () => task('tidy', 'suspended'),
      buttons: ['Cancel', 'Cancel the task'],
      effect: 'task.cleanupStarted',
    },
    {
      name: 'force a cancellation',
      prepare: async () => {
        const path = await task('tidy', 'suspended');
        await write('DELETE', path);
        return path;
      },
      buttons: ['Force cancel', 'End it now'],
      effect: 'task.cancelled',
    },
    {
      name: 'delete a task',
      prepare: () => task('boom', 'failed'),
      buttons: ['Delete', 'Delete the task'],
      effect: 'erasure.requested',
    },
    {
      name: 'cancel all that a name finds',
      prepare: listed('unknown', 'pending'),
      fill: selectAll,
      buttons: ['Cancel 1 task', 'Cancel 1 task'],
      effect: 'task.cancelled',
    },
    {
      name: 'retry all that a name finds',
      prepare: listed('boom', 'failed'),
      fill: selectAll,
      buttons: ['Retry', 'Retry 1 task'],
      effect: 'task.retried',
    },
    {
      name: 'delete all that a name finds',
      prepare: listed('boom', 'failed'),
      fill: selectAll,
      buttons: ['Delete', 'Delete 1 task'],
      effect: 'erasure.requested',
    },
    {
      name: 'retry the failures that a name finds',
      prepare: (name) => task('boom', 'failed', { name }).then(() => `failures?search=${name}`),
      buttons: [/^Retry this/, 'Retry 1 task'],
      effect: 'task.retried',
    },
    {
      name: 'lower a version',
      prepare: () => task('boom', 'pending', { min_version: 2 }),
      buttons: ['Lower to version 1', 'Lower to version 1'],
      effect: 'task.assigned',
    },
    {
      name: 'run a schedule',
      prepare: after('PUT', (mark) => `schedules/${mark}`, yearly),
      buttons: ['Run now', 'Submit the task'],
      effect: 'task.submitted',
    },
    {
      name: 'pause a schedule',
      prepare: after('PUT', (mark) => `schedules/${mark}`, yearly),
      buttons: [/^Pause schedule/, 'Confirm pause'],
      effect: 'work.paused',
    },
    {
      name: 'pause by the form',
      prepare: at('limits/.pause'),
      fill: typing('Name'),
      buttons: ['Pause'],
      effect: 'work.paused',
    },
    {
      name: 'resume a type on its page',
      prepare: after(
        'PUT',
        () => 'pauses/type:till',
        {},
        () => 'types/till',
      ),
      buttons: ['Resume type:till', 'Confirm resume'],
      effect: 'work.resumed',
    },
    {
      name: 'lift a limit',
      prepare: after(
        'PUT',
        () => 'limits/type:till',
        { running: 1 },
        () => 'limits',
      ),
      buttons: [/^Lift/, 'Lift the limit'],
      effect: 'limit.removed',
    },
    {
      name: 'open a vote',
      prepare: at('votes/new'),
      fill: (page, mark) => typing('Type')(page, mark).then(() => typing('Required approvers')(page, mark)),
      buttons: ['Open the vote'],
      effect: 'proposal.opened',
    },
    {
      name: 'cast a ballot',
      prepare: vote,
      buttons: [/^Approve/, 'Confirm approval'],
      effect: 'ballot.cast',
    },
    { name: 'drain an agent', prepare: spare, buttons: ['Drain', /^Drain mark/], effect: 'agent.draining' },
    {
      name: 'resume an agent',
      prepare: async (mark) => {
        await write('POST', `${await spare(mark)}/drain`);
        return `agents/${mark}`;
      },
      buttons: ['Resume', /^Resume mark/],
      effect: 'agent.resumed',
    },
    { name: 'remove an agent', prepare: spare, buttons: ['Remove', /^Remove mark/], effect: 'agent.removed' },
    {
      name: 'remove a type',
      prepare: async (mark) => {
        await spare(mark);
        await until(`types?task_type=${mark}`, { types: [{ kind: 'task' }] });
        await write('DELETE', `agents/${mark}`);
        return `types/${mark}`;
      },
      buttons: ['Remove', 'Remove the type'],
      effect: 'type.removed',
    },
    {
      name: 'start an election',
      prepare: at('elections'),
      buttons: ['Start an election', 'Start an election'],
      effect: 'leader.elected',
    },
  ];

  const forms = [
    { name: 'submit a task', fill: typing('Type', 'echo'), other: typing('Type', 'boom') },
    {
      name: 'send a message',
      fill: typing('Message', '{"type":"paid"}'),
      other: typing('Message', '{"type":"late"}'),
    },
    { name: 'send an event', fill: typing('Event', 'ring'), other: typing('Event', 'knock') },
    { name: 'call a method', fill: typing('Method', 'deposit'), other: typing('Method', 'other') },
    {
      name: 'open a vote',
      fill: actions.find(({ name }) => name === 'open a vote').fill,
      other: typing('Type', 'other'),
    },
  ];

  const lastEntry = async (): Promise<number> =>
    (await call<{ as_of: { sequence: number } }>('status?consistent=true')).as_of.sequence;
  const kindsAfter = async (sequence: number): Promise<string[]> => {
    type Entries = { items: { sequence: number; lines: { kind: string }[] }[] };
    const { items } = await call<Entries>(`entries?at=${await lastEntry()}&limit=100`);
    return items.flatMap((entry) => (entry.sequence > sequence ? entry.lines.map(({ kind }) => kind) : []));
  };
  let marks = 0;

  const gestures = { 'a double click': doubleClick, 'a lost response': pressAgainAfterLoss };
  test.each(actions)('$name', async ({ prepare, fill, buttons, effect }) => {
    // What an action has removed is not found, and a lost response is an error of the browser.
    excuse(/status of 404|ERR_FAILED/);
    await join({ id: `worker-${(marks += 1)}`, tasks });
    for (const [name, gesture] of Object.entries(gestures)) {
      const mark = `mark-${(marks += 1)}x`;
      const page = await open(`#/${await prepare(mark)}`);
      await fill?.(page, mark);
      const named = (each: string | RegExp, index: number): Locator =>
        page
          .locator(index === 0 ? 'main' : 'dialog')
          .getByRole('button', { name: each, exact: true, disabled: false })
          .first();
      const found = buttons.map(named);
      for (const button of found.slice(0, -1)) await button.click();
      const before = await lastEntry();
      await gesture(page, found.at(-1) as Locator);
      await expect.poll(() => kindsAfter(before), { message: name }).toContain(effect);
      expect(
        (await kindsAfter(before)).filter((kind) => kind === effect),
        name,
      ).toEqual([effect]);
      await page.close();
    }
  });

  test.each(forms)('A with a lost response, B, and A again have three effects: $name', async (form) => {
    const { name, other } = form;
    const { prepare, buttons, effect } = actions.find((each) => each.name === name);
    excuse(/ERR_FAILED/);
    await join({ id: `worker-${(marks += 1)}`, tasks });
    const mark = `mark-${(marks += 1)}x`;
    const page = await open(`#/${await prepare(mark)}`);
    const button = page
      .locator('main')
      .getByRole('button', { name: buttons[0], exact: true, disabled: false });
    await page.route('**/coordination/**', async (route) => {
      if (!isWrite(route.request())) return route.fallback();
      await route.fetch();
      return route.abort();
    });
    const before = await lastEntry();
    for (const fill of [form.fill, other, form.fill]) {
      await fill(page, mark);
      await page.waitForTimeout(READING_MS);
      const lost = page.waitForEvent('requestfailed', isWrite);
      await button.click();
      await lost;
      await page.getByText('Trying again here is safe').waitFor();
    }
    expect((await kindsAfter(before)).filter((kind) => kind === effect)).toHaveLength(3);
  });

  test('a slow call is waited for, until another is sent or it has ended', async () => {
    excuse(/status of 409/);
    await join({ id: 'banker', tasks });
    const path = await actor('waiter', 'deposit');
    const page = await open(`#/${path}`);
    // The form would wait five seconds for each answer.
    await page.route(/\/calls\?/, (route) =>
      route.continue({ url: route.request().url().replace(/\d+$/, '200') }),
    );
    const press = async (method: string, number: number): Promise<void> => {
      await page.getByLabel('Method', { exact: true }).fill(method);
      await page.waitForTimeout(READING_MS);
      await page.getByRole('button', { name: 'Call', exact: true, disabled: false }).click();
      await page.getByText(`The call is stored as call ${number}`).waitFor();
    };
    await press('hold', 2);
    await press('hold', 2);
    await press('deposit', 3);
    await page.getByLabel('Method', { exact: true }).fill('hold');
    await page.getByText('Call 2 has the same input, and is still waiting').waitFor();
    await page.reload();
    await page.getByLabel('Method', { exact: true }).fill('deposit');
    await page.getByText('Call 3 has the same input').waitFor();
    await press('deposit', 4);
    await page.getByText(/^call 4,/).waitFor();
    await call(`${path}/retry`, { skip: true, call: 2 });
    await page.getByRole('button', { name: 'Show its outcome' }).click();
    await page.getByText(/^Result of the call of deposit at/).waitFor();
    await page.unrouteAll();
    await page.waitForTimeout(READING_MS);
    await page.getByRole('button', { name: 'Call', exact: true, disabled: false }).click();
    await page.getByText('Result of deposit').waitFor();
    expect(await page.locator('.call-answer').innerText()).toMatch(/4$/);
  });

  test('a second tap on Confirm reaches nothing on a phone, and Back closes a question', async () => {
    for (const mark of ['one', 'two', 'three', 'four', 'five', 'six']) await vote(mark);
    const page = await open(`#/${await vote('tapped')}`, {
      context: { hasTouch: true },
      viewport: { width: 390, height: 844 },
    });
    const address = page.url();
    await page.getByRole('button', { name: /^Approve/ }).tap();
    const { x, y } = await centreOf(page.getByRole('button', { name: 'Confirm approval' }));
    await page.waitForTimeout(READING_MS);
    await page.touchscreen.tap(x, y);
    await page.waitForTimeout(GAP_MS);
    await page.touchscreen.tap(x + 3, y + 3);
    await page.getByRole('row', { name: /approve ada/ }).waitFor();
    expect(page.url()).toBe(address);
    expect(await page.getByRole('alertdialog').count()).toBe(0);

    await page.getByRole('link', { name: 'Elections' }).tap();
    await page.getByRole('button', { name: 'Start an election' }).tap();
    await page.getByRole('alertdialog').waitFor();
    await page.goBack();
    await page.getByRole('alertdialog').waitFor({ state: 'detached' });
  });

  test('the question before a cancellation says whether a cleanup runs', async () => {
    await join({ id: 'cleaner', tasks });
    for (const [path, said] of [
      [await task('tidy', 'suspended'), 'Its cleanup runs first'],
      [await task('broken', 'failed'), 'Its cleanup runs first'],
      [await task('unknown', 'pending'), 'cancelled immediately'],
    ]) {
      const page = await open(`#/${path}`);
      await page.getByRole('button', { name: 'Cancel', exact: true }).click();
      await page.getByRole('alertdialog').getByText(said).waitFor();
    }
  });

  test('Enter in Find opens the match of the text as it is then, and the past has its own', async () => {
    await task('unknown', 'pending', { name: 'order-15' });
    const then = await lastEntry();
    const path = await task('unknown', 'pending', { name: 'order-154' });
    const page = await open('#/agents');
    const find = page.getByRole('button', { name: /^Find/ });
    await find.click();
    await page.keyboard.type('order-15');
    await page.getByRole('option', { name: /order-15 / }).waitFor();
    await page.keyboard.type('4\n');
    await page.waitForURL(new RegExp(`#/${path}$`));

    const past = await open(`?at=${then}#/agents`);
    await past.getByRole('button', { name: /^Find/ }).click();
    await past.keyboard.type('order-154');
    await past.getByText('No matches.').waitFor();
  });
});

/** Between the halves of a person's double click. `dblclick` has none, so its second half always finds the action busy. */
const GAP_MS = 200;
/** A person reads a question, or an error, before the next press. */
const READING_MS = 700;

async function centreOf(button: Locator): Promise<{ x: number; y: number }> {
  await button.hover();
  const { x = 0, y = 0, width = 0, height = 0 } = (await button.boundingBox()) ?? {};
  return { x: x + width / 2, y: y + height / 2 };
}

function isWrite(request: Request): boolean {
  return request.method() !== 'GET' && request.postData()?.includes('"dry_run"') !== true;
}

async function doubleClick(page: Page, button: Locator): Promise<void> {
  const requests: Request[] = [];
  page.on('request', (request) => isWrite(request) && requests.push(request));
  await centreOf(button);
  await page.waitForTimeout(READING_MS);
  for (const clickCount of [1, 2]) {
    await page.mouse.down({ clickCount });
    await page.mouse.up({ clickCount });
    await page.waitForTimeout(GAP_MS);
  }
  await expect.poll(() => requests.length).toBeGreaterThan(0);
  await requests[0]?.response();
  await page.getByRole('alertdialog').waitFor({ state: 'detached' });
  await page.waitForTimeout(GAP_MS);
  expect(requests).toHaveLength(1);
}

async function pressAgainAfterLoss(page: Page, button: Locator): Promise<void> {
  let isLost = false;
  await page.route('**/coordination/**', async (route) => {
    if (isLost || !isWrite(route.request())) return route.fallback();
    isLost = true;
    await route.fetch();
    return route.abort();
  });
  await centreOf(button);
  await page.waitForTimeout(READING_MS);
  await button.click();
  await page.getByText('Trying again here is safe').waitFor();
  await page.waitForTimeout(READING_MS);
  const repeat = page.waitForResponse((response) => isWrite(response.request()));
  await button.click();
  expect((await repeat).status()).toBeLessThan(300);
}
