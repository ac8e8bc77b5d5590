/** What the rows of the benchmark of idle tasks share. */
import type { ChildProcess } from 'node:child_process';
import { globSync, readFileSync, statSync } from 'node:fs';
import { sumOf } from '../../src/lib/sum.ts';
import type { Usage } from '../agent-pool.ts';
import { figure, MIB, report, untilIdle, type AgentSettings, type Site } from '../archived/site.ts';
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

/** It needs Linux. */
export function reportBroker({ server }: Site): void {
  const peakKib = Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${server.pid}/status`, 'utf8'))?.[1]);
  const stored = sumOf(
    globSync(`${server.storeDir}/**/*.blk`),
    (path) => statSync(path, { throwIfNoEntry: false })?.size ?? 0,
  );
  report(
    'nats-server so far',
    `at most ${figure(peakKib / 1_024)} MiB resident; ${figure(stored / MIB)} MiB on disk`,
  );
}
