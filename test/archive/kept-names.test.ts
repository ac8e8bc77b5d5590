/** Other data and other runs do not take the names of ended runs. */
import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { archiveCapacity } from '../../src/domain/retention/archive-capacity.ts';
import { defineWorkflow } from '../../src/index.ts';
import { MINUTE, SECOND, STREAM_BYTES } from '../simulation/support/value-fleet.ts';
import { archiveFleet, tight } from './support/fleet.ts';

/** Text of this length, which deflates to three quarters of it. */
const noise = (length, salt) =>
  createHash('shake128', { outputLength: 0.75 * length })
    .update(`${salt}`)
    .digest('base64');

test.each([
  [0, 0, 25, 25],
  [0, 20, 5, 5],
  [30, 0, 20, 20],
  [52, 0, 10, 10],
  [45, 10, 10, 0],
  [65, 0, 10, 10],
  [70, 0, 5, 5],
  [75, 0, 0, 0],
])(
  'beside %i percent of other data and %i of keys, runs have %i and further keys %i',
  (others, keys, ...capacity) => {
    const state = { liveValueBytes: others + keys + 3, archiveBytes: keys + 3, archivedRunBytes: 3 };
    expect([archiveCapacity(state, 100, 'run'), archiveCapacity(state, 100, 'key')]).toEqual(capacity);
  },
);

test('an import evicts no archived run, and those runs make no task go early', async () => {
  const { fleet, order, state, charges, events, pass, reasons, place, archived } = await archiveFleet();
  const submit = (i) => fleet.submit(order, noise(6_000, i), { name: `o-${i}`, once: true });
  const scan = (i) => fleet.submit({ type: 'length', payload: noise(0.13 * STREAM_BYTES, i) });
  for (let i = 0; i < 30; i += 1) await submit(i);
  await pass(10 * SECOND);
  for (let i = 0; i < 4; i += 1) await scan(i);
  await pass(MINUTE);
  expect(state.liveValueBytes).toBeGreaterThan(0.58 * STREAM_BYTES);
  expect([state.archivedRuns, events('tasks.dropped')]).toEqual([30, []]);
  expect(await reasons()).toMatch(/tasks need 52 %.*Archived runs keep up to 10 %.*from 65 % to 75 %/);
  // It is refused until an earlier document has been dropped.
  await scan(4);
  expect([state.archivedRuns, events('tasks.dropped').length > 0]).toEqual([30, true]);
  await archived(await place(30));
  await submit(0);
  await pass(SECOND);
  expect(charges).toHaveLength(31);
});

test('runs are still archived when keys have no more space', async () => {
  const settings = { valueStreamBytesMax: 200_000, requestKeysMax: 800 };
  const { fleet, state, charges, pass, placeAll } = await archiveFleet({ mode: tight, settings });
  for (let i = 0; i < 3; i += 1) await fleet.submit({ type: 'unhandled', payload: noise(28_000, i) });
  for (let i = 0; i < 600; i += 10) {
    const keys = Array.from({ length: 10 }, (_, j) => noise(180, i + j).replaceAll(/\W/g, '-'));
    const tasks = await fleet.submitMany(keys.map((idempotencyKey) => ({ type: 'echo', idempotencyKey })));
    await Promise.all(tasks.map((task) => task.result()));
  }
  await pass(MINUTE);
  expect([state.archivedKeys > 0, state.keys.size > 400]).toEqual([true, true]);
  await placeAll(0, 40);
  await pass(10 * SECOND);
  await placeAll(0, 40);
  expect(charges).toHaveLength(40);
});

test.each([
  ['memory', tight, 40, 4],
  ['the value stream', { valueStreamBytesMax: 1_000_000 }, 30, 20_000],
])('in %s, runs that have continued go before large ones, and are no loss', async (_, mode, laps, bytes) => {
  const poll = defineWorkflow('poll');
  const handler = poll.handle(async ({ payload }, { step, sleep, receive, continueAsNew }) => {
    await step('ask', () => noise(bytes, `lap ${String(payload)}`));
    await (payload < laps ? sleep('pause', 2 * SECOND) : receive('never'));
    return continueAsNew(payload + 1);
  });
  const { fleet, order, state, charges, events, pass, reasons } = await archiveFleet({
    mode,
    machines: [handler],
  });
  const place = async () =>
    (await fleet.submit(order, noise(40_000, 0), { name: 'large', once: true })).result();
  await place();
  await fleet.submit(poll, 0, { name: 'stock', once: true });
  await pass(2 * MINUTE);
  expect(events('tasks.dropped')).not.toEqual([]);
  await place();
  expect([charges.length, state.historyCut]).toEqual([1, null]);
  expect(await reasons()).not.toContain('`once`');
});
