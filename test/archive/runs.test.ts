/** A run leaves the state whole, comes back as it was, and stays while something needs it. */
import { describe, expect, test } from 'vitest';
import { charts } from '../../actors/table.ts';
import { HistoryChecker } from '../../src/domain/checks/history.ts';
import { applyEntry } from '../../src/domain/fleet/apply.ts';
import { emptyState } from '../../src/domain/fleet/empty-state.ts';
import { taskRow } from '../../src/domain/fleet/task-rows.ts';
import { defineTask } from '../../src/index.ts';
import { copyOf } from '../../src/runtime/reads/past/copies.ts';
import { MINUTE, SECOND, textOf, throughPages } from '../simulation/support/value-fleet.ts';
import { archiveFleet, tight } from './support/fleet.ts';

/** The state of a ledger that lacks these events. */
function without(entries, prefix) {
  const state = emptyState();
  entries.forEach((entry, i) =>
    applyEntry(
      state,
      { ...entry, events: entry.events.filter(({ type }) => !prefix.test(type)) },
      i + 1,
      charts,
    ),
  );
  return state;
}

/** Keeps the answers to writes from the leader, until `release`. */
function holdWrites(shelf) {
  const [write, held] = [shelf.write, []];
  shelf.write = (record, answer) => write.call(shelf, record, (outcome) => held.push(() => answer(outcome)));
  const release = () => {
    shelf.write = write;
    for (const answer of held) answer();
  };
  return { held, release };
}

describe('a recalled run', () => {
  test('equals one that was never archived, also for the next leader', async () => {
    const { place, archived, state, entries, charges, hostOf } = await archiveFleet({ ids: ['ada', 'bob'] });
    const id = await place(1, { tags: ['shop:north'] });
    await archived(id);
    expect(state).toMatchObject({ archivedRuns: 1, bytes: { runs: 0 }, counts: { tasksDropped: 0 } });
    expect(state.names.size).toBe(0);
    hostOf(state.leader.id).crash();
    expect(await place(1)).toBe(id);
    expect(charges).toEqual([1]);
    const plain = without(entries, /^(archive|values)\./);
    expect(state.tasks.get(id)).toEqual(plain.tasks.get(id));
    for (const part of ['names', 'counts', 'bytes']) expect(state[part]).toEqual(plain[part]);
  });

  test('has all that was in its segments', async () => {
    const report = async ({ payload }, { step, sleep, write }) => {
      for (const page of [1, 2]) {
        await step(`page ${page}`, () => (write({ page }), textOf(1_500, page)));
        await sleep(`pause ${page}`, 4 * SECOND);
      }
      return payload;
    };
    const { fleet, placeAll, archived, state, entries, pass } = await archiveFleet({
      mode: tight,
      settings: { coldAfterMs: SECOND, warmBytes: 1 },
      tasks: { report },
    });
    const submit = () => fleet.submit(defineTask('report'), textOf(4_000), { name: 'weekly', once: true });
    const { id } = await submit();
    await pass(15 * SECOND);
    const kinds = state.tasks.get(id).segments.map(({ kind }) => kind);
    expect(new Set(kinds)).toEqual(new Set(['core', 'saved', 'payload', 'output']));
    await placeAll(0, 25);
    await archived(id);
    expect(state.packs.size).toBe(0);
    await submit();
    const plain = without(entries, /^(archive|segments|values)\./);
    expect(taskRow(state.tasks.get(id))).toEqual(taskRow(plain.tasks.get(id)));
  });

  test('has the same place in a snapshot, a copy and a list', async () => {
    const { fleet, place, placeAll, state } = await archiveFleet({ mode: tight });
    await fleet.tasks();
    const ids = await placeAll(0, 30);
    for (const number of [3, 1]) await place(number);
    const inMemory = ids.filter((id) => state.tasks.has(id));
    expect(inMemory.slice(0, 2)).toEqual([ids[1], ids[3]]);
    for (const each of [state, throughPages(state), copyOf(state)]) {
      expect([...each.tasks.keys()]).toEqual(inMemory);
      expect([...each.runs]).toEqual([...inMemory.slice(2), ids[3], ids[1]]);
    }
    expect((await fleet.tasks({ order: 'oldest' })).tasks.map(({ id }) => id)).toEqual(inMemory);
  });

  test('stays for a minute', async () => {
    const { place, placeAll, state, pass, archived } = await archiveFleet({ mode: tight });
    const [id] = await placeAll(0, 25);
    await archived(id);
    await place(0);
    await placeAll(25, 50);
    await pass(50 * SECOND);
    expect(state.tasks.has(id)).toBe(true);
    await archived(id);
  });

  test.each([
    ['endedRunsMs', { endedRunsMs: MINUTE }, {}],
    ['keepMs', {}, { keepMs: MINUTE }],
  ])('is dropped at its %s, behind younger runs', async (_, settings, options) => {
    const { place, placeAll, state, pass, archived, events } = await archiveFleet({ mode: tight, settings });
    const id = await place(0, options);
    await pass(40 * SECOND);
    await placeAll(1, 25);
    await archived(id);
    await place(0);
    await pass(25 * SECOND);
    expect(events('tasks.dropped').flatMap(({ ids }) => ids)).toEqual([id]);
    expect(state.recalledRuns.size).toBe(0);
  });
});

