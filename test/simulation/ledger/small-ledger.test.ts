/** Retention and snapshots follow the size of the ledger's stream, with the default settings. */
import { expect, test } from 'vitest';
import { LEDGER_BYTES_MIN, MIB, settingsWithin } from '../../../src/domain/capacity/ledger-size.ts';
import { defaultSettings } from '../../../src/domain/settings/settings.ts';
import { defaultCharts } from '../../../src/runtime/node.ts';
import { Stage } from '../behaviours/stage.ts';

const payload = { filler: 'x'.repeat(200_000) };

async function smallFleet(): Promise<Stage> {
  const stage = new Stage(defaultCharts, 1, { world: { ledgerBytesMax: LEDGER_BYTES_MIN } });
  stage.join({ a: { priority: 2, slots: 4 }, b: { priority: 1, slots: 4 } });
  await stage.led('a');
  return stage;
}

/** Runs tasks one after the other, and returns the largest size that the ledger had. */
async function largestDuring(
  stage: Stage,
  { tasks, pauseMs }: { tasks: number; pauseMs: number },
): Promise<number> {
  let largest = 0;
  for (let i = 0; i < tasks; i += 1) {
    const task = await stage.ask(stage.client.submit({ type: 'work', payload }));
    await stage.ask(task.result());
    largest = Math.max(largest, stage.world.ledger(stage.fleet.name).bytes);
    if (pauseMs > 0) await stage.run(pauseMs);
  }
  return largest;
}

test.each([
  ['a burst', 0],
  ['steady work', 1_000],
])('%s of more than the ledger holds never brings it near the point of refusing work', async (_, pauseMs) => {
  const stage = await smallFleet();
  expect(await largestDuring(stage, { tasks: 100, pauseMs })).toBeLessThan(0.7 * LEDGER_BYTES_MIN);
  expect(stage.ledger.counts.outcomes.completed).toBe(100);
  expect(stage.checker.problems).toEqual([]);
});

test('ended tasks never take the room of new ones', () => {
  const { keptBytesMax, endedTasksBytesMax, decidedProposalsBytesMax } = settingsWithin(
    defaultSettings,
    LEDGER_BYTES_MIN,
  );
  expect([keptBytesMax, endedTasksBytesMax, decidedProposalsBytesMax]).toEqual([3 * MIB, MIB, MIB / 4]);
  expect(settingsWithin(defaultSettings, 1024 * MIB)).toBe(defaultSettings);
});

test('a backlog that three snapshots could not hold is refused without a value stream', async () => {
  const stage = await smallFleet();
  stage.world.ledger('default').values.refusal = 'maximum number of streams reached';
  const flood = async (): Promise<void> => {
    for (let i = 0; i < 30; i += 1)
      await stage.ask(stage.client.submit({ type: 'work', payload, delayMs: 3_600_000 }), 60_000);
  };
  await expect(flood()).rejects.toThrow(`the fleet has reached its limit of ${3 * MIB} bytes`);
});
