/** A global command and a project have a copy of the package each. Here the sources are the agent's copy, and the build is the program's. */
import { createRequire } from 'node:module';
import { describe, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { z } from 'zod';
import type * as Conclave from '../../src/index.ts';
import { defineTask, VERSION } from '../../src/index.ts';
import { definitionOf } from '../../src/sdk/definition/definition.ts';
import { simulateFleet } from '../../src/simulation/index.ts';
import { reasonOfDivergence } from '../simulation/support/divergence.ts';
import { HOUR, MINUTE, stage } from '../simulation/support/workflow-stage.ts';

const require = createRequire(import.meta.url);
const manifest = require('conclave/package.json');
const other: typeof Conclave = require('conclave');

const errorClasses = [];
for (const [entry, { 'conclave-source': source }] of Object.entries(manifest.exports)) {
  if (source === undefined) continue;
  const built = require(`conclave${entry.slice(1)}`);
  for (const [name, own] of Object.entries(await import(new URL(`../../${source}`, import.meta.url).href)))
    if (own?.prototype instanceof Error) errorClasses.push([name, own, built[name]]);
}

const instanceOf = (Class) => Reflect.construct(Error, [], Class);

describe('an exported error class', () => {
  test('is looked for in every entry point', () => {
    expect(errorClasses.map(([name]) => name)).toEqual(
      expect.arrayContaining(['DoNotRetry', 'SimulationFailed', 'ActorError', 'RemoteError']),
    );
  });

  test.each(errorClasses)('%s has the same instances in both copies', (_name, own, built) => {
    expect(built).not.toBe(own);
    for (const [, Own, Built] of errorClasses) {
      const isInstance = Object.prototype.isPrototypeOf.call(own.prototype, instanceOf(Own));
      expect([instanceOf(Built) instanceof own, instanceOf(Own) instanceof built]).toEqual([
        isInstance,
        isInstance,
      ]);
    }
    for (const value of [null, undefined, 'text', new Error(), { name: built.name }])
      expect(value instanceof own).toBe(false);
  });

  test.each(errorClasses)('%s leaves a subclass only its own instances', (_name, own, built) => {
    class Declined extends built {}
    class Expired extends built {}
    const isInstance = (Class) => instanceOf(Declined) instanceof Class;
    expect([Declined, built, own, Expired].map(isInstance)).toEqual([true, true, true, false]);
    expect([built, own].map((Class) => instanceOf(Class) instanceof Declined)).toEqual([false, false]);
  });
});

describe('a handler of another copy', () => {
  test('ends the tries of a step with a subclass of DoNotRetry, which a replay restores', async () => {
    class Declined extends other.DoNotRetry {}
    const seen = [];
    const { outcome } = await stage([
      other.defineWorkflow('pay').handle(async (_, { step, sleep }) => {
        const error = await step('charge', () => {
          seen.push('charge');
          throw new Declined('no funds');
        }).catch((thrown: unknown) => thrown);
        await sleep('wait', HOUR);
        return [error instanceof other.DoNotRetry, error instanceof Declined];
      }),
    ]);
    expect([(await outcome('pay')).result, seen]).toEqual([[true, true], ['charge']]);
  });

  test('uses no retry with RetryLater', async () => {
    const { outcome } = await stage({
      mail: ({ attempt }) =>
        attempt === 1 ? Promise.reject(new other.RetryLater({ afterMs: 1_000 })) : 'sent',
    });
    expect(await outcome('mail', { maxRetries: 0 })).toMatchObject({ result: 'sent' });
  });

  test('knows Cancelled', async () => {
    const effects = [];
    const { fleet, pass } = await stage([
      other.defineWorkflow('order').handle(async (_, { step, receive }) => {
        await receive('note').catch((error: unknown) =>
          error instanceof other.Cancelled ? Promise.reject(error) : null,
        );
        await step('ship', () => effects.push('ship'));
      }),
    ]);
    const task = await fleet.submit({ type: 'order' });
    await pass(MINUTE);
    await task.cancel();
    expect([(await task.outcome()).status, effects]).toEqual(['cancelled', []]);
  });

  test('continues as new, although its type has a schema for the result', async () => {
    const count = other.defineWorkflow('count', { payload: z.number(), result: z.string() });
    const { fleet } = await stage([
      count.handle(({ payload }, { continueAsNew }) => (payload < 2 ? continueAsNew(payload + 1) : 'done')),
    ]);
    expect(await (await fleet.submit(count, 0)).result()).toBe('done');
  });

  test('diverges if a machine has lost the state of an instance', async () => {
    const { defineMachine } = require('conclave/machines');
    const door = (state) =>
      defineMachine('door', createMachine({ initial: state, states: { [state]: { on: { knock: {} } } } }));
    const staged = await stage([]);
    const old = await staged.worker('old', [door('open').handle()]);
    const task = await staged.fleet.submit({ type: 'door', name: 'front' });
    await staged.pass(MINUTE);
    await old.leave();
    await staged.worker('new', [door('ajar').handle()]);
    await task.send({ type: 'knock' });
    expect(await reasonOfDivergence(staged, task)).toContain('open');
  });
});

describe('a handler of another release', () => {
  const type = defineTask('job');
  definitionOf(type).release = '99.0.0';
  const later = type.handle(() => null);
  const unnamed = { [Symbol.for('conclave.binding')]: {} };

  test.each([
    ['99.0.0', 'tasks.0', [later]],
    ['99.0.0', 'tasks.0', [{ ...later, handler: (...args) => later.handler(...args) }]],
    ['99.0.0', 'tasks.job', { job: later.handler }],
    ['0.10.0', 'tasks.0', [{ type: 'job', handler: () => null, ...unnamed }]],
    ['0.10.0', 'tasks.job', { job: Object.assign(() => null, unnamed) }],
  ])('%s is refused at the join, as %s', async (release, field, tasks) => {
    await expect(simulateFleet({ seed: 1 }).joinFleet({ id: 'ada', tasks })).rejects.toMatchObject({
      code: 'INVALID',
      fields: [{ field, message: expect.stringMatching(`${release}.*${VERSION}`) }],
    });
  });

  test('makes its task wait if a wrapper has hidden it from the join', async () => {
    const staged = await stage({ job: (...args) => later.handler(...args) });
    expect(await reasonOfDivergence(staged, await staged.fleet.submit({ type: 'job' }))).toContain('99.0.0');
  });

  test('fails the join of an agent of 0.10.0, which reads its own key', () => {
    const { handler } = defineTask('job').handle(() => null);
    expect(() => handler[Symbol.for('conclave.binding')]).toThrow(new RegExp(`${VERSION}.*0.10.0`));
  });
});
