/** An idempotency key in the archive means what it means in memory. */
import { describe, expect, test } from 'vitest';
import { keyBlockDueAt } from '../../src/domain/retention/archived-key-drops.ts';
import { defineActor } from '../../src/index.ts';
import { GENERATED_KEY_HEADER } from '../../src/wire/messages/headers.ts';
import { counterWith } from '../simulation/support/actor-fleet.ts';
import { times } from '../simulation/support/request-fleet.ts';
import { MINUTE, SECOND } from '../simulation/support/value-fleet.ts';
import { archiveFleet, eager } from './support/fleet.ts';

const WINDOW = MINUTE;
const smallEntries = { entryBytesMax: 10_000, payloadBytesMax: 5_000 };
const wallet = defineActor('wallet', {
  state: () => ({ paid: 0 }),
  methods: { pay: ({ state }) => (state.paid += 1) },
});

async function keyFleet(mode = eager, settings = {}, ids = ['ada']) {
  const code = { isBroken: true };
  const counter = counterWith({
    spoil: async ({ step }) => {
      await step('pay', () => 1);
      return code.isBroken ? Symbol('cannot be stored') : null;
    },
    long: ({ state }) => `${(state.count += 1)}`.padEnd(1_000),
  });
  const stage = await archiveFleet({
    mode,
    ids,
    machines: [counter.handle(), wallet.handle()],
    tasks: { flaky: () => (code.isBroken ? Promise.reject(new Error('broken')) : 1) },
    settings: { idempotencyWindowMs: WINDOW, requestWindowMs: 2 * SECOND, ...settings },
  });
  const { fleet, pass, state } = stage;
  const [one, two] = ['one', 'two'].map((name) => fleet.actor(counter, name));
  const submit = async (key, more = {}) =>
    (await fleet.submit({ type: 'echo', idempotencyKey: `${key}`, ...more })).id;
  const add = (key, actor = one) => actor.call('add', 1, { idempotencyKey: `${key}` });
  const fromPage = (idempotencyKey) =>
    stage.ask(
      'api.send',
      { type: 'counter', name: 'one', orStart: {}, message: { type: 'add', argument: 1 }, idempotencyKey },
      { [GENERATED_KEY_HEADER]: 'true' },
    );
  /** Confirms the answers with another call, and lets the keys move. */
  const settle = async (archivedKeys) => {
    await two.call('add', 0);
    await pass(4 * SECOND);
    expect(state.archivedKeys).toBe(mode === eager ? archivedKeys : 0);
  };
  const fail = async () => {
    const { id } = await one.send('spoil');
    while (state.tasks.head(id)?.status !== 'failed') await pass(SECOND);
    return id;
  };
  /** Makes `perSecond` calls in each second, and returns their results. */
  const steadily = async (count, perSecond, call) => {
    const results = [];
    while (results.length < count) {
      results.push(...(await Promise.all(times(perSecond).map((i) => call(results.length + i)))));
      await pass(SECOND);
    }
    return results;
  };
  return { ...stage, code, one, two, submit, add, fromPage, settle, fail, steadily };
}

describe.each([
  ['in memory', {}],
  ['archived', eager],
])('a key that is %s', (_, mode) => {
  test('returns its task, refuses another request, and ends with its window', async () => {
    const { submit, settle, pass } = await keyFleet(mode);
    const id = await submit('k');
    await settle(1);
    await expect(submit('k', { payload: 1 })).rejects.toMatchObject({ code: 'CONFLICT' });
    await pass(WINDOW - 5 * SECOND);
    expect(await submit('k')).toBe(id);
    await pass(2 * SECOND);
    expect(await submit('k')).not.toBe(id);
  });

  test('follows a task that is open, or is retried', async () => {
    const { submit, settle, pass, fleet, code } = await keyFleet(mode);
    const both = () =>
      Promise.all([submit('open', { type: 'nobody' }), submit('failed', { type: 'flaky', maxRetries: 0 })]);
    const ids = await both();
    await settle(0);
    await pass(WINDOW / 2);
    code.isBroken = false;
    await fleet.retry(ids[1]);
    await pass(0.9 * WINDOW);
    expect(await both()).toEqual(ids);
  });

  test('keeps its answer while its actor lives, and for one window after that was dropped', async () => {
    const { add, one, settle, pass, state } = await keyFleet(mode, { endedRunsMs: 6 * SECOND });
    for (const key of 'abc') await add(key);
    await settle(3);
    await pass(3 * WINDOW);
    expect(await add('a')).toBe(1);
    const { id } = await one.send('close');
    await pass(0.9 * WINDOW);
    expect([state.tasks.has(id), await add('b')]).toEqual([false, 2]);
    await pass(0.2 * WINDOW);
    expect(await add('c')).toBe(1);
    await pass(WINDOW);
    await one.send('add', 0);
    expect(state.keyRecipients.size).toBe(0);
  });

  test('of a page lasts while its actor is failed and one window longer, unless it had expired before', async () => {
    const { fromPage, settle, fail, pass, fleet, code } = await keyFleet(mode);
    const old = await fromPage('old');
    await pass(WINDOW + 5 * SECOND);
    const [a, b, c] = [await fromPage('a'), await fromPage('b'), await fromPage('c')];
    await settle(3);
    const id = await fail();
    await pass(3 * WINDOW);
    expect(await fromPage('a')).toEqual(a);
    code.isBroken = false;
    await fleet.retry(id);
    await pass(0.9 * WINDOW);
    expect(await fromPage('b')).toEqual(b);
    expect(await fromPage('old')).not.toEqual(old);
    await pass(0.2 * WINDOW);
    expect(await fromPage('c')).not.toEqual(c);
  });

  test('loses its answer when its actor is deleted, and still prevents a second call', async () => {
    const { add, one, settle, pass, fleet, events } = await keyFleet(mode);
    await add('k');
    await settle(1);
    const { id } = await one.send('close');
    await pass(5 * SECOND);
    await fleet.delete(id);
    await expect(add('k')).rejects.toMatchObject({ code: 'NOT_FOUND' });
    expect(events('archive.recalled').filter(({ row }) => row.answer !== undefined)).toEqual([]);
  });

  test('gives its answer to a caller that has only the ticket', async () => {
    const { add, settle, ask, events } = await keyFleet(mode);
    await add('k');
    await settle(1);
    const { ticket } = events('task.messaged')[0].request;
    const reply = await ask('api.send', {
      session: 'session-1',
      request: 1,
      numbers: [1],
      waits: [{ ticket }],
    });
    expect(reply).toMatchObject({ results: [{ status: 'replied', value: 1 }] });
    expect(events('archive.recalled')).toEqual([]);
  });
});

