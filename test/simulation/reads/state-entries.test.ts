/** Each active state of an instance has its own time of entry. */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { FORMAT_FLOOR } from '../../../src/domain/base/format-table.ts';
import { CompressedTask } from '../../../src/domain/base/task-store.ts';
import { defineMachine } from '../../../src/machines/index.ts';
import { Catalog } from '../../../src/runtime/reads/indexes/catalog.ts';
import { MINUTE, SECOND, throughPages, valueFleet } from '../support/value-fleet.ts';

const toggle = (a: string, b: string, there: string, back: string) => ({
  initial: a,
  states: { [a]: { on: { [there]: b } }, [b]: { on: { [back]: a } } },
});
const charger = defineMachine(
  'charger',
  createMachine({
    type: 'parallel',
    states: {
      link: toggle('online', 'offline', 'lost', 'back'),
      work: toggle('idle', 'faulted', 'fault', 'fix'),
    },
  }),
);

/** `old` is faulted for ten minutes, and its link was lost for a moment a minute ago. `new` is faulted for two minutes. */
async function chargers(settings = {}) {
  const all = await valueFleet({ machines: [charger.handle()], settings, skipsIdleTime: true });
  const send = (name: string, type: string) =>
    all.fleet.named(charger, name).request({ type }, { orStart: {} });
  await send('old', 'fault');
  await all.pass(8 * MINUTE);
  await send('new', 'fault');
  await all.pass(MINUTE);
  for (const type of ['lost', 'back']) await send('old', type);
  await all.pass(MINUTE);
  const names = async (filter: object) => (await all.fleet.tasks(filter)).tasks.map(({ name }) => name);
  return { ...all, send, names };
}

test('a transition in one region leaves the time of entry in another', async () => {
  const { names, send, fleet } = await chargers();
  expect(await names({ state: 'work.faulted', enteredBefore: '5m' })).toEqual(['old']);
  expect(await names({ state: 'work', enteredBefore: '5m' })).toEqual(['old']);
  expect(await names({ state: 'link', enteredBefore: '90s' })).toEqual(['new']);
  expect(await names({ enteredBefore: '90s' })).toEqual(['new']);
  expect(
    await fleet.cancelMany({ state: 'work.faulted', enteredBefore: '5m' }, { dryRun: true }),
  ).toMatchObject({ count: 1 });
  for (const type of ['fix', 'fault']) await send('old', type);
  expect(await names({ state: 'work.faulted', enteredBefore: '90s' })).toEqual(['new']);
});

test("a statechart's view has the earliest entry into each state", async () => {
  const { fleet, send } = await chargers();
  const oldest = async (path: string) =>
    (await fleet.statecharts({ type: 'charger' }))[0].states.find(({ state }) => state === path).oldestAt;
  const [old, fresh] = (await fleet.tasks()).tasks;
  expect(await oldest('work.faulted')).toBeLessThan(old.submittedAt + SECOND);
  expect(await oldest('link.online')).toBeGreaterThanOrEqual(fresh.submittedAt);
  await send('old', 'lost');
  expect(await oldest('work.faulted')).toBeLessThan(old.submittedAt + SECOND);
  await send('old', 'back');
  expect(await oldest('work.faulted')).toBeLessThan(old.submittedAt + SECOND);
  await send('old', 'fix');
  expect(await oldest('work.faulted')).toBe(fresh.enteredAt);
});

test('a compressed instance keeps its times of entry, also through a snapshot', async () => {
  const { state } = await chargers({ coldAfterMs: SECOND, warmBytes: 1 });
  state.tasks.compress();
  const catalog = new Catalog(throughPages(state));
  catalog.build();
  expect(catalog.state.tasks.heads((each) => each instanceof CompressedTask)).toHaveLength(2);
  const found = catalog.each({ state: 'work.faulted', enteredBefore: state.at - 5 * MINUTE });
  expect(Array.from(found, ({ spec }) => spec.options.name)).toEqual(['old']);
});

test('the previous format stores only the latest entry', async () => {
  const { names } = await chargers({ formatMax: FORMAT_FLOOR });
  expect(await names({ state: 'work.faulted', enteredBefore: '90s' })).toEqual(['new']);
});
