/** What every Bus must know of who subscribes to a subject, on NATS and simulated. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Bus, SubscriberPresence } from '../../src/ports.ts';
import { known, pass, REPLY_MS, untilStatus } from './waiting.ts';
import type { ConformanceWorld, MakeWorld } from './world.ts';

export function presenceSuite(makeWorld: MakeWorld): void {
  let world: ConformanceWorld;
  beforeEach(async () => {
    world = await makeWorld();
  });
  afterEach(() => world.stop());

  describe('bus: presence', () => {
    const subject = 'conformance.inbox.b';
    const find = (a: Bus, serverId: string | null, timeoutMs = REPLY_MS): Promise<SubscriberPresence> =>
      world.settle(
        new Promise((resolve) => {
          a.findSubscriber({ subject, serverId: serverId ?? '', timeoutMs }, resolve);
        }),
      );

    it('reports presence correctly despite a wildcard subscriber', async () => {
      const [a, b, watcher] = [await world.bus('a'), await world.bus('b'), await world.bus('watcher')];
      watcher.subscribe('conformance.inbox.>', () => undefined);
      await known(world, watcher);
      expect(b.serverId).not.toBeNull();
      expect(await find(a, b.serverId)).toBe('gone');
      const subscription = b.subscribe(subject, () => undefined);
      await known(world, b);
      expect(await find(a, b.serverId)).toBe('there');
      subscription.close();
      await known(world, b);
      expect(await find(a, b.serverId)).toBe('gone');
    });

    it('cannot confirm absence from a server that the subscriber did not use, but confirms presence', async () => {
      const [a, b] = [await world.bus('a'), await world.bus('b')];
      expect(await find(a, 'another', 300)).toBe('unknown');
      b.subscribe(subject, () => undefined);
      await known(world, b);
      expect(await find(a, 'another')).toBe('there');
    });

    it('is unknown while offline, and gives no answer after cancellation', async () => {
      const a = await world.bus('a');
      const { serverId } = a;
      const told: SubscriberPresence[] = [];
      a.findSubscriber({ subject, serverId: serverId ?? '', timeoutMs: 20 }, (each) => told.push(each))();
      await pass(world, 60);
      expect(told).toEqual([]);
      world.cut('a');
      await untilStatus(world, a, false);
      expect(a.serverId).toBeNull();
      expect(await find(a, serverId)).toBe('unknown');
    });
  });
}
