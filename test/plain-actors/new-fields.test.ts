/** The fields that a deployment adds to an actor's `state()`. */
import { expect, test } from 'vitest';
import { storedStateOf, actorCodeOf } from '../../src/plain-actors/code.ts';
import { checkNoNewNaN, loaded, withRemovedFields } from '../../src/plain-actors/load.ts';
import { actorFleet, counterWith } from '../simulation/support/actor-fleet.ts';
import { SECOND } from '../simulation/support/value-fleet.ts';

/** `deploy` replaces the only agent, and returns the actor `one` of the new code. */
async function deployable(methods = {}, definition = {}) {
  const all = await actorFleet(methods, { definition });
  let agent = 'ada';
  const deploy = async (counter) => {
    all.hostOf(agent).crash();
    await all.join((agent += '-next'), { tasks: [counter.handle()] });
    return all.fleet.actor(counter, 'one');
  };
  return { ...all, deploy };
}

test('a new field gets its initial value after migrate, and check accepts the code', async () => {
  const { one, fleet, deploy } = await deployable();
  await one.call('add', 5);
  const newer = counterWith(
    { use: ({ state }) => (state.count *= state.rate) },
    {
      state: () => ({ count: 0, rate: 3, since: new Date(5), unit: 'new' }),
      version: 2,
      migrate: (old) => ({ ...old, unit: Object.keys(old).join() }),
    },
  );
  expect((await fleet.check(newer)).stuck).toBe(0);
  const actor = await deploy(newer);
  expect(await actor.call('use')).toBe(15);
  expect(await one.state()).toEqual({ count: 15, rate: 3, since: new Date(5), unit: 'count' });
});

test('a field that a method or migrate has removed stays removed', async () => {
  const state = () => ({ count: 0, coupon: 10, trial: true });
  const { one, fleet, deploy } = await deployable(
    { redeem: (context) => delete context.state.coupon },
    { state },
  );
  await one.call('redeem');
  const migrate = ({ trial: _, ...old }) => old;
  const newer = counterWith({}, { state: () => ({ ...state(), rate: 3 }), version: 2, migrate });
  expect((await fleet.check(newer)).stuck).toBe(0);
  const actor = await deploy(newer);
  for (const _ of [1, 2]) await actor.call('add');
  expect(await actor.state()).toEqual({ count: 2, rate: 3 });
});

test.each(['before', 'after'])(
  'a new value is the same in each attempt of a call that began %s the deployment',
  async (when) => {
    const keys = [];
    const pay = async ({ state, step, sleep }) => {
      if (when === 'before') await sleep('first', 5 * SECOND);
      await step('pay', () => keys.push(state.key));
      await sleep('rest', 2 * SECOND);
      await step('confirm', () => keys.push(state.key));
    };
    const { one, pass, deploy } = await deployable({ pay });
    await one.send(when === 'before' ? 'pay' : 'add');
    await pass(SECOND);
    let made = 0;
    const state = () => ({ count: 0, key: (made += 1) });
    const actor = await deploy(counterWith({ pay }, { state, version: 2, migrate: (old) => old }));
    await actor.call(when === 'before' ? 'add' : 'pay', undefined, { timeoutMs: 120 * SECOND });
    const { key } = await one.state();
    expect(keys).toEqual([key, key]);
  },
);

test('a missing nested number makes the actor diverge with its call, until migrate adds it', async () => {
  const { one, fleet, pass, deploy } = await deployable(
    {},
    { state: () => ({ count: 0, rates: { day: 2 } }) },
  );
  await one.call('add', 5);
  const state = () => ({ count: 0, rates: { day: 2, night: 3 } });
  const use = (context) => (context.state.count *= context.state.rates.night);
  const actor = await deploy(counterWith({ use }, { state }));
  const [added] = await Promise.all([actor.call('add', 1, { timeoutMs: 120 * SECOND }), actor.send('use')]);
  await pass(5 * SECOND);
  expect([added, (await fleet.tasks({ diverged: true })).tasks.length]).toEqual([6, 1]);
  const migrate = (old) => ({ ...old, rates: state().rates });
  const repaired = await deploy(counterWith({ use }, { state, version: 2, migrate }));
  expect(await repaired.call('add', 0, { timeoutMs: 120 * SECOND })).toBe(18);
});

test('a record without a list of removed fields is never filled, and takes no new NaN while it lacks a field', async () => {
  const code = actorCodeOf(counterWith({}, { state: () => ({ count: 0, rate: 3 }) }));
  const record = (state) => storedStateOf(code, state);
  const { state, initial } = await loaded(code, 'one', record({ count: 1, mean: NaN }));
  const later = withRemovedFields(initial, state, record({ count: 2, mean: NaN }));
  expect((await loaded(code, 'one', later)).gained).toBeUndefined();
  checkNoNewNaN(initial, state, later);
  expect(() => checkNoNewNaN(initial, later, record({ count: NaN }))).toThrow('state.rate');
  const whole = withRemovedFields(initial, later, record({ count: 2, rate: 1 }));
  expect(whole.removed).toEqual([]);
  checkNoNewNaN(initial, whole, record({ count: NaN, rate: 1 }));
});
