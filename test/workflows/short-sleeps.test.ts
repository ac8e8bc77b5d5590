/** A sleep of at most 100 ms keeps its attempt, and nothing but the speed shows it. */
import { describe, expect, test } from 'vitest';
import { defineWorkflow } from '../../src/index.ts';
import { deployedFleet } from '../simulation/support/deployed-fleet.ts';
import { HOUR, MINUTE } from '../simulation/support/workflow-stage.ts';

const type = defineWorkflow('paced');

/** Returns the attempt in which each of its steps has run. */
const paced = (rounds, ms) =>
  type.handle(async ({ attempt }, { step, sleep }) => {
    const attempts = [];
    for (let i = 0; i < rounds; i += 1) {
      attempts.push(await step(`step-${i}`, () => attempt));
      await sleep(`sleep-${i}`, ms);
    }
    return attempts;
  });

async function attemptsOf(handler, { options = {}, prepare = (_fleet) => Promise.resolve() } = {}) {
  const { fleet, deploy, settled } = await deployedFleet();
  await deploy('worker', [handler]);
  await prepare(fleet);
  return settled((await fleet.submit(type, null, options)).result());
}

describe('a sleep', () => {
  test('of 100 ms keeps its attempt', async () => {
    expect(await attemptsOf(paced(3, 100))).toEqual([1, 1, 1]);
  });

  test('of 101 ms suspends', async () => {
    expect(await attemptsOf(paced(3, 101))).toEqual([1, 2, 3]);
  });

  test('suspends after the first second of its attempt', async () => {
    const attempts = await attemptsOf(paced(25, 100));
    expect(new Set(attempts)).toEqual(new Set([1, 2, 3]));
  });

  test('suspends under runTimeoutMs', async () => {
    expect(await attemptsOf(paced(3, 1), { options: { runTimeoutMs: HOUR } })).toEqual([1, 2, 3]);
  });

  test('suspends under a limit', async () => {
    const prepare = (fleet) => fleet.limit('type:paced', { running: 5 });
    expect(await attemptsOf(paced(3, 1), { prepare })).toEqual([1, 2, 3]);
  });

  test('suspends while other tasks wait for its slot', async () => {
    const { fleet, deploy, pass } = await deployedFleet();
    const tasks = await fleet.submitMany(Array.from({ length: 12 }, () => type.task(null)));
    await deploy('worker', [paced(5, 100)], { slots: 1 });
    await pass(3_000);
    expect(new Set(await Promise.all(tasks.map((task) => task.status())))).toEqual(new Set(['completed']));
  });

  test('still gives a run that has failed its retries back', async () => {
    const failing = type.handle(async ({ attempt }, { step, sleep }) => {
      for (let i = 0; i < 4; i += 1) {
        if ((await step(`step-${i}`, () => attempt)) === attempt) throw new Error('once in each round');
        await sleep(`sleep-${i}`, 1);
      }
      return 'done';
    });
    expect(await attemptsOf(failing, { options: { maxRetries: 1 } })).toBe('done');
  });

  test('lets a pause stop a loop within a second', async () => {
    const { fleet, deploy, pass } = await deployedFleet();
    await deploy('worker', [paced(100, 50)]);
    const task = await fleet.submit(type, null);
    await pass(200);
    await fleet.pause('type:paced');
    await pass(1_000);
    expect(await task.status()).toBe('pending');
  });
});

test('a step and a short sleep take one write', async () => {
  const { fleet, deploy, settled } = await deployedFleet();
  await deploy('worker', [paced(40, 1)]);
  const before = (await fleet.status()).sequence;
  await settled((await fleet.submit(type, null)).result());
  expect((await fleet.status()).sequence - before).toBeLessThan(50);
});

describe('after a crash in the step that follows a short sleep', () => {
  async function crashed(handlerOf) {
    const simulation = await deployedFleet();
    const { fleet, deploy, pass, sleep, hostOf } = simulation;
    const effects = [];
    const act = (name, ms) => () => (effects.push(name), ms ? sleep(ms) : null);
    await deploy('first', [type.handle(handlerOf(act, HOUR))]);
    const task = await fleet.submit(type, null);
    await pass(MINUTE);
    hostOf('first').crash();
    const resume = async () => {
      await deploy('second', [type.handle(handlerOf(act, 0))]);
      await pass(10 * MINUTE);
    };
    await pass(MINUTE);
    return { task, effects, resume };
  }

  test.each([1, 2])('a cancellation undoes that step (%i sleeps)', async (sleeps) => {
    const { task, effects, resume } = await crashed((act, hangMs) => async (_, { step, sleep, commit }) => {
      await step('hold', act('hold'), { undo: act('release') });
      for (let i = 0; i < sleeps; i += 1) await sleep(`pace-${i}`, 10);
      await step('book', act('book', hangMs), { undo: act('unbook') });
      await sleep('rest', 10);
      await step('mail', act('mail'), { undo: false });
      await commit();
    });
    await task.cancel();
    await resume();
    expect(effects).toEqual(['hold', 'book', 'book', 'unbook', 'release']);
    expect(await task.status()).toBe('cancelled');
  });

  test('a cancellation ends a loop of short sleeps at once', async () => {
    const { task, effects, resume } = await crashed((act, hangMs) => async (_, { step, sleep }) => {
      await step('begin', act('begin'));
      if (hangMs > 0) await act('hang', hangMs)();
      for (let i = 0; i < 5; i += 1) await sleep(`pace-${i}`, 10);
      await step('never', act('never'));
    });
    await task.cancel();
    await resume();
    expect([await task.status(), effects]).toEqual(['cancelled', ['begin', 'hang']]);
  });

  test('that step gets the same now()', async () => {
    const { effects, resume } = await crashed((act, hangMs) => async (_, { step, sleep, now }) => {
      await sleep('pace', 10);
      await step('stamp', act(`at ${now()}`, hangMs));
    });
    await resume();
    expect(effects).toEqual([effects[0], effects[0]]);
  });
});

test('a cancellation of a run that has failed after a short sleep reaches the catch of that step', async () => {
  const { fleet, deploy, pass } = await deployedFleet();
  const effects = [];
  const handler = type.handle(async (_, { step, sleep }) => {
    await sleep('pace', 10);
    try {
      await step('charge', () => Promise.reject(new TypeError('a bug')), { retries: 0 });
    } catch (error) {
      if (error.name === 'Cancelled') await step('refund', () => void effects.push('refund'));
      throw error;
    }
  });
  await deploy('worker', [handler]);
  const task = await fleet.submit(type, null, { maxRetries: 0 });
  await pass(MINUTE);
  expect(await task.status()).toBe('failed');
  await task.cancel();
  await pass(MINUTE);
  expect(effects).toEqual(['refund']);
});
