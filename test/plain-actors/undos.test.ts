/** The undos of a method run when its call is rejected or dropped, and before the next call. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { DoNotRetry } from '../../src/index.ts';
import { fakeActor } from '../../src/simulation/fake-actor.ts';
import { actorFleet, counterWith } from '../simulation/support/actor-fleet.ts';
import { outcomesOf } from '../simulation/support/request-fleet.ts';
import { MINUTE, SECOND } from '../simulation/support/value-fleet.ts';

class Declined extends Error {}
const HOUR = 60 * MINUTE;
const forever = () => new Promise(() => undefined);
const fail = (error: Error) => () => Promise.reject(error);
const http = (status) => Object.assign(new Error(`HTTP ${status}`), { status });

/** `book(name, fn)` is a step with an undo. Both are noted in `seen`, as is the method `next`. */
function methodsFor(method, seen) {
  const bookWith =
    ({ step }) =>
    (name, fn = () => 1, undo = (_info): unknown => undefined) =>
      step(name, (info) => (seen.push(name), fn(info)), {
        undo: async (info) => {
          await undo(info);
          seen.push(`undo ${name} ${info.result}`);
        },
      });
  return {
    method: (context) => method({ ...context, book: bookWith(context), seen }),
    next: ({ state }) => (seen.push('next'), state.count),
  };
}

/** Call 1 is of `method`, and call 2 of `next`. */
async function calling(method, { definition = {}, isOneWay = false, ...options } = {}) {
  const seen = [];
  const all = await actorFleet(methodsFor(method, seen), {
    ...options,
    definition: { errors: [Declined], steps: {}, replay: 'strict', ...definition },
  });
  const { one, fleet, pass } = all;
  onTestFinished(() => fleet.close());
  const patient = { timeoutMs: 3 * HOUR };
  const first = isOneWay ? one.send('method') : one.call('method', undefined, patient);
  const error = first.catch((thrown: unknown) => thrown);
  const answers = outcomesOf([first, one.call('next', undefined, patient)]);
  await pass(2 * SECOND);
  const { id } = await one.current();
  const drop = () => fleet.retry(id, { skip: true, call: 1 });
  return { ...all, id, seen, error, answers, drop };
}

const declined = async ({ book, step, state }) => {
  state.count += 1;
  await book('hold');
  await step('note', () => 1);
  await book('reserve', () => 2);
  await book('charge', fail(new Declined('no')));
};

describe.each(['strict', 'lenient'])('with a %s replay', (replay) => {
  const definition = { replay };

  test('a rejection runs the undos, newest first, before the next call', async () => {
    const { seen, error, answers, stored } = await calling(declined, { definition });
    expect(await error).toBeInstanceOf(Declined);
    expect((await answers)[1]).toBe(0);
    expect(seen).toEqual(['hold', 'reserve', 'charge', 'undo reserve 2', 'undo hold 1', 'next']);
    expect([...(await stored()).durable.saved.keys()]).toEqual(['machine']);
  });

  test('an undo is tried again in later attempts, and the call keeps its error', async () => {
    let tries = 0;
    const method = async ({ book, sleep }) => {
      await book('hold', undefined, () => (++tries < 6 ? Promise.reject(http(503)) : undefined));
      await Promise.all([sleep('nap', HOUR), book('charge', fail(new Declined('no')))]);
    };
    const { seen, error, answers } = await calling(method, { definition });
    expect([await error, (await answers)[1]]).toEqual([expect.any(Declined), 0]);
    expect(seen).toEqual(['hold', 'charge', 'undo hold 1', 'next']);
  });

  test.each([
    ['sleeps', ({ sleep }) => sleep('nap', 100 * HOUR)],
    ['waits for a child', ({ call }) => call('child', { type: 'nobody' })],
    ['hangs outside a step', forever],
  ])('a drop undoes at once a call that %s', async (_, block) => {
    const method = async (context) => {
      context.state.count += 1;
      await context.book('hold');
      await block(context);
    };
    const { one, fleet, seen, answers, drop, pass } = await calling(method, { definition });
    await drop();
    await pass(2 * SECOND);
    expect(seen).toEqual(['hold', 'undo hold 1', 'next']);
    expect(await answers).toEqual(['skipped', 0]);
    expect((await fleet.tasks({ status: 'pending' })).total).toBe(0);
    const history = JSON.stringify(await one.history());
    expect([history.match(/was dropped/g).length, history.includes('hold (undo)')]).toEqual([1, true]);
  });
});

