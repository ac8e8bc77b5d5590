/** The windows of archived keys run on between a backup and its restore, unless the restore holds the fleet. */
import { expect, test } from 'vitest';
import { simulateFleet } from '../../src/simulation/index.ts';
import { decodeEntry } from '../../src/wire/encoding/entry.ts';
import { eager } from './support/fleet.ts';

test.each([true, false])(
  'after a restore with hold %s, a key whose window has passed is known only during the hold',
  async (hold) => {
    const { joinFleet, connectFleet, pass, world, hostOf, report } = simulateFleet({ seed: 1 });
    const join = (id) =>
      joinFleet({ id, tasks: { echo: () => 1 }, settings: { ...eager, idempotencyWindowMs: 30_000 } });
    const ledger = world.ledger('default');
    const types = () =>
      ledger.entries.flatMap(({ data }) => decodeEntry(data).events.map(({ type }) => type));
    await join('ada');
    const fleet = await connectFleet();
    const submit = async (idempotencyKey) => (await fleet.submit({ type: 'echo', idempotencyKey })).id;
    const [a, b] = [await submit('a'), await submit('b')];
    await pass(5_000);
    expect(types()).toContain('archive.written');
    const backup = ledger.backUp();
    hostOf('ada').crash();
    await pass(60_000);
    backup.restore({ hold });
    await join('bob');
    await pass(20_000);
    expect((await submit('a')) === a).toBe(hold);
    if (hold) await fleet.resume('*');
    await pass(5_000);
    expect(types()).toContain('archive.dropped');
    expect(await submit('b')).not.toBe(b);
    expect(report().problems).toEqual([]);
  },
);
