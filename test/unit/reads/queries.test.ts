/** What is shown of a fleet: pages, single things, the status. */
import type { TSchema } from 'typebox';
import { describe, expect, it } from 'vitest';
import { decideDeath, decideDrain, decideLeave } from '../../../src/domain/members/decide-members.ts';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import { validatorFor } from '../../../src/wire/validation/validator.ts';
import {
  OutcomeViewSchema,
  PAGE_ITEMS,
  PAGE_ITEMS_MAX,
  StatusViewSchema,
} from '../../../src/wire/views/views.ts';
import {
  AgentsPageSchema,
  ProposalsPageSchema,
  TasksPageSchema,
} from '../../../src/wire/views/list-pages.ts';
import { outcomeView } from '../../../src/runtime/reads/views/views.ts';
import { agent } from '../support/harness.ts';
import { QueriesStage } from '../support/queries-fixture.ts';

const many = (count: number): object[] => Array.from({ length: count }, () => ({}));
const idsOf = (items: readonly { readonly id: string }[]): string[] => items.map(({ id }) => id);
/** The first `count` items. */
const keep =
  (count: number) =>
  <T>(items: readonly T[]): readonly T[] =>
    items.slice(0, count);

describe('a page of tasks', () => {
  it('has 50 items by default and at most 500, and links to the next page', () => {
    const { fleet, queries } = new QueriesStage();
    const ids = fleet.submitAll(many(600));
    const first = queries.tasks();
    expect([first.tasks.length, first.total]).toEqual([PAGE_ITEMS, 600]);
    const wide = queries.tasks({ limit: 10_000 });
    expect(wide.tasks).toHaveLength(PAGE_ITEMS_MAX);
    const rest = queries.tasks({ limit: 500, cursor: wide.next ?? '' });
    expect([...idsOf(wide.tasks), ...idsOf(rest.tasks)]).toEqual(ids);
    expect(rest.next).toBeNull();
  });

  it('keeps the order of its cursor', () => {
    const { fleet, queries } = new QueriesStage();
    const ids = fleet.submitAll(many(4));
    const first = queries.tasks({ order: 'newest', limit: 2 });
    const second = queries.tasks({ limit: 2, cursor: first.next ?? '' });
    expect([...idsOf(first.tasks), ...idsOf(second.tasks)]).toEqual([...ids].reverse());
  });

  it('that exceeds the reply size continues on the next page', () => {
    const { fleet, queries } = new QueriesStage();
    const ids = fleet.submitAll(many(5));
    const first = queries.tasks({ limit: 4 }, keep(3));
    const second = queries.tasks({ limit: 4, cursor: first.next ?? '' }, keep(3));
    expect([idsOf(first.tasks), idsOf(second.tasks)]).toEqual([ids.slice(0, 3), ids.slice(3)]);
    expect(second.next).toBeNull();
  });

  it('counts all tasks by status and type, whatever the filter', () => {
    const { fleet, queries } = new QueriesStage();
    fleet.submitAll([{}, { type: 'clean' }, { type: 'clean' }]);
    const page = queries.tasks({ type: 'scan' });
    expect(page).toMatchObject({ total: 1, byStatus: { pending: 3 }, byType: { scan: 1, clean: 2 } });
  });

  it.each(['?', 'oxyz', 'n1 2'])('is refused for the cursor %j', (cursor) => {
    const { queries } = new QueriesStage();
    const refusal = expect.objectContaining({
      code: 'INVALID',
      fields: [expect.objectContaining({ field: 'cursor' })],
    }) as Error;
    expect(() => queries.tasks({ cursor })).toThrow(refusal);
  });

  it('is refused when skip is combined with a cursor', () => {
    const { fleet, queries } = new QueriesStage();
    fleet.submitAll(many(4));
    const cursor = queries.tasks({ limit: 1 }).next ?? '';
    expect(() => queries.tasks({ cursor, skip: 1 })).toThrow(
      expect.objectContaining({ fields: [expect.objectContaining({ field: 'skip' })] }) as Error,
    );
    expect(queries.tasks({ cursor, skip: 0 }).tasks).toHaveLength(3);
  });

  it('and the status read no more tasks than they show', () => {
    const { fleet, queries } = new QueriesStage();
    fleet.join('a', { handles: ['clean'] });
    fleet.submitAll(many(1_000));
    queries.prepare();
    const { tasks } = fleet.state;
    const seen: string[] = [];
    const refuse = (): never => {
      throw new Error('looks at every task');
    };
    const get = tasks.get.bind(tasks);
    Object.assign(tasks, { values: refuse, keys: refuse, entries: refuse, forEach: refuse });
    Object.assign(tasks, {
      [Symbol.iterator]: refuse,
      get: (id: TaskId) => (seen.push(id), get(id)),
    });
    fleet.submitAll(many(10));
    seen.length = 0;
    expect(queries.tasks({ status: 'pending', type: 'scan', skip: 900 })).toMatchObject({ total: 1_010 });
    expect(queries.status().tasks).toMatchObject({ total: 1_010, oldestWaitingMs: 0 });
    expect(seen.length).toBeLessThanOrEqual(PAGE_ITEMS);
  });
});

