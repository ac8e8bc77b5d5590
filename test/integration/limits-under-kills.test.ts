/**
 * Kills the leader again and again under schedules, a `running` limit and a `starts` limit: real processes, SIGKILL. The checks
 * read the ledger's events and share no code with `verify`.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import type { LedgerEvent, TaskSpec } from '../../src/domain/base/events.ts';
import { connectFleet, verifyLedger, type Fleet, type TaskInput } from '../../src/index.ts';
import { endAgents, startAgent, type AgentProcess } from '../support/agent-process.ts';
import { withServer } from '../support/nats-server.ts';
import { probingSettings } from '../support/patient-settings.ts';
import { sample } from '../support/sample.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

const FLEET = 'limited';
const KILLS = sample({ large: 12, small: 4 });
const RUNNING = 3;
const RATE = { starts: 5, perMs: 1_000 };
const tenants = ['tenant:a', 'tenant:b'];
/** The moment of an append at which each agent kills itself, once it is armed. */
const killPoints = { a: 'before', b: 'sent', c: 'acked' } as const;
type AgentName = keyof typeof killPoints;

const slow = (ms: number): TaskInput => ({ type: 'slow', payload: { ms }, maxRetries: 100 });
const echo: TaskInput = { type: 'echo', maxRetries: 100 };
const schedules = {
  overlapping: { everyMs: 1_000, overlap: true, task: { ...echo, group: 'tenant:a' } },
  serial: { everyMs: 1_000, task: slow(1_200) },
  cron: { cron: '* * * * *', overlap: true, task: echo },
};

type Recorded = LedgerEvent & { readonly at: number };

const server = withServer();

test('no limit is exceeded or leaked, and each tick has one task, while leaders are killed', async () => {
  onTestFinished(endAgents);
  const agents = new Map<string, AgentProcess>();
  for (const id of Object.keys(killPoints)) agents.set(id, await start(id));
  const fleet = await connectFleet({ servers: server().url, fleet: FLEET, timeoutMs: PATIENCE_MS });
  onTestFinished(() => fleet.close());
  await fleet.limit('type:slow', { running: RUNNING });
  await fleet.limit('tenant:*', RATE);
  for (const [name, spec] of Object.entries(schedules)) await fleet.schedule(name, spec);

  const submitted: string[] = [];
  for (let round = 0; round < KILLS; round += 1) {
    submitted.push(...(await fleet.submitMany(backlog())).map(({ id }) => id));
    await killLeader(fleet, agents, round);
    await untilNextTick(fleet);
  }
  for (const name of Object.keys(schedules)) await fleet.schedule(name, null);
  await untilIdle(fleet);
  // A leaked place would keep one of these pending.
  const probes = await fleet.submitMany(Array.from({ length: RUNNING }, () => slow(3_600_000)));
  await Promise.all(probes.map((task) => task.assigned()));
  await Promise.all(probes.map(({ id }) => fleet.cancel(id)));
  await untilIdle(fleet);

  const events: Recorded[] = [];
  const report = await verifyLedger({
    servers: server().url,
    fleet: FLEET,
    onEntry: ({ at, events: own }) => void events.push(...own.map((event) => ({ ...event, at }))),
  });
  expect(report.problems).toEqual([]);
  expect(report.terms.length).toBeGreaterThan(KILLS);

  const tasks = new Map<string, TaskSpec>(
    events.flatMap((event) => (event.type === 'task.submitted' ? [[event.task.id, event.task]] : [])),
  );
  const ticked = [...tasks.values()].filter(({ tick }) => tick !== undefined).map(({ id }) => id);
  const completed = events.flatMap((event) => (event.type === 'task.completed' ? [event.id] : []));
  expect(completed.sort()).toEqual([...submitted, ...ticked].sort());
  expect(concurrency(events, (id) => tasks.get(id)?.type === 'slow')).toEqual({ peak: RUNNING, last: 0 });
  for (const group of tenants)
    expect(peakStarts(events, (id) => tasks.get(id)?.options?.group === group)).toBe(RATE.starts);
  for (const [name, spec] of Object.entries(schedules)) {
    const periodMs = 'everyMs' in spec ? spec.everyMs : 60_000;
    const { first, decided } = ticksOf(events, name, periodMs);
    expect(decided, name).toEqual(decided.map((_, i) => first + i * periodMs));
  }
  expect(ticked.length).toBeGreaterThanOrEqual(KILLS);
});

