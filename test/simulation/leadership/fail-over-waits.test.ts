/** Timers that a fail-over does not wait for. Each hop takes 1 ms of virtual time and a commit none, so a duration counts hops. */
import { expect, test, vi } from 'vitest';
import { defaultCharts } from '../../../src/runtime/node.ts';
import { Stage } from '../behaviours/stage.ts';

/** Probes are 4 s apart, so the test decides what happens before the next one. */
async function settledStage() {
  const stage = new Stage(defaultCharts, 1, {
    world: { latencyMs: { min: 1, max: 1 }, commitMs: { min: 0, max: 0 } },
    settings: { probeIntervalMs: 10_000, leaderSilenceMs: 20_000 },
  });
  stage.join({ a: { priority: 3 } });
  await stage.led('a', 30_000);
  stage.join({ b: { capabilities: ['b'] } });
  await stage.run(11_000);
  return stage;
}

async function hopsUntil(stage: Stage, holds: () => boolean) {
  let hops = 0;
  for (; !holds() && hops < 10_000; hops += 1) await stage.world.advance(1);
  return hops;
}

test('a standby whose report finds no leader does not wait for its next probe', async () => {
  const stage = await settledStage();
  await stage.submit({ ms: 0 }, { requiredCapabilities: ['b'] });
  stage.fleet.kill('a');
  // One round trip each for the report, the probe, the ledger's bounds and the term-start.
  expect(await hopsUntil(stage, () => stage.node('b').isLeader)).toBeLessThanOrEqual(8);
  stage.over();
});

test('a doubt does not depose a leader that answers the probe', async () => {
  const stage = await settledStage();
  stage.node('b').elector.doubtLeader();
  await stage.run(2_000);
  expect(stage.ledger.term).toBe(1);
  stage.over();
});

/** Makes calls while nobody leads. Returns the number of requests in the two hops of the election's event, and of those after it. */
async function retriesOf(calls: number) {
  const stage = await settledStage();
  stage.fleet.kill('a');
  await stage.run(5);
  const answers = Promise.all(Array.from({ length: calls }, () => stage.client.limits()));
  await stage.run(1_000);
  stage.node('b').elector.doubtLeader();
  await hopsUntil(stage, () => stage.node('b').isLeader);
  const { mock } = vi.spyOn(stage.world.host('client').ports(stage.fleet.name).bus, 'request');
  await stage.run(2);
  const atOnce = mock.calls.length;
  await stage.ask(answers);
  await stage.run(1_000);
  stage.over();
  return { atOnce, later: mock.calls.length - atOnce };
}

test('calls that found no leader are sent once more, as soon as one is elected', async () => {
  expect(await retriesOf(5)).toEqual({ atOnce: 5, later: 0 });
});

test('a crowd of calls keeps its backoff', async () => {
  expect((await retriesOf(501)).atOnce).toBeLessThan(50);
});
