/** What the check does beyond a plain replay. `stored-inputs.test.ts` compares its verdicts with deployments. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineActor, defineWorkflow } from '../../src/index.ts';
import { deployedFleet } from '../simulation/support/deployed-fleet.ts';
import { DAY, MINUTE } from '../simulation/support/workflow-stage.ts';

const order = (options, run = (_, { sleep }) => sleep('wait', 30 * DAY)) =>
  defineWorkflow('order', options).handle(run);

async function opened(handler) {
  const simulation = await deployedFleet();
  await simulation.deploy('old', [handler]);
  await simulation.fleet.submit({ type: 'order', name: 'tea' });
  await simulation.pass(MINUTE);
  return simulation;
}

test('it runs no handler for waiting input, sees through a wrapper, and leaves out what is ignored', async () => {
  const { fleet } = await deployedFleet();
  const { id } = await fleet.submit({ type: 'order', payload: 12 });
  await fleet.schedule('daily', { everyMs: DAY, task: { type: 'order', payload: 12 } });
  // The process remembers this actor, and must not take the wrapper for one around it.
  defineActor('order', { state: () => ({}), methods: { open: () => null } }).handle();
  let runs = 0;
  const wrapped = { ...order({ payload: z.string() }), handler: () => (runs += 1) };
  expect(await fleet.check(wrapped)).toMatchObject({ ok: false, counts: { refused: 2 } });
  expect((await fleet.check(wrapped, { ignore: [id, 'schedule:daily'] })).ok).toBe(true);
  expect(runs).toBe(0);
  await expect(fleet.check(wrapped, { ignore: id })).rejects.toMatchObject({ code: 'INVALID' });
});

test.each([1, 1_500_000])('it keeps the dates in exact values of %i characters', async (length) => {
  const { fleet } = await deployedFleet();
  const schema = z.object({ at: z.date(), text: z.string() });
  const type = defineWorkflow('order', { payload: schema, messages: schema });
  const value = { at: new Date(0), text: 'x'.repeat(length) };
  await (await fleet.submit(type, value)).send(value);
  await fleet.schedule('daily', { everyMs: DAY, task: type.task(value) });
  expect((await fleet.check(type.handle(() => null))).groups).toEqual([]);
});

test('a migrate that hangs is undecided', async () => {
  const { fleet } = await deployedFleet();
  await fleet.submit({ type: 'order' });
  const hanging = order({ migrate: () => new Promise(() => undefined) });
  expect(await fleet.check(hanging, { taskTimeoutMs: 1_000 })).toMatchObject({
    ok: true,
    counts: { undecided: 1 },
  });
});

test('it leaves out unread requests', async () => {
  const { fleet, pass } = await opened(order({}));
  fleet
    .named('order', 'tea')
    .request({ type: 'status' }, { timeoutMs: 10 * MINUTE })
    .catch(() => null);
  await pass(1_000);
  expect((await fleet.check(order({ messages: z.string() }))).ok).toBe(true);
  await fleet.named('order', 'tea').send({ type: 'status' });
  expect((await fleet.check(order({ messages: z.string() }))).ok).toBe(false);
});

test('it replays a strict task that has used save, until the handler finds a saved value', async () => {
  const effects = [];
  const saving = (name, reads = false) =>
    order({}, async (_, { step, save, saved, receive }) => {
      if (reads) effects.push(saved.status);
      await save('status', 'new');
      await step(name, () => 1);
      await save('status', 'charged');
      await receive('go');
    });
  const { fleet } = await opened(saving('charge'));
  expect((await fleet.check(saving('charge'))).counts.follows).toBe(1);
  expect((await fleet.check(saving('bill'))).counts.diverges).toBe(1);
  expect(await fleet.check(saving('bill', true))).toMatchObject({ ok: true, skipped: { checkpoints: 1 } });
  expect(effects).toEqual([]);
});

test('it lists the open types and versions without a handler', async () => {
  const { fleet } = await opened(order({}));
  expect(await fleet.check(order({}))).not.toHaveProperty('unhandled');
  await fleet.submit({ type: 'signup' });
  expect(await fleet.check(order({ version: 2 }))).toMatchObject({
    ok: true,
    unhandled: [
      { type: 'order', version: 1, count: 1 },
      { type: 'signup', version: null, count: 1 },
    ],
  });
});
