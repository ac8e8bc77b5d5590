/** How long the idempotency keys of calls live, and which are evicted when keys run short. */
import { describe, expect, test } from 'vitest';
import { defineActor } from '../../../src/index.ts';
import { GENERATED_KEY_HEADER } from '../../../src/wire/messages/headers.ts';
import { counterWith } from '../support/actor-fleet.ts';
import { add, requestFleet, times } from '../support/request-fleet.ts';
import { MINUTE, SECOND, valueFleet } from '../support/value-fleet.ts';

const WINDOW = 10 * SECOND;
const DAY = 86_400_000;
const wallet = defineActor('wallet', {
  state: () => ({ paid: 0 }),
  methods: { pay: ({ state }) => (state.paid += 1) },
});
/** So that days pass quickly. */
const quiet = {
  heartbeatIntervalMs: MINUTE,
  probeIntervalMs: MINUTE,
  leaderSilenceMs: 2 * MINUTE,
  snapshotLookMs: MINUTE,
};

/** Keys run short only if they cannot move to the archive. `test/archive/keys.test.ts` has those that can. */
const withoutArchive = { coldAfterMs: 0 };

async function keyFleet(settings = {}, ids = ['ada']) {
  const code = { isBroken: true };
  const counter = counterWith({
    slow: async ({ state, sleep }, ms) => {
      await sleep('wait', ms);
      return (state.count += 1);
    },
    spoil: async ({ state, step }) => {
      await step('pay', () => 1);
      return code.isBroken ? Symbol('cannot be stored') : (state.count += 1);
    },
  });
  const all = await valueFleet({
    ids,
    machines: [counter.handle(), wallet.handle()],
    settings: { idempotencyWindowMs: WINDOW, requestWindowMs: WINDOW, ...withoutArchive, ...settings },
  });
  const [one, two] = ['one', 'two'].map((name) => all.fleet.actor(counter, name));
  const purse = all.fleet.actor(wallet, 'purse');
  /** As an HTTP server sends the call of a page. */
  const fromPage = (idempotencyKey: string, type = 'add', argument = 1) =>
    all.ask(
      'api.send',
      { type: 'counter', name: 'one', orStart: {}, message: { type, argument }, idempotencyKey },
      { [GENERATED_KEY_HEADER]: 'true' },
    );
  const keyed = (key: number | string, actor = one) => actor.call('add', 1, { idempotencyKey: `${key}` });
  /** Makes one call with each key, a second apart. */
  const steadily = async (keys: readonly (number | string)[], call = keyed) => {
    for (const key of keys) await call(key).then(() => all.pass(SECOND));
  };
  /** Resolves with the number of the message that the key stands for. */
  const pay = async (key: string) => (await purse.send('pay', undefined, { idempotencyKey: key })).number;
  return { ...all, code, one, two, fromPage, keyed, steadily, pay };
}

describe("a page's key", () => {
  test.each([
    ['resident', {}],
    ['cold', { coldAfterMs: SECOND, warmBytes: 1, cacheBytesMax: 1 }],
  ])('ends one window after its call to a %s actor has ended', async (_, settings) => {
    const { fromPage, keyed, pass, state } = await keyFleet(settings);
    await keyed('own');
    const { number } = await fromPage('k', 'slow', 3.9 * WINDOW);
    for (const _round of times(8)) {
      await pass(0.6 * WINDOW);
      expect(await fromPage('k', 'slow', 3.9 * WINDOW)).toMatchObject({ number });
    }
    await pass(0.3 * WINDOW);
    expect(await keyed('own')).toBe(1);
    await keyed('other');
    expect([...state.keys.keys()].sort()).toEqual(['other to counter one', 'own to counter one']);
  });

  test('ends one window after its call was dropped', async () => {
    const { fromPage, fleet, pass } = await keyFleet();
    const { id } = await fromPage('k', 'slow', DAY);
    await pass(1.2 * WINDOW);
    await fleet.retry(id, { skip: true, call: 1 });
    await pass(0.8 * WINDOW);
    expect(await fromPage('k', 'slow', DAY)).toMatchObject({ number: 1 });
    await pass(0.3 * WINDOW);
    expect(await fromPage('k', 'slow', DAY)).toMatchObject({ number: 2 });
  });

  test('never makes a fleet full or degraded', async () => {
    const { fromPage, steadily, one, reasons, events } = await keyFleet({ requestKeysMax: 20 });
    await steadily(times(100), (key) => fromPage(`${key}`));
    expect([await one.state(), await reasons(), events('keys.dropped')]).toEqual([{ count: 100 }, '', []]);
  });

  test('stays with a call that goes to the next actor of the name', async () => {
    const { fromPage, one, pass } = await keyFleet();
    await Promise.all([one.send('slow', SECOND), one.send('close')]);
    const first = await fromPage('k', 'slow', 5 * WINDOW);
    await pass(5.5 * WINDOW);
    expect(await fromPage('k', 'slow', 5 * WINDOW)).toEqual(first);
    await pass(WINDOW);
    expect(await fromPage('k', 'slow', 5 * WINDOW)).toMatchObject({ number: 2 });
  });
});

