/** A stored payload meets other code: it is migrated, or its task diverges. */
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineTask, defineWorkflow } from '../../src/index.ts';
import { deployedFleet } from '../simulation/support/deployed-fleet.ts';
import { MINUTE } from '../simulation/support/workflow-stage.ts';

const refuse = () => {
  throw new Error('no such currency');
};
const waiting = (options) =>
  defineWorkflow('order', options).handle(({ payload }, { receive }) => receive('go').then(() => payload));

async function refusedAfterBeginning(before, after) {
  const simulation = await deployedFleet();
  const { fleet, deploy, pass } = simulation;
  const old = await deploy('old', [waiting(before)]);
  const task = await fleet.submit({ type: 'order', payload: 12, maxRetries: 0 });
  await pass(1_000);
  await old.leave();
  await deploy('new', [waiting({ ...before, ...after })]);
  await task.send('go');
  await pass(MINUTE);
  return { ...simulation, task, view: await fleet.task(task.id) };
}

test.each([
  ['a schema', { payload: z.string() }],
  ['migrate', { version: 2, migrate: refuse }],
])('a begun task diverges if %s refuses its payload, and ends after a rollback', async (_, after) => {
  const { view, task, deploy } = await refusedAfterBeginning({}, after);
  expect(view.diverged?.message).toMatch(/payload.*clock/);
  await deploy('rolled-back', [waiting({})]);
  expect(await task.result()).toBe(12);
});

test('a lenient task fails instead', async () => {
  const { view } = await refusedAfterBeginning({ replay: 'lenient' }, { migrate: refuse });
  expect(view).toMatchObject({ status: 'failed', error: { code: 'INVALID' } });
});

test.each([
  [undefined, [null, null], 1_200],
  [2, [2, 2], 1_200],
  [3, [], 12],
  [4, [], 12],
])('with minVersion %s, migrate of version 3 gets %j', async (minVersion, expected, amount) => {
  const { fleet, deploy, pass } = await deployedFleet();
  const versions = [];
  const migrate = async (payload, from) => {
    versions.push(from);
    payload.amount *= 100;
    return payload;
  };
  const at = new Date(0);
  const task = await fleet.submit(defineWorkflow('order'), { amount: 12, at }, { minVersion });
  await fleet.lowerVersion('order', 1);
  await deploy('new', [
    waiting({ version: 3, migrate, payload: z.object({ amount: z.number(), at: z.date() }) }),
  ]);
  await pass(MINUTE);
  await task.send('go');
  expect([await task.result(), versions]).toEqual([{ amount, at }, expected]);
  expect((await fleet.task(task.id)).payload.amount).toBe(12);
});

test('migrate must be a function', () => {
  expect(() => defineTask('order', { migrate: 2 })).toThrow(/migrate/);
});

test.each([
  [1, "the writer's handler is kept", [{}, { version: 2 }], undefined],
  [0, 'the payload is new', [{}, { version: 2 }], 2],
  [0, "the writer's handler is gone", [{ version: 2 }], undefined],
  [0, 'the type migrates', [{}, { version: 2, migrate: (payload) => payload }], undefined],
])('an agent gives %i warnings if %s', async (count, _, versions, minVersion) => {
  const { fleet, deploy, pass } = await deployedFleet();
  const warnings = [];
  const log = { ...silentLog, child: () => log, warn: (_fields, text) => warnings.push(text) };
  await deploy('new', versions.map(waiting), { log });
  await fleet.submitMany([1, 2].map((payload) => ({ type: 'order', payload, minVersion })));
  await pass(MINUTE);
  expect(warnings).toEqual(Array(count).fill(expect.stringContaining('migrate')));
});
