/** What every Clock and Random must do. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { pass } from './waiting.ts';
import type { ConformanceWorld, MakeWorld } from './world.ts';

/** Operating system timers may fire early by a fraction of a millisecond. */
const earlyMsMax = 1.5;

export function clockSuite(makeWorld: MakeWorld): void {
  describe('clock', () => {
    let world: ConformanceWorld;
    beforeEach(async () => {
      world = await makeWorld();
    });
    afterEach(() => world.stop());

    it('is monotonic, and fires a timer when it is due', async () => {
      const { clock } = world;
      const before = clock.now();
      await pass(world, 30);
      expect(clock.now() - before).toBeGreaterThanOrEqual(30 - earlyMsMax);
    });

    it('returns a plausible wall-clock time', () => {
      expect(world.clock.wallNow()).toBeGreaterThan(Date.UTC(2000, 0, 1));
    });

    it('never runs a timer before setTimeout has returned, not even one of 0 ms', async () => {
      const { clock } = world;
      const order: string[] = [];
      const ran = new Promise<void>((resolve) => {
        clock.setTimeout(() => {
          order.push('timer');
          resolve();
        }, 0);
        order.push('returned');
      });
      await world.settle(ran);
      expect(order).toEqual(['returned', 'timer']);
    });

    it('runs timers by their time, and those of 0 ms in the order they were set', async () => {
      const { clock } = world;
      const order: string[] = [];
      const immediate: string[] = [];
      clock.setTimeout(() => order.push('40'), 40);
      clock.setTimeout(() => order.push('10'), 10);
      clock.setTimeout(() => immediate.push('first'), 0);
      clock.setTimeout(() => immediate.push('second'), 0);
      // A process that was paused may find the others due before those of 0 ms have had their turn.
      await pass(world, 0);
      expect(immediate).toEqual(['first', 'second']);
      await pass(world, 60);
      expect(order).toEqual(['10', '40']);
    });

    it.each([0, 10])('does not run a cleared timer of %i ms', async (ms) => {
      const { clock } = world;
      let hasRun = false;
      const timer = clock.setTimeout(() => (hasRun = true), ms);
      clock.clearTimeout(timer);
      await pass(world, 30);
      expect(hasRun).toBe(false);
    });

    it('ignores clearing a timer that has already fired', async () => {
      const { clock } = world;
      const timer = clock.setTimeout(() => undefined, 0);
      await pass(world, 5);
      clock.clearTimeout(timer);
    });
  });

  describe('random', () => {
    it('generates numbers in [0, 1) and distinct alphanumeric ids', async () => {
      const world = await makeWorld();
      const numbers = Array.from({ length: 1_000 }, () => world.random.next());
      expect(Math.min(...numbers)).toBeGreaterThanOrEqual(0);
      expect(Math.max(...numbers)).toBeLessThan(1);
      expect(new Set(numbers).size).toBeGreaterThan(990);
      const ids = Array.from({ length: 1_000 }, () => world.random.id());
      expect(new Set(ids).size).toBe(1_000);
      for (const id of ids) expect(id).toMatch(/^[A-Za-z0-9]{11,}$/);
      await world.stop();
    });
  });
}
