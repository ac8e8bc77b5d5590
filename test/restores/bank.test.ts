/**
 * Random business beside a bank that acts once for each key. The backup is taken at a random moment under faults, and is restored twice.
 * The operator sends the lost messages again, and new business goes on. `SEED=n` tries other runs, and `SEEDS=n` more of them.
 */
import { expect, test } from 'vitest';
import { SeededRandom } from '../../src/simulation/index.ts';
import { order, payment, shop, ways } from './support/shop.ts';

const MINUTE = 60_000;
const first = Number(process.env['SEED'] || 1);
const seeds = Array.from({ length: Number(process.env['SEEDS'] || 4) }, (_, i) => first + i);
const smallWays = Object.keys(ways).filter((way) => !way.includes('large'));

test.each(seeds)('every payment is made, and none twice: seed %i', async (seed) => {
  const random = new SeededRandom(seed);
  const below = (bound) => Math.floor(random.next() * bound);
  const shuffled = (list) =>
    list
      .map((each) => [random.next(), each])
      .sort(([a], [b]) => a - b)
      .map(([, each]) => each);
  const s = await shop({ seed, ids: ['ada', 'bob', 'cyd'] });
  const wallet = () => s.fleet.actor(s.account, 'shared');
  const owed = [];
  const owe = () => {
    owed.push(`payment ${owed.length}`);
    return owed.at(-1);
  };

  // The senders' own records. Each message has a key, so sending it again is harmless if the backup has it.
  const messages = [];
  for (const name of ['a', 'b', 'c', 'd', 'e', 'f']) {
    await s.fleet.submit(order, null, { name });
    const payments = Array.from({ length: 1 + below(6) }, () => ({
      way: smallWays[below(smallWays.length)],
      what: owe(),
      afterMs: below(20_000),
    }));
    messages.push(() => s.fleet.named(order, name).send({ type: 'go', payments }, { idempotencyKey: 'go' }));
    await wallet().call('remind', { what: owe(), delayMs: below(2 * MINUTE) });
  }
  await s.fleet.submit(s.till, null, { name: 'till' });
  for (const type of ['left', 'right', 'call', 'call']) {
    const what = owe();
    messages.push(() => s.fleet.named(s.till, 'till').send({ type, what }, { idempotencyKey: what }));
  }
  await s.fleet.schedule('fee', { everyMs: MINUTE, task: payment.task({}) });

  const sendAll = async (list) => {
    for (const send of list) {
      await send();
      await s.pass(below(3) === 0 ? below(5_000) : below(5));
    }
  };
  /** New business, which is paid before the next restore can lose it. */
  const goOn = async () => {
    for (let i = below(4); i >= 0; i -= 1) await wallet().send(below(2) === 0 ? 'pay' : 'delegate', owe());
    await s.trouble({ forMs: 15_000 });
    await s.pass(5 * MINUTE);
  };

  const [sent, cut] = [shuffled(messages), below(messages.length)];
  await sendAll(sent.slice(0, cut));
  if (below(2) === 0) await s.trouble({ forMs: 1 + below(10_000) });
  const backup = s.backUp();
  await sendAll(sent.slice(cut));
  await goOn();
  for (const hold of shuffled([true, false])) {
    await s.restore(backup, { hold });
    await sendAll(shuffled(messages));
    if (hold) await s.fleet.resume('*');
    await goOn();
  }

  const ticks = new Set(s.asked.map(({ what }) => what).filter((what) => what.startsWith('tick')));
  expect(s.paid()).toEqual([...owed, ...ticks].sort());
  expect(s.asked.length).toBeGreaterThan(s.paid().length);
});
