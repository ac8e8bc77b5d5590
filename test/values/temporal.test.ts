/** The values of Temporal, with the platform's implementation. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { z } from 'zod';
import { defineActor, defineTask, defineWorkflow, DoNotRetry } from '../../src/index.ts';
import { fakeActor } from '../../src/simulation/index.ts';
import { codecFor } from '../../src/values/codec.ts';
import { restored, storedError } from '../../src/values/errors/stored-error.ts';
import { stage } from '../simulation/support/workflow-stage.ts';
import { texts, textsOf, valuesOf } from './support/temporal.ts';
import { waysFor } from './support/ways.ts';

const instant = Temporal.Instant.from(texts.Instant);
const codec = codecFor('exact', 'payload');

/** What arrives on each way, by its name. */
async function arrivals(make, see, option) {
  let seen;
  const ways = waysFor({ make, see: (arrived) => void (seen = see(arrived)) }, option);
  const { fleet } = await stage(ways.map(({ handler }) => handler));
  const found = {};
  for (const { type, use, run } of ways) {
    await run(fleet);
    found[`${type} ${use}`] = seen;
  }
  return found;
}

test('every class is kept wherever a Date is, and is its string elsewhere', async () => {
  const found = await arrivals(
    () => ({ date: new Date(0), values: valuesOf(Temporal) }),
    ({ date, values }) => [date instanceof Date, date instanceof Date ? textsOf(Temporal, values) : values],
  );
  for (const [way, [, seen]] of Object.entries(found)) expect(seen, way).toEqual(texts);
  expect(found).toMatchObject({ 'exact actor state': { 0: true }, 'machine state': { 0: true } });
});

test('the option temporal makes the exact values of its type', async () => {
  const polyfill = Object.create(Temporal, { Instant: { value: { from: (text) => ({ parsed: text }) } } });
  const found = await arrivals(
    () => ({ at: instant }),
    ({ at }) => at.parsed,
    polyfill,
  );
  const exact = Object.entries(found).filter(([way]) => /^exact (?!task tool)/.test(way));
  expect(exact.map(([, parsed]) => parsed)).toEqual(Array(10).fill(texts.Instant));
});

test('the fields of a stored error keep every class, and are strings to other readers', () => {
  const stored = storedError(Object.assign(new Error('later'), valuesOf(Temporal)));
  expect(stored).toMatchObject(texts);
  expect(textsOf(Temporal, restored(stored))).toEqual(texts);
});

test('a Node without Temporal fails the run before its catch', async () => {
  const effects = [];
  const type = defineWorkflow('lease');
  const handler = type.handle(async (_, { step }) => {
    try {
      return (await step('rent', () => (effects.push('rent'), instant))).epochMilliseconds;
    } catch (error) {
      await step('undo', () => effects.push('undo'));
      throw error;
    }
  });
  const { fleet } = await stage([handler]);
  onTestFinished(() => vi.unstubAllGlobals());
  vi.stubGlobal('Temporal', undefined);
  const task = await fleet.submit(type, null);
  expect(await task.outcome()).toMatchObject({
    status: 'failed',
    error: { code: 'INVALID', message: expect.stringContaining('has no Temporal') },
  });
  expect(() => codec.read(codec.write({ at: instant }, 'payload'), 'payload')).toThrow('payload.at is a');
  expect(effects).toEqual(['rent']);
});

test('schemas, children, successors, migrate, the check and onFailure get the class', async () => {
  const at = z.instanceof(Temporal.Instant);
  const schemas = { payload: at, result: at };
  const messages = z.object({ type: z.literal('ask'), at });
  const child = defineWorkflow('child', { ...schemas, messages, answers: { ask: at } });
  const parent = defineWorkflow('parent', {
    ...schemas,
    version: 2,
    migrate: (old) => Temporal.Instant.from(old),
  });
  const seen = [];
  const tasks = [
    child.handle(async ({ payload }, { accept }) => {
      const { message, reply } = await accept('ask');
      await reply(message.at);
      return payload.add({ hours: 1 });
    }),
    parent.handle(
      async ({ payload }, { call, continueAsNew }) => {
        if (!payload.equals(instant)) throw new DoNotRetry('too late');
        return continueAsNew(await call('child', child.task(payload, { name: 'one' })));
      },
      {
        onFailure: async ({ payload }, { step }) =>
          seen.push((await step('a', () => payload)).since(instant).seconds),
      },
    ),
  ];
  const { fleet, pass } = await stage(tasks);
  await fleet.submit({ type: 'parent', payload: texts.Instant });
  await pass(3_000);
  expect((await fleet.check(tasks)).groups).toMatchObject([{ verdict: 'follows' }, { verdict: 'follows' }]);
  expect((await fleet.named(child, 'one').request({ type: 'ask', at: instant })).equals(instant)).toBe(true);
  await pass(3_000);
  expect(seen).toEqual([3_600]);
});

const clock = defineActor('clock', {
  defaults: { maxRetries: 0 },
  state: () => ({ start: instant }),
  methods: { until: ({ state, step }, at) => step('a', () => at.since(state.start)) },
});

test('a fake actor keeps the class', async () => {
  expect((await fakeActor(clock).call('until', instant.add({ seconds: 5 }))).seconds).toBe(5);
});

test('the JSON is the string, with a mark that other readers skip', () => {
  const stored = codec.write({ a: instant, b: texts.Instant }, 'payload');
  const json = { a: texts.Instant, b: texts.Instant };
  expect(stored).toEqual({ json, marks: '[[["a"],"Temporal",["Instant"]],[["a"]]]' });
  expect(codec.read(stored, 'payload')).toEqual({ a: expect.any(Temporal.Instant), b: texts.Instant });
  expect(codecFor('json', 'payload').read(stored, 'payload')).toEqual(json);
});

test('a value may repeat or be a key, and a duration keeps its units', () => {
  const sent = new Map([[instant, [instant, Temporal.Duration.from({ milliseconds: 1_500 })]]]);
  const [[key, [again, { milliseconds }]]] = codec.read(codec.write(sent, 'payload'), 'payload');
  expect([key.equals(instant), again === key, milliseconds]).toEqual([true, true, 1_500]);
});

test.each([
  ['soon', 'Instant'],
  [texts.Instant, 'constructor'],
  [{ hours: 1 }, 'Duration'],
])('refuses %j with the mark %s', (json, name) => {
  const marks = JSON.stringify([[[], 'Temporal', [name]], [[]]]);
  expect(() => codec.read({ json, marks }, 'payload')).toThrow(expect.objectContaining({ code: 'INVALID' }));
});

test('the option must be the namespace, in a type with exact values', () => {
  for (const wrong of [true, null, { Temporal }])
    expect(() => defineWorkflow('a', { temporal: wrong })).toThrow('temporal must be the namespace');
  expect(() => defineTask('a', { temporal: Temporal, values: 'json' })).toThrow('temporal cannot');
  expect(() =>
    defineActor('a', { temporal: Temporal, values: 'json', state: () => ({}), methods: {} }),
  ).toThrow('temporal cannot');
});
