/** A value that a step or a replay would see otherwise than plain code does is refused or reported, in the first run if possible. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineTask, defineWorkflow } from '../../src/index.ts';
import { HOUR, stage } from '../simulation/support/workflow-stage.ts';
import { reasonOfDivergence } from '../simulation/support/divergence.ts';
import { logOf } from './support/log.ts';
import { lenient } from '../support/lenient.ts';

async function warningsOf(options, handler, payload: unknown = {}) {
  const type = defineWorkflow('work', { ...lenient, ...options });
  const { fleet } = await stage([type.handle(handler)]);
  const task = await fleet.submit(type, payload);
  await task.send({});
  expect((await task.outcome()).status).toBe('completed');
  return (await logOf(task)).match(/warning: [^;]*/g) ?? [];
}

test.each([
  ['does not get payload.isGreeted', z.object({ price: z.number() }), { isGreeted: true }],
  ['holds a value of the class Date', undefined, { until: new Date(0) }],
  [null, z.object({ price: z.number(), until: z.coerce.date().optional() }), { until: new Date(0) }],
])('a successor that gets another payload than it was given is reported: %s', async (text, schema, more) => {
  let rounds = 0;
  const warnings = await warningsOf(
    { payload: schema },
    ({ payload }, { continueAsNew }) => ((rounds += 1) > 1 ? null : continueAsNew({ ...payload, ...more })),
    { price: 5 },
  );
  expect(warnings).toEqual(text === null ? [] : [expect.stringContaining(text)]);
});

test.each([
  [
    undefined,
    ['warning: the payload of child holds a value of the class Date, which the handler gets as plain JSON'],
  ],
  [z.coerce.date(), []],
])('a date in the payload of a child is reported unless a schema restores it', async (payload, expected) => {
  const child = defineTask('child', { payload, values: 'json' });
  expect(await warningsOf({}, (_, { start }) => start('dun', child.task(new Date(0))))).toEqual(expected);
});

test.each([{}, { since: new Date(0) }])(
  'a payload that would be converted twice waits for corrected code: %o',
  async (more) => {
    const [charged, code] = [[], { isCorrected: false }];
    const price = z.number().transform((each) => each * 100);
    const type = defineWorkflow('bill', { payload: z.object({ price, since: z.date().optional() }) });
    const staged = await stage([
      type.handle(async ({ payload }, { step, continueAsNew }) => {
        if ((await step('charge', () => charged.push(payload.price))) === 2) return null;
        return continueAsNew(code.isCorrected ? { price: payload.price / 100 } : payload);
      }),
    ]);
    const task = await staged.fleet.submit(type, { price: 5, ...more });
    await reasonOfDivergence(staged, task);
    code.isCorrected = true;
    expect([await task.result(), charged]).toEqual([null, [500, 500]]);
  },
);

test('a schema may tidy a payload that the handler has changed in place', async () => {
  const type = defineWorkflow('note', { payload: z.object({ text: z.string().trim() }) });
  const { fleet } = await stage([
    type.handle(({ payload }, { continueAsNew }) =>
      payload.text === 'a' ? continueAsNew(Object.assign(payload, { text: ' b ' })) : payload.text,
    ),
  ]);
  expect(await (await fleet.submit(type, { text: 'a' })).result()).toBe('b');
});

test('work that follows a caught failure gets its arguments as they were when it began', async () => {
  const seen = [];
  const { outcome, pass } = await stage({
    child: ({ payload }) => void seen.push(payload),
    peer: async (_, { accept, step }) => {
      for (const name of ['first', 'second']) {
        const request = await accept(name);
        await step(`note-${name}`, () => seen.push(request.message));
        await request.reply(null);
      }
    },
    work: async (_, { step, call, start, send, request }) => {
      const peer = await start('peer', { type: 'peer' });
      await step('optional', () => Promise.reject(new Error('503'))).catch(() => null);
      const batch = ['a'];
      const begun = [
        call('call', { type: 'child', payload: batch }),
        start('start', { type: 'child', payload: batch }),
        send('send', peer, batch),
        request('request', peer, batch),
      ];
      batch.length = 0;
      await Promise.all(begun);
    },
  });
  await outcome('work');
  await pass(HOUR);
  expect(seen).toEqual(Array(4).fill(['a']));
});

test.each([undefined, z.coerce.date()])(
  'a date that a child returns is reported unless it has a schema',
  async (result) => {
    const child = defineTask('child', { result, values: 'json' });
    const { fleet, outcome } = await stage([
      child.handle(() => new Date(0)),
      defineWorkflow('work', lenient).handle((_, { call }) =>
        call('due', [child.task(null)], { settled: true }),
      ),
    ]);
    const [{ id, status }] = (await outcome('work')).result;
    const isReported = (await logOf(fleet.handle(id))).includes(
      'the result of child holds a value of the class Date',
    );
    expect([status, isReported]).toEqual(['completed', result === undefined]);
  },
);

test('a field that its schema then leaves alone does not stop the successor, also if the schema is asynchronous', async () => {
  let rounds = 0;
  const subject = z.string().transform((text) => Promise.resolve(text.replace(/^Re: /, '')));
  const warnings = await warningsOf(
    { payload: z.object({ subject }) },
    ({ payload }, { continueAsNew }) => ((rounds += 1) > 1 ? null : continueAsNew(payload)),
    { subject: 'Re: Re: offer' },
  );
  expect([warnings, rounds]).toEqual([[], 2]);
});