test('the return commits, and the other steps declare nothing', async () => {
  const method = async ({ book, step, state }) => {
    await book('hold');
    return (state.count += await step('note', () => 5));
  };
  const { seen, answers } = await calling(method);
  expect([await answers, seen]).toEqual([
    [5, 5],
    ['hold', 'next'],
  ]);
});

test('a rejection after a commit undoes nothing', async () => {
  const method = async ({ book, step }) => {
    await book('hold');
    await step('ship', () => 1, { commits: true });
    throw new Declined('late');
  };
  const { seen, error } = await calling(method);
  expect([await error, seen]).toEqual([expect.any(Declined), ['hold', 'next']]);
});

test('the undos await the other steps of a failed group', async () => {
  let finish;
  const method = ({ book }) =>
    Promise.all([
      book('slow', () => new Promise((resolve) => (finish = resolve))),
      book('no', fail(new Declined())),
    ]);
  const { seen, answers } = await calling(method);
  expect(seen).toEqual(['slow', 'no']);
  finish(7);
  await answers;
  expect(seen.slice(2)).toEqual(['undo slow 7', 'next']);
});

test.each([
  ['a name used twice', ({ step }) => step('hold', () => 1), []],
  ['a wait in a step', ({ book, sleep }) => book('b', () => sleep('nap', 1)), ['b', 'undo b undefined']],
  [
    'a step that changes the state',
    ({ book, state }) => book('b', () => (state.count += 1)),
    ['b', 'undo b undefined'],
  ],
  ['a failure after the return', ({ step }) => void step('b', fail(new Declined())), []],
])('a mistake that rejects the call runs the undos: %s', async (_, mistake, more) => {
  let tries = 0;
  const method = async (context) => {
    await context.book('hold', undefined, () => (++tries < 4 ? Promise.reject(http(503)) : undefined));
    await mistake(context);
  };
  const { seen, error, answers } = await calling(method);
  expect([await error, (await answers)[1]]).toEqual([expect.any(Error), 0]);
  expect(seen).toEqual(['hold', ...more, 'undo hold 1', 'next']);
});

test('an undo sends its own message, and releases no held one', async () => {
  const two = { type: 'counter', name: 'two', orStart: null };
  const add = (send, name, argument, options) => send(name, two, { type: 'add', argument }, options);
  const method = async ({ book, send }) => {
    await book('hold', undefined, () => add(send, 'tell', 1));
    await add(send, 'held', 10, { undo: () => add(send, 'take back', 100) });
    await book('charge', fail(new Declined()));
  };
  const all = await calling(method);
  await all.answers;
  expect(await all.two.call('add', 0)).toBe(1);
});

test('an undo that fails fails the actor, and a retry continues the undos', async () => {
  let isBroken = true;
  const method = async ({ book }) => {
    await book('hold');
    await book('reserve', undefined, () => (isBroken ? Promise.reject(new Declined()) : undefined));
    throw new Declined('no');
  };
  const { fleet, id, seen, stored, pass } = await calling(method);
  expect([(await stored()).status, seen]).toEqual(['failed', ['hold', 'reserve', 'undo hold 1']]);
  await expect(fleet.retry(id, { from: 'reserve' })).rejects.toMatchObject({ code: 'CONFLICT' });
  isBroken = false;
  await fleet.retry(id);
  await pass(2 * SECOND);
  expect(seen.slice(3)).toEqual(['undo reserve 1', 'next']);
});

