/** The history's rows for cancellations and deletions: one for each, folded in bulk, and without names once the ledger is purged. */
import { expect, test } from 'vitest';
import { dropTasks } from '../../../src/domain/retention/decide-drops.ts';
import { decideDeletions } from '../../../src/domain/retention/erasure-feature.ts';
import { decideBulk } from '../../../src/domain/tasks/decide-bulk.ts';
import { decideCancel } from '../../../src/domain/tasks/decide-tasks.ts';
import { deletedBy } from '../../../src/runtime/reads/events/event-lines.ts';
import { RecentLines } from '../../../src/runtime/reads/events/recent-lines.ts';
import { News } from '../../../src/runtime/reads/overview/news.ts';
import { Chronicle } from '../../../src/runtime/reads/past/chronicle.ts';
import { Milestones } from '../../../src/runtime/reads/past/milestones.ts';
import { accept, Harness } from '../support/harness.ts';
import { paperLedger, stateAfter } from '../support/memory-ledger.ts';

const kinds = ['task.cancelled', 'task.deleted', 'task.retried'];
const named = (name) => ({ type: 'account', options: { name } });

/** A fleet in which each request has an entry of its own. */
function fleetOf() {
  const fleet = new Harness({ tasksMax: 100_000 });
  fleet.join('ada', { slots: 10 });
  const ask = (by, decide) => {
    fleet.wait(1);
    const verdict = decide(Object.assign(Object.create(fleet), { asked: by === null ? {} : { by } }));
    fleet.wait(1);
    return verdict;
  };
  const cancel = (by, id, mode) => accept(ask(by, (context) => decideCancel(context, id, mode)));
  const remove = (by, id) => ask(by, (context) => decideDeletions(context, [fleet.task(id)]));
  const ledger = paperLedger(fleet.entries);
  const chronicle = new Chronicle(ledger, new Milestones());
  const rows = async (query = {}) =>
    (await chronicle.events({ kinds, limit: 10_000, ...query })).items.map(({ line }) =>
      `${line.text}: ${line.detail}`.replaceAll(/\b\w{26}\b/g, 'ID'),
    );
  return { fleet, ask, cancel, remove, ledger, rows };
}

function actorIn(fleet, name, saved = {}) {
  const id = fleet.running('ada', named(name));
  fleet.emit({ type: 'task.saved', id, attempt: 1, isActor: true, ...saved });
  return id;
}

test('a cancellation has one row, however many entries it takes, and whoever forces it has another', async () => {
  const { fleet, cancel, rows } = fleetOf();
  const [slow, stuck] = [actorIn(fleet, 'slow'), actorIn(fleet, 'stuck')];
  const tidy = actorIn(fleet, 'tidy', { cleanupMs: 1_000 });
  for (const id of [slow, stuck, tidy]) cancel('olga', id);
  expect(fleet.events('task.cleanupStarted')).toHaveLength(1);
  for (const id of [slow, tidy]) fleet.completed(id);
  cancel('grace', stuck, { force: true });
  expect(fleet.events('task.cancelled')).toHaveLength(3);
  expect(await rows()).toEqual([
    'account slow was cancelled: requested by olga; task ID',
    'account stuck was cancelled: requested by olga; task ID',
    'account tidy was cancelled: requested by olga; task ID',
    'account stuck was cancelled: requested by grace; task ID',
  ]);
});

test('a failed actor is shown as cancelled, and not as retried', async () => {
  const { fleet, cancel, rows } = fleetOf();
  const id = actorIn(fleet, 'alice');
  fleet.failed(id, true);
  cancel('olga', id);
  expect(fleet.events('task.retried')).toHaveLength(1);
  expect(await rows()).toEqual(['account alice was cancelled: requested by olga; task ID']);
});

test('removal by retention has no row', async () => {
  const { fleet, ask, rows } = fleetOf();
  const id = actorIn(fleet, 'alice');
  fleet.completed(id);
  ask(null, (context) => dropTasks(context, [id]));
  expect([fleet.state.tasks.size, await rows()]).toEqual([0, []]);
});