function start(id: string): Promise<AgentProcess> {
  // Frequent snapshots, so that restarted agents load limits and schedules from one.
  const settings = { ...probingSettings, unreachableMs: 300, snapshotEntries: 50, snapshotLookMs: 1_000 };
  const killAt = killPoints[id as AgentName];
  return startAgent({ servers: server().url, fleet: FLEET, id, slots: 32, killAt, settings });
}

/** More than each limit admits at once. */
function backlog(): TaskInput[] {
  return [
    ...Array.from({ length: 2 * RUNNING }, () => slow(200)),
    ...tenants.flatMap((group) => Array.from({ length: RATE.starts + 1 }, () => ({ ...echo, group }))),
  ];
}

/** Kills it in the middle of an append in even rounds, and at a varying time in odd ones. Then restarts it. */
async function killLeader(fleet: Fleet, agents: Map<string, AgentProcess>, round: number): Promise<void> {
  const { leader } = await fleet.status();
  const victim = agents.get(leader ?? '');
  if (victim === undefined) throw new Error(`unknown leader ${String(leader)}`);
  await sleep((round * 137) % 1_000);
  if (round % 2 === 0) {
    victim.tell('arm');
    // A victim that has lost its term meanwhile appends no more.
    await Promise.race([victim.ended, sleep(1_500)]);
  }
  victim.signal('SIGKILL');
  await victim.ended;
  agents.set(victim.id, await start(victim.id));
}

async function untilNextTick(fleet: Fleet): Promise<void> {
  const ticks = async (): Promise<number> => (await fleet.schedules({ name: 'overlapping' }))[0]?.ticks ?? 0;
  const before = await ticks();
  await until(async () => (await ticks()) > before);
}

/** Waits until every task has ended and no limit is in use. */
function untilIdle(fleet: Fleet): Promise<void> {
  return until(async () => {
    const { completed: _, failed: __, cancelled: ___, ...open } = (await fleet.status()).tasks.byStatus;
    const uses = (await fleet.limits()).flatMap(({ active, started, waiting }) => [active, started, waiting]);
    return [...Object.values(open), ...uses].every((count) => count === 0);
  });
}

const attemptEnds = new Set([
  'task.completed',
  'task.failed',
  'task.cancelled',
  'task.attemptFailed',
  'task.attemptLost',
  'task.attemptReturned',
]);

/** The most open attempts after any assignment, and how many are open at the end. */
function concurrency(
  events: readonly Recorded[],
  isLimited: (id: string) => boolean,
): { peak: number; last: number } {
  const open = new Set<string>();
  let peak = 0;
  for (const event of events) {
    if (!('id' in event) || !isLimited(event.id)) continue;
    if (attemptEnds.has(event.type)) open.delete(event.id);
    if (event.type === 'task.attemptResumed') open.add(event.id);
    if (event.type === 'task.assigned') peak = Math.max(peak, open.add(event.id).size);
  }
  return { peak, last: open.size };
}

/** The most assignments in any window. */
function peakStarts(events: readonly Recorded[], isLimited: (id: string) => boolean): number {
  const times = events.flatMap((event) =>
    event.type === 'task.assigned' && isLimited(event.id) ? [event.at] : [],
  );
  return Math.max(...times.map((from) => times.filter((at) => at >= from && at < from + RATE.perMs).length));
}

/** The first planned tick, and in ledger order the tick of each task and each tick that was skipped. */
function ticksOf(
  events: readonly Recorded[],
  name: string,
  periodMs: number,
): { first: number; decided: number[] } {
  let first = NaN;
  const decided: number[] = [];
  for (const event of events) {
    if (event.type === 'schedule.set' && event.id === name) first = event.nextAt ?? NaN;
    if (event.type === 'task.submitted' && event.task.tick?.schedule === name)
      decided.push(event.task.tick.at);
    if (event.type === 'schedule.skipped' && event.id === name)
      for (let i = 0; i < event.count; i += 1) decided.push(event.firstAt + i * periodMs);
  }
  return { first, decided };
}
