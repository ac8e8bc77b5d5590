/** Schedules on a real broker: over HTTP, with the command and with plain NATS. */
import { connect } from 'nats';
import { expect, test } from 'vitest';
import { connectFleet, type RunningTask } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { conclave } from '../support/command.ts';
import { problemLike, root, withSites } from './site.ts';
import { PATIENCE_MS } from '../support/until.ts';

const open = withSites();
const agents = [{ id: 'ada', tasks: { scan: ({ tick, payload }: RunningTask) => ({ tick, payload }) } }];

test('a schedule is set, read, run, paused and removed over HTTP', async () => {
  const { call, fleet, servers } = await open({ agents });
  const url = `${root}/schedules/nightly`;
  const task = { task_type: 'scan', payload: { fullScan: true }, max_retries: 1 };
  const put = (json: object) => call(url, { method: 'PUT', json });
  const refusal = await put({ every_ms: 1_000, cron: '* * * * *', task });
  expect(refusal.status).toBe(400);
  expect(JSON.stringify(refusal.body)).toContain('every_ms');
  const withQuorum = await put({ every_ms: 60_000, task: { ...task, approval: { quorum: 1 } } });
  expect(withQuorum).toMatchObject({ status: 400, body: { errors: [{ field: 'task.approval.quorum' }] } });
  expect(await put({ cron: '30 2 1 1 *', timezone: 'Europe/Berlin', task })).toMatchObject({
    status: 200,
    body: { name: 'nightly', task_type: 'scan', next: { length: 5 } },
  });
  const client = await connectFleet({ servers, fleet, log: silentLog });
  const run = await call(`${url}/run`, { method: 'POST' });
  expect(await client.handle(String(run.body['task_id'])).result()).toMatchObject({
    tick: { schedule: 'nightly', isManual: true },
    payload: task.payload,
  });
  await call(`${url}?consistent=true`);
  const metrics = (await call('/metrics')).text;
  expect(metrics).toContain('conclave_schedule_degraded{schedule="nightly"} 0');
  expect(metrics).toContain('conclave_type_ready_tasks{type="scan"} 0');
  await call(`${root}/pauses/schedule:nightly`, { method: 'PUT' });
  expect((await call(url)).body).toMatchObject({
    task,
    paused: { by: null },
    runs: [{ is_manual: true, status: 'completed' }],
  });
  expect((await call(`${root}/schedules`)).body).toMatchObject({
    items: [{ name: 'nightly', next: [] }],
    total: 1,
  });
  expect((await call(`${root}/tasks?schedule=nightly`)).body).toMatchObject({
    items: [{ tick: { is_manual: true } }],
  });
  expect(await call(url, { method: 'DELETE' })).toMatchObject({ status: 200 });
  expect(await call(url)).toMatchObject(problemLike(404, 'NOT_FOUND'));
  await client.close();
});

test('a schedule set with plain NATS ticks, and shows in events, metrics and the command', async () => {
  const { call, fleet, servers } = await open({ agents });
  const nc = await connect({ servers });
  const ticked = nc.subscribe(`conclave.${fleet}.event.schedule.ticked`, { max: 1 });
  const request = '{"name":"sweep","everyMs":1000,"task":{"type":"scan"}}';
  const { schedule } = (
    await nc.request(`conclave.${fleet}.api.schedule`, request, { timeout: PATIENCE_MS })
  ).json<{ schedule: { next: number[] } }>();
  for await (const event of ticked) expect(event.string()).toMatch(/"id":"sweep","tickAt":\d+/);
  await nc.close();
  expect(schedule.next).toHaveLength(5);
  await expect
    .poll(async () => (await call('/metrics')).text)
    .toMatch(/conclave_schedule_ticks_total\{result="submitted"\} [1-9]/);
  const run = (...words: string[]) => conclave([...words, '--servers', servers, '--fleet', fleet]);
  const set = await run(
    'schedule',
    'yearly',
    'scan',
    '--cron',
    '30 2 1 1 *',
    '--timezone',
    'Europe/Berlin',
    '--priority',
    '9',
  );
  expect(set.stdout).toMatch(/next +\d{4}-01-01 02:30:00 \+01:00/);
  expect((await run('run-schedule', 'yearly')).stdout).toMatch(/^\w{26}\n?$/);
  expect((await run('unschedule', 'sweep')).stdout).toContain('removed');
  expect((await run('schedules')).stdout).toMatch(
    /^name.*\nyearly +scan +30 2 1 1 \* \(Europe\/Berlin\) +in /,
  );
});
