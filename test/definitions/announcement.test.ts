/** What an agent announces of its bindings. */
import { expect, test } from 'vitest';
import { createMachine, fromPromise } from 'xstate';
import { z } from 'zod';
import * as mini from 'zod/mini';
import { declareActor, defineSource, defineTask, defineWorkflow } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { announcementOf, registryOf } from '../../src/sdk/definition/registry.ts';

const announced = (tasks) => announcementOf(registryOf(tasks));
const nothing = () => null;
const withCleanup = { cleanupMs: 7 * 86_400_000, keepsResults: true };
const of = (type) => expect.objectContaining({ type });

test('each version has its defaults, approval and hook, and the hook is no type of its own', () => {
  const first = defineWorkflow('refund', { defaults: { maxRetries: 0, priority: undefined } });
  const second = defineWorkflow('refund', { version: 2, defaults: () => ({}), approval: () => null });
  expect(announced([second.handle(nothing, { onFailure: nothing }), first.handle(nothing)])).toStrictEqual([
    { type: 'refund', kind: 'workflow', version: 1, defaults: { maxRetries: 0 }, ...withCleanup },
    {
      type: 'refund',
      kind: 'workflow',
      version: 2,
      defaults: 'computed',
      hasApproval: true,
      hasFailureHook: true,
      ...withCleanup,
    },
  ]);
});

test('a plain function and a source have only their kinds, and * has no entry', () => {
  const source = defineSource('readings', { stream: 'S', route: nothing }).handle();
  expect(announced({ echo: nothing, '*': nothing, readings: source.handler })).toStrictEqual([
    { type: 'echo', kind: 'handler', version: 1, ...withCleanup },
    { type: 'readings', kind: 'source', version: 1 },
  ]);
});

test('a schema describes its input, and one that cannot be converted is left out', () => {
  const foreign = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
  const type = defineWorkflow('order', {
    payload: z.string().transform(Number),
    result: z.date(),
    messages: foreign,
    answers: { total: z.number(), when: z.date() },
  });
  expect(announced([type.handle(nothing)])[0].schemas).toStrictEqual({
    payload: of('string'),
    answers: { total: of('number') },
  });
  expect(announced([defineTask('a', { payload: foreign }).handle(nothing)])[0]).not.toHaveProperty('schemas');
});

test('a field that cannot be converted allows any value, and the others are announced', () => {
  const fields = { type: 'object', properties: { id: { type: 'string' }, due: {} }, required: ['id', 'due'] };
  const schemas = [
    z.object({ id: z.string(), due: z.date() }),
    mini.toJSONSchema(mini.object({ id: mini.string(), due: mini.date() }), { unrepresentable: 'any' }),
  ];
  for (const payload of schemas)
    expect(announced([defineTask('a', { payload }).handle(nothing)])[0].schemas.payload).toMatchObject(
      fields,
    );
});

test('an actor has its methods, their schemas and its events, also behind a wrapper', () => {
  const item = declareActor('account', {
    state: () => ({}),
    methods: { deposit: { argument: z.number() }, close: {} },
    events: z.string(),
  }).handle({ deposit: nothing, close: nothing });
  expect(announced([{ ...item, handler: nothing }])).toStrictEqual([
    {
      type: 'account',
      kind: 'actor',
      version: 1,
      defaults: { maxRetries: 5 },
      methods: ['deposit', 'close'],
      schemas: { methods: { deposit: of('number') }, events: of('string') },
    },
  ]);
});

test("a machine's input and events are its payload and messages", () => {
  const machine = createMachine({ invoke: { src: fromPromise(() => Promise.resolve(1)) } });
  const options = { version: 0, input: z.number(), events: z.object({ type: z.literal('go') }) };
  expect(announced([defineMachine('door', machine, options).handle()])).toStrictEqual([
    { type: 'door', kind: 'machine', version: 1, schemas: { payload: of('number'), messages: of('object') } },
  ]);
});
