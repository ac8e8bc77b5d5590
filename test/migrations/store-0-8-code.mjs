/**
 * The handlers that continue the work in the store of 0.8.0. The names, order and options of steps must match the stored records, and
 * step keys derive from the payloads. What ran before the store was closed gave `made`, and what runs now gives `opened`.
 */
import { once } from 'node:events';
import { fromPromise, setup } from 'xstate';
import { defineActor, defineSource, defineTask, defineWorkflow, DoNotRetry } from '../../src/index.ts';
import { defineMachine, fromVote } from '../../src/machines/index.ts';
import { lenient } from '../support/lenient.ts';
import { YEAR_MS } from './store-0-4-values.mjs';
import { upTo } from './store-0-6-values.mjs';
import { panel, times, timesShown } from './store-0-8-values.mjs';

const ERA = 'opened';
const BACKOFF = { firstMs: 150_000, maxMs: 150_000 };

const go = (receive) => receive('go', { type: 'go' });

/** `dns` has voted on every open panel, and would now reject. So a result shows whether it was asked again. */
export function vote({ seat, choices }) {
  if (seat === 'dns') return 'reject';
  return choices === undefined ? 'approve' : { choice: 'watch', reason: `${seat} when ${ERA}` };
}

/**
 * `noteStep` is called for each step that runs, with its key, a uuid, and the tenant that its task or call carries. `noteEffect` is called
 * for what daemons, machines and approved tasks do outside steps.
 */
export function userCode({ noteStep, noteEffect }) {
  const types = {};
  const handlers = [];
  const noting = (context, who, { tenant }) => ({
    ...context,
    step(name, work = () => ERA, options) {
      const uuid = context.uuid(name);
      const noted = (info) => {
        noteStep(`${who} ${name}`, [info.key, uuid, tenant ?? null]);
        return work(info);
      };
      return context.step(name, noted, options);
    },
  });
  const traced =
    (run, suffix = '') =>
    (task, context) =>
      run(task, noting(context, `${task.name ?? task.payload}${suffix}`, task.carried));
  const add = (name, type, ...handling) => {
    types[name] = type;
    handlers.push(type.handle(...handling));
  };
  const task = (name, run, options) => add(name, defineTask(name, options), traced(run));
  const workflow = (name, run, options, onFailure) =>
    add(name, defineWorkflow(name, options), traced(run), {
      onFailure: onFailure && traced(onFailure, ':failed'),
    });
  const machine = (name, actors, config, options) =>
    add(name, defineMachine(name, setup({ actors }).createMachine(config), options));

  // Panels and approvals.
  workflow('incident', async (_, { ask, receive }) => {
    const first = await ask('first', panel('isolate error isolate'));
    const second = await ask('second', panel('watch error silent', { needs: 3 }));
    await go(receive);
    return [first, second].map(({ status, choice }) => choice ?? status);
  });
  machine(
    'chart',
    { vote: fromVote() },
    {
      initial: 'ballot',
      states: {
        ballot: {
          invoke: {
            src: 'vote',
            input: panel('watch silent silent'),
            onError: 'done',
            onDone: {
              target: 'done',
              actions: ({ event }) => noteEffect(`chart chose ${event.output.choice}`),
            },
          },
        },
        done: { type: 'final' },
      },
    },
  );
  const wipe = ({ name }) => {
    noteEffect(`${name} wipes`);
    return ERA;
  };
  task('wipe', wipe, { approval: () => ({ people: ['alice'], panel: ['edr'], timeoutMs: YEAR_MS }) });

  // Daemons and placed machines.
  task('watch', async ({ name, attemptToken }, { saved, signal }) => {
    noteEffect(`${name} watches`, { attemptToken, frame: saved.frame });
    await once(signal, 'abort');
  });
  const noteReboot = (name) => noteEffect(`${name} reboots`);
  const reboot = fromPromise(async ({ input }) => noteReboot(input));
  const gateway = {
    context: ({ input }) => ({ name: input }),
    initial: 'idle',
    states: {
      idle: { on: { go: 'busy' } },
      busy: { invoke: { src: 'reboot', input: ({ context }) => context.name, onDone: 'done' } },
      done: { type: 'final' },
    },
  };
  machine('gateway', { reboot }, gateway, { inheritPlacement: true });

  // Temporal and failure hooks.
  const readTimes = async ({ payload }, { step, receive }) => {
    const read = await step('read', () => times(ERA));
    await go(receive);
    return [payload, read, await receive('unread', { type: 'unread' })].map(timesShown);
  };
  workflow('times', readTimes, { temporal: Temporal });
  const refund = ({ payload, payloadVersion }, { step }) =>
    step(`refund ${payloadVersion} ${payload.all[3].dayOfWeek}`);
  workflow('fragile', (_, { step }) => step('ship'), { version: 2, temporal: Temporal }, refund);
  const failOnce = ({ attempt }) => attempt > 1 || Promise.reject(new DoNotRetry(`declined when ${ERA}`));
  workflow('outdated', failOnce, {}, (_, { step }) => step('refund'));

  // Each of these was killed in a step, after several saved ones.
  const series = async (_, { step }) => [
    await step('a'),
    (await step('b', () => ERA.repeat(70_000))).length,
    await step('c'),
    await step('d'),
    await step('e'),
  ];
  workflow('series', series);
  workflow('guarded', series, { cleanupMs: YEAR_MS });
  workflow('lenient', series, lenient);
  workflow('parallel', (_, { step }) =>
    Promise.all(upTo(4).map(async (n) => [await step(`${n} a`), await step(`${n} b`)].join())),
  );
  workflow('nested', (_, { step }) =>
    step('outer', async () => [await step('a'), await step('b'), await step('c')]),
  );
  workflow('saga', async (_, { step }) => [
    await step('charge'),
    await step('ship').catch(({ message }) => message),
    await step('refund'),
    await step('mail'),
  ]);
  workflow('tried', async (_, { step }) => [
    await step('a'),
    await step('b', ({ attempt }) => attempt, { backoff: BACKOFF }),
  ]);
  workflow('leaf', (_, { step }) => step('pay'));
  workflow('sender', async (_, { step, start, send, call }) => {
    const first = await step('a');
    await start('start', types.leaf.task('started'));
    await send('send', { type: types.account, name: 'payee' }, { type: 'pay', argument: 'sent' });
    return [first, await step('b'), await call('child', types.leaf.task('child'))];
  });

  const method = (run) => (context, argument) =>
    run(noting(context, `${context.name} ${argument}`, context.carried), argument);
  const methods = {
    pay: method(async ({ state, step }, what) => state.trail.push(await step('pay', () => what))),
    series: method((context) => {
      context.state.trail.push('begun');
      return series(null, context);
    }),
    keep: ({ state }, value) => void (state.kept = value),
  };
  add(
    'account',
    defineActor('account', { state: () => ({ trail: [] }), values: 'exact', temporal: Temporal, methods }),
  );
  return { types, handlers };
}

/** The stream of `latest` keeps one message. That of `copy` is a mirror, which was created anew before the store was closed. */
export function sourcesOf(fleetName, types) {
  const source = (name, options) =>
    defineSource(name, {
      stream: `${name.toUpperCase()}-${fleetName}`,
      route: ({ json }) => ({
        to: { type: types.account, name },
        message: { type: 'pay', argument: String(json()) },
        carried: { tenant: name },
      }),
      ...options,
    }).handle();
  return [source('latest', { gaps: 'skip' }), source('copy')];
}
