/** What every value stream must do. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { ValueStream, ValueReadOutcome } from '../../src/ports.ts';
import { noise, openLedger } from './waiting.ts';
import type { ConformanceWorld, MakeWorld } from './world.ts';

const id = 'first1';
const bytesMax = 1_048_576;

export function valueSuite(makeWorld: MakeWorld): void {
  describe('value stream', () => {
    let world: ConformanceWorld;
    let stream: ValueStream;
    beforeEach(async () => {
      world = await makeWorld();
      stream = (await openLedger(world, await world.ledger('a'))).values;
    });
    afterEach(() => world.stop());
    const outcomeOf = <T>(ask: (done: (outcome: T) => void) => void) => world.settle(new Promise<T>(ask));
    const info = () => outcomeOf((done) => stream.describe(done));
    const create = (wanted = id) => outcomeOf((done) => stream.create({ id: wanted, bytesMax }, done));
    const write = (data: Uint8Array, to = id) => outcomeOf((done) => stream.write({ id: to, data }, done));
    const purge = (upTo: number, of = id) => outcomeOf((done) => stream.purge({ id: of, upTo }, done));
    const read = async (sequence: number, from = id) => {
      const outcome = await outcomeOf<ValueReadOutcome>((done) => stream.read({ id: from, sequence }, done));
      return outcome.kind === 'message' ? Buffer.from(outcome.data).toString('hex') : outcome.kind;
    };
    const fill = async (count: number) => {
      await create();
      for (let i = 1; i <= count; i += 1) await write(Uint8Array.of(i));
    };

    it('is missing until it is created, and neither a read nor a write creates it', async () => {
      expect(await read(1)).toBe('missing');
      expect(await write(noise(10))).toMatchObject({ kind: 'unavailable' });
      expect(await info()).toEqual({ kind: 'missing' });
      expect(await create()).toEqual({ kind: 'found', id, first: 0, last: 0, bytes: 0, bytesMax });
    });

    it('keeps its id and its messages when it is created again', async () => {
      await fill(2);
      expect(await create('second2')).toMatchObject({ kind: 'found', id, first: 1, last: 2 });
    });

    it('returns a large message unchanged as soon as it has acknowledged it', async () => {
      await create();
      const data = noise(262_144);
      expect(await write(data)).toEqual({ kind: 'stored', sequence: 1 });
      expect(await read(1)).toBe(Buffer.from(data).toString('hex'));
      expect(await read(2)).toBe('missing');
    });

    it('purges up to a sequence, and a repeated or smaller purge removes no more', async () => {
      await fill(4);
      for (const upTo of [0, 2, 2, 1, 0]) expect(await purge(upTo)).toEqual({ kind: 'purged' });
      expect(await Promise.all([1, 2, 3, 4].map((n) => read(n)))).toEqual(['missing', 'missing', '03', '04']);
      expect(await info()).toMatchObject({ first: 3, last: 4 });
    });

    it('continues its sequence after everything was purged', async () => {
      await fill(3);
      await purge(3);
      expect(await info()).toMatchObject({ first: 4, last: 3, bytes: 0 });
      expect(await write(noise(10))).toEqual({ kind: 'stored', sequence: 4 });
    });

    it('ignores requests that name the id of another stream', async () => {
      await fill(2);
      await purge(2, 'earlier0');
      expect(await write(noise(10), 'earlier0')).toMatchObject({ kind: 'unavailable' });
      expect(await read(1, 'earlier0')).toBe('missing');
      expect(await info()).toMatchObject({ first: 1, last: 2 });
    });

    it('refuses a message when it is full, keeps the oldest, and accepts one after a purge', async () => {
      await fill(1);
      for (let i = 0; i < 3; i += 1) await write(noise(300_000));
      expect(await write(noise(300_000))).toMatchObject({ kind: 'unavailable' });
      expect(await read(1)).toBe('01');
      await purge(2);
      expect(await write(noise(300_000))).toEqual({ kind: 'stored', sequence: 5 });
    });
  });
}
