/** The callers of methods, and the events of actors with their listeners. */
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { logBytes } from '../../../src/domain/base/bytes.ts';
import { segmentsOf } from '../../../src/domain/values/segments.ts';
import { actorFleet } from '../support/actor-fleet.ts';
import { SECOND } from '../support/value-fleet.ts';

const range = (from, to) => Array.from({ length: to - from }, (_, i) => from + i);
const cold = { coldAfterMs: SECOND, warmBytes: 1, cacheBytesMax: 1 };

async function roomFleet(options = {}, more = {}) {
  const all = await actorFleet(
    {
      who: ({ caller }) => caller,
      say: ({ emit }, event) => emit(event),
      sign: ({ emit, caller }) => emit(caller),
      count({ state, emit }, events = 1) {
        for (let i = 0; i < events; i += 1) emit(state.count++);
      },
      leave({ emit, end }) {
        emit('bye');
        end();
      },
      ...more,
    },
    options,
  );
  const listen = (actor = all.one, after?) => {
    const heard: unknown[] = [];
    const ids: string[] = [];
    const stop = actor.on(
      (event, id) => {
        heard.push(event);
        ids.push(id);
      },
      { after, onMissed: () => heard.push('missed'), onError: (error) => heard.push(error) },
    );
    return { heard, ids, stop };
  };
  /** What a listener gets that resumes after this id. */
  const resumed = async (after) => {
    const { heard, stop } = listen(all.one, after);
    await all.pass(SECOND);
    stop();
    return heard;
  };
  return { ...all, listen, resumed };
}

describe('caller', () => {
  test('is the `as` of its own call, which no message can imitate and no public event shows', async () => {
    const { one, ask, fleet, pass } = await roomFleet();
    const published = [];
    fleet.onEvent('>', (event, kind) => published.push([kind, event]));
    const callers = [{ user: 'zq7ada' }, undefined, { user: 'zq7bob' }];
    expect(await Promise.all(callers.map((as) => one.call('who', undefined, { as })))).toEqual(
      callers.map((as) => as ?? null),
    );
    await one.call('say', 'zq7said');
    const forged = {
      type: 'counter',
      name: 'one',
      answerWaitMs: 1_000,
      message: { type: 'who', as: callers[0] },
    };
    expect((await ask('api.send', forged)).answer).toMatchObject({ status: 'rejected' });
    await pass(SECOND);
    expect(JSON.stringify(published)).toContain('task.messaged');
    expect(JSON.stringify(published)).not.toContain('zq7');
  });

  test('stays with a reminder, a call that waits, and one that passes to the next actor', async () => {
    const wait = async ({ caller, sleep, emit }) => {
      await sleep('a while', 5 * SECOND);
      emit(caller);
    };
    const { one, listen, pass } = await roomFleet({ settings: cold }, { wait });
    const { heard } = listen();
    await one.send('wait', undefined, { as: { n: 1 } });
    await one.send('leave');
    await one.send('sign', undefined, { as: { n: 2 } });
    await pass(10 * SECOND);
    await one.send('sign', undefined, { as: { n: 3 }, delayMs: 5 * SECOND });
    await pass(10 * SECOND);
    expect(heard).toEqual([{ n: 1 }, 'bye', { n: 2 }, { n: 3 }]);
  });

  test("does not get the answer to another caller's key", async () => {
    const { one } = await roomFleet();
    const who = (as) => one.call('who', undefined, { as, idempotencyKey: 'k' });
    expect(await who({ a: 1, b: 2 })).toEqual(await who({ b: 2, a: 1 }));
    await expect(who({ a: 2 })).rejects.toMatchObject({ code: 'CONFLICT' });
  });

  test('must be a small object that matches its schema', async () => {
    const { one, ask } = await roomFleet({ definition: { caller: z.object({ user: z.string() }) } });
    const who = (as) => one.call('who', undefined, { as });
    await expect(who('ada')).rejects.toThrow('as must be an object');
    await expect(who({ user: 'a'.repeat(1_024) })).rejects.toThrow(
      'as has 1035 bytes as JSON, and the limit is 1024',
    );
    await expect(who({ user: 7 })).rejects.toThrow('caller.user does not match its schema');
    const sent = await ask('api.send', { type: 'counter', name: 'one', message: { type: 'who' }, as: '{' });
    expect(JSON.stringify(sent)).toContain('must be the JSON text of an object');
    expect(await who({ user: 'ada', other: 1 })).toEqual({ user: 'ada' });
  });
});

