/**
 * The handlers that continue the work in the store of 0.10.0. The names, order and options of steps must match the stored records. What
 * ran before the store was closed gave `made`, and what runs now gives `opened`.
 */
import { inspect } from 'node:util';
import { assign, fromPromise, setup } from 'xstate';
import { z } from 'zod';
import { defineActor, defineSource, defineTask, defineWorkflow, DoNotRetry } from '../../src/index.ts';
import { defineMachine, tagTask } from '../../src/machines/index.ts';
import { DAY_MS, YEAR_MS } from './store-0-4-values.mjs';
import { upTo } from './store-0-6-values.mjs';

const ERA = 'opened';
export const DATE = new Date(DAY_MS);
/** The length of the timers that are still open. */
export const FAR_MS = 40 * YEAR_MS;
/** The first actor and the first machine have a large value as their state, and the second ones a long text. */
export const notesOf = (n) => `notes of ${n}. `.repeat([30_000, 3_000][n] ?? 1);

class Declined extends Error {}

/** `note` is called for each step that runs, with its key, and for what plain tasks and the promises of machines do. */
export function userCode(fleet, note) {
  const types = {};
  const handlers = [];
  const add = (type, run) => handlers.push((types[type.type] = type).handle(run));
  /** The arguments of a step. `step` is not wrapped, so that each call stands in its own `try`, `catch` or `finally`. */
  const noted = (who, what, work = () => ERA) => [what, ({ key }) => (note({ who, what, key }), work(who))];
  const hasFailed = new Set();
  /** The outage of the stored tries lasts for one more. */
  const outage = async (who) => {
    if (hasFailed.has(who)) return ERA;
    hasFailed.add(who);
    throw new Error('the service is down');
  };
  const parts = { types, add, note, noted, outage };
  for (const addSome of [addTasks, addWorkflows, addCleanups, addAccount, addDevice]) addSome(parts);
  const route = ({ json }) => ({
    to: { type: types.account, name: 'meter' },
    message: { type: 'note', argument: json() },
  });
  return { types, handlers, source: defineSource('readings', { stream: `METERS-${fleet}`, route }).handle() };
}

const oncall = { teams: ['oncall'], timeoutMs: YEAR_MS };

/** The store also has the type `resize`, which no agent handles any more. */
function addTasks({ add, note, outage }) {
  add(defineTask('job'), ({ name, payload }) => {
    note({ who: name ?? `job ${payload}`, what: 'runs' });
    return payload === 'down' ? outage(name) : [payload, ERA];
  });
  add(defineTask('crop', { payload: z.number(), defaults: (priority) => ({ priority }) }), ({ priority }) => [
    priority,
    ERA,
  ]);
  add(defineTask('fragile', { errors: { Declined } }), ({ payload }) => {
    note({ who: `fragile ${payload.n}`, what: 'runs' });
    return [ERA, payload];
  });
  add(defineTask('wipe', { approval: oncall }), ({ name, submitter }) => {
    note({ who: name, what: 'runs' });
    return submitter;
  });
}

function addWorkflows({ types, add, noted, outage }) {
  // The schema that refused the stored message allowed only a number.
  const messages = z.object({ type: z.literal('go'), n: z.union([z.number(), z.string()]) });
  add(defineWorkflow('form', { messages }), async (_, { receive }) => (await receive('go')).n);
  add(defineWorkflow('receipt'), async ({ name, payload }, { step }) => [
    payload,
    await step(...noted(name, 'print')),
  ]);
  add(defineWorkflow('chain'), async ({ name, payload: turn }, { step, receive, continueAsNew }) => {
    await step(...noted(name, `turn ${turn}`));
    if (turn === 2) await receive('go', { type: 'go' });
    return turn === 3 ? turn : continueAsNew(turn + 1);
  });
  add(defineWorkflow('fetch'), async ({ name, payload }, { step }) => [
    await step(...noted(name, 'a')),
    await step(...noted(name, 'b', payload === 'refused' ? undefined : outage)),
  ]);
  add(defineWorkflow('parent'), async (_, { start, call }) => {
    await start('start', types.job.task('down', { name: 'patient start' }));
    return call('call', types.job.task('down', { name: 'patient child' }));
  });
  add(defineWorkflow('parts'), ({ name, payload: timeoutMs }, { step, call, receive }) => {
    const waits = upTo(8).map((n) =>
      receive(`part ${n}`, { type: `part-${n}`, ...(n >= 6 && { timeoutMs }) }).then(
        (part) => part && part.n,
      ),
    );
    waits.push(call('order', types.order.task(null, { name: `${name} order` })));
    return Promise.all(
      waits.map((wait, n) => wait.then((outcome) => step(...noted(name, `after ${n}`, () => outcome)))),
    );
  });
  // The errors that were thrown had the password `sesame` in several fields.
  add(defineWorkflow('caught', { errors: { Declined } }), async ({ name }, { step, call, receive }) => {
    const errors = [await step(...noted(name, 'charge')).catch((error) => error)];
    errors.push(await call('child', types.fragile.task({ n: 'child' })).catch((error) => error.cause));
    await receive('go', { type: 'go' });
    return errors.map((error) => [
      error instanceof Declined,
      error.order,
      error.at,
      error.config?.url,
      inspect(error, { depth: 9 }).includes('sesame'),
    ]);
  });
  add(defineWorkflow('contain'), async ({ name, submitter }, { step, ask }) => [
    await step(...noted(name, 'page')),
    (await ask('may', { type: 'isolate', ...oncall, approvals: 2 })).status,
    submitter,
  ]);
}