describe('a page of proposals', () => {
  it('links to the next page, and counts all proposals by status', () => {
    const { fleet, queries } = new QueriesStage();
    fleet.join('a');
    const ids = [1, 2, 3].map(() => fleet.propose());
    const first = queries.proposals({ limit: 2 });
    const second = queries.proposals({ limit: 2, status: 'open', cursor: first.next ?? '' });
    expect([idsOf(first.proposals), idsOf(second.proposals)]).toEqual([ids.slice(0, 2), ids.slice(2)]);
    expect(second).toMatchObject({ total: 3, next: null, byStatus: { open: 3 } });
  });
});

describe('a page of agents', () => {
  it('is sorted by id, and links to the next page', () => {
    const { fleet, queries } = new QueriesStage();
    for (const id of ['c', 'a', 'd', 'b']) fleet.join(id);
    const first = queries.agents({ limit: 3 });
    fleet.join('aa');
    const second = queries.agents({ limit: 3, cursor: first.next ?? '' });
    expect([idsOf(first.agents), idsOf(second.agents)]).toEqual([['a', 'b', 'c'], ['d']]);
    expect([first.total, second.total, second.next]).toEqual([4, 5, null]);
  });

  it('filters by locally observed state and by capability', () => {
    const { fleet, queries, states } = new QueriesStage();
    fleet.join('a', { capabilities: ['x'] });
    fleet.join('b', { capabilities: ['x'] });
    fleet.join('c');
    states.set('b', 'suspect');
    expect(idsOf(queries.agents({ state: 'suspect' }).agents)).toEqual(['b']);
    expect(idsOf(queries.agents({ state: 'alive', capability: 'x' }).agents)).toEqual(['a']);
  });

  it('filters by text in the id, a capability or a label', () => {
    const { fleet, queries } = new QueriesStage();
    fleet.join('edge_1', { capabilities: ['lan_scan'], labels: { zone: 'lon' } });
    fleet.join('core_1', { labels: { zone: 'ber' } });
    const found = ['EDGE', 'scan', 'zone:ber'].map((text) => idsOf(queries.agents({ text }).agents));
    expect(found).toEqual([['edge_1'], ['edge_1'], ['core_1']]);
  });

  it('filters by whether all slots are in use', () => {
    const { fleet, queries } = new QueriesStage();
    fleet.join('a', { slots: 1 });
    fleet.join('b', { slots: 2 });
    fleet.running('a');
    fleet.running('b');
    const found = [true, false].map((full) => idsOf(queries.agents({ full }).agents));
    expect(found).toEqual([['a'], ['b']]);
  });

  it('can list agents that need attention first, across pages', () => {
    const { fleet, queries, states } = new QueriesStage();
    for (const id of ['a', 'b', 'c', 'd']) fleet.join(id);
    states.set('d', 'suspect');
    states.set('c', 'dead');
    const first = queries.agents({ first: 'troubled', limit: 3 });
    const second = queries.agents({ first: 'troubled', cursor: first.next ?? '' });
    expect([idsOf(first.agents), idsOf(second.agents)]).toEqual([['d', 'c', 'a'], ['b']]);
  });

  it('can list the likeliest leaders first', () => {
    const { fleet, queries } = new QueriesStage();
    fleet.join('a', { priority: 9, electable: false });
    fleet.join('b', { priority: 2 });
    fleet.join('c', { priority: 5 });
    expect(idsOf(queries.agents({ first: 'best' }).agents)).toEqual(['c', 'b', 'a']);
  });
});

describe('an agent', () => {
  it('is shown with its last heartbeat, but not one from its previous process', () => {
    const stage = new QueriesStage();
    stage.fleet.join('a', { slots: 2, priority: 3 });
    stage.fleet.running('a');
    expect(stage.queries.agent('a')).toMatchObject({ health: null, load: 0.5, heardMsAgo: null, score: 3.5 });
    stage.beat('a', { health: 0.5, load: 0.9, isLoadSet: true, heardAt: stage.now - 40 });
    expect(stage.queries.agent('a')).toMatchObject({ health: 0.5, load: 0.9, heardMsAgo: 40 });
    stage.beat('a', { incarnation: 'a-0' });
    expect(stage.queries.agent('a')).toMatchObject({ health: null, isStandby: false });
  });

  it('is shown as leader only while the fleet has a leader', () => {
    const stage = new QueriesStage();
    stage.fleet.join('leader');
    expect(stage.queries.agent('leader')?.isLeader).toBe(true);
    stage.hasLeader = false;
    expect(stage.queries.agent('leader')?.isLeader).toBe(false);
  });

  it('that is unknown is null, like a task or a proposal', () => {
    const { queries } = new QueriesStage();
    expect([queries.agent('x'), queries.task('x'), queries.proposal('x')]).toEqual([null, null, null]);
  });
});