describe('a listener', () => {
  test('starts now, also before its actor exists, and hears no other name', async () => {
    const { one, two, listen, pass, fleet } = await roomFleet();
    const early = listen();
    await Promise.all([one.call('say', 'a'), two.call('say', 'other')]);
    const late = listen();
    await one.call('say', 'b');
    await pass(SECOND);
    early.stop();
    await one.call('say', 'c');
    await pass(SECOND);
    expect([early.heard, late.heard]).toEqual([
      ['a', 'b'],
      ['b', 'c'],
    ]);
    expect(JSON.stringify(await one.history())).not.toContain('emitted');
    expect((await fleet.task((await one.current()).id)).output ?? []).toEqual([]);
    expect(() => listen(one, 'yesterday')).toThrow('after must be the id of an event');
  });

  test('gets nothing of a rejected call, and the events of a replayed one once, at its end', async () => {
    const methods = {
      refuse({ emit }) {
        emit('never');
        throw new Error('no');
      },
      inStep: ({ emit, step }) => step('emit', () => emit('never')),
      async slow({ emit, sleep }) {
        emit('before');
        await sleep('a while', 5 * SECOND);
        emit('after');
      },
    };
    const { one, listen, pass } = await roomFleet({}, methods);
    const { heard } = listen();
    const results = await Promise.allSettled([
      one.call('say', 1),
      one.call('refuse'),
      one.call('say', 2),
      one.call('inStep'),
    ]);
    expect(results.map(({ reason }) => reason?.message.slice(0, 33))).toEqual([
      undefined,
      'no',
      undefined,
      'emit must not be used inside step',
    ]);
    await one.send('slow');
    await pass(2 * SECOND);
    expect(heard).toEqual([1, 2]);
    await pass(5 * SECOND);
    expect(heard).toEqual([1, 2, 'before', 'after']);
  });

  test('gets an event once although its call is reported twice', async () => {
    const stall = ({ emit }, ms) => sleep(ms).then(() => emit('slow'));
    const { one, listen, pass, sleep } = await roomFleet({}, { stall });
    const { heard } = listen();
    await one.call('add');
    // The earlier call is stored after 250 ms. Until that is confirmed, the next write has it too.
    const delays = [250, 250.5, 251, 252, 254];
    for (const ms of delays) await Promise.all([one.call('say', ms), one.call('stall', ms)]);
    await pass(SECOND);
    expect(heard).toEqual(delays.flatMap((ms) => [ms, 'slow']));
  });

  test('goes on after an event that is too large', async () => {
    const big = ({ emit }, [events, length]) => range(0, events).forEach(() => emit('x'.repeat(length)));
    const { one, listen, pass } = await roomFleet({}, { big });
    const { heard } = listen();
    await expect(one.call('big', [1, 70_000])).rejects.toMatchObject({
      code: 'TOO_LARGE',
      message: 'the event has 70002 bytes; the limit is 65536',
    });
    await expect(one.call('big', [501, 1])).rejects.toThrow('one call emits at most 500 events');
    // This fleet's entries are smaller than the limit of an event.
    await expect(one.call('big', [1, 40_000])).rejects.toMatchObject({ code: 'TOO_LARGE' });
    await one.call('say', 'small');
    await pass(SECOND);
    expect(heard).toEqual(['small']);
  });

  test.each([1, 2, 3])('gets each event once and in order while leaders crash (seed %i)', async (seed) => {
    const { one, listen, pass, fleet, hostOf, join, sleep } = await roomFleet({
      seed,
      ids: ['ada', 'bob', 'cy'],
    });
    const { heard, stop } = listen();
    await stop.started;
    for (const round of range(0, 3)) {
      const { leader } = await fleet.status();
      void sleep(seed + 2 * round).then(() => hostOf(leader).crash());
      await Promise.all(range(0, 10).map(() => one.call('count', 2)));
      await pass(SECOND);
      await join(`new${round}`);
    }
    await pass(5 * SECOND);
    expect(heard).toEqual(range(0, 60));
  });

  test('keeps up with a backlog of more events than an actor keeps', async () => {
    const { one, listen, pass } = await roomFleet({ settings: { entryBytesMax: 60_000 } });
    const { heard } = listen();
    await Promise.all(range(0, 30).map(() => one.call('count', 50)));
    await pass(SECOND);
    expect(heard).toEqual(range(0, 1_500));
  });
});

