/** Timers that a fail-over does not wait for. Each hop takes 1 ms of virtual time and a commit none, so a duration counts hops. */
import { expect, test, vi } from 'vitest';
import { defaultCharts } from '../../../src/runtime/node.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';
import { Stage } from '../behaviours/stage.ts';

/** The idle probes are 4 s apart, so the test decides what happens before the next one. */
async function settledStage() {
  const stage = new Stage(defaultCharts, 1, {
    world: { latencyMs: { min: 1, max: 1 }, commitMs: { min: 0, max: 0 } },
    settings: { probeIntervalMs: 10_000, leaderSilenceMs: 20_000 },
  });
  stage.join({ a: { priority: 3 } });
  await stage.led('a', 30_000);
  stage.join({ b: { capabilities: ['b'] } });
  await stage.run(12_000);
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

/** `b` and `c` are standbys, in that order. The leader runs every task, so no report reveals its death. */
async function stageWithStandbys(seed: number) {
  const stage = new Stage(defaultCharts, seed, {
    world: { latencyMs: { min: 1, max: 1 }, commitMs: { min: 0, max: 0 } },
  });
  stage.join({ a: { priority: 3, capabilities: ['a'] } });
  await stage.led('a', 30_000);
  stage.join({ b: { priority: 2 }, c: { priority: 1 } });
  await stage.run(5_000 + 10 * seed);
  return stage;
}

test.for([0, 1, 2, 3, 4, 5, 6, 7, 8, 9])(
  'the death of a working leader is noticed within 32 ms (%i)',
  async (seed) => {
    const stage = await stageWithStandbys(seed);
    await stage.submit({ ms: 0 }, { requiredCapabilities: ['a'] });
    await stage.run(60);
    stage.fleet.kill('a');
    // Then one round trip each for the probe, the ledger's bounds and the term-start.
    expect(await hopsUntil(stage, () => stage.node('b').isLeader)).toBeLessThanOrEqual(32 + 6);
    stage.over();
  },
);

test('only the first standby probes more often, and only while entries arrive', async () => {
  const stage = await stageWithStandbys(1);
  const inbox = subjectsOf(stage.fleet.name).inbox('a');
  const spies = ['b', 'c'].map((id) => vi.spyOn(stage.node(id).ports.bus, 'request'));
  const probesIn = async (ms: number) => {
    for (const spy of spies) spy.mockClear();
    await stage.run(ms);
    return spies.map(({ mock }) => mock.calls.filter(([{ subject }]) => subject === inbox).length);
  };
  await stage.submit({ ms: 0 }, { requiredCapabilities: ['a'] });
  await stage.run(10);
  expect(await probesIn(200)).toEqual([6, 2]);
  await stage.run(500);
  expect(await probesIn(1_000)).toEqual([10, 10]);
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
