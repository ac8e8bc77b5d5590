/** When a standby warms up, and that its simulated fail-over touches nothing outside the simulation. */
import { createHook } from 'node:async_hooks';
import { setImmediate as turn } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { defaultCharts } from '../../../src/runtime/node.ts';
import { WarmUp } from '../../../src/sdk/agent/warm-up.ts';
import { warmUpScript } from '../../../src/simulation/warm-up-script.ts';
import { Stage } from '../behaviours/stage.ts';

const STEPS = 12;

/** `a` leads, `b` and `c` are standbys, and `d` is dormant. */
async function settledStage() {
  const stage = new Stage(defaultCharts, 1, { settings: { standbysMax: 2 } });
  stage.join({ a: { priority: 9 }, b: { priority: 6 }, c: { priority: 3 }, d: {} });
  await stage.led('a');
  await stage.run(3_000);
  return stage;
}

/** A process with these agents. The test ends each pause, and a step of the script takes 1 ms. */
async function processWith(...ids: string[]) {
  const stage = await settledStage();
  const host = {
    runs: 0,
    steps: 0,
    collections: 0,
    isBroken: false,
    pauses: [] as ((busyShare: number) => void)[],
    end: null,
  };
  function* script() {
    host.runs += 1;
    if (host.isBroken) throw new Error('no such file');
    for (let i = 0; i < STEPS; i += 1) yield (host.steps += 1);
  }
  const warmUp = new WarmUp({
    now: () => host.steps,
    pause: () => new Promise((resolve) => host.pauses.push(resolve)),
    watchCollections: () => {
      const before = host.collections;
      return () => host.collections > before;
    },
    script: () => Promise.resolve(script()),
  });
  const ended = new Promise((resolve) => (host.end = resolve));
  for (const id of ids) warmUp.add(stage.node(id), ended);
  const pass = async (pauses: number, busyShare = 0) => {
    for (let i = 0; i < pauses; i += 1) {
      host.pauses.shift()?.(busyShare);
      await turn();
    }
  };
  return { stage, host, pass };
}

test('the likely successor warms up after one pause, in slices, and once for all agents of its process', async () => {
  const { host, pass } = await processWith('b', 'c');
  for (const steps of [0, 5, 10, STEPS]) {
    expect(host.steps).toBe(steps);
    await pass(1);
  }
  await pass(100);
  expect(host.runs).toBe(1);
});

test('another standby warms up only when it comes to rank first', async () => {
  const { stage, host, pass } = await processWith('c');
  await pass(20);
  expect(host.runs).toBe(0);
  stage.fleet.kill('b');
  await stage.run(5_000);
  await pass(1);
  expect(host.runs).toBe(1);
});

test('a leader and a dormant agent do not warm up', async () => {
  const { host, pass } = await processWith('a', 'd');
  await pass(20);
  expect(host.runs).toBe(0);
});

test('a busy standby waits until it is idle', async () => {
  const { host, pass } = await processWith('b');
  await pass(20, 0.9);
  expect(host.runs).toBe(0);
  await pass(1);
  expect(host.runs).toBe(1);
});

test('a garbage collection repeats the warm-up, but only after sixty pauses', async () => {
  const { host, pass } = await processWith('b');
  await pass(3);
  host.collections += 1;
  await pass(59);
  expect(host.runs).toBe(1);
  await pass(1);
  expect(host.runs).toBe(2);
});

test.each(['leaves', 'is elected'])('no slice follows when the standby %s', async (what) => {
  const { stage, host, pass } = await processWith('b');
  await pass(1);
  if (what === 'leaves') stage.fleet.leave('b');
  else {
    stage.fleet.kill('a');
    await stage.led('b');
  }
  await pass(20);
  expect(host.steps).toBe(5);
});

test('no timer is set after the last agent has ended', async () => {
  const { host, pass } = await processWith('b');
  host.end();
  await pass(1);
  expect(host).toMatchObject({ runs: 0, pauses: [] });
});

test('a warm-up that fails is neither thrown nor repeated', async () => {
  const { host, pass } = await processWith('b');
  host.isBroken = true;
  await pass(100);
  expect(host).toMatchObject({ runs: 1, pauses: [] });
});

test('the script is short, meets no fault, and uses no real timer, connection or random number', async () => {
  const spies = [vi.spyOn(Math, 'random'), vi.spyOn(silentLog, 'warn'), vi.spyOn(silentLog, 'error')];
  const resources = new Set();
  const hook = createHook({ init: (_, type) => void resources.add(type) });
  onTestFinished(() => {
    hook.disable();
    for (const spy of spies) spy.mockRestore();
  });
  await turn();
  for (const spy of spies) spy.mockClear();
  hook.enable();
  let steps = 0;
  for (const _ of warmUpScript()) steps += await Promise.resolve(1);
  expect([...resources]).toEqual(['PROMISE']);
  expect(spies.flatMap(({ mock }) => mock.calls)).toEqual([]);
  expect(steps).toBeLessThan(1_000);
});

test('a seeded simulation is the same while the script runs between its steps', async () => {
  const run = async (between: () => unknown) => {
    const stage = await settledStage();
    for (let i = 0; i < 1_000; i += 1) {
      if (i % 100 === 0) await stage.submit({});
      await stage.world.advance(1);
      between();
    }
    return stage.world.trace.hash;
  };
  const script = warmUpScript();
  expect(await run(() => script.next())).toBe(await run(() => null));
  expect(script.next().done).toBe(true);
});
