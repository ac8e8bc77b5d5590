/** An idempotency key names one task, whatever delay a repeat computes and however long the task waits. */
import { describe, expect, test } from 'vitest';
import { restore, snapshotOf } from '../../../src/domain/fleet/snapshot.ts';
import { canonical } from '../../../src/domain/checks/state-hash.ts';
import { defaultCharts } from '../../../src/runtime/node.ts';
import { decode, encode } from '../../../src/wire/encoding/codec.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';
import { digestOfTask } from '../../../src/runtime/leader/requests/submission.ts';
import { withoutDelayDigests } from '../../../src/runtime/leader/requests/delay-digests.ts';
import { Harness, taskOf } from '../../unit/support/harness.ts';
import { Stage } from '../behaviours/stage.ts';

const WINDOW_MS = 2_000;

async function keyFleet() {
  const stage = new Stage(defaultCharts, 1, {
    settings: { idempotencyWindowMs: WINDOW_MS },
  });
  stage.join({ a: {} });
  await stage.led('a');
  const plan = (delayMs?: number, more: object = {}): Promise<string> =>
    stage
      .submit({}, { idempotencyKey: 'noon', delayMs, ...more })
      .catch((error: unknown) => (error as { code: string }).code);
  const { bus } = stage.world.host('raw').ports(stage.fleet.name);
  /** A list under one key, as the HTTP server sends it. */
  const planBatch = (delays: readonly number[]): Promise<unknown> => {
    const tasks = delays.map((delayMs) => ({ type: 'work', payload: {}, delayMs }));
    const data = encode({ tasks, idempotencyKey: 'batch' }, 'json');
    const subject = subjectsOf(stage.fleet.name).api('submit');
    return stage.ask(
      new Promise((resolve) => {
        bus.request({ subject, data, timeoutMs: 5_000 }, (outcome) => {
          resolve(outcome.kind === 'reply' ? decode(outcome.data, outcome.headers) : outcome);
        });
      }),
    );
  };
  /** Lets time pass with an entry at its end, which removes expired keys. */
  const pass = async (ms: number): Promise<void> => {
    await stage.run(ms);
    await stage.submit({});
    const restored = restore(snapshotOf(stage.ledger, { lastHash: '' })).state;
    expect(canonical(restored)).toBe(canonical(stage.ledger));
  };
  return { stage, plan, planBatch, pass };
}

describe('an idempotency key', () => {
  test('a repeated submit may differ only in its delay', async () => {
    const { plan, planBatch } = await keyFleet();
    const id = await plan(60_000);
    expect([await plan(59_950), await plan(), await plan(60_000, { priority: 9 })]).toEqual([
      id,
      id,
      'CONFLICT',
    ]);
    const batch = await planBatch([60_000, 70_000]);
    expect(batch).toMatchObject({ ids: [expect.any(String), expect.any(String)] });
    expect(await planBatch([59_000, 69_000])).toEqual(batch);
    expect(await planBatch([60_000])).toMatchObject({ code: 'CONFLICT' });
  });

  test('a key lives while its task is open, and for the window after its end', async () => {
    const { stage, plan, pass } = await keyFleet();
    const id = await plan(10_000);
    await pass(9_000);
    expect(await plan(1_000)).toBe(id);
    await stage.becomes(id, 'completed');
    await pass(WINDOW_MS - 200);
    expect(await plan()).toBe(id);
    // No entry follows: the key of an idle fleet expires too.
    await stage.run(400);
    expect(await plan()).not.toBe(id);
    await pass(WINDOW_MS + 100);
    expect([stage.ledger.keys.size, stage.ledger.keysByWork.size]).toEqual([0, 0]);
    stage.over();
  });

  test('the key of a batch lives until its last task has ended', async () => {
    const { planBatch, pass } = await keyFleet();
    const batch = await planBatch([1, 10_000]);
    for (const ms of [6_000, 5_000]) {
      await pass(ms);
      expect(await planBatch([1, 10_000])).toEqual(batch);
    }
    await pass(WINDOW_MS);
    expect(await planBatch([1, 10_000])).not.toEqual(batch);
  });

  test('the key of a failed task lives on when the task is retried', async () => {
    const { stage, plan, pass } = await keyFleet();
    const task = { payload: { ms: 5_000, failures: 1 }, maxRetries: 0 };
    const id = await plan(1, task);
    await stage.becomes(id, 'failed');
    await stage.ask(stage.client.retry(id));
    await stage.becomes(id, 'completed');
    await pass(WINDOW_MS - 200);
    expect(await plan(1, task)).toBe(id);
  });
});

test('a stored digest that includes the delay matches a repeat with another delay, and nothing else', () => {
  const fleet = new Harness();
  const planned = (more: object) => {
    const task = taskOf({ idempotencyKey: 'noon', payload: 'null', ...more });
    return { ...task, digest: digestOfTask(task) };
  };
  const stored = planned({ delayMs: 60_000 });
  fleet.submit(stored);
  const matches = (more: object): boolean =>
    withoutDelayDigests(fleet, { key: 'k', digest: 'd', tasks: [planned(more)] }).tasks[0]?.digest ===
    stored.digest;
  expect([{ delayMs: 60_000 }, { delayMs: 20_000 }, { delayMs: 60_000, priority: 9 }].map(matches)).toEqual([
    true,
    true,
    false,
  ]);
});