describe('while its block is written', () => {
  async function writing() {
    const stage = await archiveFleet({ ids: ['ada', 'bob'] });
    const { held, release } = holdWrites(stage.shelf);
    const id = await stage.place(1);
    while (held.length === 0) await stage.pass(50);
    expect(stage.state.tasks.has(id)).toBe(true);
    return { ...stage, id, release };
  }

  test('a run that loses its name is written again without it', async () => {
    const { id, place, release, archived } = await writing();
    const second = await place(1, { once: false });
    release();
    await archived(id, second);
    expect(await place(1)).toBe(second);
  });

  test('a run that is deleted stays deleted', async () => {
    const { id, fleet, place, release, pass, state } = await writing();
    await fleet.delete(id);
    release();
    await pass(2 * SECOND);
    expect(state).toMatchObject({ archivedRuns: 0, term: 1 });
    expect(await place(1)).not.toBe(id);
  });

  test('a crash of the leader loses nothing', async () => {
    const { id, place, release, archived, hostOf, state } = await writing();
    hostOf(state.leader.id).crash();
    release();
    await archived(id);
    expect(await place(1)).toBe(id);
  });
});

describe('relatives', () => {
  test('the last task of a chain goes after the others, and answers to their ids', async () => {
    const count = ({ payload }, { continueAsNew }) => (payload < 2 ? continueAsNew(payload + 1) : 'done');
    const { fleet, state, events, pass } = await archiveFleet({ mode: tight, tasks: { count } });
    const submit = (i) => fleet.submit(defineTask('count'), 0, { name: `count-${i}`, once: true });
    const ids = [];
    for (let i = 0; i < 20; i += 1) {
      const task = await submit(i);
      await task.result();
      ids.push(task.id);
    }
    await pass(3 * SECOND);
    expect(state.runs.size).toBeLessThanOrEqual(21);
    expect(state.archivedRuns + state.chains.size).toBe(20);
    await expect(fleet.cancel(ids[0])).rejects.toMatchObject({ code: 'ALREADY_ENDED' });
    expect(events('archive.recalled')).toMatchObject([{ row: { first: ids[0] } }]);
    for (let i = 0; i < 20; i += 1) expect(await (await submit(i)).result()).toBe('done');
    expect(state.tasksCreated).toBe(60);
  });

  test('a child goes while its parent is open', async () => {
    const parent = async (_, { call, receive }) => {
      const result = await call('child', defineTask('order').task(7));
      await receive('go');
      return result;
    };
    const { fleet, state, pass, charges } = await archiveFleet({ tasks: { parent } });
    const task = await fleet.submit(defineTask('parent'), null);
    await pass(3 * SECOND);
    expect(state.archivedRuns).toBe(1);
    await fleet.send(task.id, 'go');
    expect(await task.result()).toEqual({ charged: 7 });
    expect(charges).toEqual([7]);
  });

  test('a cancelled child stays with its failed parent', async () => {
    const tasks = {
      child: (_, { receive }) => receive('never'),
      parent: (_, { call }) => call('child', defineTask('child').task(null)),
    };
    const { fleet, state, pass, archived } = await archiveFleet({ tasks });
    const { id } = await fleet.submit(defineTask('parent'), null, { maxRetries: 0 });
    await pass(SECOND);
    const [, child] = state.tasks.keys();
    await fleet.cancel(child);
    await pass(3 * SECOND);
    expect(state.tasks.heads().map(({ status }) => status)).toEqual(['failed', 'cancelled']);
    await fleet.delete(id);
    await archived(child);
  });
});

test('the history checker finds a name that was taken while it was archived', async () => {
  const { place, archived, entries } = await archiveFleet();
  await archived(await place(1));
  await place(2);
  const checker = new HistoryChecker(charts);
  for (const [i, entry] of structuredClone(entries).entries()) {
    for (const { task } of entry.events) if (task?.options?.name === 'order-2') task.options.name = 'order-1';
    checker.add({ sequence: i + 1, entry, hash: entries[i + 1]?.previous ?? '' });
  }
  expect(checker.problems).toEqual([expect.stringContaining('takes a name that is in block 0')]);
});
