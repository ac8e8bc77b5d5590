/** What the ports answer for a message that the broker holds and cannot load. None of the answers may suggest that it is gone. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { append, bytes, load, openLedger, readBounds, readSlot, saved } from './waiting.ts';
import type { MakeWorld } from './world.ts';

export function unreadableSuite(makeWorld: MakeWorld): void {
  describe('a damaged replica', () => {
    it('keeps its bounds and lists, and reports what it cannot read', async () => {
      const world = await makeWorld();
      onTestFinished(() => world.stop());
      const outcomeOf = <T>(ask: (done: (outcome: T) => void) => void) => world.settle(new Promise<T>(ask));
      const writer = await openLedger(world, await world.ledger('a'));
      const id = 'first1';
      const text = `the damaged message ${world.random.id()}`;
      await outcomeOf((done) => writer.values.create({ id, bytesMax: 1_048_576 }, done));
      const names: string[] = [];
      for (const [i, each] of ['first', text, 'last'].entries()) {
        await append(world, writer, { text: each, expectedLast: i });
        await outcomeOf((done) => writer.values.write({ id, data: bytes(each) }, done));
        names.push(await saved(world, writer, { sequence: i + 1, data: bytes(each) }));
      }
      await world.damageMessages(text);

      const reader = await openLedger(world, await world.ledger('b'));
      expect(await readSlot(world, reader, 2)).toEqual({
        kind: 'unavailable',
        reason: expect.stringContaining('holds entry 2 of the ledger, but cannot read it'),
        isUnreadable: true,
      });
      expect(await readBounds(world, reader)).toMatchObject({ first: 1, last: 3 });
      expect(await load(world, reader, names[1] ?? '')).toEqual({ kind: 'unreadable' });
      expect(await outcomeOf((done) => reader.values.read({ id, sequence: 2 }, done))).toEqual({
        kind: 'missing',
      });
      expect(await outcomeOf((done) => reader.values.describe(done))).toMatchObject({ first: 1, last: 3 });
    });

    it('lets a purge remove a damaged value, and no later one', async () => {
      const world = await makeWorld();
      onTestFinished(() => world.stop());
      const outcomeOf = <T>(ask: (done: (outcome: T) => void) => void) => world.settle(new Promise<T>(ask));
      const writer = await openLedger(world, await world.ledger('a'));
      const id = 'first1';
      const text = `the damaged message ${world.random.id()}`;
      await outcomeOf((done) => writer.values.create({ id, bytesMax: 33_554_432 }, done));
      // The last ones are in a later block of nats-server than the damaged one.
      for (const each of ['first', text, ...Array.from({ length: 40 }, () => 'x'.repeat(250_000))])
        await outcomeOf((done) => writer.values.write({ id, data: bytes(each) }, done));
      await world.damageMessages(text);

      const { values } = await openLedger(world, await world.ledger('b'));
      expect(await outcomeOf((done) => values.read({ id, sequence: 2 }, done))).toEqual({ kind: 'missing' });
      expect(await outcomeOf((done) => values.purge({ id, upTo: 40 }, done))).toEqual({ kind: 'purged' });
      expect(await outcomeOf((done) => values.describe(done))).toMatchObject({ first: 41, last: 42 });
    });
  });
}