test('cancelling an actor skips the undos of its call', async () => {
  const { fleet, id, seen, pass } = await calling(({ book, sleep }) =>
    book('hold').then(() => sleep('nap', HOUR)),
  );
  await fleet.cancel(id, { force: true });
  await pass(2 * SECOND);
  expect([(await fleet.task(id)).status, seen]).toEqual(['cancelled', ['hold', 'next']]);
});

describe('a one-way call', () => {
  const charging =
    (error, options) =>
    async ({ book, step }) => {
      await book('hold');
      await step('look', () => 1, options);
      await step('charge', fail(error));
    };

  test('with an invalid request is undone, and kept as refused', async () => {
    const { fleet, seen, pass } = await calling(charging(http(402), { undo: false }), { isOneWay: true });
    await pass(MINUTE);
    expect(seen).toEqual(['hold', 'undo hold 1', 'next']);
    expect((await fleet.tasks({ type: 'counter:refused', status: 'failed' })).total).toBe(1);
  });

  test.each([
    ['an invalid request after a step without an undo', charging(http(402)), MINUTE],
    ['a long outage', charging(http(503), { undo: false }), 1.2 * HOUR],
  ])('fails its actor, and keeps its undos for a drop, after %s', async (_, method, ms) => {
    const { fleet, id, seen, stored, pass } = await calling(method, { isOneWay: true, skipsIdleTime: true });
    await pass(ms);
    expect([(await stored()).status, seen]).toEqual(['failed', ['hold']]);
    await fleet.retry(id, { skip: true });
    await pass(2 * SECOND);
    expect(seen).toEqual(['hold', 'undo hold 1', 'next']);
  });
});

describe('a drop', () => {
  test('gives a running step ten seconds, and then undoes it', async () => {
    const { fleet, id, seen, answers, drop, pass } = await calling(({ book }) => book('hold', forever));
    expect((await fleet.explain(id)).text).toContain('a rejection or drop would undo hold');
    await drop();
    expect((await fleet.task(id)).waiting.undoing).toBe('begun');
    await pass(9 * SECOND);
    expect(seen).toEqual(['hold']);
    await expect(drop()).rejects.toMatchObject({ code: 'CONFLICT' });
    await pass(2 * SECOND);
    expect([seen, await answers]).toEqual([
      ['hold', 'undo hold undefined', 'next'],
      ['skipped', 0],
    ]);
  });

  test('undoes the children that have completed, and cancels the others', async () => {
    const method = ({ call, seen }) =>
      call('parts', [{ type: 'nobody' }, { type: 'echo', payload: 7 }], {
        undo: ({ result }) => seen.push(result),
      });
    const { fleet, seen, drop, pass } = await calling(method);
    await drop();
    await pass(2 * SECOND);
    expect([seen, (await fleet.tasks({ status: 'pending' })).total]).toEqual([[7, 'next'], 0]);
  });

  test('undoes nothing once a commit has begun', async () => {
    const method = async ({ book, step }) => {
      await book('hold');
      await step('ship', forever, { commits: true });
    };
    const { seen, answers, drop } = await calling(method);
    await drop();
    expect([await answers, seen]).toEqual([
      ['skipped', 0],
      ['hold', 'next'],
    ]);
  });

  test('that is repeated gives up an undo that has failed', async () => {
    const method = ({ book }) => book('hold', undefined, fail(new Declined())).then(forever);
    const { fleet, id, seen, stored, drop, pass } = await calling(method);
    await drop();
    await pass(2 * SECOND);
    expect((await stored()).status).toBe('failed');
    await expect(fleet.retry(id, { skip: true })).rejects.toMatchObject({ code: 'CONFLICT' });
    await drop();
    await pass(2 * SECOND);
    expect(seen).toEqual(['hold', 'next']);
  });
});

