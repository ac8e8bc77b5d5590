/** The leader, a read replica and, without a leader, the standbys all give the same reads. */
import { beforeEach, describe, expect, test, vi } from 'vitest';
import type { AgentId } from '../../../src/domain/base/ids.ts';
import { defaultCharts } from '../../../src/runtime/node.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { ReadReplica } from '../../../src/runtime/reads/read-replica.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';
import type { TaskFilter } from '../../../src/sdk/tasks/task.ts';
import { Stage } from '../behaviours/stage.ts';
import { SEED } from '../../support/seed.ts';

let stage: Stage;

beforeEach(async () => {
  stage = new Stage(defaultCharts, SEED);
  stage.join({ ada: { priority: 2, slots: 4, capabilities: ['x'] }, bob: { slots: 4 } });
  await stage.led('ada');
  await stage.stand({ ada: 'alive', bob: 'alive' });
});

function readReplica(id = 'observer'): ReadReplica {
  const { fleet, world } = stage;
  const made = new ReadReplica({
    ...world.host(id).ports(fleet.name),
    subjects: subjectsOf(fleet.name),
    settings: fleet.settings,
    log: silentLog,
  });
  made.start();
  return made;
}

async function caughtUp(...readReplicas: readonly ReadReplica[]): Promise<void> {
  await stage.until('all have read what the ledger has', () =>
    readReplicas.every((each) => each.isCaughtUp && each.state.sequence === stage.ledger.sequence),
  );
}

/** All ids of a list, page by page. */
async function walked(filter: TaskFilter): Promise<string[]> {
  const found: string[] = [];
  let cursor: string | null = null;
  do {
    const { skip = 0, ...same } = filter;
    const query: TaskFilter = cursor === null ? { ...same, skip } : { ...same, cursor };
    const page = await stage.ask(stage.client.tasks(query));
    found.push(...page.tasks.map(({ id }) => id));
    cursor = page.next;
  } while (cursor !== null);
  return found;
}

test("a read replica learns from the leader's heartbeat that a slot is kept for a daemon", async () => {
  const replica = readReplica();
  stage.fleet.join('box', {
    electable: false,
    handlers: { watch: () => Promise.reject(new Error('offline')) },
  });
  await stage.ask(
    stage.client.submit({ type: 'watch', daemon: true, priority: 6, backoff: { firstMs: 40_000 } }),
  );
  await stage.run(3_000);
  const { id } = await stage.ask(stage.client.submit({ type: 'watch' }));
  await stage.run(3_000);
  expect(replica.queries.explain(id)?.text).toContain('box keeps a slot for daemon');
});

test('the leader and early and late read replicas answer reads alike', async () => {
  const early = readReplica();
  await caughtUp(early);
  // From now on the leader has to keep in step, too.
  await stage.ask(Promise.all([stage.client.tasks(), stage.client.status()]));
  const ids: string[] = [];
  for (let i = 0; i < 5; i += 1) ids.push(await stage.submit({}, { target: `host-${i}` }));
  for (const id of ids) await stage.becomes(id, 'completed');
  await stage.submit({}, { requiredCapabilities: ['y'] });
  await stage.ask(stage.client.openProposal({ type: 'policy', people: ['alice'] }));
  const late = readReplica('latecomer');
  const hasty = readReplica('hasty');
  // Asked before it has read anything.
  expect([hasty.queries.tasks().total, hasty.queries.status().hasLeader]).toEqual([0, false]);
  await stage.run(5_000);
  await caughtUp(early, late, hasty);
  const [tasks, proposals, status] = [
    await stage.ask(stage.client.tasks({ status: 'completed', order: 'newest', limit: 3 })),
    await stage.ask(stage.client.proposals()),
    await stage.ask(stage.client.status()),
  ];
  expect(tasks.tasks.map(({ id }) => id)).toEqual(ids.slice(2).reverse());
  expect(status).toMatchObject({
    health: 'degraded',
    reasons: ['1 pending task needs `y`, which no agent has'],
  });
  for (const { queries } of [early, late, hasty]) {
    expect(queries.tasks({ status: 'completed', order: 'newest', limit: 3 })).toEqual(tasks);
    expect(queries.proposals()).toEqual(proposals);
    const { health, reasons, agents, tasks: figures, proposals: counts } = queries.status();
    const { oldestWaitingMs, ...steady } = figures;
    expect({ health, reasons, agents }).toEqual({
      health: status.health,
      reasons: status.reasons,
      agents: status.agents,
    });
    expect(status.tasks).toMatchObject(steady);
    expect(oldestWaitingMs).toBeGreaterThan(4_000);
    expect(counts).toEqual(status.proposals);
  }
});

test('a read replica reports that there is no leader, and why', async () => {
  const id = await stage.submit({ ms: 60_000 });
  await stage.becomes(id, 'running');
  const looking = readReplica();
  await caughtUp(looking);
  stage.fleet.kill('bob');
  await stage.stand({ bob: 'dead' });
  expect(await stage.ask(stage.client.status())).toMatchObject({
    health: 'degraded',
    reasons: ['bob is dead'],
    agents: { total: 2, alive: 1, dead: 1 },
  });
  stage.fleet.kill('ada');
  await stage.until('the read replica misses it', () => !looking.hasLeader);
  expect(looking.queries.status()).toMatchObject({
    hasLeader: false,
    leader: null,
    health: 'unhealthy',
    agents: { total: 2, suspect: 1, dead: 1 },
  });
  expect(looking.queries.status().reasons).toEqual([
    'nobody leads',
    'no agent is alive',
    'bob is dead',
    'ada is suspect',
  ]);
});

