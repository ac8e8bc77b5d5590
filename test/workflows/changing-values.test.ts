/** A value that a step or a replay would see otherwise than plain code does is reported, in the first run if possible. */
import { randomUUID } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { defineTask } from '../../src/index.ts';
import { findingsIn } from '../../src/sdk/steps/syntax/handler-text.ts';
import { HOUR, stage } from '../simulation/support/workflow-stage.ts';
import { logOf } from './support/log.ts';

const warningsIn = (body) =>
  findingsIn(`async ({ payload, attempt }, { step, sleep, call }) => { ${body} }`).warnings;

async function warningsOf(options, handler, payload: unknown = {}) {
  const type = defineTask('work', options);
  const { fleet } = await stage([type.handle(handler)]);
  const task = await fleet.submit(type, payload);
  await task.send({});
  expect((await task.outcome()).status).toBe('completed');
  return (await logOf(task)).match(/warning: [^;]*/g) ?? [];
}

describe('a variable that changes before the function of a step begins', () => {
  test.each([
    'let x = 0; await Promise.all(payload.map((id) => { x++; return step(id, () => bill(id, x)) }))',
    'let x = 0; await pMap(payload, async (id) => { x += 1; await step(id, () => bill(id, x)) })',
    'let x = 0; const one = async (id) => { x++; await step(id, () => bill(x)) }; await Promise.all(payload.map(one))',
    'let x = []; for (const id of payload) { x.push(id); all.push(step(id, () => mail(x))); x = [] }',
    'let x = 0; for (const id of payload) { x++; all.push(step(id, () => bill(x))) } await Promise.all(all)',
    'const x = { tier: 1 }; const sent = step("a", () => mail(x)); x.tier = 2; await sent',
  ])('is found in %s', (body) => {
    expect(warningsIn(body)).toEqual([
      expect.stringContaining('reads the variable x, which may have changed'),
    ]);
  });

  test.each([
    'let x = 0; for (const id of payload) { x++; await step(id, () => bill(x)) }',
    'let x = 0; await Promise.all(payload.map((id) => { const no = x++; return step(id, () => bill(no)) }))',
    'for (let x = 0; x < 3; x++) all.push(step(`a${x}`, () => bill(x))); await Promise.all(all)',
    'let x = 0; const one = (id) => { x++; return step(id, () => bill(x)) }; await one("a"); await one("b")',
    'let x = 0; const billed = step("a", () => bill(x)); x = await billed',
    'let x = 0; x++; const billed = step("a", () => bill(x)); await billed; x++',
    'payload.map((id) => { let x = 1; x++; return step(id, () => bill(x)) })',
  ])('is not suspected in %s', (body) => {
    expect(warningsIn(body)).toEqual([]);
  });

  test('is reported by the run in which it has another value', async () => {
    const billed = [];
    const warnings = await warningsOf({ cleanupMs: HOUR }, async (_, { step }) => {
      let number = 0;
      await Promise.all(['a', 'b'].map((id) => ((number += 1), step(id, () => billed.push(number)))));
    });
    expect([billed, warnings]).toEqual([[2, 2], [expect.stringContaining('reads the variable number')]]);
  });
});