function addCleanups({ types, add, noted }) {
  /** The payload says where its cleanup had stopped. */
  async function order({ name, payload: stop }, { step, receive }) {
    const charged = await step(...noted(name, 'charge'));
    try {
      await receive('payment', { type: 'go' });
      return [charged, await step(...noted(name, 'ship'))];
    } catch (error) {
      await step(...noted(name, 'release'));
      if (stop === 'waits') await receive('return', { type: 'return' });
      await step(...noted(name, 'refund'));
      throw error;
    }
  }
  add(defineWorkflow('order'), order);
  add(defineWorkflow('guarded', { cleanupMs: YEAR_MS }), order);
  add(defineWorkflow('nap'), async ({ name, payload: ms }, { step, sleep }) => {
    try {
      return [await step(...noted(name, 'book')), await sleep('night', ms).then(() => ERA)];
    } finally {
      await step(...noted(name, 'close'), { cancellable: false });
    }
  });
  add(defineWorkflow('trip'), async ({ name, payload: ms }, { step, call, sleep }) => {
    const quote = await call('quote', types.job.task(name, { name: `${name} quote` }));
    try {
      const [nap] = await Promise.all([
        call('nap', types.nap.task(ms, { name: `${name} nap` })),
        sleep('journey', ms),
      ]);
      return [quote, nap];
    } finally {
      await step(...noted(name, 'close'), { cancellable: false });
    }
  });
}

function addAccount({ types, add, noted, outage }) {
  const bank = (name) => (name === 'declined' ? Promise.reject(new DoNotRetry('declined')) : ERA);
  const methods = {
    /** Only repeats of its stored calls are made, which must not run. */
    open: ({ state }) => state.trail.push(`open ${ERA}`),
    note: ({ state }, what) => state.trail.push(`${what} ${ERA}`),
    sync: async ({ state, step }) =>
      state.trail.push(`sync ${await step(...noted('patient call', 'b', outage))}`),
    /** Its calls were killed in the step `bank`, before the message had left. */
    async transfer({ name, state, send, step }) {
      state.trail.push('transfer');
      await send(
        'credit',
        { type: types.account, name: `payee of ${name}` },
        { type: 'note', argument: 'credit' },
      );
      return [await step(...noted(name, 'debit')), await step(...noted(name, 'bank', bank))];
    },
  };
  add(defineActor('account', { state: () => ({ trail: [] }), methods }));
}

function addDevice({ add, note, outage }) {
  const upload = fromPromise(() => {
    note({ who: 'patient promise', what: 'runs' });
    return outage('patient promise');
  });
  const counted = (target) => ({
    target,
    actions: assign({ trail: ({ context }) => [...context.trail, `${target} ${ERA}`] }),
  });
  const power = {
    on: {
      initial: 'low',
      states: { low: { on: { up: 'high' } }, high: {}, last: { type: 'history' } },
      on: { off: 'off' },
    },
    off: { on: { on: { target: 'on.last', guard: ({ context }) => context.since.getTime() === DAY_MS } } },
  };
  const link = {
    up: { after: { silence: counted('lost') }, on: { upload: 'busy' } },
    busy: { invoke: { src: 'upload', onDone: counted('sent') } },
    lost: {},
    sent: {},
  };
  const machine = setup({
    actions: { tagTask },
    actors: { upload },
    delays: { silence: ({ context }) => context.ms },
  }).createMachine({
    context: ({ input }) => ({ ...input, since: DATE, notes: notesOf(input.n), trail: [] }),
    entry: { type: 'tagTask', params: ({ context }) => [`shard:${context.n % 5}`] },
    type: 'parallel',
    states: { power: { initial: 'on', states: power }, link: { initial: 'up', states: link } },
  });
  add(defineMachine('device', machine));
}
