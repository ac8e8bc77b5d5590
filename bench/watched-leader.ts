/** A leader without handlers in a process of its own, which tells its CPU time and its longest turn of the event loop. */
import { joinFleet } from 'conclave';
import type { ChildProcess } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { startProcess } from './processes.ts';

const ROLE = 'leader';
export const FLEET = 'shop';
/** On a busy machine the questions must not meet an election, or a client that gives up. */
export const settings = {
  suspectAfterIntervals: 1_000,
  deadAfterIntervals: 2_000,
  leaderSilenceMs: 60_000,
  appendTimeoutMs: 60_000,
  appendResignReplicatedMs: 120_000,
};
export const timeoutMs = 600_000;

/** Since the previous request. */
export interface LeaderUsage {
  readonly cpuMs: number;
  /** The most CPU time between two turns of the event loop. */
  readonly turnMsMax?: number;
}

/** It answers each message with its `LeaderUsage`. */
export function startWatchedLeader(servers: string): Promise<ChildProcess> {
  const flags = process.execArgv.filter((flag) => /^--(conditions|cpu-prof)/.test(flag));
  return startProcess(fileURLToPath(import.meta.url), [ROLE, servers], flags);
}

/** Waits until a process has finished its work in the background, which would count towards the next answer. */
export async function untilQuiet(usage: () => Promise<LeaderUsage>): Promise<void> {
  while ((await usage()).cpuMs > 100) await delay(2_000);
}

function processCpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

/** The compiler's threads do not stall the event loop. Where the system does not tell them apart, they count too. */
function mainThreadCpuMs(): number {
  const path = '/proc/thread-self/schedstat';
  return existsSync(path) ? Number.parseInt(readFileSync(path, 'utf8'), 10) / 1e6 : processCpuMs();
}

async function lead(servers: string): Promise<void> {
  await joinFleet({ servers, fleet: FLEET, id: ROLE, settings, tasks: {} });
  let [askedAt, turnedAt, turnMsMax] = [0, 0, 0];
  const turn = (): void => {
    const now = mainThreadCpuMs();
    [turnMsMax, turnedAt] = [Math.max(turnMsMax, now - turnedAt), now];
  };
  setInterval(turn, 10);
  process.on('message', () => {
    turn();
    process.send?.({ cpuMs: processCpuMs() - askedAt, turnMsMax });
    [askedAt, turnMsMax] = [processCpuMs(), 0];
  });
  process.on('disconnect', () => process.exit(0));
  process.send?.('joined');
}

const [role, address = ''] = process.argv.slice(2);
if (role === ROLE) await lead(address);
