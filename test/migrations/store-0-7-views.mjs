/** Reads a fleet as it was read when `expected.json` of the store of 0.7.0 was written. */
import { hashOf } from './store-0-4-values.mjs';
import { pick } from './store-0-4-views.mjs';

/** The runs that match, whether they are in memory or in the archive. */
async function listed(fleet, filter) {
  const rows = new Map();
  for (const place of [{}, { archived: true }]) {
    let cursor;
    while (cursor !== null) {
      const page = await fleet.tasks({ ...filter, ...place, limit: 60, cursor });
      for (const task of page.tasks)
        rows.set(task.id, pick(task, 'name status payload result tags group submittedAt endedAt'));
      cursor = page.next;
    }
  }
  return { count: rows.size, hash: hashOf([...rows].sort(([a], [b]) => (a < b ? -1 : 1))) };
}

export async function shownBy(fleet, types, { ids }) {
  const filters = [{}, { tag: 'shelf:3' }, { group: 'tenant:1' }, { name: 'small-11' }];
  return {
    lists: await Promise.all(filters.map((filter) => listed(fleet, { type: 'small', ...filter }))),
    tasks: await Promise.all(['small', 'refused', 'top', 'ended'].map((name) => fleet.task(ids[name]))),
    steps: (await fleet.workflow(ids.small)).saved
      .filter(({ name }) => ['one', 'long'].includes(name))
      .map(({ name, at, value }) => [name, at, hashOf(value)]),
    source: (await fleet.status()).sources[0],
    calls: (await fleet.actor(types.account, 'top').history({ order: 'oldest' })).entries,
  };
}
