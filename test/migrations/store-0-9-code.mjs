/**
 * The handlers that continue the work in the store of 0.9.0. The names, order and options of steps must match the stored records. What
 * ran before the store was closed gave `made`, and what runs now gives `opened`.
 *
 * The definitions are those of a user who has followed the upgrade steps. The stored runs of `older`, and of `dated` to `edited`, began
 * in `defineTask`, with JSON values and lenient replay. Those of `account` began without `strict`, and `wipe` had `defaults.approval`.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { assign, fromPromise, setup } from 'xstate';
import { defineActor, defineSource, defineTask, defineWorkflow } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { DAY_MS, YEAR_MS } from './store-0-4-values.mjs';
import { upTo } from './store-0-6-values.mjs';

const ERA = 'opened';
/** The length of the timers and backoffs that were open when the store was closed. */
const SOON_MS = 120_000;
export const DATE = new Date(DAY_MS);

const go = (receive) => receive('go', { type: 'go' });
const messageOf = ({ message }) => message;

/** A proposal's data says how each agent had answered. One that was silent now approves, and any other rejects, which shows a second ballot. */
export const voteOf =
  (agent) =>
  ({ data }) =>
    (data.payload ?? data)[agent] === 'silent' ? 'approve' : 'reject';

/** Version 2 reads more subjects. */
export function sourceOf(fleet, { inbox }, name, version) {
  return defineSource(name, {
    version,
    stream: `ORDERS-${fleet}`,
    subjects: [`orders.${fleet}.${version === 1 ? 'placed' : '*'}`],
    route: ({ json }) => ({ to: { type: inbox, name }, message: { type: 'add', argument: json() } }),
  }).handle();
}

/** `note` is called for each step that runs, with its key and a uuid, and for what plain tasks, daemons and machines do. */
export function userCode(note) {
  const types = {};
  const handlers = [];
  const noting = (context, who) => ({
    ...context,
    step(what, work = () => ERA, options) {
      const uuid = context.uuid(what);
      const noted = (info) => {
        note({ who, what, key: info.key, uuid });
        return work(info);
      };
      return context.step(what, noted, options);
    },
  });
  const add = (type, run) => {
    types[type.type] = type;
    handlers.push(type.handle(run));
  };
  const workflow = (name, run, options) =>
    add(defineWorkflow(name, options), (task, context) => run(task, noting(context, task.name ?? 'tick')));
  const method = (run) => (context, argument) =>
    run(noting(context, `${context.name} ${argument}`), argument);
  const parts = { types, note, add, workflow, method };
  for (const addTo of [cleanups, jsonRuns, actors, plainTasks, machine]) addTo(parts);
  return { types, handlers };
}

async function order({ payload }, { step, receive }) {
  const charged = await step('charge');
  try {
    const packed = await step('pack');
    await go(receive);
    return [charged, packed, await step('ship')];
  } catch (error) {
    await step('release', undefined, { cancellable: false });
    if (payload === 'return') await receive('return', { type: 'return' });
    await step('refund', undefined, { cancellable: false });
    throw error;
  }
}

function cleanups({ types, workflow }) {
  const cleansUp = { cleanupMs: YEAR_MS };
  workflow('bare', order);
  workflow('guarded', order, cleansUp);
  workflow('waived', order, { cleanup: false });
  workflow('older', order, cleansUp);
  const basket = async (_, { step, call }) => {
    try {
      await call('item', types.guarded.task('return', { name: 'basket item' }));
    } finally {
      await step('empty', undefined, { cancellable: false });
    }
  };
  workflow('basket', basket, cleansUp);
  workflow('tried', async (_, { step }) => [
    await step('a'),
    await step('b', ({ attempt }) => attempt, { retries: 5, backoff: { firstMs: SOON_MS, maxMs: SOON_MS } }),
  ]);
  workflow('asker', async ({ payload }, { step, ask }) => [
    await step('before'),
    (await ask('may', { type: 'deploy', data: payload, timeoutMs: YEAR_MS })).status,
    await step('after'),
  ]);
}

