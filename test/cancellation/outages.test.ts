/** Orders are cancelled at any moment, while a service that acts once for each key refuses connections, answers 503, or acts and then times out. */
import { expect, test } from 'vitest';
import { defineWorkflow } from '../../src/index.ts';
import { SeededRandom } from '../../src/simulation/index.ts';
import { SEED } from '../support/seed.ts';
import { errors, HOUR, MINUTE, SECOND, shop } from './shop.ts';

const ORDERS = 60;
/** The orders begin together, and are cancelled this far apart. */
const APART_MS = 200;

test.for([0, 1, 2])(
  'each order is shipped, refunded or never charged, unless its run says otherwise (%i)',
  async (round) => {
    const seed = SEED * 100 + round;
    const [s, random] = [await shop({ seed }), new SeededRandom(seed)];
    const effects = Array.from({ length: ORDERS }, () => new Map<string, string>());
    const calls = new Map<string, number>();
    let isHealthy = false;
    /** The shipments of every twentieth order are down for good, once they have timed out. */
    async function service(what, id, key) {
      const isLost = what === 'ship' && id % 20 === 19;
      calls.set(key, (calls.get(key) ?? 0) + 1);
      const lot = random.next();
      const drawn = lot < 0.2 ? 'refused' : lot < 0.35 ? 'unavailable' : lot < 0.55 ? 'timeout' : null;
      const fault = isHealthy ? null : isLost ? (calls.get(key) === 1 ? 'timeout' : 'refused') : drawn;
      await s.slow(300);
      if (fault === null || fault === 'timeout') effects[id].set(key, what);
      await s.slow(300);
      if (fault !== null) throw errors[fault]();
    }
    const order = defineWorkflow('order');
    const handler = order.handle(async ({ payload: id }, { step, sleep }) => {
      const run = (what) => step(what, ({ key }) => service(what, id, key));
      await run('charge');
      // Without a refund, only `unfinished` can tell of the charge.
      const hasRefund = id % 3 !== 0;
      try {
        if (hasRefund) await sleep('cooling-off', SECOND);
        await run('ship');
      } catch (error) {
        if (hasRefund) await run('refund');
        throw error;
      }
    });
    const join = () => s.join([handler], { slots: ORDERS });
    await join();
    const orders = await s.fleet.submitMany(order, [...effects.keys()]);
    for (const task of orders) {
      await task.cancel().catch((error: unknown) => expect(error).toMatchObject({ code: 'ALREADY_ENDED' }));
      await s.sim.pass(APART_MS);
      if (round === 0 || random.next() > 0.05) continue;
      s.crash();
      await join();
    }
    const standings = async () => {
      const views = await Promise.all(orders.map(({ id }) => s.fleet.task(id)));
      return views.map(({ status, unfinished }, id) => ({
        status: unfinished === undefined ? status : 'unfinished',
        isWhole: ['', 'charge ship', 'charge refund'].includes([...effects[id].values()].join(' ')),
      }));
    };
    await s.sim.pass(HOUR + 20 * MINUTE);
    const before = await standings();
    expect(
      before.filter(({ status, isWhole }) => !isWhole && !['failed', 'unfinished'].includes(status)),
    ).toEqual([]);
    expect(before.map(({ status }) => status)).toEqual(expect.arrayContaining(['completed', 'cancelled']));

    isHealthy = true;
    for (const [id, { status }] of before.entries())
      if (['failed', 'unfinished'].includes(status))
        await s.fleet.retry(orders[id].id, { finish: status === 'unfinished' });
    await s.sim.pass(10 * MINUTE);
    expect(
      (await standings()).filter(
        ({ status, isWhole }) => !isWhole || !['completed', 'cancelled'].includes(status),
      ),
    ).toEqual([]);
  },
);
