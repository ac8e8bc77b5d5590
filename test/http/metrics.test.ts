/** `/metrics` of a real fleet on a real nats-server, as text. */
import { afterEach, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineMachine } from '../../src/machines/index.ts';
import { metricList } from '../../src/http/metrics/metric-list.ts';
import { createMetrics, type Metrics } from '../../src/http/metrics/metrics.ts';
import { defineWorkflow, joinFleet, type Agent, type JoinOptions } from '../../src/index.ts';
import { Listener, startEventServer, type EventServer } from '../support/event-server.ts';
import { withServer } from '../support/nats-server.ts';
import { until } from '../support/until.ts';
import { agentOptions } from './site.ts';

const nats = withServer();
const agents: Agent[] = [];
const servers: EventServer[] = [];
const opened: Metrics[] = [];

afterEach(async () => {
  for (const each of opened.splice(0)) each.close();
  await Promise.all(servers.splice(0).map((each) => each.close()));
  await Promise.all(agents.splice(0).map((each) => each.leave().catch(() => undefined)));
});

async function join(options: Omit<JoinOptions, 'servers'>): Promise<Agent> {
  const agent = await joinFleet(agentOptions({ servers: nats().url, ...options }));
  agents.push(agent);
  return agent;
}

async function serve(fleet: string): Promise<{ server: EventServer; metrics: Metrics }> {
  let metrics: Metrics | undefined;
  const server = await startEventServer({
    servers: nats().url,
    fleet,
    beforeStart: ({ readReplica, log, counts }) => {
      metrics = createMetrics({ readReplica, log, counts, status: () => readReplica.queries.status() });
    },
  });
  if (metrics === undefined) throw new Error('no metrics');
  servers.push(server);
  opened.push(metrics);
  return { server, metrics };
}

/** `name{labels}` → value. */
function samplesOf(text: string): Map<string, number> {
  const lines = text.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
  return new Map(
    lines.map((line) => {
      const at = line.lastIndexOf(' ');
      return [line.slice(0, at), Number(line.slice(at + 1))];
    }),
  );
}

