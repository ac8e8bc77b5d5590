/** An actor has the defaults of `defineWorkflow`. */
import { describe, expect, test } from 'vitest';
import { declareActor, defineActor } from '../../src/index.ts';
import { simulateFleet } from '../../src/simulation/index.ts';
import { lenient } from '../support/lenient.ts';

const state = () => ({});

function defined(options, run) {
  const type = defineActor('account', { ...options, state, methods: { run } });
  return { type, handler: type.handle() };
}

function declared(options, run) {
  const type = declareActor('account', { ...options, state, methods: { run: {} } });
  return { type, handler: type.handle({ run }) };
}

async function actorOf({ type, handler }) {
  const simulation = simulateFleet({ seed: 1 });
  const { fleet } = await simulation.joinFleet({ id: 'bank', tasks: [handler] });
  return { simulation, fleet, actor: fleet.actor(type, 'ada') };
}

describe.each([
  ['defineActor', defined],
  ['declareActor', declared],
])('%s', (_, make) => {
  test.each([
    [{ steps: { retries: 5, backoff: { firstMs: 1_000 } } }, 6],
    [{ steps: { retries: 1 } }, 2],
  ])('with %j, a failing step has %i tries', async (options, count) => {
    let tries = 0;
    const charge = () => Promise.reject(new Error(`503 in try ${(tries += 1)}`));
    const { actor } = await actorOf(make(options, ({ step }) => step('charge', charge)));
    await expect(actor.call('run')).rejects.toThrow(`503 in try ${count}`);
  });

  test.each([
    [{}, new Date(0)],
    [{ values: undefined }, new Date(0)],
    [{ values: 'json' }, new Date(0).toISOString()],
  ])('with %j, a date comes back as %o', async (options, result) => {
    const { actor } = await actorOf(make(options, ({ step }) => step('read', () => new Date(0))));
    expect(await actor.call('run')).toEqual(result);
  });

  test.each([
    [{}, ['charge']],
    [{ replay: 'lenient' }, ['charge', 'bill']],
  ])('with %j, a renamed step has the effects %j', async (options, expected) => {
    const effects = [];
    const codeWith = (name) =>
      make(options, async ({ step, sleep }) => {
        await step(name, () => effects.push(name));
        await sleep('settle', 60_000);
      });
    const { simulation, actor } = await actorOf(codeWith('charge'));
    await actor.send('run');
    await simulation.pass(1_000);
    simulation.hostOf('bank').crash();
    await simulation.joinFleet({ id: 'bank', tasks: [codeWith('bill').handler] });
    await simulation.pass(120_000);
    expect(effects).toEqual(expected);
  });

  test('refuses the former option strict', () => {
    expect(() => make({ strict: true }, () => null)).toThrow(/^strict is unknown/);
  });
});

test('an existing type becomes strict with a higher version, and keeps its state', async () => {
  const versionOf = (options) =>
    defineActor('counter', {
      ...options,
      state: () => ({ count: 0 }),
      methods: { add: ({ state }) => (state.count += 1) },
    });
  const [before, after] = [versionOf(lenient), versionOf({ version: 2 })];
  const { simulation, actor } = await actorOf({ type: before, handler: before.handle() });
  await actor.call('add');
  simulation.hostOf('bank').crash();
  const { fleet } = await simulation.joinFleet({ id: 'bank', tasks: [after.handle()] });
  expect([await fleet.actor(after, 'ada').call('add'), await fleet.actor(before, 'ada').call('add')]).toEqual(
    [2, 3],
  );
});

test('a call with a saved step survives that change, whichever values the type has', async () => {
  const run = async ({ step, sleep }) => {
    await step('charge', () => 1);
    await sleep('settle', 60_000);
  };
  const { simulation, fleet, actor } = await actorOf(defined(lenient, run));
  await actor.send('run');
  await simulation.pass(1_000);
  const isOk = async (options) => (await fleet.check([defined({ ...options, version: 2 }, run).handler])).ok;
  expect([await isOk({}), await isOk({ values: 'json' })]).toEqual([true, true]);
});
