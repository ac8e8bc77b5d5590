/** Workflows and machines for agents of 0.3.0 and of the working tree. Steps and actions return the version that ran them. */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { setTimeout as delay } from 'node:timers/promises';

// Resolved from the running command, so that each agent uses the library of its own release.
const require = createRequire(process.argv[1]);
const { VERSION, defineTask } = require('conclave');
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
    const { step, save, saved } = context;
    const before = await Promise.all([step('left', version), step('right', version)]);
    const kept = saved.kept ?? VERSION;
    if (saved.kept === undefined) await save('kept', kept);
    const got = await waits[payload.wait](context, payload);
    return { before: [...before, kept], got, after: await step('after', version) };
  },
  diary: async (_, { step, receive }) => {
    const versions = [];
    while ((await receive(`page ${versions.length}`)).type === 'open')
      versions.push(await step(`entry ${versions.length}`, version));
    return versions;
  },
  // In 0.3.0 the step would run again, and its success would take the other branch.
  fallback: async (_, { step, receive }) => {
    const paid = await step('card', () => {
      if (VERSION !== '0.3.0') throw new Error('declined');
      return 'card';
    }).catch(() => step('wallet', () => 'wallet'));
    await receive('open');
    return paid;
  },
};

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

export const tasks = Object.fromEntries(
  [
    ...Object.entries(workflows).map(([type, run]) => defineTask(type).handle(run)),
    ...machines.map((each) => each.handle()),
  ].map(({ type, handler }) => [type, handler]),
);
