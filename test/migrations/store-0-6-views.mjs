/** Reads a fleet as it was read when `expected.json` of the store of 0.6.0 was written. */
import { hashOf } from './store-0-4-values.mjs';
import { byId, pick } from './store-0-4-views.mjs';

/** What memory holds of each task, warm or cold, in the result of `replayLedger`. */
export async function replayedOf(state, { ids }) {
  return {
    status: { ...state.status, format: state.status.format.current },
    tasks: await byId(Object.values(ids), (id) => state.task(id) ?? {}),
  };
}

/** All tasks that match, page by page. */
export async function listed(fleet, filter, fields = 'id') {
  const rows = [];
  let cursor;
  while (cursor !== null) {
    const page = await fleet.tasks({ ...filter, limit: filter.type === 'small' ? 500 : 25, cursor });
    rows.push(...page.tasks.map((task) => pick(task, fields)));
    cursor = page.next;
  }
  return { count: rows.length, hash: hashOf(rows), first: rows[0] ?? null };
}

/** What a leader shows. The records that waits and actors keep for themselves show in what the work does next. */
export async function shownBy(fleet, types, { ids, madeAt }) {
  const calls = async ([type, name]) =>
    (await fleet.actor(types[type], name).history({ order: 'oldest' })).entries.map((each) => ({
      ...pick(each, 'number call at type'),
      isRejected: each.error !== undefined,
    }));
  const filters = [
    { tag: 'shelf:3' },
    { tag: 'shelf:0' },
    { tag: 'bed:3' },
    { tag: 'aisle:3' },
    { type: 'small', group: 'tenant:1' },
    { type: 'small', status: 'failed' },
    { type: 'small', name: 'small-11' },
    { type: 'small', search: 'small-2' },
    { type: 'small', order: 'oldest', since: madeAt },
    { type: 'sleeper', status: 'suspended' },
    { type: 'sleeper', status: 'cancelled' },
    { type: 'sleeper', unread: true },
    { type: 'basket', status: 'suspended' },
    { type: 'order', onVersion: 2 },
    { parent: ids.catcher },
    { diverged: true },
  ];
  return {
    tasks: await byId(Object.values(ids), (id) => fleet.task(id)),
    small: await listed(
      fleet,
      { type: 'small' },
      'id name status payload result tags group submittedAt endedAt',
    ),
    sleepers: await listed(fleet, { type: 'sleeper' }, 'id name status tags submittedAt'),
    baskets: await listed(fleet, { type: 'basket' }, 'id name status tags submittedAt'),
    lists: await byId(
      filters.map((each) => JSON.stringify(each)),
      (each) => listed(fleet, JSON.parse(each)),
    ),
    steps: await byId([ids.small, ids.sleeper], async (id) =>
      (await fleet.workflow(id)).saved
        .filter(({ name }) => ['one', 'long', 'before'].includes(name))
        .map((each) => pick(each, 'name at value')),
    ),
    wakeAt: (await fleet.task(ids.sleeper)).waiting.wakeAt,
    histories: await Promise.all(
      [
        ['account', 'hung'],
        ['account', 'asked'],
        ['basket', 'basket-3'],
        ['room', 'lobby'],
      ].map(calls),
    ),
    methods: await byId(['account', 'basket'], async (type) =>
      Object.fromEntries(
        (await fleet.type(type)).methods.map((each) => [
          each.method,
          pick(each, 'version calls rejected unawaited'),
        ]),
      ),
    ),
    diverged: pick((await fleet.task(ids.stubborn)).diverged, 'since expected instead'),
  };
}
