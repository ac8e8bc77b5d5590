/** A tick that comes while the last run is between tries runs when that run ends. */
import { expect, test } from 'vitest';
import { defineTask, defineWorkflow } from '../../../src/index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { decodeEntry } from '../../../src/wire/encoding/entry.ts';
import { HOUR, MINUTE, replayed } from '../support/schedule-fleet.ts';

const log = { debug() {}, info() {}, warn() {}, error() {} };
const START = Date.parse('2027-03-01T00:00:00Z');
const backoff = { firstMs: 5 * MINUTE, maxMs: 5 * MINUTE };
const job = defineTask('job');
const inStep = (use) => [
  defineWorkflow('run').handle((_, { step }) => step('a', use, { retries: 99, backoff })),
];

/** The service is down until `recover`. Returns at 2:30, after one tick has come during the first run. */
async function hourly(tasksOf, { options = {}, task = {}, settings = {} } = {}) {
  const sim = simulateFleet({ seed: 1, wallStartMs: START + 30 * MINUTE });
  let isDown = true;
  const use = () => (isDown ? Promise.reject(new Error('down')) : null);
  const { fleet } = await sim.joinFleet({ id: 'ada', log, settings, tasks: tasksOf(use, sim) });
  const set = (payload) =>
    fleet.schedule('s', { cron: '0 * * * *', task: { type: 'run', payload, ...task }, ...options });
  await set(1);
  await sim.pass(2 * HOUR);
  const schedule = () =>
    replayed(sim.world.ledger('default').entries.map(({ data }) => decodeEntry(data))).state.schedules.get(
      's',
    );
  /** Returns the hours of the ticks that have run. */
  const recover = async () => {
    isDown = false;
    await sim.pass(20 * MINUTE);
    return schedule().runs.map(({ tickAt }) => (tickAt - START) / HOUR);
  };
  return { ...sim, fleet, set, schedule, recover };
}

test.each([
  ['a step', inStep, {}],
  ['a plain task', (use) => [defineTask('run').handle(use)], { maxRetries: 99, backoff }],
  [
    'a child',
    (use) => [
      defineWorkflow('run').handle((_, { call }) => call('a', job.task(null, { maxRetries: 99, backoff }))),
      job.handle(use),
    ],
    {},
  ],
])('a tick waits for the tries of %s', async (_, tasksOf, task) => {
  const { recover } = await hourly(tasksOf, { task });
  expect(await recover()).toEqual([1, 2]);
});

test('only the latest tick waits, also if the task of the schedule changes', async () => {
  const { pass, set, schedule, recover } = await hourly(inStep);
  await pass(2 * HOUR);
  await set(2);
  expect(await recover()).toEqual([1, 4]);
  expect(schedule().skips).toMatchObject([{ cause: 'overlap', count: 2 }]);
});

test('a tick is skipped if the run was only slow when it came', async () => {
  const { recover } = await hourly((use) => [
    defineWorkflow('run').handle(async (_, { sleep, step }) => {
      await sleep('slow', 70 * MINUTE);
      await step('a', use, { retries: 99, backoff });
    }),
  ]);
  expect(await recover()).toEqual([1]);
});

test.each([
  ['its run is cancelled', ({ fleet, schedule }) => fleet.cancel(schedule().openTask)],
  ['the schedule is paused', ({ fleet }) => fleet.pause('schedule:s').then(() => fleet.resume('schedule:s'))],
])('the waiting tick is dropped if %s', async (_, act) => {
  const site = await hourly(inStep);
  await act(site);
  await site.pass(MINUTE);
  expect(await site.recover()).toEqual([1]);
});

test.each([
  ['beyond lateMs', { options: { lateMs: MINUTE } }],
  ['in format 10', { settings: { formatMax: 10 } }],
])('no tick waits %s', async (_, how) => {
  expect(await (await hourly(inStep, how)).recover()).toEqual([1]);
});
