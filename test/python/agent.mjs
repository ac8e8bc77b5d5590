/** The TypeScript side of the Python tests: an agent that can lead, with parents, children and an actor. */
import { existsSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { defineActor, defineTask, defineWorkflow, DoNotRetry, joinFleet } from '../../src/index.ts';
import { valuesOf } from '../values/support/temporal.ts';

class Overdrawn extends DoNotRetry {
  constructor(missing) {
    super(`${missing} too much`);
    this.missing = missing;
  }
}

const account = defineActor('account', {
  state: () => ({ balance: 0, note: '' }),
  methods: {
    deposit: ({ state }, amount) => (state.balance += amount),
    withdraw: ({ state }, amount) => {
      if (amount > state.balance) throw new Overdrawn(amount - state.balance);
      return (state.balance -= amount);
    },
    note: ({ state }, text) => (state.note = text),
    awaitFile: ({ step }, path) =>
      step('wait', async () => {
        while (!existsSync(path)) await setTimeout(20);
      }),
  },
});

const handlers = {
  'ts-echo': ({ payload }) => payload,
  'ts-overdraw': () => Promise.reject(new Overdrawn(7)),
  'ts-parent': async ({ payload }, { call }) => {
    try {
      return await call('child', payload);
    } catch ({ name, cause }) {
      return { name, cause: { name: cause.name, message: cause.message, amount: cause.amount } };
    }
  },
  'ts-asker': async ({ payload: { id, message } }, { request }) => {
    const sent = { ...message, at: new Date(0) };
    return await request('ask', id, sent).catch(({ name, amount }) => ({ name, amount }));
  },
  'ts-writer': async (_, { step, sleep, write }) => {
    write('first');
    const flaky = ({ attempt }) => {
      write(`try ${attempt}`);
      if (attempt === 1) throw new Error('once');
    };
    await step('flaky', flaky, { backoff: { firstMs: 1 } });
    await sleep('nap', 1);
    write('last');
  },
  'ts-uuid': ({ id }, { uuid }) => ({ id, uuid: uuid('zażółć') }),
};

const reader = defineTask('ts-reader').handle(async ({ payload: id }) => {
  let shown = [];
  for await (const piece of agent.fleet.handle(id).output()) {
    if (piece.kind === 'value' || piece.kind === 'gap') shown.push(piece);
    if (piece.kind !== 'restart') continue;
    const { attempt, kept } = piece;
    shown = shown.filter((old) => (old.attempt === attempt ? old.number <= kept : old.attempt < attempt));
  }
  return shown.map(({ kind, value }) => value ?? kind);
});

const times = defineWorkflow('ts-times').handle(async (_, { call }) => {
  const values = valuesOf(Temporal);
  return [values.PlainDate, await call('child', defineWorkflow('times').task(values))];
});

// Both languages have a handler of this type, so that a task can move from one to the other.
const shared = defineWorkflow('shared').handle(async (_, { step, receive }) => {
  await step('first', () => 'typescript');
  return await receive('go');
});

const [servers, id, mode] = process.argv.slice(2);
const agent = await joinFleet({
  servers,
  id,
  slots: 20,
  electable: mode !== 'shared',
  // A busy machine must not make an agent look dead. A killed one is found by the leader's probe.
  settings: {
    heartbeatIntervalMs: 250,
    deadAfterIntervals: mode === 'impatient' ? 4 : 100,
    leaderSilenceMs: 60_000,
    appendTimeoutMs: 20_000,
    appendResignReplicatedMs: 60_000,
    unreachableMs: 300,
    retryBackoffMs: 10,
    ...(mode === 'small' && {
      keptBytesMax: 600_000,
      coldAfterMs: 0,
      entryBytesMax: 50_000,
      payloadBytesMax: 25_000,
    }),
  },
  tasks:
    mode === 'shared'
      ? [shared]
      : [
          account.handle(),
          reader,
          times,
          ...Object.entries(handlers).map(([type, handler]) => defineWorkflow(type).handle(handler)),
        ],
});
process.stdout.write('joined\n');