describe.each([
  ['rejected', declined, 10],
  ['dropped', ({ book }) => book('hold').then(() => book('reserve', forever)), 8],
])('a call that is %s is undone whole before the next', (how, method, moments) => {
  test.each(Array.from({ length: moments }, (_, i) => i + 1))(
    'if its agent crashes at moment %i',
    async (moment) => {
      const [seen, standing] = [[], new Set()];
      let left = moment;
      // Each side effect has a moment before it and one after it. A crashed process does nothing more.
      const tick = () =>
        --left === 0 ? (all.hostOf('ada').crash(), void all.join('bob'), forever()) : undefined;
      const book =
        ({ step }) =>
        (name, fn = () => 1) =>
          step(
            name,
            async ({ key }) => {
              await tick();
              if (name !== 'charge') standing.add(key);
              await tick();
              return fn();
            },
            { undo: async ({ stepKey }) => (await tick(), standing.delete(stepKey), await tick()) },
          );
      const methods = {
        method: (context) => method({ ...context, book: book(context) }),
        next: () => seen.push([...standing]),
      };
      const all = await actorFleet(methods, {
        definition: { errors: [Declined], steps: {}, replay: 'strict' },
        skipsIdleTime: true,
      });
      const answers = outcomesOf(
        ['method', 'next'].map((name) => all.one.call(name, undefined, { timeoutMs: HOUR })),
      );
      if (how === 'dropped') {
        await all.pass(MINUTE);
        await all.fleet.retry((await all.one.current()).id, { skip: true, call: 1 });
      }
      await answers;
      expect([seen, left <= 0]).toEqual([[[]], true]);
    },
  );
});

test('views show what has become of the undos of a workflow', async () => {
  let isBroken = true;
  const undo = () => undefined;
  const trip = async (_, { step, sleep, undoAll }) => {
    await step('offer', () => 1, { undo });
    await undoAll();
    await step('hold', () => 1, { undo });
    await step('pay', () => 1, { commits: true });
    await step('room', () => 1, {
      undo: () => (isBroken ? Promise.reject(new DoNotRetry('no')) : undefined),
    });
    await step('car', () => 1, { undo });
    await sleep('nap', HOUR);
  };
  const { fleet, pass } = await actorFleet({}, { tasks: { trip } });
  const { id } = await fleet.submit({ type: 'trip' });
  const shown = async () => {
    await pass(2 * SECOND);
    const states = (await fleet.workflow(id)).saved.flatMap(({ name, undo }) =>
      undo ? `${name} ${undo}` : [],
    );
    return [
      states.join(', '),
      (await fleet.task(id)).waiting.undoing,
      (await fleet.explain(id)).text.split('; ').at(-1),
    ];
  };
  const first = 'offer undone, hold committed, pay commits';
  expect(await shown()).toEqual([
    `${first}, room pending, car pending`,
    undefined,
    'a cancellation would undo room, car',
  ]);
  await fleet.cancel(id);
  expect(await shown()).toEqual([
    `${first}, room pending, car undone`,
    'begun',
    'it is partly undone, with room left',
  ]);
  isBroken = false;
  await fleet.retry(id);
  expect(await shown()).toEqual([`${first}, room undone, car undone`, 'done', 'it has been undone']);
});

test('fakeActor runs the undos of a rejected call, and none after a return', async () => {
  const seen = [];
  const methods = { ...methodsFor(declined, seen), fine: methodsFor(({ book }) => book('a'), seen).method };
  const actor = fakeActor(counterWith(methods, { errors: [Declined] }));
  await actor.call('fine');
  await expect(actor.call('method')).rejects.toBeInstanceOf(Declined);
  expect(seen).toEqual(['a', 'hold', 'reserve', 'charge', 'undo reserve 2', 'undo hold 1']);
});
