/** Describes the machine for the report. */
import { closeSync, fdatasyncSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { cpus, loadavg, release, tmpdir, totalmem, type } from 'node:os';
import { join } from 'node:path';
import { quantile } from '../measures/figures.ts';

const WRITES = 100;
/** Other load distorts the ratios too: it hurts contestants with many round trips more than those that batch. */
const BUSY = ', so **other work disturbed it: measure again**';

export function machineText(): string {
  const [{ model } = { model: 'unknown' }] = cpus();
  const [load = 0] = loadavg();
  const isBusy = load > cpus().length / 2;
  return [
    `${cpus().length} cores (${model.trim()}), ${Math.round(totalmem() / 1e9)} GB, ${type()} ${release()}`,
    `Node ${process.version.slice(1)}`,
    `an fsync takes ${fsyncMs().toFixed(2)} ms`,
    `load before it began: ${load.toFixed(1)}${isBusy ? BUSY : ''}`,
  ].join('; ');
}

/** Measured in the folder where the servers keep their data. A value near 0 means that it is not on a disk. */
function fsyncMs(): number {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-bench-fsync-'));
  const file = openSync(join(folder, 'file'), 'w');
  const data = Buffer.alloc(4_096);
  const times = Array.from({ length: WRITES }, () => {
    const startedAt = performance.now();
    writeSync(file, data);
    fdatasyncSync(file);
    return performance.now() - startedAt;
  });
  closeSync(file);
  rmSync(folder, { recursive: true });
  return quantile(times, 0.5);
}
