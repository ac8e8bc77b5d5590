/** Filters with `where` give what a plain scan of the states gives: through crashes, migrations, cold tasks and at earlier entries. */
import { expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { charts } from '../../../actors/table.ts';
import { applyEntry } from '../../../src/domain/fleet/apply.ts';
import { emptyState } from '../../../src/domain/fleet/empty-state.ts';
import { defineMachine } from '../../../src/machines/index.ts';
import { Catalog } from '../../../src/runtime/reads/indexes/catalog.ts';
import { resolveFilter } from '../../../src/runtime/reads/indexes/resolve-filter.ts';
import { countTasks, unindexedIn } from '../../../src/runtime/reads/indexes/task-counts.ts';
import { SECOND, throughPages, valueFleet } from '../support/value-fleet.ts';
import { SeededRandom } from '../../../src/simulation/index.ts';
import { seedsOf } from '../../support/sample.ts';

const toggle = (event, a, b) => ({
  initial: a,
  states: { [a]: { on: { [event]: b } }, [b]: { on: { [event]: a } } },
});
const chart = createMachine({
  type: 'parallel',
  context: { site: null, level: 0 },
  on: { set: { actions: assign(({ event }) => event.fields) } },
  states: { link: toggle('link', 'up', 'down'), work: toggle('work', 'idle', 'busy') },
});
/** Each version counts levels in tens of the one before. */
const chargerOf = (version) =>
  defineMachine('charger', chart, {
    version,
    migrate: ({ context }, from) => ({
      context: { ...context, level: context.level * 10 ** (version - from) },
    }),
    index: { site: ({ context }) => context.site, level: ({ context }) => context.level },
  });

const sites = ['north', 'south', null];
const levels = [0, 1, 2, 10, 20];
const comparisons = {
  lt: (a, b) => a < b,
  lte: (a, b) => a <= b,
  gt: (a, b) => a > b,
  gte: (a, b) => a >= b,
};

function randomFilter(pick) {
  const [site, other, bound, operator] = [
    pick(sites),
    pick(sites),
    pick(levels),
    pick(Object.keys(comparisons)),
  ];
  const state = pick([undefined, ['link.up'], ['link.down', 'work.idle'], ['work.busy', 'link']]);
  const [where, holds] = pick([
    [{ site }, (context) => context.site === site],
    [{ site: { in: [site, other] } }, (context) => [site, other].includes(context.site)],
    [{ level: { [operator]: bound } }, (context) => comparisons[operator](context.level, bound)],
    [
      { site, level: { gt: 0, lte: bound } },
      (context) => context.site === site && context.level > 0 && context.level <= bound,
    ],
  ]);
  const scan = (snapshots, version) => {
    const rest = snapshots.filter((each) => (state ?? []).every((path) => each.matches(path)));
    const current = rest.filter((each) => each.version === version);
    const ids = current.filter(({ context }) => holds(context)).map(({ id }) => id);
    return { ids: ids.sort(), unindexed: rest.length - current.length };
  };
  return { filter: { type: 'charger', where, state }, scan };
}

test.each(seedsOf({ large: 20, small: 1 }))('seed %d', async (seed) => {
  const random = new SeededRandom(seed);
  const pick = (list) => list[Math.floor(random.next() * list.length)];
  const settings = { coldAfterMs: SECOND, warmBytes: 1 };
  let version = 1;
  const { fleet, join, hostOf, pass, entries } = await valueFleet({
    seed,
    settings,
    machines: [chargerOf(1).handle()],
    skipsIdleTime: true,
  });
  const instances = Array.from({ length: 8 }, (_, i) => fleet.named(chargerOf(1), `c${i}`));
  const event = () =>
    pick([
      { type: 'link' },
      { type: 'work' },
      { type: 'set', fields: { site: pick(sites), level: pick(levels) } },
    ]);
  const filters = Array.from({ length: 3 }, () => randomFilter(pick));
  const moments = [];
  await Promise.all(instances.map((each) => each.request(event(), { orStart: {} })));
  for (let round = 0; round < 8; round += 1) {
    const requests = Promise.all(Array.from({ length: 5 }, () => pick(instances).request(event())));
    if (round % 3 === 1) {
      await pass(pick([0, 2, 5]));
      hostOf('ada').crash();
      if (round >= 4) version += 1;
      await join('ada', { tasks: [chargerOf(version).handle()] });
    }
    await requests;
    // The first new version reaches the instances by their events, until its migration meets a crash.
    if (round === 6 || round === 7) {
      const migration = fleet.migrate('charger');
      if (round === 6) {
        await pass(pick([2, 10, 30]));
        hostOf('ada').crash();
        await join('ada', { tasks: [chargerOf(version).handle()] });
      }
      expect((await migration).failed).toEqual([]);
      await pass(20 * SECOND);
      expect((await fleet.countTasks({ type: 'charger', unindexed: true })).total).toBe(0);
    }
    await pass(pick([SECOND, 20 * SECOND]));
    const snapshots = await Promise.all(instances.map((each) => each.snapshot()));
    // The repeated filters are answered from queries that the leader keeps up to date.
    for (const { filter, scan } of [...filters, randomFilter(pick)]) {
      const expected = scan(snapshots, version);
      const { tasks, unindexed } = await fleet.tasks(filter);
      expect({ ids: tasks.map(({ id }) => id).sort(), unindexed }).toEqual(expected);
      moments.push({ length: entries.length, filter, expected });
    }
  }
  const state = emptyState();
  for (const { length, filter, expected } of moments) {
    for (const entry of entries.slice(state.sequence, length))
      applyEntry(state, entry, state.sequence + 1, charts);
    state.tasks.compress();
    const catalog = new Catalog(throughPages(state));
    catalog.build();
    const source = { catalog, findCold: () => null };
    const resolved = resolveFilter(catalog, filter, state.at);
    const ids = Array.from(catalog.each(resolved), ({ spec }) => spec.id).sort();
    expect({ ids, ...unindexedIn(source, resolved) }).toEqual(expected);
    expect(countTasks(source, resolved).total).toBe(ids.length);
  }
});
