/** Blocks and index records in the value stream: loading, compaction, capacity, damage and loss. */
import { createHash } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { Directory } from '../../src/runtime/archive/directory.ts';
import { MINUTE, SECOND, STREAM_BYTES, textOf } from '../simulation/support/value-fleet.ts';
import { archiveFleet } from './support/fleet.ts';

/** Text that deflates to about this many bytes. */
const noise = (bytes, salt) =>
  createHash('shake256', { outputLength: bytes }).update(`${salt}`).digest('base64');

/** A fleet with this many blocks. The first three have one order each, and the others a run of a type of its own. */
async function stored(count, options = {}) {
  const stage = await archiveFleet(options);
  const { fleet, order, state, shelf, pass, place, archived } = stage;
  const ids = [];
  for (let number = 0; number < Math.min(3, count); number += 1) {
    ids.push(await place(number));
    await archived(ids[number]);
  }
  const others = Array.from({ length: count - ids.length }, (_, i) => ({ type: `other-${i}`, name: 'one' }));
  await Promise.all(others.map(async (other) => (await fleet.submit(other)).cancel()));
  await pass(10 * SECOND);
  expect(state.blocks.size).toBe(count);
  const repeat = async (number) =>
    (await fleet.submit(order, number, { name: `order-${number}`, once: true })).id;
  const hide = ({ record }) => shelf.reads.damage([record.sequence], 1);
  /** Replaces the leader with a process that starts from a snapshot, and so has seen no event of a block. */
  const restart = async () => {
    await purgeLedger();
    stage.hostOf(state.leader.id).crash();
    await stage.join(`after-${state.term}`);
    await pass(2 * SECOND);
  };
  const purgeLedger = async () => {
    const { sequence } = state;
    while (stage.ledger.stream.first <= sequence) {
      for (let i = 0; i < 10; i += 1) await (await fleet.submit({ type: 'echo' })).result();
      await pass(5 * SECOND);
    }
  };
  const acceptLoss = async (more = {}) => {
    for (;;) {
      const reply = await stage.ask('api.remove', { lostValues: true, scan: 'the-only-scan', ...more });
      if (reply.scanning === undefined) return reply;
      await pass(SECOND);
    }
  };
  /** Writes so much garbage that compaction copies everything before it. */
  const compact = async () => {
    const garbage = await fleet.submit({
      type: 'length',
      payload: textOf(280_000, state.sequence),
      keepMs: SECOND,
    });
    await garbage.result();
    await pass(MINUTE);
  };
  /** Archives orders of about 5 KB each. */
  const fill = async (from, to, more = () => ({})) => {
    const tasks = [];
    for (let number = from; number < to; number += 1)
      tasks.push(await fleet.submit(order, noise(5_000, number), { name: `big-${number}`, ...more(number) }));
    await pass(10 * SECOND);
    return tasks.map(({ id }) => id);
  };
  return { ...stage, ids, repeat, hide, restart, purgeLedger, acceptLoss, compact, fill };
}

const settings = { snapshotEntries: 20, ledgerKeptMs: 0 };
const waits = { code: 'LIMIT_REACHED' };

function countReads(shelf) {
  const [sequences, read] = [[], shelf.read.bind(shelf)];
  shelf.read = (wanted) => {
    sequences.push(wanted.sequence);
    return read(wanted);
  };
  return sequences;
}

describe('index records', () => {
  test('spare a new process the blocks, and are rebuilt when unreadable', async () => {
    const { state, shelf, ids, charges, repeat, restart, hide, pass, reasons } = await stored(66, {
      settings,
    });
    const reads = countReads(shelf);
    await restart();
    expect(reads).toHaveLength(1 + 2);
    hide(state.indexRecords.get(0));
    await restart();
    await pass(10 * SECOND);
    expect([[...state.indexRecords.keys()], await reasons()]).toEqual([
      [1],
      expect.not.stringContaining('value stream'),
    ]);
    await restart();
    for (const number of [0, 2]) expect(await repeat(number)).toBe(ids[number]);
    expect(charges).toEqual([0, 1, 2]);
  });

  test('move with their blocks, unless one of those is gone', async () => {
    const { fleet, state, shelf, ids, repeat, restart, compact } = await stored(66, { settings });
    const { last } = shelf.contents;
    await compact();
    expect([shelf.contents.messages.has(last), [...state.indexRecords.keys()]]).toEqual([false, [0]]);
    await fleet.delete(ids[1]);
    const reads = countReads(shelf);
    await compact();
    expect([[...state.indexRecords.keys()], shelf.bytes]).toEqual([[1], state.archiveBytes]);
    const reread = [...state.blocks.values()].filter(({ record }) => reads.includes(record.sequence));
    expect(reread).toEqual([]);
    await restart();
    expect([await repeat(0), await repeat(2)]).toEqual([ids[0], ids[2]]);
  });

  test('are given up with a stream that is gone', async () => {
    const { state, shelf, checks, repeat, acceptLoss, place, archived, pass } = await stored(64);
    checks.isDamaged = true;
    shelf.remove();
    await expect(repeat(0)).rejects.toMatchObject(waits);
    expect(await acceptLoss()).toMatchObject({ archived: { blocks: 64, runs: 64 } });
    await pass(SECOND);
    expect([state.archiveBytes, state.indexRecords.size]).toEqual([0, 0]);
    const id = await place(0);
    await archived(id);
    expect(await repeat(0)).toBe(id);
  });
});

