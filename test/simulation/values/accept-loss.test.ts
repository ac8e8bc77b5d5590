/** `accept-loss` gives up exactly the records that stay unreadable, and nothing on an answer that proves nothing. */
import { describe, expect, test } from 'vitest';
import { damagedFleet, flaws, kinds } from '../support/damaged-fleet.ts';
import { MINUTE, SECOND, textOf } from '../support/value-fleet.ts';

async function lossFleet(options?: Parameters<typeof damagedFleet>[0]) {
  const simulation = await damagedFleet(options);
  let scans = 0;
  const acceptLoss = async (more: object = {}) => {
    const body = { lostValues: true, scan: `scan-no-${(scans += 1)}`, ...more };
    for (;;) {
      const reply = await simulation.ask('api.remove', body);
      if (reply['scanning'] === undefined) return reply;
      await simulation.pass(SECOND);
    }
  };
  return { ...simulation, acceptLoss };
}

const refusal = (text: string) => ({ code: 'CONFLICT', message: expect.stringContaining(text) });

describe.each(kinds)('%s', (kind) => {
  test.each(flaws)('that %s is given up alone, and collection goes on', async (flaw) => {
    const { waiting, damage, acceptLoss, pass, reasons, events, shelf, fleet } = await lossFleet();
    const [hurt, sound] = [await waiting(kind, 'hurt'), await waiting(kind, 'sound')];
    const { sequence } = damage(hurt, kind, flaw);
    await hurt.send('go');
    const loss = { lost: 1, holders: [hurt.id], holdersTotal: 1 };
    expect(await acceptLoss({ dryRun: true })).toEqual(loss);
    expect([events('values.givenUp'), await hurt.status()]).toEqual([[], 'pending']);
    expect(await acceptLoss()).toEqual(loss);
    expect((await hurt.outcome()).error).toMatchObject({ code: 'LEDGER_BROKEN' });
    expect(await acceptLoss()).toMatchObject({ lost: 0 });

    for (const salt of ['x', 'y', 'z']) {
      const garbage = await fleet.submit({ type: 'length', payload: textOf(280_000, salt) });
      await garbage.result();
      await fleet.delete(garbage.id);
    }
    await pass(MINUTE);
    expect([shelf.contents!.messages.has(sequence), await reasons()]).toEqual([false, '']);
    await sound.send('go');
    expect(await sound.result()).toBe(true);
  });
});

test('the only record of a stream can be given up', async () => {
  const { waiting, damage, acceptLoss, shelf } = await lossFleet();
  damage(await waiting('a core', 'hurt'), 'a core', 'is missing');
  expect(shelf.contents!.last).toBe(1);
  expect(await acceptLoss()).toMatchObject({ lost: 1 });
});

test('the loss of many records is spread over events that fit into an entry', async () => {
  const { fleet, acceptLoss, shelf, pass, events } = await lossFleet({ slots: 16 });
  for (let i = 0; i < 150; i += 1)
    await fleet.submit({ type: 'keep', payload: { kind: 'a core', salt: '', text: textOf(1_000, i) } });
  await pass(5 * SECOND);
  for (const message of shelf.contents!.messages.values()) message.fill(0);
  expect(await acceptLoss()).toMatchObject({ lost: 150, holdersTotal: 150 });
  await pass(SECOND);
  expect(events('values.givenUp').length).toBeGreaterThan(1);
});

describe('nothing is given up', () => {
  test.each([1, 3])('while the server returns none of %i messages', async (count) => {
    const { waiting, acceptLoss, shelf } = await lossFleet();
    for (let i = 0; i < count; i += 1) await waiting('a core', `t${i}`);
    shelf.read = () => ({ kind: 'missing' });
    expect(await acceptLoss()).toMatchObject(refusal('cannot read other stored records either'));
  });

  test('while the server answers from its cache, and takes no new connection', async () => {
    const { waiting, damage, acceptLoss, ledger } = await lossFleet();
    damage(await waiting('a core', 'old'), 'a core', 'is missing');
    await waiting('a core', 'cached');
    ledger.open = () => 'unavailable';
    expect(await acceptLoss()).toMatchObject(refusal('takes no new connection'));
  });

  test('for a record that is missing for six seconds', async () => {
    const { waiting, damage, acceptLoss, world } = await lossFleet();
    const [hurt] = [await waiting('a core', 'hurt'), await waiting('a core', 'sound')];
    world.after(6 * SECOND, damage(hurt, 'a core', 'is missing').repair);
    expect(await acceptLoss()).toMatchObject({ lost: 0 });
  });

  test('for a client that has stopped asking, or that asks for no scan', async () => {
    const { waiting, damage, ask, pass, events } = await lossFleet();
    damage(await waiting('a core', 'hurt'), 'a core', 'does not match its digest');
    expect(await ask('api.remove', { lostValues: true, scan: 'abandoned' })).toHaveProperty('scanning');
    expect(await ask('api.remove', { lostValues: true })).toEqual({ lost: 0 });
    await pass(MINUTE);
    expect(events('values.givenUp')).toEqual([]);
  });

  test.each(['missing', 'shorter'])(
    'if the stream is described as %s, but returns its messages',
    async (how) => {
      const { waiting, acceptLoss, shelf } = await lossFleet();
      await waiting('a large payload', 'hurt');
      const facts = shelf.describe()!;
      shelf.describe = () => (how === 'missing' ? { kind: 'missing' } : { ...facts, last: 1 });
      expect(await acceptLoss()).toMatchObject(refusal('which it says the stream lacks'));
    },
  );

  test('if the stream is gone for a moment', async () => {
    const { waiting, acceptLoss, shelf, world, checks } = await lossFleet();
    await waiting('a core', 'hurt');
    checks.isDamaged = true;
    const backup = shelf.remove();
    world.after(300, () => shelf.restore(backup));
    expect(await acceptLoss()).toMatchObject(refusal('differently each time'));
  });
});