describe('a listener that resumes', () => {
  test('reads the events of a cold actor without waking it, and those of the actor before', async () => {
    const { one, listen, resumed, pass, stored } = await roomFleet({ settings: cold });
    const { ids } = listen();
    for (const [method, events] of [['count', 3], ['leave'], ['count', 2]]) await one.call(method, events);
    await pass(20 * SECOND);
    const task = await stored();
    expect([task.cold !== undefined, logBytes(task), segmentsOf(task, 'events').length]).toEqual([
      true,
      0,
      1,
    ]);
    expect(await resumed(ids[0])).toEqual([1, 2, 'bye', 0, 1]);
    expect(await resumed(ids.at(-1))).toEqual([]);
    expect((await stored()).cold).toBeDefined();
  });

  test('is told of events beyond the latest 1,000', async () => {
    const { one, listen, resumed, pass } = await roomFleet();
    const { ids } = listen();
    for (const _ of range(0, 3)) await one.call('count', 400);
    await pass(SECOND);
    expect(await resumed(ids[198])).toEqual(['missed', ...range(200, 1_200)]);
    expect(await resumed(ids[199])).toEqual(range(200, 1_200));
    expect(await resumed('999999-5')).toEqual(['missed']);
  });

  test('is told of the events of a deleted actor, while one that stayed goes on without a gap', async () => {
    const { one, listen, resumed, pass, fleet, ask, state } = await roomFleet();
    const { cursor } = await ask('api.workflow', { type: 'counter', name: 'one', events: true, waitMs: 0 });
    const { heard, ids } = listen();
    await one.call('say', 'zq7');
    await one.call('leave');
    await pass(SECOND);
    expect(await resumed(cursor)).toEqual(['zq7', 'bye']);
    await fleet.delete((await one.current()).id);
    await pass(SECOND);
    expect(state.names.size).toBe(0);
    for (const after of [cursor, ids[0]]) expect(await resumed(after)).toEqual(['missed']);
    await one.call('say', 'again');
    for (const after of [cursor, ids[0]]) expect(await resumed(after)).toEqual(['missed', 'again']);
    expect(heard).toEqual(['zq7', 'bye', 'again']);
  });

  test('is told of events that gave way in a full fleet, which goes on taking calls', async () => {
    const settings = { keptBytesMax: 400_000, coldAfterMs: 0 };
    const big = ({ emit, state }) => emit([state.count++, 'x'.repeat(10_000)]);
    const { one, listen, resumed, state } = await roomFleet({ settings }, { big });
    const { ids } = listen();
    for (const _ of range(0, 60)) await one.call('big');
    expect(state.bytes.kept).toBeLessThan(settings.keptBytesMax);
    const [first, ...kept] = await resumed(ids[0]);
    expect([first, kept.map(([n]) => n)]).toEqual(['missed', range(60 - kept.length, 60)]);
    expect(kept.length).toBeGreaterThan(10);
  });
});
