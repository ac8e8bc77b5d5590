/** Workflows, machines and an actor for agents of both releases. Steps and actions return the version that ran them. */
import { appendFileSync, existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { setTimeout as delay } from 'node:timers/promises';

// Resolved from the running command, so that each agent uses the library of its own release.
const require = createRequire(process.argv[1]);
const { VERSION, defineActor, defineWorkflow } = require('conclave');
const { defineMachine, fromTask } = require('conclave/machines');
const { assign, setup } = require('xstate');

const DAY_MS = 86_400_000;
const version = () => VERSION;

/** Each waits until the test opens the gate `gate`, or for a second. */
const waits = {
  sleep: ({ sleep }) => sleep('wait', 1_000).then(() => 'slept'),
  timeout: ({ receive }) => receive('wait', { timeoutMs: 1_000 }),
  receive: ({ receive }) => receive('wait', { type: 'open', timeoutMs: DAY_MS }),
  call: ({ call }, { gate }) =>
    call('wait', [
      { type: 'echo', payload: 1 },
      { type: 'gate', name: `call-${gate}` },
    ]),
  ask: ({ ask }, { gate }) =>
    ask('wait', { type: gate, people: ['grace'], timeoutMs: DAY_MS }).then(({ status }) => status),
  // One step is saved while the other still runs.
  steps: ({ step }, { file }) =>
    Promise.all([
      step('slow', async () => {
        while (!existsSync(file)) await delay(20);
        return VERSION;
      }),
      step('wait', version),
    ]),
};

const workflows = {
  echo: ({ payload }) => payload,
  gate: (_, { receive }) => receive('open').then(() => 'opened'),
  waiter: async ({ payload }, context) => {
    const { step } = context;
    const before = await Promise.all([step('left', version), step('right', version)]);
    const got = await waits[payload.wait](context, payload);
    return { before, got, after: await step('after', version) };
  },
  diary: async (_, { step, receive }) => {
    const versions = [];
    while ((await receive(`page ${versions.length}`)).type === 'open')
      versions.push(await step(`entry ${versions.length}`, version));
    return versions;
  },
};

/** Each effect is a line in the file that the payload names. */
const effectsOf =
  ({ payload }, { step }) =>
  (name, result = () => name, options = {}) =>
    step(name, (info) => (appendFileSync(payload, `${name}\n`), result(info)), options);

class Declined extends Error {}
const decline = () => Promise.reject(new Declined('no funds'));

/** Each round of an order is replayed by every later agent. */
const orders = [
  defineWorkflow('order', { cleanupMs: DAY_MS }).handle(async (task, context) => {
    const { call, receive, sleep, step } = context;
    const effect = effectsOf(task, context);
    const rounds = async () => {
      for (let i = 0; ; i += 1) {
        const paid = await effect(`card ${i}`, decline, { errors: [Declined], retries: 0 }).catch((error) =>
          effect(error instanceof Declined ? `wallet ${i}` : `alert ${i}`),
        );
        await step(`pack ${i}`, () => Promise.all([effect(`box ${i}`), effect(`label ${i}`)]));
        await step(`flaky ${i}`, ({ attempt }) => (attempt === 1 ? decline() : null), {
          retries: 1,
          backoff: { firstMs: 1 },
        });
        const winner = await Promise.race([
          sleep(`limit ${i}`, DAY_MS),
          call(`quote ${i}`, { type: 'echo', payload: 'quote' }),
        ]);
        await receive(`next ${i}`, { type: `next ${i}` });
        await effect(`${String(winner)} by ${paid}`);
      }
    };
    await Promise.allSettled([call('rent', { type: 'rental', payload: task.payload }), rounds()]);
    await effect('refund');
    await receive('refunded', { type: 'refunded' });
    await effect('close');
  }),
  defineWorkflow('rental', { cleanupMs: DAY_MS }).handle(async (task, context) => {
    const effect = effectsOf(task, context);
    await effect('create');
    await context.sleep('use', DAY_MS).finally(() => effect('destroy'));
  }),
];

const guestBook = defineActor('guest-book', {
  state: () => ({ opened: new Date(0), versions: [] }),
  methods: {
    sign: ({ state }) => state.versions.push(VERSION),
    remind: ({ reminders }, name) => reminders.set(name, { method: 'sign', delayMs: DAY_MS }),
    async visit({ state, step, call }, gate) {
      const before = await step('before', version);
      await call('wait', { type: 'gate', name: gate });
      return [before, await step('after', version), state.opened.getTime()];
    },
  },
});

const noted = assign({ versions: ({ context }) => [...context.versions, VERSION] });
const machine = (type, config) =>
  defineMachine(
    type,
    setup({ actors: { gate: fromTask('gate', (name) => ({ name })) } }).createMachine({
      context: ({ input }) => ({ input, versions: [] }),
      output: ({ context }) => context.versions,
      initial: 'open',
      ...config,
    }),
  );
const done = { type: 'final' };
const machines = [
  machine('invoker', {
    states: {
      open: {
        entry: noted,
        after: { [DAY_MS]: 'done' },
        invoke: {
          src: 'gate',
          input: ({ context }) => `invoke-${context.input}`,
          onDone: { target: 'done', actions: noted },
        },
      },
      done,
    },
  }),
  machine('tally', { states: { open: { on: { open: { actions: noted }, close: 'done' } }, done } }),
];

export const tasks = [
  ...Object.entries(workflows).map(([type, run]) => defineWorkflow(type).handle(run)),
  ...orders,
  ...[guestBook, ...machines].map((each) => each.handle()),
];
