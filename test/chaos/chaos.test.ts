/**
 * A fleet of real processes under faults of every kind. `make test-long` runs a short form under a fixed seed;
 * `make chaos MINUTES=n` runs a long one under a seed that it draws and prints. `SEED=n` repeats a schedule. With an even
 * seed the fleet archives everything at once, unless `ARCHIVE` says otherwise.
 */
import { rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { binary } from '../support/nats-server.ts';
import { launch } from './launch.ts';
import { isLeaderInTime, isMostlyAtWork, problemsOf, textOf } from './report.ts';
import { faultKinds } from './schedule.ts';
import { isEagerRun } from '../archive/support/eager.ts';

/** Its short schedule has every kind of fault. After a change to `schedule.ts`, another seed may have to be found. */
const SHORT_SEED = '2656';

const asked = Number(process.env['CHAOS_MINUTES'] ?? 0);
const isLong = asked > 0;
const minutes = isLong ? asked : 1.25;
const seed = process.env['SEED'] || (isLong ? String(Date.now() % 1_000_000) : SHORT_SEED);
const isEager = isEagerRun(Number(seed) % 2 === 0);
const tasksPerSecond = Number(process.env['TASKS_PER_SECOND'] ?? (isLong ? 500 : 100));

test('a run that ends without a report says why', async () => {
  const options = { seed, minutes, tasksPerSecond, snapshotEntries: 2_000, binary: '/no/such/server' };
  const text = await launch(options).then(textOf, String);
  const folder = /its evidence is in (.+)$/.exec(text)?.[1];
  if (folder !== undefined) rmSync(folder, { recursive: true });
  expect(text).toMatch(/exit code 1.*\/no\/such\/server/s);
});

test(
  'a fleet loses no acknowledged write under mixed faults, and recovers unaided',
  async () => {
    process.stdout.write(`SEED=${seed}\n`);
    const snapshotEntries = isLong ? 4_000 : 2_000;
    const report = await launch({ seed, minutes, tasksPerSecond, snapshotEntries, isEager, binary });
    process.stdout.write(textOf(report));
    if (report.loopbackBecause !== null)
      process.stdout.write(`SKIPPED: cuts between servers and full disks: ${report.loopbackBecause}\n`);
    expect(problemsOf(report)).toEqual([]);
    for (const figure of ['confirmed', 'askedAgain', 'lost', 'doubled'] as const)
      expect(report.bank[figure], figure).toBeGreaterThan(0);
    if (isEager) expect(report.audit.recalled).toBeGreaterThan(0);
    if (seed === SHORT_SEED)
      expect(Object.keys(report.faults)).toEqual(
        expect.arrayContaining(faultKinds(report.loopbackBecause === null)),
      );
    // Timings mean nothing on a busy machine, so only the long run checks them.
    if (isLong) expect([isLeaderInTime(report), isMostlyAtWork(report)]).toEqual([true, true]);
  },
  minutes * 60_000 + 1_500_000,
);
