/** A server with the shipped configuration, a leader without handlers, a worker and a client; and how figures are printed. */
import { connectFleet, startPrivateServer, type Fleet, type JoinOptions, type PrivateServer } from 'conclave';
import { execFile, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { startAgent, type Usage } from '../agent-pool.ts';
import { ask, startProcess } from '../processes.ts';
import type { Share } from '../report/profile.ts';

export const SCALE = Number(process.env['SCALE'] || 1);
export const MIB = 2 ** 20;
const PATIENCE_MS = 600_000;
/** A process is idle when it uses less CPU time than this in a second. */
const IDLE_CPU_MS = 50;

export type AgentSettings = NonNullable<JoinOptions['settings']>;

export class Site {
  readonly server: PrivateServer;
  readonly servers: string;
  readonly fleet: Fleet;
  readonly #children: ChildProcess[] = [];

  constructor(server: PrivateServer, fleet: Fleet) {
    this.server = server;
    this.servers = server.url;
    this.fleet = fleet;
  }

  /** The first becomes the leader. `library` is as in `AgentOptions`. */
  async startElectable(settings: AgentSettings, library?: string): Promise<ChildProcess> {
    const child = await startAgent({ ...this.#optionsOf(settings), isIdle: true, library });
    this.#children.push(child);
    return child;
  }

  async startProgram(
    name: `${'archive' | 'idle'}-${'worker' | 'generator'}` | 'idle-reader',
    settings: AgentSettings = {},
    library?: string,
  ): Promise<ChildProcess> {
    const program = fileURLToPath(new URL(`../${name}.js`, import.meta.url));
    const child = await startProcess(program, [JSON.stringify({ ...this.#optionsOf(settings), library })]);
    this.#children.push(child);
    return child;
  }

  /** Starts a leader and a worker, and returns the leader. */
  async start(settings: AgentSettings): Promise<ChildProcess> {
    const leader = await this.startElectable(settings);
    await this.startProgram('archive-worker');
    return leader;
  }

  /** The agents leave, since a next leader that found them all dead would hand over. */
  async stop(): Promise<void> {
    for (const child of this.#children.toReversed()) if (child.kill('SIGTERM')) await once(child, 'exit');
  }

  /** Blocks and index records. */
  async archiveBytes(): Promise<number> {
    return (await this.fleet.storage()).stream?.archiveBytes ?? 0;
  }

  async archivedRuns(): Promise<number> {
    return (await this.fleet.tasks({ limit: 1 })).archivedRuns ?? 0;
  }

  #optionsOf(settings: AgentSettings): JoinOptions {
    return { servers: this.servers, settings, id: `agent_${this.#children.length}`, timeoutMs: PATIENCE_MS };
  }
}

/** `prepare` runs before anything connects. */
export async function withSite(
  use: (site: Site) => Promise<void>,
  prepare?: (servers: string) => Promise<void>,
): Promise<void> {
  const server = await startPrivateServer({ binary: process.env['CONCLAVE_NATS_SERVER'] });
  try {
    await prepare?.(server.url);
    const site = new Site(server, await connectFleet({ servers: server.url, timeoutMs: PATIENCE_MS }));
    await use(site).finally(() => site.fleet.close().then(() => site.stop()));
  } finally {
    await server.stop();
  }
}

/** Takes a backup and stops the site's agents. `use` gets another server, with the restored streams and no agents. */
export async function withRestoredSite(site: Site, use: (restored: Site) => Promise<void>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-bench-'));
  const command = async (operation: string, url: string): Promise<void> => {
    const env = { PATH: process.env['PATH'], HOME: process.env['HOME'], NATS_URL: url };
    const words = ['dist/lib/command.cjs', operation, folder, '--no-context'];
    const seconds = await secondsOf(() => promisify(execFile)(process.execPath, words, { env }));
    report(`conclave ${operation}`, `${figure(seconds)} s`);
  };
  try {
    await command('backup', site.servers);
    await site.stop();
    await withSite(use, (servers) => command('restore', servers));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

export function scaled(count: number): number {
  return Math.ceil(SCALE * count);
}

export async function secondsOf(run: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await run();
  return (performance.now() - began) / 1_000;
}

/** Waits until the agent has finished its work in the background, such as archiving or loading the directory. */
export async function untilIdle(agent: ChildProcess): Promise<void> {
  let before = -Infinity;
  for (;;) {
    const { cpuMs } = await ask<Usage>(agent, 'usage');
    if (cpuMs - before < IDLE_CPU_MS) return;
    before = cpuMs;
    await delay(1_000);
  }
}

export function figure(value: number): string {
  return value.toLocaleString('en-US', { maximumFractionDigits: value < 100 ? 1 : 0 });
}

/** Targets apply only at the full scale. */
export function report(
  measure: string,
  result: string,
  target?: { readonly text: string; readonly isMet: boolean },
): void {
  const verdict =
    target === undefined || SCALE < 1 ? '' : `${target.text}: ${target.isMet ? 'met' : 'MISSED'}`;
  console.log(`| ${measure} | ${result} | ${verdict} |`);
}

export async function reportProfile(
  what: string,
  agent: ChildProcess,
  run: () => Promise<unknown>,
): Promise<void> {
  await ask(agent, 'profile');
  await run();
  const shares = await ask<readonly Share[]>(agent, 'profiled');
  report(
    `profile of ${what}`,
    shares.map(({ name, share }) => `${name} ${figure(100 * share)} %`).join(', '),
  );
}