test('a read replica shows no leader while the ledger refuses writes, although the old leader sends heartbeats', async () => {
  const looking = readReplica();
  await caughtUp(looking);
  expect(looking.hasLeader).toBe(true);
  stage.world.ledger(stage.fleet.name).failOver(60_000);
  void stage.client.submit({ type: 'work' }).catch(() => undefined);
  await stage.until('nobody leads', () => !looking.hasLeader);
  expect(looking.queries.status()).toMatchObject({ leader: null, agents: { alive: 2 } });
  // The cause is listed before its consequence.
  expect(looking.queries.status().reasons).toEqual([
    'the ledger cannot be followed: the stream has no leader',
    'nobody leads',
  ]);
  await stage.until('somebody leads', () => looking.hasLeader, 120_000);
});

test('a read replica shows an agent with heartbeats but a dead inbox as suspect, with the reason', async () => {
  const early = readReplica();
  await caughtUp(early);
  const inbox = subjectsOf(stage.fleet.name).inbox('bob' as AgentId);
  stage.world.broker.mute('bob', inbox, 'lost');
  await stage.submit({ ms: 60_000 });
  await stage.submit({ ms: 60_000 });
  await stage.run(6_000);
  const seen = await stage.ask(stage.client.agents());
  const shown = early.queries.agents().agents;
  for (const agents of [seen, shown]) {
    expect(agents.map(({ id, state, suspicion }) => [id, state, suspicion])).toEqual([
      ['ada', 'alive', null],
      ['bob', 'suspect', 'inbox'],
    ]);
  }
  expect(early.queries.status().reasons).toEqual([
    'bob is suspect: it sends heartbeats, but does not reply on its inbox',
  ]);
  stage.world.broker.mute('bob', inbox, null);
  await stage.run(2_000);
  expect(early.queries.agent('bob')).toMatchObject({ state: 'alive', suspicion: null });
});

test('a standby that waits for a better candidate reports no leader', async () => {
  // An absent agent outranks all others and never campaigns.
  stage = new Stage(defaultCharts, SEED, {
    rank: (candidates) => [
      ...Array.from({ length: 30 }, () => ({ id: 'nobody' as AgentId, score: 99 })),
      ...candidates,
    ],
  });
  stage.join({ ada: { priority: 2 }, bob: {} });
  await stage.led('ada', 20_000);
  await stage.stand({ ada: 'alive', bob: 'alive' });
  const id = await stage.submit({ ms: 60_000 });
  await stage.becomes(id, 'running');
  stage.fleet.kill('ada');
  const answers = [await stage.ask(stage.client.status()), await stage.ask(stage.client.status())];
  for (const status of answers) {
    expect(status).toMatchObject({ hasLeader: false, leader: null, sinceMs: null, health: 'unhealthy' });
    expect(status).toMatchObject({ agents: { total: 2 }, tasks: { byStatus: { running: 1 } } });
    expect(status.reasons[0]).toBe('nobody leads');
  }
  await stage.led('bob', 20_000);
  expect(await stage.ask(stage.client.status())).toMatchObject({ hasLeader: true, leader: 'bob' });
});

describe('lists', () => {
  test('that exceed one message continue on the next page', async () => {
    const ids: string[] = [];
    const blob = 'x'.repeat(200_000);
    for (let i = 0; i < 5; i += 1) ids.push(await stage.submit({}, { payload: { blob } }));
    expect(await walked({ type: 'work' })).toEqual(ids);
    expect(await walked({ type: 'work', order: 'newest', skip: 1 })).toEqual([...ids].reverse().slice(1));
    expect((await stage.ask(stage.client.tasks())).tasks).toHaveLength(2);
  });

  test("refuse another list's cursor and an impossible filter", async () => {
    expect(await stage.refusalOf(stage.client.tasks({ cursor: 'oabc' }))).toBe('INVALID');
    expect(await stage.refusalOf(stage.client.proposals({ cursor: '!' }))).toBe('INVALID');
    const unknown = { status: 'done' } as unknown as TaskFilter;
    expect(await stage.refusalOf(stage.client.tasks(unknown))).toBe('INVALID');
  });

  test('of agents are sorted by id', async () => {
    const agents = await stage.ask(stage.client.agents());
    expect(agents.map(({ id }) => id)).toEqual(['ada', 'bob']);
  });
});

test('an electable agent answers no reads until it has caught up with the ledger', async () => {
  for (let i = 0; i < 50; i += 1) await stage.submit({});
  stage.world.setFaults({ followerLate: 1 });
  stage.join({ cyd: {} });
  const leaders: (string | null)[] = [];
  for (let i = 0; i < 30; i += 1) {
    // Each client is new, so it knows no term that would make a reply stale.
    const { leader } = await stage.ask(stage.fleet.client(`stranger-${i}`).status());
    leaders.push(leader);
  }
  expect(stage.node('cyd').elector?.isStandby).toBe(false);
  expect(new Set(leaders)).toEqual(new Set(['ada']));
});

test('a read replica indexes many cold tasks in slices, and has caught up only then', async () => {
  await stage.submit({});
  const replica = readReplica();
  let isIndexed = false;
  const slices = vi.spyOn(replica.queries, 'prepareSome').mockImplementation(() => isIndexed);
  await stage.until('it has indexed several slices', () => slices.mock.calls.length > 3);
  expect(replica.isCaughtUp).toBe(false);
  isIndexed = true;
  await caughtUp(replica);
});