function jsonRuns({ types, workflow }) {
  const dateText = async (step, name) => new Date(await step(name, () => DATE)).toISOString();
  workflow('dated', async ({ payload }, { step, receive }) => {
    const saved = [
      await step('quote', () => ({ at: DATE, era: ERA })),
      await step('nothing', () => undefined),
    ];
    await go(receive);
    const unread = await receive('unread', { type: 'unread' });
    return [payload.at, ...saved, unread.at, await dateText(step, 'later')];
  });
  workflow('stamped', async ({ payload }, { step }) => [payload.at, await dateText(step, 'stamp'), ERA]);
  workflow('caught', async (_, { step, receive }) => {
    const before = [
      await step('charge'),
      await step('gift', undefined, { retries: 0 }).catch(messageOf),
      await step('apologise'),
    ];
    await go(receive);
    return [...before, await step('ship')];
  });
  workflow('race', async (_, { step, sleep, receive }) => {
    const message = (type) => receive(type, { type }).then(() => type);
    const ofSteps = await Promise.race([
      step('slow', () => delay(3_000, 'slow')),
      step('fast', () => 'fast'),
    ]);
    await step('between');
    const ofWaits = await Promise.race([message('answer'), sleep('limit', 50).then(() => 'timed out')]);
    await step('escalate');
    return [ofSteps, ofWaits, await Promise.race([message('stop'), message('go')]), await step('close')];
  });
  workflow('parallel', (_, { step }) =>
    Promise.all(upTo(4).map(async (n) => [await step(`${n} a`), await step(`${n} b`)].join())),
  );
  workflow('parent', async (_, { step, call }) => [
    await call('ended', types.stamped.task({ at: DATE }, { name: 'ended child' })),
    await step('between'),
    await call('open', types.caught.task(null, { name: 'open child' })),
    await step('after'),
  ]);
  workflow('series', async (_, { step }) => [
    await step('a'),
    (await step('large', () => ERA.repeat(70_000))).length,
    await step('c'),
    await step('d'),
  ]);
  workflow('fragile', async (_, { step }) => [await step('a'), await step('b', undefined, { retries: 3 })]);
  const edited = async (_, { step, receive }) => {
    const first = await step('a');
    await receive('first', { type: 'first' });
    const second = await step('b');
    await go(receive);
    return [first, second, await step('c')];
  };
  workflow('edited', edited, { changed: ['audit'] });
}

function actors({ types, add, method }) {
  const withTrail = { state: () => ({ trail: [] }) };
  const methods = {
    stamp: ({ state }) => {
      state.trail.push(DATE);
      return [DATE, ERA];
    },
    note: method(async ({ state, step }, what) => state.trail.push(`${what} ${await step('note')}`)),
    pay: method(async ({ state, step }) => {
      state.trail.push('paying');
      return [
        await step('debit', () => DATE),
        await step('gift', undefined, { retries: 0 }).catch(messageOf),
        await step('bank'),
      ];
    }),
    buy: method(async ({ state, step, call }) => {
      state.trail.push('buying');
      return [
        await step('reserve'),
        await call('order', types.guarded.task(null, { name: 'order of an actor' })),
        await step('confirm'),
      ];
    }),
  };
  add(defineActor('account', { ...withTrail, methods }));
  add(defineActor('inbox', { ...withTrail, methods: { add: ({ state }, n) => state.trail.push(n) } }));
}

function plainTasks({ note, add }) {
  const job = ({ name }) => {
    note({ who: name, what: 'runs' });
    return ERA;
  };
  add(defineTask('job'), job);
  const defaults = { priority: 9, maxRetries: 7, runTimeoutMs: DAY_MS, tags: ['images'] };
  add(defineTask('resize', { defaults }), job);
  add(defineTask('wipe', { approval: { people: ['alice'], timeoutMs: YEAR_MS } }), job);
  add(defineTask('survey'), (task, { saved }) => [saved.row, job(task)]);

  // Only the daemon `stable` reports progress.
  const watch = async ({ name, attemptToken }, { saved, signal, progress }) => {
    note({ who: name, what: 'watches', attemptToken, frame: saved.frame });
    for (; !signal.aborted; await delay(500)) if (name === 'stable') progress(0);
  };
  add(defineTask('watch'), watch);
  add(defineTask('poll', { version: 2 }), watch);
}

function machine({ note, add }) {
  const charge = fromPromise(async ({ input: who }) => {
    note({ who, what: 'charges' });
    return ERA;
  });
  const noted = (target, receipt) => ({
    target,
    actions: assign({ receipt: ({ event }) => receipt(event) }),
  });
  const cart = setup({ actors: { charge } }).createMachine({
    context: ({ input }) => ({ name: input, since: DATE, items: 0, receipt: null }),
    initial: 'open',
    states: {
      open: {
        on: {
          add: { actions: assign({ items: ({ context }) => context.items + 1 }) },
          park: 'parked',
          go: 'paying',
        },
      },
      parked: { after: { [SOON_MS]: 'paying' } },
      paying: {
        invoke: {
          src: 'charge',
          input: ({ context }) => context.name,
          onDone: noted('closed', ({ output }) => output),
          onError: noted('declined', ({ error }) => error.message),
        },
      },
      declined: { on: { go: 'closed' } },
      closed: { type: 'final' },
    },
    output: ({ context }) => [context.items, context.since.toISOString(), context.receipt],
  });
  add(defineMachine('cart', cart));
}
