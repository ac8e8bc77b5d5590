/** What the rows of the benchmark of idle tasks share. */
import type { ChildProcess } from 'node:child_process';
import type { Usage } from '../agent-pool.ts';
import { untilIdle, type AgentSettings } from '../archived/site.ts';
import { ask } from '../processes.ts';

export const LANES = 200;
/** Idle actors leave memory at once, and request keys expire soon, so that memory has only what lasts. */
export const bare: AgentSettings = { coldAfterMs: 1, warmBytes: 1, requestWindowMs: 5_000 };
/** Filling a fleet keeps the leader busy for long stretches. */
export const patient: AgentSettings = {
  appendTimeoutMs: 60_000,
  appendResignReplicatedMs: 120_000,
  leaderSilenceMs: 60_000,
  deadAfterIntervals: 60,
};

export async function heldBytesOf(agent: ChildProcess): Promise<number> {
  await untilIdle(agent);
  // Buffers are freed after the collection that finds them unused.
  await ask(agent, 'heap');
  const { heapBytes, bufferBytes } = await ask<Usage>(agent, 'heap');
  return heapBytes + bufferBytes;
}
