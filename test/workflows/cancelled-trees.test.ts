/** A cancelled tree of tasks cleans up from the inside out. */
import { expect, test } from 'vitest';
import { Cancelled, defineTask } from '../../src/index.ts';
import { DAY, HOUR, MINUTE, stage } from '../simulation/support/workflow-stage.ts';

/** The payload lists the types below a task. */
const below = ([type, ...payload]) => ({ type, payload, keepMs: 1 });

async function tree(
  types,
  { before = (_context) => Promise.resolve(), afterwards = (_context) => Promise.resolve(), ...options } = {},
) {
  const seen = [];
  const simulation = await stage(
    [
      defineTask('top', { cleanupMs: MINUTE }).handle(async ({ payload }, context) => {
        await before(context);
        const error = await context.call('below', [below(payload)]).catch((thrown: unknown) => thrown);
        await context.step('clean', () => seen.push(error instanceof Cancelled ? 'top' : error));
        await afterwards(context);
      }),
      defineTask('plain').handle(({ payload }, { call }) => call('below', below(payload))),
      defineTask('hasty', { cleanupMs: MINUTE }).handle(({ payload }, { call, sleep }) =>
        Promise.race([call('below', below(payload)), sleep('limit', DAY)]),
      ),
      defineTask('deaf').handle(() => new Promise(() => undefined)),
      defineTask('leaf', { cleanupMs: DAY }).handle(async (_, { sleep, step }) => {
        await sleep('use', DAY).catch(() => sleep('drain', HOUR));
        await step('clean', () => seen.push('leaf'));
      }),
    ],
    options,
  );
  const task = await simulation.fleet.submit({ type: 'top', payload: types });
  await simulation.pass(2_000);
  return { ...simulation, task, seen };
}

test.each(['leaf', 'plain plain leaf', 'hasty leaf', 'top leaf'])(
  'cleans up from the inside out, through %s',
  async (types) => {
    const { task, seen, fleet, pass, joinFleet, hostOf } = await tree(types.split(' '));
    await task.cancel();
    await pass(5 * MINUTE);
    expect((await fleet.explain(task.id)).text).toContain('once its cancelled descendants have ended');
    await joinFleet({ id: 'successor' });
    hostOf('leader').crash();
    expect((await task.outcome()).status).toBe('cancelled');
    expect(seen).toEqual(types === 'top leaf' ? ['leaf', 'top', 'top'] : ['leaf', 'top']);
  },
);

test('counts cleanupMs from the end of the child', async () => {
  const { task, pass } = await tree(['leaf'], { afterwards: ({ sleep }) => sleep('for ever', DAY) });
  await task.cancel();
  await pass(HOUR + 50_000);
  expect(await task.status()).toBe('suspended');
  await pass(20_000);
  expect(await task.status()).toBe('cancelled');
});

test.each([false, true])(
  'leaves a child behind that ignores its signal (cancelled first: %s)',
  async (isFirst) => {
    const { task, seen, fleet, pass } = await tree(['deaf']);
    if (isFirst) await fleet.cancelMany({ type: 'deaf' });
    await task.cancel();
    await pass(50_000);
    expect(seen).toEqual([]);
    await pass(20_000);
    expect(seen).toEqual(['top']);
  },
);

test('stops a child that was submitted before the attempt heard of the cancellation', async () => {
  for (let seed = 1; seed <= 5; seed += 1) {
    let release;
    const gate = new Promise((resolve) => (release = resolve));
    const { task, seen, pass } = await tree(['leaf'], {
      seed,
      before: ({ step }) => step('first', () => 1).then(() => gate),
    });
    const cancelled = task.cancel();
    release();
    await cancelled;
    await pass(2 * HOUR);
    expect(seen.at(-1)).toBe('top');
  }
});

test('ends at once with force, and its child still cleans up', async () => {
  const { task, seen, fleet, pass } = await tree(['plain', 'leaf']);
  await task.cancel();
  await pass(5 * MINUTE);
  await fleet.cancel(task.id, { force: true });
  expect(await task.status()).toBe('cancelled');
  await pass(HOUR);
  expect(seen).toEqual(['leaf']);
});

test('does not wait in ledger format 4', async () => {
  const { task, seen } = await tree(['leaf'], { settings: { formatMax: 4 } });
  await task.cancel();
  await task.outcome();
  expect(seen).toEqual(['top']);
});