test("metrics report the fleet's activity under the documented names", async () => {
  const fleet = 'metrics_1';
  const tasks: JoinOptions['tasks'] = {
    scan: () => 'clean',
    broken: () => {
      throw new Error('never');
    },
  };
  const ada = await join({ fleet, id: 'ada', priority: 1, tasks, vote: () => 'abstain' });
  await join({ fleet, id: 'bob', tasks, vote: () => 'approve' });
  const scans = await ada.fleet.submitMany(Array.from({ length: 5 }, () => ({ type: 'scan' })));
  await Promise.all(scans.map((task) => task.result()));
  await (await ada.fleet.submit({ type: 'broken', maxRetries: 1 })).outcome();
  await ada.fleet.propose({ type: 'policy_change', data: null });
  const { server, metrics } = await serve(fleet);
  const listener = new Listener(`${server.url}?since=0&kind=proposal.decided`);
  await listener.untilKind('proposal.decided');
  metrics.observeRequest({ method: 'GET', route: '/coordination/tasks', status: 200, durationMs: 3 });
  metrics.observeRequest({ method: 'BREW', route: null, status: 404, durationMs: 3 });
  const text = await metrics.text();
  const samples = samplesOf(text);
  const expected: Record<string, number> = {
    'conclave_agents{state="alive"}': 2,
    'conclave_agents{state="dead"}': 0,
    conclave_agent_health_average: 1,
    'conclave_fleet_health{health="healthy"}': 1,
    'conclave_fleet_health{health="unhealthy"}': 0,
    conclave_has_leader: 1,
    'conclave_leader_info{agent="ada"}': 1,
    conclave_term: 1,
    conclave_elections_total: 1,
    'conclave_tasks{status="completed"}': 5,
    'conclave_tasks{status="failed"}': 1,
    'conclave_tasks_by_type{type="scan"}': 5,
    conclave_tasks_submitted_total: 6,
    conclave_tasks_completed_total: 5,
    conclave_tasks_failed_total: 1,
    conclave_task_retries_total: 1,
    'conclave_task_attempts_failed_total{end="failed"}': 1,
    conclave_task_waiting_seconds_count: 6,
    conclave_task_run_seconds_count: 5,
    conclave_task_oldest_waiting_seconds: 0,
    'conclave_proposals{status="approved"}': 1,
    conclave_ballots_total: 2,
    conclave_ledger_sequence: server.readReplica.state.sequence,
    conclave_ledger_entry_events_count: server.readReplica.state.sequence,
    conclave_ledger_caught_up: 1,
    conclave_http_event_sockets: 1,
    conclave_http_events_sent_total: 1,
    'conclave_http_request_seconds_count{method="GET",route="/coordination/tasks",status="2xx"}': 1,
    'conclave_http_request_seconds_count{method="other",route="other",status="4xx"}': 1,
  };
  for (const [name, value] of Object.entries(expected))
    expect.soft([name, samples.get(name)]).toEqual([name, value]);
  expect([...samples].filter(([, value]) => !Number.isFinite(value))).toEqual([]);
  const typed = [...text.matchAll(/^# TYPE (\S+) (\S+)$/gm)].map(([, name, type]) => [name, type]);
  expect(typed.sort()).toEqual(
    Object.entries(metricList)
      .map(([name, { type }]) => [name, type])
      .sort(),
  );
  expect(metrics.contentType).toMatch(/^text\/plain; version=0\.0\.4/);
});

test('counters start at 0, so that the first increase is visible', async () => {
  const fleet = 'metrics_4';
  const broken = (): never => {
    throw new Error('never');
  };
  const ada = await join({ fleet, id: 'ada', tasks: { broken }, settings: { retryBackoffMs: 1 } });
  const { server, metrics } = await serve(fleet);
  await until(() => server.readReplica.isCaughtUp);
  const before = samplesOf(await metrics.text());
  // A method gets its series with its first call.
  const counters = Object.entries(metricList).filter(
    ([, { type, labels }]) => type === 'counter' && !labels.includes('method'),
  );
  for (const [name] of counters)
    expect.soft([...before.keys()].filter((key) => key.replace(/\{.*/, '') === name)).not.toEqual([]);
  await (await ada.fleet.submit({ type: 'broken', maxRetries: 3 })).outcome();
  await until(async () => samplesOf(await metrics.text()).get('conclave_tasks_failed_total') === 1);
  metrics.observeRequest({ method: 'GET', route: '/coordination/tasks', status: 503, durationMs: 3 });
  const after = samplesOf(await metrics.text());
  const increaseOf = (name: string): number => (after.get(name) ?? NaN) - (before.get(name) ?? NaN);
  expect(increaseOf('conclave_tasks_failed_total')).toBe(1);
  expect(increaseOf('conclave_task_attempts_failed_total{end="failed"}')).toBe(3);
  expect(increaseOf('conclave_task_attempts_failed_total{end="timedOut"}')).toBe(0);
  expect(increaseOf('conclave_http_requests_total{status="5xx"}')).toBe(1);
});

test("exports the leader's append latency as a histogram, and its round trip to the ledger", async () => {
  const fleet = 'metrics_2';
  const ada = await join({
    fleet,
    id: 'ada',
    tasks: { scan: () => 'clean' },
    settings: { heartbeatIntervalMs: 50 },
  });
  await (await ada.fleet.submit({ type: 'scan' })).result();
  const { server, metrics } = await serve(fleet);
  await new Promise<void>((resolve) => {
    server.readReplica.roster.onHeartbeat(({ appends, ledgerRoundTripMs }) => {
      if ((appends?.count ?? 0) >= 2 && ledgerRoundTripMs !== undefined) resolve();
    });
  });
  // What a fleet shows is withheld while it is being replayed.
  await expect.poll(() => server.readReplica.isCaughtUp).toBe(true);
  const name = 'conclave_ledger_append_seconds';
  const samples = samplesOf(await metrics.text());
  const buckets = [...samples].filter(([key]) => key.startsWith(`${name}_bucket`)).map(([, value]) => value);
  const count = samples.get(`${name}_count{agent="ada"}`) ?? 0;
  expect(count).toBeGreaterThanOrEqual(2);
  expect(buckets).toEqual([...buckets].sort((a, b) => a - b));
  expect(buckets.at(-1)).toBe(count);
  expect(samples.get(`${name}_sum{agent="ada"}`)).toBeGreaterThan(0);
  expect(samples.has(`${name}_bucket{le="0.005",agent="ada"}`)).toBe(true);
  expect(samples.get('conclave_ledger_round_trip_seconds{agent="ada"}')).toBeGreaterThan(0);
});

test("exports only the server's own metrics during replay", async () => {
  const { server, metrics } = await serve('metrics_3');
  Object.defineProperty(server.readReplica, 'isCaughtUp', { get: () => false });
  const samples = samplesOf(await metrics.text());
  expect(samples.get('conclave_ledger_caught_up')).toBe(0);
  expect(samples.has('conclave_http_events_kept')).toBe(true);
  expect([...samples.keys()].filter((name) => name.startsWith('conclave_tasks'))).toEqual([]);
});

test('a label has no control characters', async () => {
  const fleet = 'metrics_5';
  const flow = defineWorkflow('flow');
  const handler = flow.handle((_, { step }) => step('a\u001B[K\r\u0085b', () => 1));
  const ada = await join({ fleet, id: 'ada', tasks: [handler] });
  const { server, metrics } = await serve(fleet);
  await until(() => server.readReplica.isCaughtUp);
  await (await ada.fleet.submit(flow, null)).result();
  await expect.poll(() => metrics.text()).toContain(String.raw`step="a\\u001b[K\\r\\u0085b"`);
  expect(await metrics.text()).not.toMatch(/(?!\n)\p{Cc}/u);
});

test('a parallel machine has one series for each state', async () => {
  const fleet = 'metrics_regions';
  const link = { initial: 'online', states: { online: { on: { lost: 'offline' } }, offline: {} } };
  const charger = defineMachine('charger', createMachine({ type: 'parallel', states: { link, work: {} } }));
  const agent = await join({ fleet, id: 'a', tasks: [charger.handle()] });
  await agent.fleet.named(charger, 'c1').request({ type: 'lost' }, { orStart: {} });
  await agent.fleet.named(charger, 'c2').request({ type: 'other' }, { orStart: {} });
  const { metrics } = await serve(fleet);
  const series = async () =>
    Object.fromEntries(
      [...samplesOf(await metrics.text())].filter(([name]) => name.startsWith('conclave_state_runs')),
    );
  await expect.poll(series).toEqual({
    'conclave_state_runs{state="charger/link.offline"}': 1,
    'conclave_state_runs{state="charger/link.online"}': 1,
    'conclave_state_runs{state="charger/work"}': 2,
  });
});

test('the demand of a type counts its running tasks beside the ready ones, and none that a pause holds', async () => {
  const fleet = 'metrics_demand';
  const { promise, resolve } = Promise.withResolvers();
  const agent = await join({ fleet, id: 'a', slots: 2, tasks: { render: () => promise } });
  const tasks = await agent.fleet.submitMany(Array.from({ length: 5 }, () => ({ type: 'render' })));
  const { metrics } = await serve(fleet);
  const gauges = async () => {
    const samples = samplesOf(await metrics.text());
    return ['ready', 'demand'].map((name) => samples.get(`conclave_type_${name}_tasks{type="render"}`));
  };
  await expect.poll(gauges).toEqual([3, 5]);
  await agent.fleet.pause('type:render');
  await expect.poll(gauges).toEqual([0, 2]);
  resolve(null);
  await agent.fleet.resume('type:render');
  await Promise.all(tasks.map((task) => task.result()));
  await expect.poll(gauges).toEqual([0, 0]);
});