test('a bulk change of 10,000 tasks is one row, beside the rows of single requests', async () => {
  const { fleet, ask, cancel, remove, rows } = fleetOf();
  fleet.wait(60_000 - (fleet.at % 60_000));
  const alice = fleet.submit(named('alice'));
  const steps = Array.from({ length: 10 }, (_, step) =>
    fleet.submitAll(Array.from({ length: 1_000 }, (_each, i) => named(`user-${step}-${i}`))),
  );
  for (const change of ['cancel', 'delete'])
    for (const [step, ids] of steps.entries()) {
      const request = { key: `${change}-${step}`, digest: 'body' };
      accept(ask('olga', (context) => decideBulk(context, request, { change, find: () => ids })));
    }
  cancel('olga', alice);
  remove('olga', alice);
  const which = 'of type account, such as account user-0-0, account user-0-1, account user-0-2';
  expect(await rows()).toEqual([
    `10,000 tasks were cancelled: requested by olga; ${which}`,
    `10,000 tasks were deleted: requested by olga; ${which}`,
    'account alice was cancelled: requested by olga; task ID',
    'account alice was deleted: requested by olga; task ID',
  ]);
});

test("a program that removes tasks all day loses its own old rows, and nobody else's", async () => {
  const { fleet, cancel, remove, rows } = fleetOf();
  cancel('olga', fleet.submit(named('alice')));
  for (let i = 0; i < 2_500; i += 1) {
    const id = fleet.submit(named(`cart-${i}`));
    cancel('shop', id);
    remove('shop', id);
    fleet.wait(1_000);
  }
  const found = await rows();
  expect(found.length).toBeLessThanOrEqual(4_000);
  expect([found[0], found.at(-1)]).toEqual([
    'account alice was cancelled: requested by olga; task ID',
    'account cart-2499 was deleted: requested by shop; task ID',
  ]);
});

test('a reader forgets the name of a deleted task when the ledger is purged', async () => {
  const { fleet, cancel, remove, ledger, rows } = fleetOf();
  const id = fleet.submit(named('alice'));
  cancel('olga', id);
  remove('olga', id);
  expect(await rows({ search: 'alice' })).toHaveLength(2);
  fleet.join('bob');
  ledger.first = fleet.entries.length;
  expect(await rows()).toEqual([
    'account was cancelled: requested by olga; task ID',
    'account was deleted: requested by olga; task ID',
  ]);
});

test('a reader forgets the failures of a deleted task when the ledger is purged, whichever comes first', async () => {
  const { fleet, remove, ledger, rows } = fleetOf();
  const [alice, bob] = ['alice', 'bob'].map((name) => {
    fleet.wait(60_000);
    const id = fleet.running('ada', named(name));
    fleet.failed(id, true);
    return id;
  });
  const failures = () => rows({ kinds: ['task.failed'] });
  remove('olga', alice);
  const [ofAlice, ofBob] = await failures();
  expect(ofAlice).toMatch(/^account alice failed: /);
  fleet.join('bob');
  ledger.first = fleet.entries.length;
  expect(await failures()).toEqual(['account failed: null', ofBob]);
  remove('olga', bob);
  expect(await failures()).toEqual(['account failed: null', 'account failed: null']);
});

test('the news forget the failure of a deleted task at the next round of its erasure', () => {
  const { fleet, remove } = fleetOf();
  const id = fleet.running('ada', named('alice'));
  fleet.failed(id, true);
  const news = new News();
  news.add(fleet.entries.at(-1), fleet.state);
  expect(JSON.stringify(news.stories())).toContain('alice');
  remove('olga', id);
  fleet.emit({ type: 'erasure.advanced', isLast: false });
  news.add(fleet.entries.at(-1), fleet.state);
  expect(JSON.stringify(news.stories())).not.toContain('alice');
});

test('the live list names a deleted task', () => {
  const { fleet, cancel, remove } = fleetOf();
  const id = fleet.submit(named('alice'));
  cancel('olga', id);
  remove('olga', id);
  const [entry, sequence] = [fleet.entries.at(-1), fleet.entries.length];
  const lines = new RecentLines(() => fleet.state);
  lines.add(entry, sequence, deletedBy(entry.events, stateAfter(fleet.entries, sequence - 1)));
  expect(lines.view().rows).toMatchObject([
    { line: { text: 'account alice was deleted', detail: 'requested by olga' } },
  ]);
});
