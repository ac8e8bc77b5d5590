/** What the leader finds about work that does not get done reaches HTTP, the console's overview and the metrics. */
import { connect } from 'nats';
import { expect, test } from 'vitest';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { subjectsOf } from '../../src/wire/subjects.ts';
import { root, withSites, type Site } from './site.ts';

const open = withSites();

async function reasonsOf(site: Site): Promise<unknown> {
  return (await site.call(`${root}/status`)).body['reasons'];
}

test('a failing task type gets the same reason on every interface', async () => {
  const mail = (): never => {
    throw new Error('refused');
  };
  const site = await open({ agents: [{ id: 'a', tasks: { mail } }] });
  expect((await site.call('/metrics')).text).toContain('conclave_work_problems{cause="failing_tasks"} 0');
  const tasks = Array.from({ length: 10 }, () => ({ task_type: 'mail', max_retries: 0 }));
  expect((await site.call(`${root}/tasks`, { json: { tasks } })).status).toBe(201);

  await expect
    .poll(() => reasonsOf(site))
    .toEqual([expect.stringContaining('10 of 10 tasks of type `mail`')]);
  expect(await reasonsOf(site)).toEqual((await site.agents[0]?.fleet.status())?.reasons);
  expect((await site.call(`${root}/overview`)).body['reasons']).toMatchObject([
    {
      view: 'failures',
      filter: { status: 'failed', type: 'mail' },
      remedy: expect.stringContaining('conclave failures --type mail'),
    },
  ]);
  const { text } = await site.call('/metrics');
  expect(text).toContain('conclave_work_problems{cause="failing_tasks"} 1');
  expect(text).toContain('conclave_fleet_health{health="degraded"} 1');
});

test('a failing agent and its error reach the overview, the explanation and the metrics', async () => {
  const broken = (): never => {
    throw new Error('no device');
  };
  const busy = (_, { signal }) => new Promise((resolve) => signal.addEventListener('abort', resolve));
  const settings = { heartbeatIntervalMs: 200, leaveGraceMs: 200 };
  const site = await open({
    agents: [
      { id: 'good', slots: 1, settings, tasks: { infer: busy } },
      { id: 'bad', settings, electable: false, tasks: { infer: broken } },
    ],
  });
  const [{ fleet }, bad] = site.agents;
  await fleet.submit({ type: 'infer', agent: 'good' });
  const tasks = await fleet.submitMany(Array.from({ length: 8 }, () => ({ type: 'infer', maxRetries: 50 })));
  const overview = async () => (await site.call(`${root}/overview`)).body;
  await expect.poll(overview).toMatchObject({
    reasons: [],
    attention: [{ text: 'agent `bad` keeps failing tasks of `infer`', detail: 'no device' }],
  });
  expect((await site.call(`${root}/overview?about=bad`)).body.attention).toHaveLength(1);
  expect((await site.call(`${root}/overview?about=good`)).body.attention).toEqual([]);
  await expect
    .poll(async () => (await site.call(`${root}/tasks/${tasks[7].id}/explanation`)).body['text'])
    .toContain('bad keeps failing tasks of `infer` (no device)');

  bad.health = 0;
  await expect
    .poll(async () => (await overview()).reasons[0])
    .toMatchObject({ view: 'agents', id: 'bad', text: expect.stringContaining('no device') });
  await expect
    .poll(async () => (await site.call('/metrics')).text)
    .toContain('conclave_agent_excluded_types{agent="bad"} 1');
});

test('a full snapshot stream degrades the fleet until it has room again', async () => {
  const warnings: string[] = [];
  const log = { ...silentLog, warn: (_: object, message: string) => void warnings.push(message) };
  const settings = { snapshotEntries: 5, snapshotLookMs: 20, heartbeatIntervalMs: 200 };
  const site = await open({ agents: [{ id: 'a', settings, log }] });
  const submit = (): Promise<unknown> => site.call(`${root}/tasks`, { json: { task_type: 'x' } });
  await site.agents[0]?.fleet.pause('*');
  const nc = await connect({ servers: site.servers });
  const { streams } = await nc.jetstreamManager();
  const name = subjectsOf(site.fleet).snapshotStream;
  const saved = async (): Promise<number> => {
    await submit();
    return (await streams.info(name)).state.messages;
  };
  await expect.poll(saved).toBeGreaterThan(0);
  const { config } = await streams.info(name);

  await streams.update(name, { ...config, max_bytes: 64 });
  const failing = expect.arrayContaining([expect.stringMatching(/snapshots cannot be saved.*To fix: give/)]);
  await expect.poll(() => submit().then(() => reasonsOf(site))).toEqual(failing);
  expect(warnings).toEqual(failing);
  expect((await site.call('/metrics')).text).toContain('conclave_work_problems{cause="snapshots_failing"} 1');

  await streams.update(name, config);
  await expect.poll(() => reasonsOf(site)).not.toEqual(failing);
  await nc.close();
});

test('a nearly full fleet shows in the status and the metrics of a server', async () => {
  const settings = { tasksMax: 10, endedTasksMax: 2, heartbeatIntervalMs: 200 };
  const site = await open({ agents: [{ id: 'a', settings }] });
  await site.agents[0]?.fleet.pause('*');
  for (let i = 0; i < 9; i += 1) await site.call(`${root}/tasks`, { json: { task_type: 'x' } });
  await expect.poll(() => reasonsOf(site)).toContainEqual(expect.stringContaining('90 % of tasksMax'));
  const { text } = await site.call('/metrics');
  expect(text).toContain('conclave_capacity_used_ratio{setting="tasksMax"} 0.9');
  expect(text).toContain('conclave_capacity_waiting_tasks 0');
  expect(text).toContain('conclave_work_problems{cause="fleet_full"} 1');
});

test("a schedule's failure, a type's expiring approvals and a failing voter each take one line", async () => {
  const fail = (message) => () => {
    throw new Error(message);
  };
  const site = await open({
    agents: [
      {
        id: 'ada',
        capabilities: ['judge'],
        vote: fail('no model'),
        tasks: { report: fail('no table'), refund: () => 1 },
      },
    ],
  });
  const [{ fleet }] = site.agents;
  await fleet.schedule('nightly', { everyMs: 86_400_000, task: { type: 'report', maxRetries: 0 } });
  await fleet.runSchedule('nightly');
  for (let i = 0; i < 3; i += 1) {
    await fleet.submit({ type: 'refund', approval: { people: ['vera'], timeoutMs: 3_000_000 } });
    await fleet.openProposal({ type: 'plan', panel: ['absent'], timeoutMs: 1 });
  }
  await fleet.openProposal({ type: 'plan', panel: ['judge'], timeoutMs: 86_400_000 });
  const attention = async (query = '') => (await site.call(`${root}/overview${query}`)).body.attention;
  await expect
    .poll(() => attention())
    .toMatchObject([
      { text: 'schedule `nightly` failed', detail: 'no table' },
      { text: 'voter `ada` failed in 1 vote on `plan`, and the last 3 expired' },
      { text: '3 votes on `refund` expire within 1 hour' },
    ]);
  expect(await attention('?about=report')).toMatchObject([{ text: '1 task of `report` failed' }]);
});
