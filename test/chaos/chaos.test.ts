/**
 * A fleet of real processes under faults of every kind. `make test-long` runs a short form under a seed of its own;
 * `make chaos MINUTES=n` runs a long one. `SEED=n` repeats a schedule.
 */
import { expect, test } from 'vitest';
import { binary } from '../support/nats-server.ts';
import { launch } from './launch.ts';
import { isLeaderInTime, isMostlyAtWork, problemsOf, textOf } from './report.ts';

const asked = Number(process.env['CHAOS_MINUTES'] ?? 0);
const isLong = asked > 0;
const minutes = isLong ? asked : 1.25;
const seed = process.env['SEED'] || String(Date.now() % 1_000_000);
const tasksPerSecond = Number(process.env['TASKS_PER_SECOND'] ?? (isLong ? 500 : 100));

test(
  'a fleet loses no acknowledged write under mixed faults, and recovers unaided',
  async () => {
    process.stdout.write(`SEED=${seed}\n`);
    const report = await launch({ seed, minutes, tasksPerSecond, isLowPriority: !isLong, binary });
    process.stdout.write(textOf(report));
    if (report.loopbackBecause !== null)
      process.stdout.write(`SKIPPED: cuts between servers and full disks: ${report.loopbackBecause}\n`);
    expect(problemsOf(report)).toEqual([]);
    // Timings mean nothing on a busy machine, so only the long run checks them.
    if (isLong) expect([isLeaderInTime(report), isMostlyAtWork(report)]).toEqual([true, true]);
  },
  minutes * 60_000 + 1_500_000,
);
