/**
 * An agent that is told to leave ends within `leaveGraceMs`, whatever its state and whatever the broker does. The clock is
 * simulated, so the bound is exact.
 */
import { describe, expect, test } from 'vitest';
import { defaultSettings } from '../../../src/domain/settings/settings.ts';
import { defaultCharts } from '../../../src/runtime/node.ts';
import { Stage } from '../behaviours/stage.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';

const { leaveGraceMs } = defaultSettings;
const LONG_MS = 3_600_000;
const deaf = { ms: LONG_MS, isUnresponsive: true };

/** The state of `w` when it is told to leave. */
const lives: Readonly<Record<string, (stage: Stage) => Promise<void>>> = {
  'is waiting to join': async (stage) => {
    stage.join({ w: { electable: false } });
    await stage.run(1_000);
  },
  'is idle': async (stage) => {
    stage.join({ a: {}, w: { electable: false } });
    await stage.stand({ a: 'alive', w: 'alive' });
  },
  'runs a handler that never stops': async (stage) => {
    stage.join({ a: { handlers: {} }, w: { electable: false } });
    await stage.stand({ a: 'alive', w: 'alive' });
    await stage.becomes(await stage.submit(deaf), 'running');
  },
  'leads, idle': async (stage) => {
    stage.join({ w: {} });
    await stage.led('w');
    await stage.stand({ w: 'alive' });
  },
  'leads and runs a handler that never stops': async (stage) => {
    stage.join({ w: { priority: 1 }, b: { handlers: {} } });
    await stage.led('w');
    await stage.stand({ w: 'alive', b: 'alive' });
    await stage.becomes(await stage.submit(deaf), 'running');
  },
  'stands by': async (stage) => {
    stage.join({ a: { priority: 1 }, w: {} });
    await stage.led('a');
    await stage.stand({ w: 'alive' });
  },
};

function silence(stage: Stage): void {
  for (const host of stage.world.hosts) host.cut();
}

/** What the broker does at that moment, and later. */
const brokers: Readonly<Record<string, (stage: Stage) => void | Promise<void>>> = {
  'goes on': () => undefined,
  'ends with it': (stage) => {
    stage.world.broker.restart(LONG_MS);
  },
  'ends a moment later': (stage) => {
    stage.world.after(0, () => {
      stage.world.broker.restart(LONG_MS);
    });
  },
  'ends when its work is handed back': (stage) => {
    stage.world.after(leaveGraceMs * 0.8, () => {
      stage.world.broker.restart(LONG_MS);
    });
  },
  'falls silent a moment later': (stage) => {
    stage.world.after(0, () => {
      silence(stage);
    });
  },
  'ended before': async (stage) => {
    stage.world.broker.restart(LONG_MS);
    await stage.run(3_000);
  },
  'falls silent': (stage) => {
    silence(stage);
  },
  'has been silent': async (stage) => {
    silence(stage);
    await stage.run(5_000);
  },
  'comes and goes': (stage) => {
    for (let at = 0; at < leaveGraceMs; at += 700)
      stage.world.after(at, () => {
        stage.world.broker.restart(400);
      });
  },
};

describe.each(Object.entries(brokers))('the broker %s', (_, strike) => {
  test.each(Object.entries(lives))('an agent that %s shuts down in time', async (_, live) => {
    const stage = new Stage(defaultCharts, 1);
    await live(stage);
    await strike(stage);
    const publishedAt = stage.world.now;
    stage.node('w').leave();
    // Told again, it has no more time.
    stage.world.after(leaveGraceMs / 2, () => stage.fleet.leave('w'));
    await stage.until('w has ended', () => stage.fleet.ended.has('w'), 2 * leaveGraceMs);
    expect(stage.world.now - publishedAt).toBeLessThanOrEqual(leaveGraceMs);
    expect(stage.fleet.ended.get('w')).toBeNull();
  });
});

test('an agent that returns after all have left leads as quickly as in a new fleet', async () => {
  const stage = new Stage(defaultCharts, 1);
  const joinsIn = async (): Promise<number> => {
    const begunAt = stage.world.now;
    stage.join({ w: {} });
    await stage.stand({ w: 'alive' });
    return stage.world.now - begunAt;
  };
  const first = await joinsIn();
  for (let time = 0; time < 3; time += 1) {
    await stage.run(5_000);
    stage.fleet.leave('w');
    await stage.ends('w', null);
    expect(await joinsIn()).toBeLessThan(first + 200);
  }
  stage.over();
});

test('a fleet that stops with its broker shuts down in time, and idle agents sooner', async () => {
  const stage = new Stage(defaultCharts, 1);
  const ids = Array.from({ length: 15 }, (_, i) => `agent_${i}`);
  stage.join(Object.fromEntries(ids.map((id, i) => [id, { priority: i }])));
  await stage.stand(Object.fromEntries(ids.map((id) => [id, 'alive'])));
  for (let i = 0; i < 5; i++) await stage.becomes(await stage.submit(deaf), 'running');
  for (const id of ids) stage.node(id).leave();
  stage.world.broker.restart(LONG_MS);
  await stage.run(leaveGraceMs / 2);
  expect(stage.fleet.nodes.size).toBe(5);
  await stage.run(leaveGraceMs / 2);
  expect([...stage.fleet.nodes.keys()]).toEqual([]);
});

test('resuming an agent that is leaving fails none of the tasks that it turns away', async () => {
  const { joinFleet, connectFleet, pass, sleep } = simulateFleet({ seed: 1 });
  const tasks = { nap: ({ payload }) => sleep(payload) };
  const agent = await joinFleet({ id: 'ada', slots: 2, tasks });
  const fleet = await connectFleet();
  await fleet.submit({ type: 'nap', payload: 5_000 });
  await pass(100);
  const left = agent.leave();
  await pass(100);
  await fleet.resume('ada');
  const task = await fleet.submit({ type: 'nap', payload: 0 });
  await left;
  await joinFleet({ id: 'bob', tasks });
  expect(await task.outcome()).toMatchObject({ status: 'completed' });
  expect((await fleet.task(task.id)).attempts.map(({ agent: id }) => id)).toEqual(['ada', 'bob']);
});
