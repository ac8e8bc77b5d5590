/** A cancelled tree of tasks cleans up from the inside out. */
import { expect, test } from 'vitest';
import { Cancelled, defineTask, defineWorkflow } from '../../src/index.ts';
import { DAY, HOUR, MINUTE, stage } from '../simulation/support/workflow-stage.ts';
import { SeededRandom } from '../../src/simulation/engine/random.ts';
import { SEED } from '../support/seed.ts';
import { decideFollowUps } from '../../src/domain/tasks/decide-follow-ups.ts';
import { decideCancel } from '../../src/domain/tasks/decide-tasks.ts';
import { child, waitingTask } from '../unit/support/waiting-harness.ts';
import { logOf } from './support/log.ts';
import { lenient } from '../support/lenient.ts';

/** The payload lists the types below a task. */
const below = ([type, ...payload]) => ({ type, payload, keepMs: 1 });

async function tree(types, { afterwards = (_context) => Promise.resolve(), ...options } = {}) {
  const seen = [];
  const simulation = await stage(
    [
      defineWorkflow('top', { ...lenient, cleanupMs: MINUTE }).handle(async ({ payload }, context) => {
        const error = await context.call('below', [below(payload)]).catch((thrown: unknown) => thrown);
        await context.step('clean', () => seen.push(error instanceof Cancelled ? 'top' : error));
        await afterwards(context);
      }),
      defineWorkflow('plain', { ...lenient, cleanup: false }).handle(({ payload }, { call }) =>
        call('below', below(payload)),
      ),
      defineWorkflow('hasty', { ...lenient, cleanupMs: MINUTE }).handle(({ payload }, { call, sleep }) =>
        Promise.race([call('below', below(payload)), sleep('limit', DAY)]),
      ),
      defineTask('deaf').handle(() => new Promise(() => undefined)),
      defineWorkflow('leaf', { ...lenient, cleanupMs: DAY }).handle(async (_, { sleep, step }) => {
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

test('stops a child that was submitted before the attempt heard of the cancellation', () => {
  const { fleet, id } = waitingTask();
  fleet.save(id, { cleanupMs: MINUTE });
  decideCancel(fleet, id);
  fleet.suspend(id, { children: [{ ...child('late'), cancellable: 'awaited' }, child('of the cleanup')] });
  decideFollowUps(fleet, () => 1);
  expect(fleet.mailOf(id)).toMatchObject([{ key: 'late', status: 'cancelled' }]);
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

test('a call waits for the cleanup of its child, and reports nothing', async () => {
  const { task, seen } = await tree(['leaf']);
  await task.cancel();
  await task.outcome();
  expect([seen, (await logOf(task)).includes('without waiting for its children')]).toEqual([
    ['leaf', 'top'],
    false,
  ]);
});

test.each([{}, { coldAfterMs: 1, warmBytes: 1 }])(
  'random trees that are cancelled at any moment clean up in order (%o)',
  async (cold) => {
    const random = new SeededRandom(SEED);
    const upTo = (count) => Math.floor(random.next() * count);
    const grown = (path, depth) => ({
      type: depth < 3 && upTo(3) === 0 ? 'plain' : 'tidy',
      payload: {
        path,
        continues: upTo(4) === 0,
        drainMs: upTo(5 * MINUTE),
        children: Array.from({ length: depth === 0 ? 0 : 1 + upTo(2) }, (_, i) =>
          grown(`${path}${i}/`, depth - 1),
        ),
      },
    });
    const [created, cleaned] = [new Set(), new Set()];
    const use = ({ children }, { call, sleep }) =>
      children.length > 0 ? call('below', children) : sleep('use', DAY);
    const settings = { ...cold, snapshotEntries: 50, ledgerKeptMs: 0 };
    const { fleet, pass, report, joinFleet, hostOf } = await stage(
      [
        defineWorkflow('plain', { ...lenient, cleanup: false }).handle(({ payload }, context) =>
          payload.continues ? context.continueAsNew({ ...payload, continues: false }) : use(payload, context),
        ),
        defineWorkflow('tidy', { ...lenient, cleanupMs: 8 * MINUTE }).handle(async ({ payload }, context) => {
          await context.step('create', () => void created.add(payload.path));
          await use(payload, context).catch(() => context.sleep('drain', payload.drainMs));
          await context.step('clean', () => void cleaned.add(payload.path));
        }),
      ],
      { seed: SEED, settings },
    );
    for (let i = 0; i < 15; i += 1) {
      const task = await fleet.submit(grown(`${i}/`, 3));
      await pass(upTo(i % 3 === 0 ? 5_000 : 100));
      await task.cancel();
    }
    await pass(MINUTE);
    await joinFleet({ id: 'successor', settings });
    hostOf('leader').crash();
    await pass(HOUR);
    const order = [...cleaned];
    expect(order.filter((path, i) => order.slice(i + 1).some((later) => later.startsWith(path)))).toEqual([]);
    expect(cleaned).toEqual(created);
    expect([created.size > 15, report().problems, (await fleet.tasks({ status: 'open' })).tasks]).toEqual([
      true,
      [],
      [],
    ]);
  },
);
