/** The `messages` of a task type: its types, and its validation at the sender. */
import { expect, expectTypeOf, test } from 'vitest';
import { z } from 'zod';
import { defineWorkflow } from '../../src/index.ts';
import { stage } from '../simulation/support/workflow-stage.ts';
import { lenient } from '../support/lenient.ts';

const chat = defineWorkflow('chat', {
  ...lenient,
  payload: z.number(),
  result: z.string(),
  messages: z.union([
    z.object({ type: z.literal('say'), text: z.string() }),
    z.object({ type: z.literal('bye') }),
  ]),
});

const handler = chat.handle(async ({ payload }, { step, receive, send, continueAsNew }) => {
  if (payload > 0) return continueAsNew(payload - 1);
  if (payload < 0) {
    expectTypeOf(await step('a', () => new Date(), { schema: z.coerce.date() })).toEqualTypeOf<Date>();
    expectTypeOf(
      await step('b', ({ signal, attempt }) => [signal.aborted, attempt > 1], { retries: 1 }),
    ).toEqualTypeOf<boolean[]>();
    expectTypeOf((await receive('c')).type).toEqualTypeOf<'say' | 'bye'>();
    expectTypeOf(await receive('d', { type: ['bye'], timeoutMs: 1 })).toEqualTypeOf<{ type: 'bye' } | null>();
    // @ts-expect-error It is not one of the type's messages.
    await send('e', { type: chat, name: 'other' }, { type: 'shout' });
    // @ts-expect-error The payload is a number.
    return continueAsNew('next');
  }
  return (await receive('said', { type: 'say' })).text;
});

test('a typed handle refuses a message that does not match, and sends one that does', async () => {
  const { fleet } = await stage([handler]);
  const task = await fleet.submit(chat, 1, { name: 'room' });
  // @ts-expect-error The text is missing.
  await expect(task.send({ type: 'say' })).rejects.toMatchObject({ code: 'INVALID' });
  // @ts-expect-error It is not one of the type's messages.
  await expect(fleet.named(chat, 'room').send('hello')).rejects.toMatchObject({ code: 'INVALID' });
  await task.send({ type: 'say', text: 'hello' });
  expect(await task.result()).toBe('hello');
});

test('an undo gets the type of its result', () => {
  const seat = defineWorkflow('seat', { result: z.number() });
  defineWorkflow('trip').handle(async (_, { step, call, start }) => {
    const hold = await step('hold', ({ key }) => Promise.resolve({ key, at: new Date() }), {
      undo: ({ result }) => expectTypeOf(result?.at).toEqualTypeOf<Date | undefined>(),
    });
    expectTypeOf(hold.key).toEqualTypeOf<string>();
    await step('parse', () => '1', {
      schema: z.coerce.number(),
      undo: ({ result }) => expectTypeOf(result).toEqualTypeOf<number | undefined>(),
    });
    await call('seats', [seat.task(null), seat.task(null)], {
      undo: ({ result, index }) => expectTypeOf([result, index]).toEqualTypeOf<number[]>(),
    });
    await start('audit', seat.task(null), {
      undo: ({ result }) => expectTypeOf(result?.id).toEqualTypeOf<string | undefined>(),
    });
  });
});
