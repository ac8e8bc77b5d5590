/** What is particular to an HTTP server, which has no directory. */
import { expect, test } from 'vitest';
import { eventsOf } from '../http/server-sent-events.ts';
import { problemLike, root, withSites } from '../http/site.ts';
import { tally } from '../support/tally-machine.ts';
import { until } from '../support/until.ts';
import { eager } from './support/fleet.ts';
import { eagerlyCold } from './support/eager.ts';
import { handlers, tallied, till } from './support/records.ts';

const open = withSites();

async function archivedSite() {
  const site = await open({ agents: [{ id: 'ada', tasks: handlers, settings: eager }] });
  const { fleet } = site.agents[0];
  const { id } = await tallied(fleet, 'count');
  await until(async () => (await site.call(`${root}/tasks`)).body.statistics?.archived_runs === 1);
  return { ...site, fleet, id };
}

test('lists the archive, and only counts it in the past', async () => {
  const { call, id } = await archivedSite();
  const { body } = await call(`${root}/tasks?archived=true&type=tally&since=1h&consistent=true`);
  const { as_of: _, ...task } = (await call(`${root}/tasks/${id}`)).body;
  expect(body).toMatchObject({ items: [task], total: null, next_cursor: null });
  expect(await call(`${root}/tasks?archived=true&sort=name`)).toMatchObject(problemLike(400, 'INVALID'));
  const at = `at=${body.as_of.sequence}`;
  expect((await call(`${root}/tasks?${at}`)).body).toMatchObject({
    items: [],
    statistics: { archived_runs: 1 },
  });
  expect(await call(`${root}/tasks?archived=true&${at}`)).toMatchObject(problemLike(400, 'INVALID'));
  expect((await call(`${root}/tasks/${id}?${at}`)).text).toContain('only counts the archived runs');
});

test('a stream that follows a name begins with its archived run, and goes on with the next', async () => {
  const { http, fleet, id } = await archivedSite();
  const follow = async (name) =>
    eventsOf(await fetch(`${http.url}${root}/tasks/snapshots?task_type=tally&name=${name}&follow=name`));
  const [used, unused] = [await follow('count'), await follow('new')];
  expect((await used.next()).value).toMatchObject({ event: 'snapshot', data: { task_id: id } });
  expect((await unused.next()).value.event).toBe('vacant');
  for (const [name, stream] of [
    ['count', used],
    ['new', unused],
  ]) {
    const next = await fleet.named(tally, name).send({ type: 'add', number: 1 }, { orStart: { mark: 1 } });
    expect((await stream.next()).value).toMatchObject({ event: 'snapshot', data: { task_id: next.id } });
    await stream.return();
  }
});

test('a cold instance is read, followed, and shown as it was', async () => {
  const { agents, http, call } = await open({
    agents: [{ id: 'ada', tasks: handlers, settings: eagerlyCold }],
  });
  const instance = agents[0].fleet.named(tally, 'count');
  const coldAt = async () => {
    await until(async () => /^conclave_cold_tasks\S* 1$/m.test((await call('/metrics')).text));
    return (await call(`${root}/tasks?consistent=true`)).body.as_of.sequence;
  };
  const { id } = await instance.send({ type: 'add', number: 1 }, { orStart: { mark: 1 } });
  const moments = [await coldAt()];
  const stream = eventsOf(await fetch(`${http.url}${root}/tasks/${id}/snapshots`));
  expect((await stream.next()).value).toMatchObject({ event: 'snapshot', data: { task_id: id } });
  await instance.request({ type: 'add', number: 2 });
  expect((await stream.next()).value).toMatchObject({ event: 'snapshot', data: { task_id: id } });
  await stream.return();
  moments.push(await coldAt());
  const past = await Promise.all(moments.map((at) => call(`${root}/tasks/${id}?at=${at}`)));
  expect(past.map(({ body }) => body)).toMatchObject([{ attempt: 1 }, { attempt: 2 }]);
});

test('without a leader, an archived run is unavailable and not missing', async () => {
  const { agents, another, fleet, id } = await archivedSite();
  const waiting = await fleet.submit({ type: 'purchase', delayMs: 3_600_000 });
  const { call } = await another({ timeoutMs: 200 });
  await agents[0].leave();
  await until(async () => (await call(`${root}/tasks/${waiting.id}`)).status === 200);
  const paths = [
    `/${id}`,
    `/${id}/output`,
    `/${id}/snapshots`,
    '/turns?task_type=tally&name=count',
    '/state?task_type=tally&name=count',
    '?archived=true',
  ];
  for (const path of paths) expect([503, 504], path).toContain((await call(`${root}/tasks${path}`)).status);
  expect((await call(`${root}/tasks/nothing`)).status).toBe(404);
});

test('lists cold tasks through the leader, and those of a past state', async () => {
  const { call, agents } = await open({ agents: [{ id: 'ada', tasks: handlers, settings: eagerlyCold }] });
  await agents[0].fleet.actor(till, 'one').call('ring');
  await until(async () => (await call(`${root}/storage`)).body.types?.[0]?.memory_bytes === 0);
  const { text } = await call('/metrics');
  expect(text).toMatch(/^conclave_cold_tasks\S* 1$/m);
  expect(text).toMatch(/^conclave_large_value_bytes\S* 0$/m);
  const { body } = await call(`${root}/tasks?type=till`);
  expect(body).toMatchObject({ items: [{ name: 'one', status: 'suspended' }], total: 1 });
  const past = await call(`${root}/tasks?type=till&at=${body.as_of.sequence}`);
  expect(past.body).toMatchObject({ items: [{ name: 'one', status: 'suspended' }], total: 1 });
});
