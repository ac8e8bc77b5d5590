/**
 * The time until a new agent leads an empty fleet: at once if all agents left cleanly, and otherwise after it has listened for a
 * peer that knows the fleet's time. `COMEBACKS=1000` sets the number of seeds.
 */
import { expect, test } from 'vitest';
import { defaultSettings } from '../../../src/domain/settings/settings.ts';
import { defaultCharts } from '../../../src/runtime/node.ts';
import { Stage } from '../behaviours/stage.ts';
import { sample } from '../../support/sample.ts';

const SEEDS = Number(process.env['COMEBACKS'] ?? sample({ large: 20, small: 5 }));
const listeningMs = 1.5 * defaultSettings.heartbeatIntervalMs;
/** Allows for the variation in message latency between elections. */
const AT_ONCE_MS = 500;

/** How the agents `a` and `b`, of which `a` leads, come to an end. */
const endings: Readonly<Record<string, (stage: Stage) => Promise<void>>> = {
  'all have left': async (stage) => {
    stage.fleet.leave('b');
    await stage.ends('b', null);
    stage.fleet.leave('a');
    await stage.ends('a', null);
  },
  'the last one was killed': async (stage) => {
    stage.fleet.leave('b');
    await stage.ends('b', null);
    stage.fleet.kill('a');
  },
  'another was killed before': async (stage) => {
    stage.fleet.kill('b');
    stage.fleet.leave('a');
    await stage.ends('a', null);
  },
  'all were killed': (stage) => {
    stage.fleet.kill('b');
    stage.fleet.kill('a');
    return Promise.resolve();
  },
};

test.each(Object.entries(endings))(
  `a new agent soon leads where %s, in ${SEEDS} fleets`,
  async (name, end) => {
    const delays: number[] = [];
    for (let seed = 1; seed <= SEEDS; seed++) {
      const stage = new Stage(defaultCharts, seed);
      stage.join({ a: { priority: 1 } });
      await stage.led('a');
      stage.join({ b: {} });
      await stage.stand({ a: 'alive', b: 'alive' });
      await stage.run((seed * 137) % 5_000);
      await end(stage);
      await stage.run((seed * 61) % 3_000);
      const begunAt = stage.world.now;
      stage.join({ c: {} });
      await stage.led('c', 30_000);
      delays.push(stage.world.now - begunAt);
      stage.over();
    }
    if (name === 'all have left') expect(Math.max(...delays)).toBeLessThan(AT_ONCE_MS);
    else expect(Math.min(...delays)).toBeGreaterThanOrEqual(listeningMs);
  },
);
