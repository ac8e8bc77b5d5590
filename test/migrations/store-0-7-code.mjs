/**
 * The handlers that continue the work in the store of 0.7.0. The names, order and options of steps must match the stored records, and
 * step keys derive from the payloads. What ran before the store was closed gave `made`, and what runs now gives `opened`.
 */
import { setup } from 'xstate';
import { z } from 'zod';
import { defineActor, defineSource, defineWorkflow, DoNotRetry, Interrupted } from '../../src/index.ts';
import { defineMachine, fromTask } from '../../src/machines/index.ts';
import { DAY_MS } from './store-0-4-values.mjs';
import { arrays, arraysShown } from './store-0-7-values.mjs';

const ERA = 'opened';

const go = (receive) => receive('go', { type: 'go' });
const refusal = (text) => Promise.reject(Object.assign(new DoNotRetry(text), { code: 'DECLINED' }));
const atMostOnce = (step, name) =>
  step(name, () => ERA, { atMostOnce: true }).catch((error) =>
    error instanceof Interrupted ? `${error.step} was cut off` : error.message,
  );

/** `noteRun` is called for each step that runs, with its key, a uuid, and the tenant or trace that its task or call carries. */
export function userCode(noteRun) {
  const types = {};
  const handlers = [];
  const noting = (context, who, { tenant, traceparent }) => ({
    ...context,
    step(name, work = () => ERA, options) {
      const uuid = context.uuid(name);
      const noted = ({ key }) => {
        noteRun(`${who} ${name}`, [key, uuid, tenant ?? traceparent ?? null]);
        return work();
      };
      return context.step(name, noted, options);
    },
  });
  const labelOf = ({ name, payload }) => name ?? String(payload).slice(0, 20);
  const traced = (run, label) => (task, context) => run(task, noting(context, label(task), task.carried));
  const add = (name, type, ...handling) => {
    types[name] = type;
    handlers.push(type.handle(...handling));
  };
  const tools = {
    types,
    flow: (name, run, { onFailure, label = labelOf, ...options } = {}) =>
      add(name, defineWorkflow(name, options), traced(run, label), {
        onFailure: onFailure && traced(onFailure, (task) => `${label(task)}:failed`),
      }),
    actor: (name, definition) => add(name, defineActor(name, definition)),
    machine: (name, machine) => add(name, defineMachine(name, machine)),
    method: (run) => (context, argument) =>
      run(noting(context, `${context.name} ${argument}`, context.carried), argument),
  };
  for (const define of [defineActors, defineCauses, defineWorkflows]) define(tools);
  return { types, handlers };
}

/** The route that wrote the store parsed JSON, and so refused the reading `3 kWh`. */
export function sourceOf(fleetName, types) {
  return defineSource('readings', {
    stream: 'METERS',
    subjects: [`meters.${fleetName}.*`],
    route({ text }) {
      const amount = Number.parseInt(text());
      return [
        { task: types.leaf.task(`reading ${amount}`) },
        { to: { type: types.account, name: 'meter' }, message: { type: 'pay', argument: amount } },
      ];
    },
  });
}

function defineActors({ types, actor, method }) {
  actor('room', { state: () => ({}), methods: { say: ({ emit }, text) => void emit(text) } });
  actor('note', { state: () => ({ text: '' }), methods: { code: ({ state }) => state.text.charCodeAt(0) } });
  actor('counter', {
    state: () => ({ count: 0 }),
    values: 'exact',
    methods: { add: ({ state }) => new Date((state.count += 1)) },
  });
  actor('account', {
    state: () => ({ trail: [] }),
    values: 'exact',
    caller: z.object({ user: z.string() }),
    keepCaller: true,
    methods: {
      pay: method(async ({ state, step }, what) => {
        await step('pay');
        return state.trail.push(what);
      }),
      nested: method(async ({ step, call }, what) => [
        await step('fails', () => refusal('no')).catch(() => null),
        await call('child', types.leaf.task(`child of ${what}`)),
      ]),
      hang: method(({ step }) => step('bank')),
      wire: method(({ step }) => atMostOnce(step, 'wire')),
    },
  });
}

