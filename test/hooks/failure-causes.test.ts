/** `onFailure` runs once for every cause of a final failure, in every kind of task, and under every condition of the fleet. */
import { describe, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { z } from 'zod';
import { defineActor, defineTask, defineWorkflow, DoNotRetry } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { SECOND } from '../simulation/support/value-fleet.ts';
import { failureSite } from './support/failure-site.ts';

const never = () => new Promise(() => undefined);
const raise = (error) => {
  throw error;
};

/** `code` is the user's code. A throw in an actor's method only rejects that call, so there it makes the state. */
const kinds = {
  task: ({ code, payload, result }, options) => defineTask('job', { payload, result }).handle(code, options),
  workflow: ({ code, payload, result }, options) =>
    defineWorkflow('job', { payload, result }).handle(async (_, { step }) => {
      await step('first', () => 1);
      return code();
    }, options),
  actor: ({ code }, options) =>
    defineActor('job', { state: () => ({ made: code() }), methods: { poke: () => null } }).handle(options),
  machine: ({ code, payload, result }, options) => {
    const machine = createMachine({ initial: 'done', states: { done: { type: 'final' } }, output: code });
    return defineMachine('job', machine, { input: payload, output: result }).handle(options);
  },
};

/** `attempt` runs in place of the handler, since no kind's code has a part in these causes. */
const causes = {
  'a throw without retries left': {
    code: () => raise(new Error('a bug')),
    options: { maxRetries: 1 },
    error: /a bug/,
  },
  DoNotRetry: {
    code: () => raise(new DoNotRetry('for good')),
    options: { maxRetries: 3 },
    error: /for good/,
  },
  'a refused payload': { payload: z.number(), error: /payload|input/, without: 'actor' },
  'a refused result': { result: z.string(), error: /result|output/, without: 'actor' },
  'a value that is too large': { code: () => 'x'.repeat(400_000), error: /bytes|KiB/ },
  'a crash': {
    attempt: (site) => (site.world.after(SECOND, () => site.hostOf('worker').crash()), never()),
    error: /agent worker/,
  },
  runTimeoutMs: { attempt: never, options: { runTimeoutMs: SECOND }, error: /ran longer/ },
  'an expiry in the queue': {
    options: { requiredCapabilities: ['gpu'], expiresMs: 6 * SECOND },
    error: /expired/,
  },
  'an expiry while no agent lives': {
    before: ({ agentOf }) => agentOf('worker').leave(),
    options: { expiresMs: 6 * SECOND },
    error: /expired/,
  },
  'a missing approval': {
    options: { approval: { people: ['eve'], timeoutMs: 6 * SECOND } },
    error: /not approved/,
  },
  'a cost above a limit': {
    before: ({ fleet }) => fleet.limit('type:job', { starts: 1, perMs: SECOND }),
    options: { cost: 5 },
    error: /exceeds the limit/,
  },
};

const conditions = {
  'in a calm fleet': {},
  'through an election': { ids: ['ada', 'bob'], losesLeader: true },
  'in a full fleet': { settings: { tasksMax: 20, endedTasksMax: 10 }, fills: true },
  'for a cold task': { settings: { keptBytesMax: 1_048_576 }, isCold: true },
};

const cells = Object.keys(causes).flatMap((cause) =>
  Object.keys(kinds).flatMap((kind) => (causes[cause].without === kind ? [] : [[cause, kind]])),
);

/** The leader dies when the failure is stored, before it has heard so. */
function crashLeaderAtFailure({ ledger, events, hostOf, state }) {
  const leader = hostOf(state.leader.id);
  ledger.stream.consume(1, {
    hear: () => {
      if (leader.isAlive && events('task.failed').length > 0) leader.crash();
    },
    gone: () => undefined,
  });
}

describe.each(Object.keys(conditions))('onFailure runs once %s', (name) => {
  test.each(cells)('after %s: %s', async (causeName, kind) => {
    const [cause, condition] = [causes[causeName], conditions[name]];
    const site = await failureSite(condition);
    const { fleet, state } = site;
    const made = kinds[kind]({ code: () => 1, ...cause }, { onFailure: site.onFailure });
    const tasks = [cause.attempt === undefined ? made : { ...made, handler: () => cause.attempt(site) }];
    await site.worker(tasks);
    await cause.before?.(site);
    if (condition.losesLeader) crashLeaderAtFailure(site);

    // A task that has not begun goes cold once the backlog before it takes a quarter of the fleet's memory.
    if (condition.isCold)
      for (let i = 0; i < 40; i += 1) await fleet.submit({ type: 'unhandled', payload: 'x'.repeat(7_000) });
    const payload = { text: 'é'.repeat(1_000) };
    const task = await fleet.submit({
      type: 'job',
      name: 'j-1',
      payload,
      maxRetries: 0,
      delayMs: 4 * SECOND,
      ...cause.options,
    });
    if (kind === 'actor') await task.send({ type: 'poke' });
    if (condition.fills) await fleet.submitMany(Array.from({ length: 19 }, () => ({ type: 'unhandled' })));
    // A task that awaits its approval stays in memory.
    if (condition.isCold && cause.options?.approval === undefined)
      await site.until(() => state.tasks.get(task.id).cold !== undefined);

    await site.until(() => site.events('task.failed').length > 0);
    if (state.members.get('worker').status !== 'alive') await site.worker(tasks, { id: 'another' });
    await site.hooksEnded(1);
    await site.pass(2 * SECOND);
    const [{ error }] = site.events('task.failed');
    expect(error.message).toMatch(cause.error);
    expect(site.runs).toMatchObject([{ id: task.id, type: 'job', name: 'j-1', payload, error }]);
    expect(site.hooks()).toHaveLength(1);
    expect(state.term).toBe(condition.losesLeader ? 2 : 1);
  });
});
