/** An HTTP server in its own process, which reports its resource usage. This file has both the parent's side and the child's. */
import { startHttpServer } from 'conclave';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { ask, endProcess, failIfCrashed } from './processes.ts';

/** Usage since the previous request. */
export interface HttpUsage {
  /** CPU time of the whole process. */
  readonly cpuMs: number;
  /** The longest event loop stall of the main thread. */
  readonly stallMsMax: number;
  /** Current resident memory. */
  readonly residentBytes: number;
  /** Peak resident memory. */
  readonly peakBytes: number;
}

export interface WatchedHttp {
  readonly url: string;
  usage(): Promise<HttpUsage>;
  /** Heap and buffers, after a collection. */
  heldBytes(): Promise<number>;
  end(): Promise<void>;
}

interface Address {
  readonly servers: string;
  readonly fleet: string;
}

const ROLE = 'watched-http';
const RESOLUTION_MS = 5;

/** Resolves when it has read the ledger. It exits with this process. */
export async function startWatchedHttp({ servers, fleet }: Address): Promise<WatchedHttp> {
  const child = fork(fileURLToPath(import.meta.url), [ROLE, servers, fleet], {
    execArgv: [...process.execArgv, '--expose-gc'],
  });
  child.once('exit', failIfCrashed);
  const [url] = (await once(child, 'message')) as [string];
  while ((await fetch(`${url}/coordination/status`)).status === 503) await delay(20);
  return {
    url,
    usage: () => ask(child, 'usage'),
    heldBytes: () => ask(child, 'heldBytes'),
    end: () => endProcess(child),
  };
}

async function serve(address: Address): Promise<void> {
  const http = await startHttpServer({ ...address, port: 0, requestsPerSecond: 1_000_000 });
  const stalls = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
  stalls.enable();
  let before = process.cpuUsage();
  process.on('message', (question) => {
    if (question === 'heldBytes') {
      // Buffers are freed after the collection that finds them unused.
      for (let round = 0; round < 2; round += 1) globalThis.gc?.();
      const { heapUsed, arrayBuffers } = process.memoryUsage();
      process.send?.(heapUsed + arrayBuffers);
      return;
    }
    const { user, system } = process.cpuUsage(before);
    before = process.cpuUsage();
    const usage: HttpUsage = {
      cpuMs: (user + system) / 1_000,
      stallMsMax: Math.max(0, stalls.max / 1e6 - RESOLUTION_MS),
      residentBytes: process.memoryUsage().rss,
      peakBytes: process.resourceUsage().maxRSS * 1_024,
    };
    stalls.reset();
    process.send?.(usage);
  });
  process.on('disconnect', () => process.exit(0));
  process.send?.(http.url);
}

const [role, servers = '', fleet = ''] = process.argv.slice(2);
if (role === ROLE) await serve({ servers, fleet });