/** Each way in which work causes other work, once before the store was closed and once after it is opened. */
function defineCauses({ types, flow, machine }) {
  flow('leaf', (_, { step }) => step('pay'));
  flow('causes', async ({ name }, { call, start, send, request, receive }) => {
    const account = { type: types.account, name };
    for (const half of ['early', 'late']) {
      const label = (what) => `${name} ${half} ${what}`;
      await call(`${half} children`, [
        types.leaf.task(label('a')),
        types.leaf.task(label('b').padEnd(300_000)),
      ]);
      await start(
        `${half} start`,
        types.leaf.task({ b: new Date(DAY_MS), a: 'grüß' }, { name: label('start'), target: 'a target' }),
      );
      await send(
        `${half} orStart`,
        { type: types.leaf, name: label('orStart'), orStart: null },
        { type: 'hello' },
      );
      await send(`${half} send`, account, { type: 'pay', argument: half });
      await request(`${half} request`, account, { type: 'nested', argument: `${name} ${half}` });
      if (half === 'early') await go(receive);
    }
  });
  flow('root', (_, { call }) => call('child', types.causes.task(null, { name: 'kid' })));
  flow('killed', async (_, { step }) => [await step('debit'), await step('bank')]);
  flow('starter', (_, { call }) => call('child', types.killed.task('killed')));

  // The machine's children are alike, so only its stored count tells their keys apart.
  flow('round', (_, { step }) => step('pay'), { label: () => `round ${ERA}` });
  const states = {
    idle: { on: { go: 'busy' } },
    busy: { invoke: { src: 'round', input: null, onDone: 'idle' } },
  };
  machine(
    'chart',
    setup({ actors: { round: fromTask(types.round) } }).createMachine({ initial: 'idle', states }),
  );
}

function defineWorkflows({ flow }) {
  // Every run of these has ended, so a step shows that one was started again.
  for (const name of ['small', 'chain']) flow(name, (_, { step }) => step('again'));

  flow(
    'order',
    async (_, { receive }) =>
      (await receive('paid', { type: 'paid', timeoutMs: 120_000 }))?.type ?? 'timed out',
  );
  flow('wire', async (_, { step }) => [
    await atMostOnce(step, 'done'),
    await atMostOnce(step, 'failed'),
    await atMostOnce(step, 'wire'),
  ]);
  flow('stopped', async (_, { step, sleep, receive }) => {
    const stop = new AbortController();
    const options = { signal: stop.signal, backoff: { firstMs: DAY_MS, maxMs: DAY_MS } };
    const poll = step('poll', () => ERA, options).catch(({ message }) => message);
    await sleep('patience', 500);
    stop.abort(new Error('enough'));
    return [await poll, (await go(receive)).type];
  });
  flow('arrays', async ({ payload }, { step, receive }) => {
    const queried = await step('query', () => arrays(ERA));
    await go(receive);
    return [payload, queried, await receive('unread', { type: 'unread' })].map(arraysShown);
  });
  flow(
    'price',
    async ({ payload }, { step, receive }) => {
      const quote = await step('quote', () => payload.amount);
      await go(receive);
      return [quote, payload];
    },
    {
      version: 3,
      // Version 1 had `euros`. Version 2, which wrote the store, had cents in `amount`, and this one has tenths of a cent.
      migrate: ({ euros, amount = euros * 100 }, from) => ({ amount: amount * 10, from }),
      payload: z.looseObject({ amount: z.number() }),
    },
  );
  flow(
    'fragile',
    ({ name }, { step }) => (name === 'retried' ? step('ship') : refusal(`declined when ${ERA}`)),
    {
      async onFailure({ payload, error }, { step }) {
        await step('mark');
        await step(`tell ${error.code} ${error.message} ${payload.getTime()}`);
      },
    },
  );
}
