/** A fleet whose leader is killed repeatedly. */
import { setTimeout as delay } from 'node:timers/promises';
import { startAgentPool } from '../agent-pool.ts';
import { moduleOf } from '../library.ts';
import { quantile } from '../measures/figures.ts';
import { PATIENCE_MS, PROCESSES } from './contestant.ts';
import type { Election } from './election.ts';
import type { Release } from './release.ts';

const SUBMIT_EVERY_MS = 5;
/** More than two heartbeats. */
const HEARD_MS = 2_500;

/** From the kill until the next leader has assigned a task. Tasks are submitted all the time. */
export async function startFleetElection(servers: string, release?: Release): Promise<Election> {
  const address = { servers, fleet: release === undefined ? 'kills' : 'kills-release' };
  const pool = await startAgentPool({ ...address, agents: PROCESSES, library: release?.library });
  const { connectFleet } = moduleOf('conclave', release?.library);
  const fleet = await connectFleet({ ...address, timeoutMs: PATIENCE_MS });
  const elections: number[] = [];
  let onTerm: (term: number) => void = () => undefined;
  fleet.onEvent('task.assigned', (_, __, { term }) => onTerm(term));
  return {
    name: release?.name ?? 'Conclave',
    killLeader: async () => {
      const { leader, term } = await fleet.status();
      const submitting = setInterval(() => void fleet.submit({ type: 'work' }), SUBMIT_EVERY_MS);
      await delay(50);
      const assigned = new Promise<number>((resolve) => {
        onTerm = (now) => {
          if (now > term) resolve(performance.now());
        };
      });
      const startedAt = performance.now();
      const killed = pool.kill(leader ?? '');
      const ms = (await assigned) - startedAt;
      clearInterval(submitting);
      elections.push((await fleet.status()).election.durationMs ?? NaN);
      await (
        await killed
      )();
      // Let the restarted agent exchange heartbeats with all others, as in a settled fleet.
      await delay(HEARD_MS);
      return ms;
    },
    explain: () =>
      `the median election took ${quantile(elections, 0.5)} ms from the suspicion to the claim; the rest is the time until somebody ` +
      'suspects, and until the new leader has read the ledger and assigned a task',
    close: async () => {
      await fleet.close();
      await pool.end();
    },
  };
}