describe('an unreadable block', () => {
  test('holds its own requests and the purge, and is named in the health', async () => {
    const { state, shelf, ids, charges, repeat, hide, place, compact, reasons, pass } = await stored(3);
    const { sequence } = state.blocks.get(1).record;
    hide(state.blocks.get(1));
    await expect(repeat(1)).rejects.toMatchObject(waits);
    expect(await reasons()).toContain('archive block 1');
    expect(await repeat(2)).toBe(ids[2]);
    await place(3);
    await compact();
    expect(shelf.contents.messages.has(sequence)).toBe(true);
    shelf.reads.moveLeadership();
    await pass(MINUTE);
    expect([await repeat(1), await reasons(), charges]).toEqual([ids[1], '', [0, 1, 2, 3]]);
  });

  test('that the directory lacks holds the names of its type, until its loss is accepted', async () => {
    const { fleet, state, ids, charges, repeat, hide, place, restart, reasons, acceptLoss, pass } =
      await stored(3, { settings });
    hide(state.blocks.get(1));
    await restart();
    await expect(repeat(1)).rejects.toMatchObject(waits);
    expect([await reasons(), await repeat(2)]).toEqual([expect.stringContaining('archive block 1'), ids[2]]);
    await fleet.submit({ type: 'echo', name: 'of another type', idempotencyKey: 'new' });
    const loss = { lost: 1, holders: ['archive block 1'], archived: { blocks: 1, runs: 1, keys: 0 } };
    expect(await acceptLoss({ dryRun: true })).toMatchObject(loss);
    await expect(repeat(1)).rejects.toMatchObject(waits);
    expect(await acceptLoss()).toMatchObject(loss);
    await place(1);
    await pass(10 * SECOND);
    expect([charges, await reasons()]).toEqual([[0, 1, 2, 1], expect.not.stringContaining('archive')]);
  });
});

test.each([
  ['lacks', 'bob'],
  ['has', 'cas'],
])('if the best standby %s the directory, %s is elected', async (how, winner) => {
  const { state, shelf, hide, join, hostOf, purgeLedger, pass, place } = await stored(1, {
    settings,
    ids: ['ada', 'bob'],
  });
  await purgeLedger();
  if (how === 'lacks') hide(state.blocks.get(0));
  await join('cas', { priority: 10 });
  await pass(15 * SECOND);
  hostOf('ada').crash();
  shelf.reads.fail();
  await place(1);
  expect([state.leader.id, state.term]).toEqual([winner, 2]);
});

test('no seal overtakes a block that is still to be recorded', async () => {
  const { shelf, state, place, archived, repeat, world } = await stored(0, {
    settings: { snapshotLookMs: 100 },
  });
  const write = shelf.write.bind(shelf);
  shelf.write = (message, answer) => write(message, (outcome) => world.after(SECOND, () => answer(outcome)));
  const id = await place(0);
  await archived(id);
  expect([await repeat(0), state.term]).toEqual([id, 1]);
});

describe('room', () => {
  test('the archive keeps a quarter, and evicts its oldest runs but no key', async () => {
    const { fleet, state, events, fill, reasons, pass } = await stored(0);
    const keyed = () => fleet.submit({ type: 'echo', idempotencyKey: 'oldest' });
    const { id } = await keyed();
    await pass(10 * SECOND);
    const ids = [...(await fill(0, 70)), ...(await fill(70, 140))];
    expect(state.archiveBytes).toBeGreaterThan(0.23 * STREAM_BYTES);
    expect(state.archiveBytes).toBeLessThanOrEqual(0.25 * STREAM_BYTES);
    expect(
      Math.max(...events('archive.written').map(({ block }) => block.record.length)),
    ).toBeLessThanOrEqual(32_768);
    expect(await fleet.storage()).toMatchObject({
      stream: { archiveBytes: state.archiveBytes },
      other: { streamBytes: 0 },
    });
    await expect(fleet.task(ids[0])).rejects.toMatchObject({ code: 'NOT_FOUND' });
    expect(await fleet.task(ids[70])).toMatchObject({ status: 'completed' });
    expect([state.archivedKeys, (await keyed()).id, await reasons()]).toEqual([1, id, '']);
  });

  test('archived runs beyond a tenth go before a value is refused or an ended task is dropped', async () => {
    const { fleet, state, events, fill, reasons, pass } = await stored(0);
    await fill(0, 90);
    await fleet.submit({ type: 'echo' });
    const { at, archivedRuns } = state;
    for (const salt of 'abcd') await fleet.submit({ type: 'length', payload: textOf(225_000, salt) });
    expect(state.at - at).toBeLessThan(SECOND);
    for (let i = 0; i < 10; i += 1) {
      expect(await reasons()).toBe('');
      await pass(5 * SECOND);
    }
    expect(state.archivedRunBytes).toBeLessThanOrEqual(STREAM_BYTES / 10);
    expect([state.archivedRuns > 0, state.archivedRuns < archivedRuns, events('tasks.dropped')]).toEqual([
      true,
      true,
      [],
    ]);
  });
});

test("a block's filter has its tags and groups, and few others", async () => {
  const { state, events, fill } = await stored(0);
  const ids = await fill(0, 20, (number) => ({ tags: [`tag-${number}`], group: `tenant:${number}` }));
  const directory = new Directory({ state });
  for (const event of events('archive.written')) directory.observe(event);
  for (const { block, ids: its } of events('archive.written')) {
    const labels = its.flatMap((id) => [
      `tag:tag-${ids.indexOf(id)}`,
      `group:tenant:${ids.indexOf(id)}`,
      'group:tenant:*',
    ]);
    expect(labels.filter((label) => !directory.mayHave(block.id, label))).toEqual([]);
  }
  const others = Array.from({ length: 1_000 }, (_, number) => `tag:other-${number}`);
  expect(others.filter((label) => directory.mayHave(0, label)).length).toBeLessThan(30);
});