describe('a value that differs in a replay', () => {
  test.each([
    ['randomUUID()', 'const id = crypto.randomUUID(); await step("hold", () => hold(id))'],
    ['Math.random()', 'if (Math.random() < 0.5) await step("a", () => a())'],
    [
      'Date.now()',
      'const end = Date.now() + 5; await sleep("a", 1); while (payload.at < end) await step("b", b)',
    ],
    ['DateTime.utc()', 'if (DateTime.utc() > payload.due) await step("a", () => a())'],
    ['diffNow', 'if (payload.due.diffNow("days").days > 1) await step("a", () => a())'],
    ['timers of pTimeout', 'await pTimeout(step("a", () => a()), { milliseconds: 5 })'],
    [
      'timers of AbortSignal.timeout',
      'await sleep("a", 9, { signal: AbortSignal.timeout(5) }); await step("b", b)',
    ],
    [
      'a pause of retryAfter',
      'await step("a", ({ attempt }) => (attempt >= 3 ? null : a()), { retryAfter })',
    ],
    ['timers of pRetry', 'await Promise.race([pRetry(() => step("a", () => a())), sleep("limit", 5)])'],
    [
      'to an inner step',
      'await step("a", async () => { const id = randomUUID(); await step("b", () => add(id)); return id })',
    ],
    ["a child's error is a string", 'await call("a", task).catch((error) => error.cause.code === 402)'],
    ['new Date()', 'await step(`mail-${new Date().getDay()}`, () => mail())'],
    ["the task's attempt", 'await sleep("a", 1); await step("b", () => (attempt > 1 ? backup() : main()))'],
  ])('%s is found in %s', (text, body) => {
    expect(warningsIn(body)).toEqual([expect.stringContaining(text)]);
  });

  test.each([
    'await step("a", () => hold(crypto.randomUUID()))',
    'const id = () => crypto.randomUUID(); await step("a", () => hold(id()))',
    'const ms = payload.at - Date.now(); await sleep("a", ms > 0 ? ms : Math.random())',
    'await call("a", { type: "b", payload: Date.now() })',
    'const began = Date.now(); await step("a", () => a()); log(Date.now() - began)',
    'await pRetry(() => step("a", () => a()))',
    'await sleep("a", 9); await step("b", () => get({ signal: AbortSignal.timeout(5) }))',
    'await step("a", ({ attempt }) => a(attempt), { retryAfter })',
    'await step("a", () => pTimeout(a(), { milliseconds: 5 }))',
    'if (DateTime.utc(2030, 1) > payload.due) await step("a", () => a())',
    'await step("a", async () => { const id = await step("b", () => randomUUID()); await step("c", () => add(id)) })',
    'await step("a", async () => { const at = Date.now(); await step("b", () => b()); if (Date.now() > at) log() })',
    'const at = await step("a", () => Date.now()); if (at > 1) await step("b", () => add(at))',
    'if (new Date(payload.at) < payload.end) await step("a", () => a())',
    'await step("a", () => a()); if (attempt > 1) log("again")',
    'await sleep("a", 1); await step("b", ({ attempt }) => (attempt > 1 ? backup() : main()))',
  ])('is not suspected in %s', (body) => {
    expect(warningsIn(body)).toEqual([]);
  });
});

describe('a default of a schema', () => {
  const schemaWith = (make) => z.object({ reference: z.string().default(make) });

  test.each([
    ['payload', (schema) => [{ payload: schema }, (_, { sleep }) => sleep('pause', HOUR)]],
    ['message', (schema) => [{ messages: schema }, (_, { receive }) => receive('paid')]],
    ['result', (schema) => [{}, (_, { step }) => step('load', () => ({}), { schema })]],
  ])('is reported for a %s if it is random', async (_name, workflowWith) => {
    expect(await warningsOf(...workflowWith(schemaWith(() => randomUUID())))).toEqual([
      expect.stringContaining('a schema fills in reference with another value each time'),
    ]);
    expect(await warningsOf(...workflowWith(schemaWith(() => 'none')))).toEqual([]);
  });

  test('is reported by the replay if it is the time', async () => {
    let now = 'early';
    const warnings = await warningsOf({ payload: schemaWith(() => now) }, async (_, { step, sleep }) => {
      await step('first', () => null);
      now = 'late';
      await sleep('pause', HOUR);
    });
    expect(warnings).toEqual([expect.stringContaining('a schema fills in reference')]);
  });
});

test.each([
  ['converts payload.price again', z.object({ price: z.number().transform((each) => each * 100) }), {}],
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
  const child = defineTask('child', { payload });
  expect(await warningsOf({}, (_, { start }) => start('dun', child.task(new Date(0))))).toEqual(expected);
});

test('a sleep for a timestamp is reported', async () => {
  const warnings = await warningsOf({}, (_, { sleep, receive }) =>
    Promise.race([sleep('due', Date.UTC(2030, 0)), receive('stop')]),
  );
  expect(warnings).toEqual([expect.stringContaining('sleep due lasts')]);
});

test.each([HOUR, undefined])(
  'a test of context.signal is reported if cleanupMs is set: %s',
  async (cleanupMs) => {
    const warnings = await warningsOf({ cleanupMs }, async (_, context) => {
      await context.step('pay', () => null);
      return context.signal.aborted;
    });
    expect(warnings).toEqual(cleanupMs ? [expect.stringContaining("tests its context's signal")] : []);
  },
);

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
    const child = defineTask('child', { result });
    const { fleet, outcome } = await stage([
      child.handle(() => new Date(0)),
      defineTask('work').handle((_, { call }) => call('due', [child.task(null)], { settled: true })),
    ]);
    const [{ id, status }] = (await outcome('work')).result;
    const isReported = (await logOf(fleet.handle(id))).includes(
      'the result of child holds a value of the class Date',
    );
    expect([status, isReported]).toEqual(['completed', result === undefined]);
  },
);
