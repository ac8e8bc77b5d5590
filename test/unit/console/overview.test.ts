/** The overview's sentence, where it says that the tasks of a type are, and the tab of each page. */
import { expect, test } from 'vitest';
import { tabOf } from '../../../src/console/shell/tabs.ts';
import { headlineOf } from '../../../src/console/views/overview/headline.ts';
import { placesOf } from '../../../src/console/views/overview/places.ts';
import { shapes } from '../../../src/http/schemas/schemas.ts';
import { DAY_MS } from '../../../src/lib/duration.ts';
import { QueriesStage } from '../support/queries-fixture.ts';

function stageOf() {
  const { fleet, queries } = new QueriesStage();
  fleet.join('a');
  /** The health is given, because this fleet has no heartbeats. */
  const overview = (status = {}, more = {}) => {
    const shown = shapes.overview.outward(queries.overview());
    const well = { has_leader: true, health: 'healthy' };
    return { ...shown, reasons: [], status: { ...shown.status, ...well, ...status }, ...more };
  };
  const suspend = (name, more = {}) => {
    const id = fleet.running('a', { type: 'order', options: { name } });
    fleet.emit({ type: 'task.saved', id, attempt: 1 });
    fleet.emit({ type: 'task.suspended', id, attempt: 1, wake: {}, ...more });
    return id;
  };
  const divergence = { message: 'changed', offerAt: fleet.at + DAY_MS, waitMs: DAY_MS };
  return { fleet, queries, overview, suspend, diverge: (name) => suspend(name, { divergence }) };
}

test.each([
  [{}, 'The fleet is healthy, and nothing needs attention.', 'healthy'],
  [{ health: 'degraded' }, 'The fleet is degraded, with 0 tasks running.', 'degraded'],
  [{ pauses: [{ name: '*' }] }, 'The fleet is healthy but paused, with 0 tasks running.', 'paused'],
  [
    { health: 'unhealthy', pauses: [{ name: 'type:mail' }] },
    'The fleet is unhealthy and partly paused, with 0 tasks running.',
    'unhealthy',
  ],
  [{ has_leader: false }, 'The fleet has no leader, so no work starts.', 'no leader'],
])('without troubled work, the sentence is about the fleet: %j', (status, sentence, brief) => {
  expect(headlineOf(stageOf().overview(status))).toMatchObject({ sentence, brief });
});

test('the sentence begins with failed and diverged work, also in a healthy fleet', () => {
  const { fleet, overview, diverge } = stageOf();
  for (let i = 0; i < 2; i += 1) fleet.failed(fleet.running('a', { type: 'order' }), true);
  expect(headlineOf(overview())).toMatchObject({
    sentence: '2 tasks have failed, though the fleet is healthy.',
    brief: 'needs attention',
  });
  diverge('order-17');
  expect(headlineOf(overview({ health: 'degraded' }, { is_past: true })).sentence).toBe(
    '2 tasks had failed, 1 task had diverged, and the fleet was degraded.',
  );
  fleet.wait(DAY_MS + 1);
  expect(headlineOf(overview()).sentence).toBe('1 task has diverged, though the fleet is healthy.');
});

test('a diverged run needs attention at once, and is nowhere called suspended', () => {
  const { fleet, queries, overview, suspend, diverge } = stageOf();
  const [id, since] = [diverge('order-17'), fleet.at];
  const places = () => {
    const { runs, work } = overview();
    const all = placesOf({ type: 'order', isActor: false, runs: runs[0], work: work[0] });
    return all.map(({ tasks, label }) => `${tasks} ${label}`);
  };
  expect(overview().attention).toMatchObject([{ kind: 'diverged', id, since }]);
  expect([places(), overview().work[0].why]).toEqual([['1 diverged'], '1 diverged']);
  suspend('order-18');
  fleet.running('a', { type: 'order' });
  expect(places()).toEqual(['1 diverged', '1 suspended', '1 running']);
  expect(queries.types({}).types).toMatchObject([{ type: 'order', open: 3 }]);
});

test.each([
  ['storage', null, 'fleet'],
  ['machines', 'election', 'fleet'],
  ['machines', 'type:election', 'machines'],
  ['types', 'account', 'actors'],
  ['types', 'door', 'machines'],
  ['types', 'order', 'tasks'],
])('the page %s/%s is under the tab %s', (view, id, tab) => {
  const runs = [
    { type: 'account', is_actor: true },
    { type: 'door', is_machine: true },
  ];
  expect(tabOf({ view, id }, runs)).toBe(tab);
});
