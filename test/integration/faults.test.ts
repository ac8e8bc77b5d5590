/** Real processes on a real nats-server that die, freeze or lose their broker. */
import { connect } from 'nats';
import { expect, test, vi, type TestContext } from 'vitest';
import type { EventType, LedgerEvent } from '../../src/domain/base/events.ts';
import { connectFleet, verifyLedger, type Fleet, type TaskHandle } from '../../src/index.ts';
import {
  launchAgent,
  type AgentProcess,
  type AgentProcessOptions,
  type Start,
} from '../support/agent-process.ts';
import { startPrivateServer } from '../../src/nats/server/private-server.ts';
import { binary, withServer } from '../support/nats-server.ts';
import { patientWith, probingSettings } from '../support/patient-settings.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { verifyStarts } from '../support/verify-starts.ts';

const server = withServer();
let count = 0;
/** The payload of a `slow` task that runs until the test releases it. */
const held = { ms: 3_600_000, isHeld: true };

type Member = Omit<AgentProcessOptions, 'servers' | 'fleet'>;

interface Running {
  readonly servers: string;
  readonly fleet: string;
  readonly client: Fleet;
  readonly agents: Map<string, AgentProcess>;
  /** The handler starts that they reported. */
  readonly starts: readonly Start[];
  start(options: Member): Promise<AgentProcess>;
  /** Lets the held tasks complete. */
  release(): void;
}

/** The first member leads. A member has `probingSettings` unless it has others. All end with the test. */
async function fleetOf(
  { onTestFinished }: TestContext,
  members: readonly Member[],
  servers = server().url,
): Promise<Running> {
  count += 1;
  const fleet = `faults_${count}`;
  const client = await connectFleet({ servers, fleet, timeoutMs: PATIENCE_MS });
  const launched: AgentProcess[] = [];
  onTestFinished(async () => {
    for (const agent of launched) agent.signal('SIGKILL');
    await Promise.all([client.close(), ...launched.map(({ ended }) => ended)]);
  });
  const agents = new Map<string, AgentProcess>();
  const starts: Start[] = [];
  const onStart = (each: Start): void => void starts.push(each);
  const start: Running['start'] = async (options) => {
    const agent = launchAgent({ servers, fleet, settings: probingSettings, ...options }, { onStart });
    launched.push(agent);
    agents.set(options.id, agent);
    await agent.joined;
    return agent;
  };
  const release = (): void => {
    for (const agent of launched) agent.tell('release');
  };
  await start(members[0]!);
  await Promise.all(members.slice(1).map(start));
  return { servers, fleet, client, agents, starts, start, release };
}

async function submitMany(
  client: Fleet,
  n: number,
  payload: unknown = 1,
  type = 'echo',
): Promise<TaskHandle[]> {
  return client.submitMany(Array.from({ length: n }, () => ({ type, payload })));
}

async function untilShown(
  client: Fleet,
  { id }: TaskHandle,
  told: { readonly share: number; readonly note: string },
): Promise<void> {
  await vi.waitFor(async () => expect((await client.task(id)).progress).toMatchObject(told), PATIENCE_MS);
}

/** Releases the held tasks. Every acknowledged task has exactly one outcome, the ledger holds together, and nothing was begun without it. */
async function expectNothingLost(running: Running, handles: readonly TaskHandle[]): Promise<void> {
  running.release();
  const outcomes = await Promise.all(handles.map((handle) => handle.outcome()));
  expect(outcomes.filter((outcome) => outcome.status !== 'completed')).toEqual([]);
  const { servers, fleet, starts } = running;
  const report = await verifyStarts({ servers, fleet, starts });
  expect(report.problems).toEqual([]);
  expect(report.doubleOutcomes).toBe(0);
  expect(report.tasks['completed']).toBe(new Set(handles.map(({ id }) => id)).size);
}

/** Resolves when it will kill itself at its next append. It takes its messages in order. */
async function arm(agent: AgentProcess | undefined): Promise<void> {
  agent?.tell('arm');
  await agent?.copy();
}

