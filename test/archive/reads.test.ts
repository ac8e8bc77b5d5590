/** Reads, waits and lists of archived runs under faults. `operations.test.ts` compares their answers with those from memory. */
import { describe, expect, test } from 'vitest';
import { remoteArchive } from '../../src/runtime/reads/archive/remote-archive.ts';
import { ColdReader } from '../../src/runtime/values/cold-reader.ts';
import { tally } from '../support/tally-machine.ts';
import { archiveFleet, tight } from './support/fleet.ts';
import { handlers, piecesOf, purchased, tallied } from './support/records.ts';

const idsOf = ({ tasks }) => tasks.map(({ id }) => id);

async function pagesOf(fleet, { skip, ...filter }) {
  const pages = [await fleet.tasks({ ...filter, skip })];
  while (pages.at(-1).next !== null) pages.push(await fleet.tasks({ ...filter, cursor: pages.at(-1).next }));
  return pages;
}
const listed = async (fleet, filter) => (await pagesOf(fleet, filter)).flatMap(idsOf);

describe('a lookup', () => {
  test('gets a retryable error while its block is unreadable, and a wait outlasts that', async () => {
    const { fleet, ask, shelf, archived, pass, events } = await archiveFleet({ machines: handlers });
    const { id, name } = await tallied(fleet, 'count');
    await archived(id);
    shelf.reads.fail();
    const requests: [string, object][] = [
      ['task', { id }],
      ['explain', { id }],
      ['outcomes', { ids: [id] }],
      ['outcomes', { ids: [id], waitMs: 1_000 }],
      ['tasks', { name }],
      ['tasks', { archived: true }],
      ['workflow', { type: 'tally', name }],
      ['workflow', { type: 'tally', name, waitMs: 1_000 }],
      ['workflow', { archivedRuns: [{ id }] }],
    ];
    for (const [subject, body] of requests)
      expect(JSON.stringify(await ask(`api.${subject}`, body, {}, 30_000)), JSON.stringify(body)).toContain(
        'LIMIT_REACHED',
      );
    await expect(fleet.named(tally, 'new').status()).rejects.toMatchObject({ code: 'NOT_FOUND' });
    const seen = [];
    fleet.named(tally, name).subscribe(({ value }) => seen.push(value));
    const result = fleet.handle(id).result();
    await pass(5_000);
    expect(seen).toEqual([]);
    shelf.reads.recover();
    expect(await result).toEqual({ mark: 42 });
    await pass(3_000);
    expect(seen).toEqual(['closed']);
    expect(events('archive.recalled')).toEqual([]);
  });

  test('of an unreadable run keeps no other outcome from a long poll', async () => {
    const { fleet, ask, shelf, archived, place } = await archiveFleet();
    const id = await place(1);
    await archived(id);
    const plain = await fleet.submit({ type: 'echo', payload: 5 });
    await plain.result();
    shelf.reads.fail();
    expect(await ask('api.outcomes', { ids: [id, plain.id], waitMs: 1_000 })).toMatchObject({
      outcomes: [{ id: plain.id, result: 5 }],
    });
    shelf.reads.recover();
  });

  test('finds a chain by its first id, and no run by an id that only shares its address', async () => {
    const { fleet, archived, placeAll } = await archiveFleet({ mode: tight, machines: handlers });
    const first = await fleet.submit({ type: 'lap', payload: 1, name: 'race' });
    await first.result();
    const { successor } = await fleet.task(first.id);
    // A chain is archived once its earlier tasks have been dropped.
    for (let i = 0; i < 40; i += 1) await (await fleet.submit({ type: 'lap', payload: 1 })).result();
    const [id] = await placeAll(0, 40);
    await archived(id, successor);
    expect((await fleet.task(first.id)).id).toBe(successor);
    expect(await fleet.handle(first.id).result()).toBe('last lap');
    expect((await fleet.named('lap', 'race').current()).id).toBe(successor);
    await expect(fleet.task(`0000000000${id.slice(10)}`)).rejects.toMatchObject({ code: 'NOT_FOUND' });
  });

  test('finds every run while they are archived, recalled and taken over by another leader', async () => {
    const { fleet, placeAll, place, pass, events, archived } = await archiveFleet({ ids: ['ada', 'bob'] });
    const ids = await placeAll(0, 8);
    await archived(...ids);
    for (let round = 0; round < 24; round += 1) {
      const change = round === 12 ? fleet.elect() : place(round % 8);
      const found = ids.map(async (id, i) => [
        (await fleet.task(id)).result,
        idsOf(await fleet.tasks({ name: `order-${i}` })),
      ]);
      expect(await Promise.all(found)).toEqual(ids.map((id, i) => [{ charged: i }, [id]]));
      await change;
      await pass(330);
    }
    expect(events('archive.recalled').length).toBeGreaterThan(8);
  });

  test('of the output of descendants finds an archived child of a parent in memory', async () => {
    const { fleet, archived, state } = await archiveFleet({ machines: handlers });
    const { id, name } = await purchased(fleet, 'gift');
    await archived(id, (await fleet.workflow(id)).children[0].id);
    await fleet.submit({ type: 'purchase', name, once: true });
    expect(state.tasks.has(id)).toBe(true);
    const pieces = await piecesOf(fleet.handle(id).output({ descendants: true }));
    expect(pieces.map(({ text }) => text).sort()).toEqual(['charging', 'labelling']);
  });
});

