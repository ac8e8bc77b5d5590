/** A form says what became of its action, and nothing about an earlier input. */
import { describe, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { z } from 'zod';
import { defineWorkflow } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { faultsOn } from './accessibility.ts';
import { hasNoBrowser, withVisitor } from './console-session.ts';

const tasks = [
  defineWorkflow('till', { messages: z.object({ type: z.literal('paid'), amount: z.number() }) }).handle(
    (_, { receive }) => receive('payment', { type: 'paid' }),
  ),
  defineMachine(
    'door',
    createMachine({
      initial: 'shut',
      states: { shut: { on: { open: 'open' } }, open: { on: { shut: 'shut' } } },
    }),
    { events: z.object({ type: z.enum(['open', 'shut']), by: z.string().optional() }) },
  ).handle(),
];

describe.skipIf(hasNoBrowser)('a form', () => {
  const { open, call, join, excuse } = withVisitor(['--agents', '1']);
  const started = async (type: string, more = {}) => {
    await join({ id: `agent-${type}-${Object.keys(more).length}`, electable: false, log: silentLog, tasks });
    return (await call<{ task_id: string }>('tasks', { task_type: type, ...more })).task_id;
  };

  test('shows that a schema has refused its message, and gives the text back', async () => {
    const page = await open(`#/tasks/${await started('till')}`);
    const [field, send] = [
      page.getByLabel('Message', { exact: true }),
      page.getByRole('button', { name: 'Send the message' }),
    ];
    await field.fill('{"type":');
    await send.click();
    await page.getByText(/^The message /).waitFor();
    await field.fill('{"type":"paid","amount":"ten"}');
    await page.getByText('The agent may refuse this').waitFor();
    expect(await page.getByText(/^The message /).count()).toBe(0);
    await field.evaluate((each) => each.closest('form').requestSubmit());
    await page.getByText('The task has refused message 1').waitFor();
    await page
      .getByRole('region', { name: 'Refused messages' })
      .getByRole('link', { name: /amount/ })
      .waitFor();
    expect(await field.inputValue()).toBe('{"type":"paid","amount":"ten"}');
    expect(await faultsOn(page)).toEqual([]);
  });

  test('tells an event that is taken from one that is ignored or refused', async () => {
    excuse(/status of 400/);
    const page = await open(`#/machines/door?of=${await started('door')}`);
    const field = page.getByLabel('Event', { exact: true });
    const send = async (event: string, outcome: RegExp): Promise<string> => {
      await field.fill(event);
      await field.press('Enter');
      await page.getByRole('status').getByText(outcome).waitFor();
      return field.inputValue();
    };
    expect(await send('shut', /has ignored shut/)).toBe('shut');
    expect(await send('slam', /type/)).toBe('slam');
    expect(await send('open', /has taken open/)).toBe('');
  });

  test('says that the name of an open task has created none', async () => {
    const id = await started('till', { name: 'till-1' });
    const page = await open('#/tasks/new');
    await page.getByLabel('Type', { exact: true }).last().fill('till');
    await page.getByText('More options').click();
    await page.getByLabel('Name', { exact: true }).last().fill('till-1');
    await page.getByRole('button', { name: 'Submit the task' }).click();
    const link = page.getByRole('alert').getByRole('link', { name: 'an open task has this name' });
    expect(await link.getAttribute('href')).toContain(id);
  });
});
