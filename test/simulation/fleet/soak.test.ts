/** The short form of `make soak`: a steady load stays steady. */
import { expect, test } from 'vitest';
import { actors, soakLoads } from '../support/soak-loads.ts';
import { soak } from '../support/soak-run.ts';

test('64,000 instances of 10 KB take 200 events a second, scaled down, at a fraction of their size each', async () => {
  const { calls, refusals, problems, peaks, bytes } = await soak(
    (stage) => [actors(stage, 64_000, 200, { keepsHistory: true })],
    1,
  );
  expect([...refusals.keys(), ...problems]).toEqual([]);
  expect(peaks.memory).toBeLessThan(0.5);
  expect((bytes.ledger + bytes.stream) / calls).toBeLessThan(2_500);
});

test.each(['uploads', 'fast-uploads'] as const)(
  '%s beside long-lived data are never refused',
  async (name) => {
    const { refusals, problems, peaks, bytes } = await soak(soakLoads[name], name === 'uploads' ? 36 : 12);
    expect([...refusals.keys(), ...problems]).toEqual([]);
    // The long-lived data has been copied, and its first copy has been purged.
    expect(bytes.stream - bytes.changed).toBeGreaterThan(peaks.live * 3_500_000);
    expect(peaks.stream).toBeLessThan(0.9);
  },
);