describe('the status', () => {
  it('counts members by locally observed state, and excludes departed ones from the total', () => {
    const { fleet, queries, states } = new QueriesStage();
    for (const id of ['a', 'b', 'c', 'd', 'e']) fleet.join(id);
    states.set('b', 'suspect');
    decideDrain(fleet, agent('c'));
    decideDeath(fleet, fleet.member('d'), 'gone');
    decideLeave(fleet, fleet.member('e'));
    const { agents, health, reasons } = queries.status();
    expect(agents).toMatchObject({ total: 4, alive: 1, suspect: 1, draining: 1, dead: 1, left: 1 });
    expect(health).toBe('unhealthy');
    expect(reasons).toEqual(['only 1 of 4 agents are alive', 'd is dead', 'b is suspect']);
  });

  it('averages over present agents', () => {
    const stage = new QueriesStage();
    expect(stage.queries.status().agents).toMatchObject({ averageHealth: null, averageLoad: null });
    for (const id of ['a', 'b', 'c', 'd']) stage.fleet.join(id);
    decideDeath(stage.fleet, stage.fleet.member('d'), 'gone');
    for (const id of ['a', 'b', 'c', 'd']) stage.beat(id, { health: 0.7, load: 0.2, isLoadSet: true });
    expect(stage.queries.status().agents).toMatchObject({ averageHealth: 0.7, averageLoad: 0.2 });
    expect(stage.queries.status().reasons).toEqual(['d is dead']);
  });

  it('names no leader during a vacancy', () => {
    const stage = new QueriesStage();
    stage.fleet.join('a');
    stage.fleet.wait(30);
    expect(stage.queries.status()).toMatchObject({ leader: 'leader', sinceMs: 30, health: 'healthy' });
    stage.hasLeader = false;
    const status = stage.queries.status();
    expect(status).toMatchObject({ hasLeader: false, leader: null, sinceMs: null, health: 'unhealthy' });
    expect(status.reasons).toEqual(['nobody leads']);
  });

  it('lists work that waits for a missing agent', () => {
    const { fleet, queries } = new QueriesStage();
    fleet.join('a');
    fleet.submitAll([{}, {}].map(() => ({ requiredCapabilities: ['malware_analysis'] })));
    fleet.wait(70);
    const { health, reasons, tasks } = queries.status();
    expect([health, reasons]).toEqual([
      'degraded',
      ['2 pending tasks need `malware_analysis`, which no agent has'],
    ]);
    expect(tasks.oldestWaitingMs).toBe(70);
  });
});

it('a reader gives the same results whether first queried early or late', () => {
  const stage = new QueriesStage();
  const { fleet, queries } = stage;
  queries.prepare();
  fleet.join('a', { slots: 4 });
  fleet.completed(fleet.running('a'));
  fleet.running('a');
  fleet.submit({ requiredCapabilities: ['x'] });
  const fresh = stage.freshQueries();
  expect(queries.tasks({ status: 'running' })).toEqual(fresh.tasks({ status: 'running' }));
  expect(queries.status()).toEqual(fresh.status());
});

it('a reader discards its caches when its replica restarts', () => {
  const stage = new QueriesStage();
  let state = stage.fleet.state;
  const queries = stage.freshQueries(() => state);
  stage.fleet.submitAll(many(3));
  expect(queries.tasks().total).toBe(3);
  state = new QueriesStage().fleet.state;
  expect([queries.tasks().total, queries.status().tasks.oldestWaitingMs]).toEqual([0, null]);
});

it('every result matches its schema', () => {
  const { fleet, queries } = new QueriesStage();
  fleet.join('a', { slots: 4, labels: { zone: 'b' } });
  fleet.completed(fleet.running('a'));
  const ids = [fleet.running('a'), fleet.submit({ target: 'host', approval: null })];
  fleet.failed(ids[0] as TaskId, true);
  fleet.propose();
  const shown: [TSchema, unknown][] = [
    [TasksPageSchema, queries.tasks()],
    [ProposalsPageSchema, queries.proposals()],
    [AgentsPageSchema, queries.agents()],
    [StatusViewSchema, queries.status()],
    [OutcomeViewSchema, outcomeView(fleet.task(ids[0] as TaskId), 'json')],
  ];
  for (const [schema, value] of shown)
    expect(validatorFor(schema).check(value)).toMatchObject({ kind: 'ok' });
});
