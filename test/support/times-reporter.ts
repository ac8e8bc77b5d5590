/** The reporter of `make test-times`: updates the rows of `test/times.tsv` for the files that have passed, and drops those of deleted files. */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Reporter, TestModule } from 'vitest/node';
import { recordedTimes, TIMES_FILE } from '../selection.ts';

const root = join(import.meta.dirname, '../..');

export default class TimesReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    const times = recordedTimes();
    for (const module of modules) {
      const { cpuSeconds } = module.meta() as { cpuSeconds?: number };
      if (module.state() === 'passed' && cpuSeconds !== undefined)
        times.set(module.relativeModuleId, { cpu: cpuSeconds, wall: module.diagnostic().duration / 1_000 });
    }
    const rows = [...times]
      .filter(([file]) => existsSync(join(root, file)))
      .map(([file, { cpu, wall }]) => `${file}\t${cpu.toFixed(1)}\t${wall.toFixed(1)}`);
    writeFileSync(TIMES_FILE, `${['file\tCPU seconds\twall seconds', ...rows.sort()].join('\n')}\n`);
  }
}