async function untilLeaderIsNot(client: Fleet, id: string): Promise<string> {
  for (;;) {
    const { leader } = await client.status();
    if (leader !== null && leader !== id) return leader;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

test.concurrent.for(['before', 'sent', 'acked'] as const)(
  'killing a leader with its append at "%s" loses no acknowledged task',
  async (killAt, context) => {
    const running = await fleetOf(context, [
      { id: 'first', priority: 3, killAt },
      { id: 'second', priority: 2 },
      { id: 'third', isElectable: false },
    ]);
    const { client } = running;
    expect((await client.status()).leader).toBe('first');
    const handles = await submitMany(client, 50);
    const leader = running.agents.get('first');
    await arm(leader);
    for (let i = 0; i < 10; i++) handles.push(...(await submitMany(client, 50)));
    await leader?.ended;
    expect(await untilLeaderIsNot(client, 'first')).toBe('second');
    await expectNothingLost(running, handles);
  },
);

test.concurrent('a frozen leader disrupts nothing when it thaws after being replaced', async (context) => {
  const running = await fleetOf(context, [
    { id: 'first', priority: 3 },
    { id: 'second', priority: 2, slots: 8, settings: { ...probingSettings, leaderSilenceMs: 1_000 } },
    { id: 'third', isElectable: false, slots: 8 },
  ]);
  const { client } = running;
  const first = running.agents.get('first');
  // Until it is named a standby it is dormant, and with these settings would sleep on for minutes.
  await expect.poll(async () => (await running.agents.get('second')?.copy())?.sequence).toBeGreaterThan(0);
  first?.signal('SIGSTOP');
  expect(await untilLeaderIsNot(client, 'first')).toBe('second');
  const handles = await submitMany(client, 12, held, 'slow');
  await Promise.all(handles.map((handle) => handle.assigned()));
  first?.signal('SIGCONT');
  handles.push(...(await submitMany(client, 50)));
  await expectNothingLost(running, handles);
  const elsewhere = [...running.agents.values()].filter((agent) => agent.id !== 'first');
  expect(elsewhere.flatMap((agent) => agent.aborted)).toEqual([]);
  expect((await client.status()).leader).toBe('second');
});

test.concurrent('the next leader shows progress that was reported to a killed leader', async (context) => {
  const running = await fleetOf(context, [
    { id: 'first', priority: 3, slots: 1 },
    { id: 'second', priority: 2, slots: 1 },
    { id: 'third', isElectable: false, slots: 1 },
  ]);
  const { client } = running;
  const payload = { ...held, progress: 0.4 };
  const handles = await submitMany(client, 3, payload, 'slow');
  const holders = await Promise.all(handles.map((handle) => handle.assigned()));
  const theirs = handles[holders.findIndex(({ agent }) => agent === 'third')] as TaskHandle;
  const told = { share: 0.4, note: 'told by third' };
  await untilShown(client, theirs, told);
  running.agents.get('first')?.signal('SIGKILL');
  expect(await untilLeaderIsNot(client, 'first')).toBe('second');
  await untilShown(client, theirs, told);
  expect((await client.task(theirs.id)).attempt).toBe(1);
  await expectNothingLost(running, handles);
  expect((await client.task(theirs.id)).progress).toBeNull();
});

test.concurrent('two processes that claim at once never start the same term', async (context) => {
  const running = await fleetOf(context, [
    { id: 'left', isEager: true },
    { id: 'right', isEager: true },
  ]);
  // Either may win each race, so this goes on until both have.
  const winners = new Set<string | null>();
  for (let i = 0; i < 50 || winners.size < 2; i++) winners.add((await running.client.elect()).leader);
  const report = await verifyLedger({ servers: server().url, fleet: running.fleet });
  expect(report.problems).toEqual([]);
  expect(report.terms.length).toBeGreaterThanOrEqual(51);
  expect(report.terms.map(({ term }) => term)).toEqual(report.terms.map((_, i) => i + 1));
  expect(new Set(report.terms.map(({ leader }) => leader)).size).toBe(2);
});

test.concurrent.for(['before', 'sent', 'acked'] as const)(
  'a removal goes through when the leader is killed with its append at "%s"',
  async (killAt, context) => {
    const running = await fleetOf(context, [
      { id: 'first', priority: 3, slots: 1, killAt },
      { id: 'second', priority: 2, slots: 1 },
      { id: 'third', priority: 1, slots: 8 },
    ]);
    const { client, agents } = running;
    const handles = await submitMany(client, 8, held, 'slow');
    await Promise.all(handles.map((handle) => handle.assigned()));
    await arm(agents.get('first'));
    await client.remove('third');
    await Promise.all([agents.get('first')?.ended, agents.get('third')?.ended]);
    expect(agents.get('third')?.problem()).toMatchObject({ code: 'REMOVED' });
    expect((await client.agents()).map(({ id }) => id)).not.toContain('third');
    await running.start({ id: 'third', slots: 8 });
    await expectNothingLost(running, handles);
  },
);

test.concurrent('a removed agent that was frozen does no harm when it thaws, and ends', async (context) => {
  const running = await fleetOf(context, [
    { id: 'first', priority: 3, slots: 1 },
    { id: 'second', slots: 8 },
  ]);
  const { client, agents } = running;
  const handles = await submitMany(client, 6, held, 'slow');
  await Promise.all(handles.map((handle) => handle.assigned()));
  const frozen = agents.get('second');
  frozen?.signal('SIGSTOP');
  await client.remove('second');
  const fresh = await running.start({ id: 'second', slots: 8 });
  handles.push(...(await submitMany(client, 6, held, 'slow')));
  frozen?.signal('SIGCONT');
  await frozen?.ended;
  expect(frozen?.problem()).toMatchObject({ code: 'REMOVED' });
  await expectNothingLost(running, handles);
  expect(fresh.aborted).toEqual([]);
  await until(async () => (await client.agents({ state: 'alive' })).length === 2);
});

/** By hand: KILLS=50. */
const kills = Number(process.env['KILLS'] ?? 5);

/** Waits until the leader has a recent heartbeat from every agent, and each could lead. */
async function untilAllAreHeard(client: Fleet): Promise<void> {
  for (;;) {
    const agents = await client.agents({ state: 'alive' });
    if (
      agents.length === 4 &&
      agents.every(({ heardMsAgo, isStandby }) => isStandby && heardMsAgo !== null && heardMsAgo < 1_000)
    )
      return;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/**
 * A successor ranks only the standbys that it has heard within two of their intervals, and a busy machine can stall one for longer.
 * So these agents announce a long interval. Once the server has passed that on, an agent that has just restarted hears it too.
 */
async function prolongHeartbeats(
  { servers, fleet, agents }: Running,
  members: readonly Member[],
): Promise<void> {
  const nc = await connect({ servers });
  try {
    for (const { id } of members) {
      agents.get(id)?.announceSilence(2 * PATIENCE_MS);
      for await (const heartbeat of nc.subscribe(`conclave.${fleet}.agent.heartbeat.${id}`))
        if (heartbeat.json<{ intervalMs: number }>().intervalMs >= PATIENCE_MS) break;
    }
  } finally {
    await nc.close();
  }
}

// The next in rank claims 100 ms after the best, so on a real machine either may win. The simulation shows that the best does.
test.concurrent('after each kill of the leader, its successor has ranked the best survivor first', async (context) => {
  const members = [4, 3, 2, 1].map((rank) => ({ id: `agent_${rank}`, priority: rank * 10 }));
  const running = await fleetOf(context, members);
  const { client, agents } = running;
  for (let i = 0; i < kills; i++) {
    await untilAllAreHeard(client);
    const { leader } = await client.status();
    const killed = members.find(({ id }) => id === leader)!;
    const survivors = members.filter((each) => each !== killed);
    await prolongHeartbeats(running, survivors);
    agents.get(killed.id)?.signal('SIGKILL');
    await untilLeaderIsNot(client, killed.id);
    const { candidates } = (await client.status()).election;
    expect(candidates[0]?.id).toBe(survivors[0]?.id);
    await running.start(killed);
  }
});

test.concurrent('a restart of the broker under a running fleet kills no agent', async (context) => {
  const broker = await startPrivateServer({ binary });
  context.onTestFinished(() => broker.stop());
  const settings = { ...probingSettings, unreachableMs: 60_000 };
  const members = ['first', 'second', 'third'].map((id, i) => ({ id, priority: 3 - i, settings }));
  const running = await fleetOf(context, members, broker.url);
  const { client } = running;
  const handles = await submitMany(client, 6, held, 'slow');
  await Promise.all(handles.map((handle) => handle.assigned()));
  await broker.restart();
  handles.push(...(await submitMany(client, 20)));
  await expectNothingLost(running, handles);
  await vi.waitFor(async () => {
    const states = (await client.agents()).map(({ id, state }) => `${id} ${state}`);
    expect(states.sort()).toEqual(['first alive', 'second alive', 'third alive']);
  }, PATIENCE_MS);
  expect((await client.metrics()).recovery.deaths).toBe(0);
});

/** Ledger time of the latest event of each type, by what it is about. */
type Times = ReadonlyMap<string, ReadonlyMap<EventType, number>>;

async function timesIn(fleet: string): Promise<Times> {
  const times = new Map<string, Map<EventType, number>>();
  await verifyLedger({
    servers: server().url,
    fleet,
    onEntry: ({ at, events }) => {
      for (const event of events) {
        const known = times.get(idIn(event)) ?? new Map<EventType, number>();
        times.set(idIn(event), known.set(event.type, at));
      }
    },
  });
  return times;
}

function idIn(event: LedgerEvent): string {
  if (event.type === 'task.submitted') return event.task.id;
  if (event.type === 'proposal.opened') return event.proposal.id;
  return 'id' in event ? event.id : '';
}

test.concurrent.for([
  ['ahead', 3_600_000],
  ['behind', -3_600_000],
] as const)(
  'a fail-over to a process whose clock is an hour %s expires nothing early and hangs nothing',
  async ([, wallSkewMs], context) => {
    const given = { settings: { ...probingSettings, retryBackoffMs: 12_000 }, handles: [] };
    const running = await fleetOf(context, [
      { id: 'first', priority: 3, ...given },
      { id: 'second', priority: 2, ...given, wallSkewMs },
      { id: 'third', isElectable: false, ...given, handles: ['echo', 'flaky', 'slow'] },
    ]);
    const { client, fleet } = running;
    const tasks = await client.submitMany([
      { type: 'slow', payload: held, runTimeoutMs: 6_000, maxRetries: 0 },
      { type: 'flaky', payload: { failures: 1 } },
      { type: 'echo', payload: 1, delayMs: 6_000 },
    ]);
    const open = { type: 'policy', people: ['bob'], timeoutMs: 6_000 };
    const proposal = await client.openProposal(open);
    await tasks[0]?.assigned();
    running.agents.get('first')?.signal('SIGKILL');
    expect(await untilLeaderIsNot(client, 'first')).toBe('second');

    expect((await client.decision(proposal)).status).toBe('expired');
    const outcomes = await Promise.all(tasks.map((task) => task.outcome()));
    expect(outcomes.map(({ status }) => status)).toEqual(['failed', 'completed', 'completed']);
    const times = await timesIn(fleet);
    const tookMs = (id: string | undefined, from: EventType, to: EventType): number =>
      (times.get(id ?? '')?.get(to) ?? NaN) - (times.get(id ?? '')?.get(from) ?? NaN);
    const [slow, flaky, later] = tasks.map(({ id }) => id);
    const all = [
      tookMs(proposal, 'proposal.opened', 'proposal.decided'),
      tookMs(slow, 'task.started', 'task.failed'),
      tookMs(flaky, 'task.attemptFailed', 'task.due'),
      tookMs(later, 'task.submitted', 'task.due'),
    ];
    // By ledger time, which a wrong clock would have moved by an hour: each takes 6 s, the backoff 6 to 12.
    expect(Math.min(...all)).toBeGreaterThan(5_500);
    expect(Math.max(...all)).toBeLessThan(600_000);
  },
);

test.concurrent.for(['exits', 'dies'])(
  'a handler that exits its process (%s) kills only as many agents as the task has attempts',
  async (type, context) => {
    const settings = patientWith({ heartbeatIntervalMs: 250, unreachableMs: 300 });
    const running = await fleetOf(
      context,
      ['a', 'b', 'c'].map((id, i) => ({ id, priority: 3 - i, settings })),
    );
    const { client, agents } = running;
    // An attempt uses no retry unless the leader knows that it has started. A stalled agent may not acknowledge it in time, and still
    // runs it when it wakes. So each agent that ends is replaced, or a busy machine could leave the fleet without any.
    const killed: string[] = [];
    let isOver = false;
    context.onTestFinished(() => void (isOver = true));
    const replace = async (id: string): Promise<void> => {
      await agents.get(id)?.ended;
      if (isOver) return;
      killed.push(id);
      await running.start({ id: `${id}-next`, settings }).catch(() => undefined);
      await replace(`${id}-next`);
    };
    for (const id of agents.keys()) void replace(id);
    const handle = await client.submit({ type, maxRetries: 1 });
    const { status } = await handle.outcome();
    expect(status).toBe('failed');
    const { attempts } = await client.task(handle.id);
    const counted = attempts.filter(({ startedAt }) => startedAt !== null);
    expect(counted.map(({ end }) => end)).toEqual(['lost', 'lost']);
    for (const { agent } of counted) await agents.get(agent)?.ended;
    expect(attempts.map(({ agent }) => agent)).toEqual(expect.arrayContaining(killed));
    expect((await (await client.submit({ type: 'echo', payload: 7 })).outcome()).result).toBe(7);
  },
);

test.concurrent('tasks that crash their process eventually fail, and other tasks on it complete', async (context) => {
  const settings = { heartbeatIntervalMs: 250, deadAfterIntervals: 40, unreachableMs: 300 };
  const running = await fleetOf(context, [{ id: 'leader', priority: 9, handles: ['none'], settings }]);
  const { client, agents } = running;
  const workers = ['a', 'b', 'c'];
  let isOver = false;
  /** A supervisor: whatever ends is started again. */
  const keep = async (id: string): Promise<void> => {
    while (!isOver) {
      await running.start({ id, slots: 3, handles: ['exits', 'slow'], settings }).catch(() => undefined);
      await agents.get(id)?.ended;
    }
  };
  const good = await client.submitMany(
    Array.from({ length: 6 }, () => ({ type: 'slow', payload: { ms: 1_000 }, maxRetries: 0 })),
  );
  const bad = await client.submitMany(
    Array.from({ length: 3 }, () => ({ type: 'exits', maxRetries: 1, priority: 10 })),
  );
  for (const id of workers) void keep(id);
  const outcomes = await Promise.all([...good, ...bad].map((handle) => handle.outcome()));
  isOver = true;
  expect(outcomes.map(({ status }) => status)).toEqual([
    ...good.map(() => 'completed'),
    ...bad.map(() => 'failed'),
  ]);
  for (const { error } of outcomes.slice(good.length))
    expect(error?.message).toContain('crashed its agent 2 times while running alone');
});

test.concurrent('a handler that blocks its process past the failure timeout is bounded by the retries', async (context) => {
  const settings = { heartbeatIntervalMs: 250, deadAfterIntervals: 12 };
  const running = await fleetOf(context, [
    { id: 'a', priority: 2, handles: ['echo'], settings },
    { id: 'b', priority: 1, handles: ['echo'], settings },
    { id: 'w', handles: ['blocks'], settings },
    { id: 'x', handles: ['blocks'], settings },
    { id: 'y', handles: ['blocks'], settings },
  ]);
  const { client } = running;
  const handle = await client.submit({ type: 'blocks', payload: { ms: 600_000 }, maxRetries: 1 });
  expect((await handle.outcome()).status).toBe('failed');
  const { attempts } = await client.task(handle.id);
  expect(attempts.map(({ end }) => end)).toEqual(['lost', 'lost']);
});
