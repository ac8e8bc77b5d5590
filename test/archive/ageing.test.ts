/** Archived runs are dropped for their age at the same times as those in memory. */
import { describe, expect, test } from 'vitest';
import { createMachine, fromPromise } from 'xstate';
import { defineMachine } from '../../src/machines/index.ts';
import { DAY, HOUR, MINUTE, stage } from '../simulation/support/workflow-stage.ts';
import { archiveFleet, eager, tight } from './support/fleet.ts';

const handlers = { order: (_, { sleep }) => sleep('pack', 10) };

/** For each id, its status or the code of the error. */
function statusesOf(fleet, ids) {
  return Promise.all(
    ids.map((id) =>
      fleet.task(id).then(
        ({ status }) => status,
        ({ code }) => code,
      ),
    ),
  );
}

describe.each([
  ['in memory', {}],
  ['in the archive', tight],
])('%s', (_, settings) => {
  test('each run of a block goes at its own time, also under a new leader', async () => {
    const { fleet, outcome, pass, joinFleet, hostOf, report } = await stage(handlers, { settings });
    const ids = [];
    for (const options of [{ name: 'first', once: true }, { keepMs: 5 * DAY }, { keepMs: 90 * DAY }]) {
      ids.push((await outcome('order', options)).id);
      await pass(DAY);
    }
    for (let i = 0; i < 22; i += 1) await outcome('order');
    await joinFleet({ id: 'standby', settings });
    await pass(MINUTE);
    expect((await fleet.status()).archive?.blocks).toBe(settings === tight ? 1 : undefined);
    hostOf('leader').crash();
    const keptAfter = async (ms) => {
      await pass(ms);
      return (await statusesOf(fleet, ids)).map((status) => status !== 'NOT_FOUND');
    };
    expect(await keptAfter(3 * DAY - 3 * MINUTE)).toEqual([true, true, true]);
    expect(await keptAfter(4 * MINUTE)).toEqual([true, false, true]);
    expect(await keptAfter(24 * DAY - 4 * MINUTE)).toEqual([true, false, true]);
    expect(await keptAfter(4 * MINUTE)).toEqual([false, false, true]);
    expect(Math.round((await fleet.status()).history.reachMs / DAY)).toBe(28);
    expect((await outcome('order', { name: 'first', once: true })).id).not.toBe(ids[0]);
    expect(await keptAfter(2 * DAY)).toEqual([false, false, false]);
    await pass(DAY + HOUR);
    const { archive, tasks } = await fleet.status();
    expect([archive, tasks.total, report().problems]).toEqual([undefined, 1, []]);
  });
});

test("a machine's actors are dropped with it after its keepMs", async () => {
  const calling = { invoke: { src: fromPromise(async () => 1), onDone: 'done' } };
  const machine = defineMachine(
    'machine',
    createMachine({ initial: 'calling', states: { calling, done: { type: 'final' } } }),
  );
  const { fleet, pass, state } = await archiveFleet({ machines: [machine.handle()] });
  await (await fleet.submit({ type: 'machine', keepMs: 30_000 })).outcome();
  await pass(5_000);
  expect(state.tasks.size + state.archivedRuns).toBe(2);
  await pass(30_000);
  expect([state.tasks.size, state.archivedRuns]).toEqual([0, 0]);
});

test('an unreadable block holds up no other, and is tried again', async () => {
  const { place, archived, pass, state, shelf, checks } = await archiveFleet();
  for (const number of [0, 1]) await archived(await place(number, { keepMs: 20_000 }));
  const { sequence } = state.blocks.get(0).record;
  const data = shelf.contents.messages.get(sequence);
  checks.isDamaged = true;
  shelf.contents.messages.set(sequence, data.toReversed());
  await pass(25_000);
  expect([...state.blocks.keys()]).toEqual([0]);
  shelf.contents.messages.set(sequence, data);
  await pass(6_000);
  expect(state.blocks.size).toBe(0);
});

test('nothing ages during the hold after a restore', async () => {
  const { fleet, outcome, pass, world, hostOf, joinFleet } = await stage(handlers, { settings: eager });
  const { id } = await outcome('order', { keepMs: HOUR });
  await pass(MINUTE);
  const backup = world.ledger('default').backUp();
  for (const agent of ['leader', 'ada']) hostOf(agent).crash();
  backup.restore({ hold: true });
  await joinFleet({ id: 'next', settings: eager });
  await pass(2 * HOUR);
  expect(await fleet.status()).toMatchObject({ hold: {}, archive: { runs: 1 } });
  await fleet.resume('*');
  await pass(1_000);
  expect(await statusesOf(fleet, [id])).toEqual(['NOT_FOUND']);
});