describe('no key ends', () => {
  test('while its failed actor can be retried, nor within the window after the repair', async () => {
    const { one, two, code, fleet, fromPage, keyed, steadily, pass } = await keyFleet({ requestKeysMax: 20 });
    const spoil = () => one.call('spoil', undefined, { idempotencyKey: 'invoice' });
    await keyed('earlier');
    const receipt = await fromPage('page');
    await expect(spoil()).rejects.toMatchObject({ reason: 'failed' });
    await steadily(times(60), (key) => keyed(key, two));
    code.isBroken = false;
    await fleet.retry((await one.current()).id);
    await pass(0.8 * WINDOW);
    expect([await spoil(), await keyed('earlier'), await fromPage('page')]).toEqual([3, 1, receipt]);
    expect(await one.state()).toEqual({ count: 3 });
  });

  test('while its call is stored, however short keys are', async () => {
    const { one, two, keyed, steadily, pass } = await keyFleet({ requestKeysMax: 20 });
    const wait = () => one.send('slow', 2 * MINUTE, { idempotencyKey: 'slow' });
    const behind = () => one.send('add', 1, { idempotencyKey: 'behind' });
    const receipts = [await wait(), await behind()];
    await steadily(times(60), (key) => keyed(key, two));
    expect([await wait(), await behind()]).toEqual(receipts);
    await pass(2 * MINUTE);
    expect(await one.state()).toEqual({ count: 2 });
  });

  test('while a workflow has accepted its request, and not answered it', async () => {
    const { ask, fleet, task, pass, state } = await requestFleet({
      settings: { idempotencyWindowMs: WINDOW },
    });
    const send = (message, idempotencyKey) =>
      ask(
        'api.send',
        { id: task.id, message, idempotencyKey, answerWaitMs: 0 },
        { [GENERATED_KEY_HEADER]: 'true' },
      );
    await send(add, 'answered');
    await pass(SECOND);
    const first = await send({ type: 'break' }, 'open');
    await pass(5 * WINDOW);
    await fleet.retry(task.id);
    await pass(5 * WINDOW);
    expect(await send({ type: 'break' }, 'open')).toMatchObject({ number: first.number });
    expect(state.keys.size).toBe(2);
  });

  test('within its window: a flood is refused, and costs another type nothing', async () => {
    const settings = { requestKeysMax: 20, idempotencyWindowMs: 2 * MINUTE };
    const { keyed, steadily, pay, pass } = await keyFleet(settings);
    await pay('invoice');
    await pass(3 * MINUTE);
    await steadily(times(19));
    await expect(keyed('more')).rejects.toMatchObject({ code: 'LIMIT_REACHED' });
    expect([await keyed(0), await pay('invoice')]).toEqual([1, 1]);
    await pass(2 * MINUTE);
    expect([await keyed('more'), await pay('invoice')]).toEqual([20, 1]);
  });
});

describe('when keys run short', () => {
  test.each([
    ['requestKeysMax', 40, 100],
    ['keptBytesMax', 131_072, 300],
  ])('of %s, the type that holds most loses its oldest', async (setting, max, calls) => {
    const { keyed, steadily, pay, reasons, fleet } = await keyFleet(
      { entryBytesMax: 10_000, payloadBytesMax: 5_000, [setting]: max },
      ['ada', 'bob'],
    );
    await pay('invoice');
    const long = (key: number) => keyed(`${key}`.padStart(250, '-'));
    await steadily(times(calls), long);
    await fleet.elect();
    expect(await reasons()).toMatch(
      new RegExp(
        `^the idempotency keys of messages to \`counter\` last only \\d+ (s|min), .*raise ${setting}.*$`,
      ),
    );
    expect([await pay('invoice'), await long(calls - 20), await long(0)]).toEqual([1, calls - 19, calls + 1]);
  });

  test("a smaller type gives way if the largest has only the keys of pages' recent calls", async () => {
    const { fromPage, steadily, pay, state } = await keyFleet({
      requestKeysMax: 40,
      requestWindowMs: 5 * SECOND,
    });
    await steadily(times(50), async (key) => {
      await Promise.all([fromPage(`a ${key}`), fromPage(`b ${key}`), pay(`${key}`)]);
      expect(state.keys.size).toBeLessThan(37);
    });
    expect([await pay('49'), await pay('0')]).toEqual([50, 51]);
  });

  test('the fleet is healthy again once it has room', async () => {
    const { steadily, reasons, join, agentOf, settled, pass } = await keyFleet({ requestKeysMax: 20 });
    await steadily(times(40));
    expect(await reasons()).toContain('last only');
    await join('bob', { settings: { requestKeysMax: 100 } });
    await settled(agentOf('ada').leave());
    await pass(5 * SECOND);
    expect(await reasons()).toBe('');
  });

  test('keys of three days go quietly, and also for a larger type whose own are all young', async () => {
    const settings = { ...quiet, requestKeysMax: 20, idempotencyWindowMs: MINUTE };
    const { steadily, pay, pass, reasons, keyed } = await keyFleet(settings);
    await steadily(times(5), (key) => pay(`${key}`));
    await pass(3 * DAY);
    await steadily(times(15));
    expect([await reasons(), await keyed(0), await pay('4'), await pay('0')]).toEqual(['', 1, 5, 6]);
  });
});