describe('a replica that asks the leader', () => {
  /** `replies` stand in for the leader's first answers. */
  async function lookUp(...replies) {
    const { state, ask, place, archived } = await archiveFleet();
    const id = await place(1);
    await archived(id);
    const asOf = { sequence: state.sequence, term: state.term };
    const archive = remoteArchive({ asOf, reach: async () => true }, async (query) => ({
      ...asOf,
      ...(replies.shift() ?? { value: await ask('api.workflow', query) }),
    }));
    const cold = new ColdReader(() => state, undefined, archive);
    return cold.completed(() => cold.kept.exact(id)?.status);
  }

  test('asks again for a run that was recalled and has been archived once more', async () => {
    expect(await lookUp({ value: { runs: [{ isInMemory: true }] } })).toBe('completed');
  });

  test('does not believe a deposed leader', async () => {
    await expect(lookUp({ term: 0, value: { runs: [{}] } })).rejects.toMatchObject({ isRetryable: true });
  });
});

describe('the list of the archive', () => {
  test('has each archived run once, in either order, with filters and with skip', async () => {
    const { fleet, place, state, pass } = await archiveFleet({ mode: tight });
    const all = [];
    for (let i = 0; i < 60; i += 1)
      all.push(await place(i, { tags: [`shop:${i % 3}`], group: `tenant:${i % 2}` }));
    await pass(5_000);
    const ids = all.filter((id) => !state.tasks.has(id));
    expect(ids.length).toBeGreaterThan(30);
    const archive = (filter) => listed(fleet, { archived: true, limit: 7, ...filter });
    expect(await fleet.tasks({ archived: true })).toMatchObject({ total: null, archivedRuns: ids.length });
    expect(await archive({})).toEqual(ids);
    expect(await archive({ order: 'newest', skip: 9 })).toEqual(ids.toReversed().slice(9));
    expect(await archive({ tag: 'shop:1', group: 'tenant:1' })).toEqual(ids.filter((_, i) => i % 6 === 1));
    expect(await archive({ group: 'tenant:*', status: 'completed' })).toEqual(ids);
    expect(await archive({ search: 'ORDER-17' })).toEqual([ids[17]]);
    const [since, until] = [(await fleet.task(ids[3])).endedAt, (await fleet.task(ids[12])).endedAt];
    expect(await archive({ since, until })).toEqual(ids.slice(3, 13));
    expect(await archive({ status: 'cancelled' })).toEqual([]);
    expect(await listed(fleet, { archived: false })).toEqual(all.slice(ids.length));

    const { next: cursor } = await fleet.tasks({ archived: true, limit: 3 });
    await fleet.deleteMany({ ids: ids.slice(0, 4) });
    await pass(120_000);
    expect((await archive({ cursor })).slice(0, 5)).toEqual(ids.slice(4, 9));
  });

  test('reads a bounded number of blocks for a page, and none that a filter rules out', async () => {
    const { fleet, place, archived, shelf, state } = await archiveFleet();
    for (let i = 0; i < 40; i += 1) await archived(await place(i));
    expect(state.blocks.size).toBe(40);
    shelf.reads.fail();
    for (const filter of [
      { type: 'other' },
      { tag: 'none' },
      { parent: 'x' },
      { status: 'failed' },
      { until: 1 },
    ])
      expect(await fleet.tasks({ archived: true, ...filter })).toMatchObject({ tasks: [], next: null });
    shelf.reads.recover();
    const pages = await pagesOf(fleet, { archived: true, search: 'order-39' });
    expect(pages.map(({ tasks }) => tasks.length)).toEqual([0, 1]);
  });

  test('names the field that it cannot serve', async () => {
    const { fleet } = await archiveFleet();
    expect(await fleet.tasks({ archived: true })).toMatchObject({ tasks: [], total: null, next: null });
    for (const wrong of [{ sort: 'name' }, { cursor: 'o17' }, { since: 'soon' }, { archived: 'yes' }])
      await expect(fleet.tasks({ archived: true, ...wrong })).rejects.toMatchObject({
        code: 'INVALID',
        fields: [{ field: Object.keys(wrong)[0] }],
      });
  });
});

test('a list by name pages through memory and the archive together', async () => {
  const { fleet, archived, place } = await archiveFleet({ machines: handlers });
  const name = 'order-1';
  const open = async (type) => (await fleet.submit({ type, name, delayMs: 3_600_000 })).id;
  const ids = [await place(1), await open('echo'), (await tallied(fleet, name)).id, await open('length')];
  await archived(ids[0], ids[2]);
  for (const limit of [1, 2, 3, 50])
    for (const skip of [0, 1, 3]) {
      expect(await listed(fleet, { name, limit, skip })).toEqual(ids.slice(skip));
      expect(await listed(fleet, { name, limit, skip, order: 'newest' })).toEqual(
        ids.toReversed().slice(skip),
      );
    }
  expect((await fleet.tasks({ name, limit: 1 })).total).toBe(4);
  expect(await listed(fleet, { name, status: 'open' })).toEqual([ids[1], ids[3]]);
});

test('archiving and recalling a run publishes no event, and counts it once', async () => {
  const { fleet, place, archived, pass } = await archiveFleet();
  const kinds = [];
  fleet.onEvent('>', (_, kind) => kinds.push(kind));
  const counts = async () => [
    (await fleet.status()).tasks.completedPerMinute,
    (await fleet.types({ type: 'order' })).types[0]?.completed,
    (await fleet.tasks({ tag: 'gift', onVersion: 1, sort: 'name' })).total,
  ];
  await counts();
  const id = await place(1, { tags: ['gift'] });
  await archived(id);
  expect(kinds.splice(0).at(-1)).toBe('task.completed');
  for (let round = 0; round < 2; round += 1) {
    expect(await counts()).toEqual([1, 1, 0]);
    await place(1);
    expect(await counts()).toEqual([1, 1, 1]);
    await archived(id);
  }
  await pass(1_000);
  expect(kinds).toEqual([]);
});
