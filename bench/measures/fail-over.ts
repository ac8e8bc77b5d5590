/** Measures the time from SIGKILL or SIGSTOP of the leader until its successor is working. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Conclave } from '../contestants/conclave.ts';
import { PROCESSES, SLOTS } from '../contestants/contestant.ts';
import type { Election, FreezableElection } from '../contestants/election.ts';
import { COST_BESIDE_RELEASE } from '../contestants/release.ts';
import { inTurns, quantile } from './figures.ts';
import { findingOf, type Finding } from './finding.ts';
import { because } from './reasons.ts';

export interface Elections {
  readonly ours: Election;
  readonly rival: Election | null;
  /** The previous release of Conclave. */
  readonly release: Election | null;
  readonly limit: Election;
}

const ROWS = [
  { name: 'median', share: 0.5, target: 300 },
  { name: '99th percentile', share: 0.99, target: 1_000 },
];

export async function failOverOf(
  { ours, rival, release, limit }: Elections,
  { kills }: { readonly kills: number },
): Promise<readonly Finding[]> {
  const sides = [ours, release, rival, limit].filter((side) => side !== null);
  const times = await inTurns(kills, new Map(sides.map((side) => [side.name, () => side.killLeader()])));
  return ROWS.flatMap(({ name, share, target }) => {
    const of = (side: Election): readonly number[] => [quantile(times.get(side.name) ?? [], share)];
    const measured = {
      measure: `leader killed, until the next has assigned a task, ${name} of ${kills}`,
      unit: 'ms',
      ours: of(ours),
    };
    const finding = findingOf({
      ...measured,
      rival: rival === null ? undefined : { name: rival.name, values: of(rival) },
      limit: of(limit),
      target: { of: 'ours', is: 'at most', value: target },
    });
    const explained = because(finding, [ours.explain?.() ?? '']);
    if (release === null) return [explained];
    const earlier = { name: release.name, values: of(release) };
    return [explained, findingOf({ ...measured, rival: earlier, target: COST_BESIDE_RELEASE })];
  });
}

const BATCH = 100;
/** More than two heartbeats, so that the agent that replaces a frozen one is settled. */
const LOADED_MS = 2_500;

/** The leader stops with its connection open, while a client keeps every slot busy. Throws if any task does not complete. */
export async function frozenLeaderOf(
  ours: Conclave,
  rival: FreezableElection | null,
  { freezes }: { readonly freezes: number },
): Promise<readonly Finding[]> {
  const times: Freeze[] = [];
  const rivalTimes: number[] = [];
  for (let i = 0; i < freezes; i += 1) {
    times.push(await freeze(ours));
    if (rival !== null) rivalTimes.push(await rival.freezeLeader());
  }
  const rowOf = (until: string, field: keyof Freeze): Finding =>
    findingOf({
      measure: `leader frozen under batches of ${BATCH}, until ${until}, median of ${freezes}`,
      unit: 'ms',
      ours: times.map((each) => each[field]),
      rival: rival === null || field !== 'assignedMs' ? undefined : { name: rival.name, values: rivalTimes },
    });
  return [
    rowOf('the next has assigned a task', 'assignedMs'),
    rowOf('all tasks that were in flight have completed', 'completedMs'),
  ];
}

interface Freeze {
  readonly assignedMs: number;
  readonly completedMs: number;
}

async function freeze(ours: Conclave): Promise<Freeze> {
  const { fleet, pool } = ours;
  const payloads = Array.from({ length: BATCH }, () => null);
  const underWay = new Set<Promise<void>>();
  const load = new AbortController();
  const loop = async (): Promise<void> => {
    while (!load.signal.aborted) {
      const batch = ours.work(payloads);
      underWay.add(batch);
      await batch;
      underWay.delete(batch);
    }
  };
  const loops = Promise.all(Array.from({ length: (PROCESSES * SLOTS) / BATCH }, loop));
  await delay(LOADED_MS);
  const { leader, term } = await fleet.status();
  const startedAt = performance.now();
  pool.freeze(leader ?? '');
  const completed = Promise.all(underWay).then(() => performance.now() - startedAt);
  // Every batch waits for a task on the frozen agent, so without this one the next leader would have nothing to assign.
  const probe = ours.work([null]);
  const assignedMs = await new Promise<number>((resolve) => {
    const events = fleet.onEvent('task.assigned', (_, __, place) => {
      if (place.term <= term) return;
      resolve(performance.now() - startedAt);
      events.close();
    });
  });
  const completedMs = await completed;
  load.abort();
  await Promise.all([loops, probe]);
  const restart = await pool.kill(leader ?? '');
  await restart();
  return { assignedMs, completedMs };
}