describe('a steady load', () => {
  test('may have 3.6 times requestKeysMax in its window, also across a fail-over, and leaves nothing behind', async () => {
    const { submit, steadily, state, reasons, pass, hostOf } = await keyFleet({}, { requestKeysMax: 100 }, [
      'ada',
      'bob',
    ]);
    const began = state.at;
    const ids = await steadily(540, 6, submit);
    expect(state.at - began).toBeLessThan(95 * SECOND);
    expect(state.keys.size).toBeLessThan(65);
    expect(state.archivedKeys).toBeLessThan(360);
    expect(await reasons()).toBe('');
    hostOf(state.leader.id).crash();
    expect(await Promise.all(times(200).map((i) => submit(340 + i)))).toEqual(ids.slice(340));
    await pass(WINDOW + 5 * SECOND);
    expect(state.blocks.size).toBe(0);
  });

  test('archives nothing below half of the limits', async () => {
    const { submit, steadily, state } = await keyFleet({}, { requestKeysMax: 100 });
    await steadily(50, 10, submit);
    expect(state.valueStream).toBeNull();
  });

  test('passes the keys of open tasks, and those of an old spelling', async () => {
    const { submit, steadily, state } = await keyFleet({}, { requestKeysMax: 100 });
    await submit('"quoted"');
    await steadily(60, 20, (i) => submit(`open ${i}`, { type: 'nobody' }));
    await steadily(200, 10, submit);
    expect(state.archivedKeys).toBeGreaterThan(180);
    expect(state.keys.has('"quoted"')).toBe(true);
  });

  test('of long keys does not fill keptBytesMax', async () => {
    const { submit, steadily, state, reasons } = await keyFleet(
      {},
      { ...smallEntries, keptBytesMax: 131_072 },
    );
    await steadily(600, 20, (i) => submit(`${i}`.padEnd(200, 'x')));
    expect([state.keys.size + state.archivedKeys, await reasons()]).toEqual([600, '']);
  });

  test('loses no answer to the limit of answers', async () => {
    const { one, steadily } = await keyFleet({}, { ...smallEntries, keptBytesMax: 300_000 });
    const all = () => steadily(120, 20, (i) => one.call('long', undefined, { idempotencyKey: `${i}` }));
    expect(await all()).toEqual(await all());
  });
});

describe('a full archive', () => {
  const small = { requestKeysMax: 100, valueStreamBytesMax: 200_000, valueBytesMax: 20_000 };

  test('evicts no key within its window, so new keys are refused', async () => {
    const { add, steadily, events, reasons } = await keyFleet(
      {},
      { ...small, idempotencyWindowMs: 60 * MINUTE },
    );
    await expect(steadily(2_000, 20, add)).rejects.toMatchObject({ code: 'LIMIT_REACHED' });
    expect([events('archive.dropped'), await add(0)]).toEqual([[], 1]);
    expect(await reasons()).toContain('enlarge the value stream');
  });

  test("evicts the oldest keys of the largest type, but not a failed actor's, and says so", async () => {
    const { add, two, fail, steadily, fleet, reasons } = await keyFleet(
      {},
      { ...small, idempotencyWindowMs: 10 * SECOND },
    );
    const pay = () => fleet.actor(wallet, 'purse').call('pay', undefined, { idempotencyKey: 'rare' });
    await pay();
    await add('of the failed');
    await steadily(70, 10, (i) => add(i, two));
    await fail();
    await steadily(500, 10, (i) => add(70 + i, two));
    expect(await reasons()).toMatch(/messages to `counter` last only .*enlarge the value stream/);
    expect([await pay(), await add('of the failed'), await add(470, two), await add(0, two)]).toEqual([
      1, 1, 471, 571,
    ]);
  });
});

test('a block goes after the recipients of its keys have ended', async () => {
  const { add, one, settle, pass, state } = await keyFleet();
  await add('k');
  await settle(1);
  await pass(2 * WINDOW);
  await one.send('close');
  await pass(4 * WINDOW);
  expect(state.archivedKeys).toBe(0);
});

test('a block of lasting keys is reviewed at doubling intervals, and then daily', () => {
  const hour = 60 * MINUTE;
  const block = { type: 'counter', endedTo: -hour, keptTo: 0 };
  let at = -1;
  expect(times(9).map(() => (at = keyBlockDueAt(block, at)) / hour)).toEqual([0, 1, 2, 4, 8, 16, 32, 48, 72]);
});
