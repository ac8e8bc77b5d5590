/**
 * Time and peak memory of `conclave backup` and `conclave restore` for a fleet of 1 GiB, beside those of the `nats` command for the same
 * three streams. It reads the memory from /proc, so it needs Linux.
 */
import { joinFleet, startPrivateServer } from 'conclave';
import { spawn, spawnSync } from 'node:child_process';
import { randomBytes, randomInt } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { machineText } from './report/machine.ts';

const MIB = 2 ** 20;
const FLEET_BYTES = 1_024 * MIB;
const SMALL_TASKS = 20_000;
const PATIENCE_MS = 300_000;
const rounds = Number(process.env['ROUNDS'] ?? '') || 3;
/** Names of payloads. Default: all. */
const rows = process.argv.slice(2);
const streams = {
  snapshots: 'CONCLAVE-SNAPSHOTS_default',
  ledger: 'CONCLAVE_default',
  values: 'CONCLAVE-VALUES_default',
};

/** The server compresses an archive, and a verification must decompress it. So both extremes are measured. */
const payloads: Readonly<Record<string, () => string>> = {
  random: () => randomBytes(0.75 * MIB).toString('base64'),
  text: () =>
    Array.from(
      { length: 16_000 },
      (_, i) => `order ${i} of customer ${randomInt(1e6)} was shipped for ${randomInt(1e4)} cents`,
    ).join('; '),
};

type Operation = 'backup' | 'restore';
type Line = readonly [program: string, ...words: string[]];

const tools: Readonly<Record<string, (operation: Operation, folder: string) => Line[]>> = {
  conclave: (operation, folder) => [[process.execPath, 'dist/lib/command.cjs', operation, folder]],
  nats: (operation, folder) =>
    Object.entries(streams).map(([name, stream]) => {
      const source = operation === 'backup' ? [stream] : [];
      return ['.local/bin/nats', 'stream', operation, '--no-progress', ...source, join(folder, name)];
    }),
};

interface Cost {
  readonly seconds: number;
  readonly mebibytes: number;
}

async function fill(servers: string, payload: () => string): Promise<void> {
  const settings = { leaderSilenceMs: PATIENCE_MS, deadAfterIntervals: 300 };
  const agent = await joinFleet({
    servers,
    id: 'filler',
    settings,
    timeoutMs: PATIENCE_MS,
    handleSignals: false,
  });
  for (let i = 0; i < SMALL_TASKS; i += 100)
    await agent.fleet.submitMany(Array.from({ length: 100 }, (_, n) => ({ type: 'small', payload: i + n })));
  for (let bytes = 0; bytes < FLEET_BYTES;) {
    const text = payload();
    await agent.fleet.submit({ type: 'large', payload: text });
    bytes += text.length;
  }
  await agent.leave();
}

async function measure(lines: readonly Line[], url: string): Promise<Cost> {
  // Otherwise one command would wait for the disk to take what the command before it has left unsynced.
  spawnSync('sync');
  const began = performance.now();
  let kibibytes = 0;
  for (const [program, ...words] of lines) {
    const child = spawn(program, [...words, '--no-context'], {
      env: { PATH: process.env['PATH'], HOME: process.env['HOME'], NATS_URL: url },
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    let said = '';
    child.stderr.on('data', (data: Buffer) => (said += data.toString()));
    const sampler = setInterval(() => {
      const status = readFileSync(`/proc/${child.pid}/status`, 'utf8');
      kibibytes = Math.max(kibibytes, Number(/VmHWM:\s*(\d+)/.exec(status)?.[1] ?? 0));
    }, 20);
    const [code] = (await once(child, 'exit')) as [number | null];
    clearInterval(sampler);
    if (code !== 0) throw new Error(`${words.join(' ')} ended with ${code}: ${said}`);
  }
  return { seconds: (performance.now() - began) / 1_000, mebibytes: kibibytes / 1_024 };
}

async function withServer<T>(use: (url: string) => Promise<T>): Promise<T> {
  const server = await startPrivateServer();
  return use(server.url).finally(() => server.stop());
}

/** The median time, the range of times, and the highest memory. */
function summaryOf(costs: readonly Cost[]): string {
  const times = costs.map(({ seconds }) => seconds).sort((a, b) => a - b);
  const [least, median, most] = [0, times.length >> 1, -1].map((at) => times.at(at)?.toFixed(1));
  return `${median} s (${least} to ${most}), ${Math.round(Math.max(...costs.map(({ mebibytes }) => mebibytes)))} MiB`;
}

console.log(machineText());
for (const [name, payload] of Object.entries(payloads)) {
  if (rows.length > 0 && !rows.includes(name)) continue;
  const costs = new Map<string, Cost[]>();
  const note = (row: string, cost: Cost): unknown => costs.set(row, [...(costs.get(row) ?? []), cost]);
  await withServer(async (source) => {
    await fill(source, payload);
    for (let round = 0; round < rounds; round += 1) {
      for (const [tool, linesOf] of Object.entries(tools)) {
        const folder = mkdtempSync(join(tmpdir(), 'conclave-bench-'));
        try {
          note(`${tool} backup`, await measure(linesOf('backup', folder), source));
          note(`${tool} restore`, await withServer((target) => measure(linesOf('restore', folder), target)));
        } finally {
          rmSync(folder, { recursive: true });
        }
      }
    }
  });
  for (const [row, each] of costs) console.log(`${name}, ${row}: ${summaryOf(each)}`);
}
