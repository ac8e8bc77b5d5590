/** Random requests to a few tasks that are idle most of the time: actors, instances and waiting workflows. */
import { assign, createMachine } from 'xstate';
import { defineActor, defineWorkflow } from '../../../src/index.ts';
import { defineMachine } from '../../../src/machines/index.ts';

/** Each request has this much time. All timers fall in the middle of a later turn, so a slow request changes no order. */
export const TURN_MS = 24_000;
const turns = (count) => (count + 0.5) * TURN_MS;

const methodsWith = (effects) => ({
  add: ({ state }) => (state.count += 1),
  async ring({ state, step }) {
    await step('ring', ({ key }) => void effects.set(key, `rang at ${state.count}`));
    state.count += 100;
  },
  remind: ({ reminders }, count) => reminders.set('ring', { delayMs: turns(count) }),
  repeat: ({ reminders }) => reminders.set('ring', { delayMs: turns(1), everyMs: 3 * TURN_MS }),
  forget: ({ reminders }) => reminders.cancel('ring'),
  say: ({ state, emit }) => emit(state.count),
});
const state = () => ({ count: 0 });
const accountWith = (effects) => defineActor('account', { state, methods: methodsWith(effects) });
const sessionWith = (effects) =>
  defineActor('session', { state, idleMs: turns(4), methods: methodsWith(effects) });

const lamp = defineMachine(
  'lamp',
  createMachine({
    context: { count: 0 },
    initial: 'off',
    states: {
      off: { on: { press: 'on' } },
      on: { entry: assign({ count: ({ context }) => context.count + 1 }), after: { [turns(2)]: 'off' } },
    },
  }),
);

export function idleHandlersWith(effects) {
  const wait = defineWorkflow('wait').handle(async ({ payload }, { step, call, receive, continueAsNew }) => {
    await step('begin', ({ key }) => void effects.set(key, `began ${String(payload)}`));
    if (payload === 'parent') await call('child', { type: 'wait', payload: 'short' });
    if (payload === 'root') await call('child', { type: 'wait', payload: 'parent' }).catch(() => null);
    // One timeout may follow another, and two half turns would end at a request.
    const timeoutMs = payload === 'short' ? turns(2.9) : turns(8.9);
    const word = await receive('word', { timeoutMs }).catch(() => 'none');
    await step('end', ({ key }) => void effects.set(key, `ended ${String(payload)}`));
    return payload === 'continues' ? continueAsNew('plain') : word;
  });
  const account = accountWith(effects);
  const caller = defineWorkflow('caller').handle(({ payload }, { request }) =>
    request('add', { type: account, name: payload }, { type: 'add' }),
  );
  return [wait, caller, account.handle(), sessionWith(effects).handle(), lamp.handle()];
}

/** Returns a description, and a function that makes the request. `ids` are those that earlier answers have shown. */
export function idleRequest(random, ids, mayEvict) {
  const oneOf = (...all) => all[random.below(all.length)];
  const [name, number] = [oneOf('a', 'b'), random.below(4)];
  const definition = oneOf(accountWith, accountWith, sessionWith)(null);
  const actor = (fleet) => fleet.actor(definition, name);
  const id = oneOf(...ids.slice(-5)) ?? 'unknown';
  const key = { idempotencyKey: `${definition.type} ${name} ${number}` };
  const task = {
    type: 'wait',
    payload: [oneOf('plain', 'short'), 'continues', 'parent', 'root'][number],
    ...oneOf(
      { name },
      { name, replaces: true },
      { idempotencyKey: `wait ${number}` },
      { expiresMs: turns(2) - 2_000 },
    ),
  };
  const requests = {
    call: (fleet) => actor(fleet).call('add'),
    // Its history is too long for a row.
    longCall: (fleet) => actor(fleet).call('add', 'x'.repeat(mayEvict ? 1 : 2_500)),
    history: async (fleet) => {
      const { entries } = await actor(fleet).history();
      return entries.map(({ number: each, type }) => `${each} ${type}`);
    },
    keyedCall: (fleet) => actor(fleet).call('add', undefined, key),
    callStep: async (fleet) => (await fleet.submit({ type: 'caller', payload: name })).result(),
    remind: (fleet) => actor(fleet).call('remind', number + 1),
    repeat: (fleet) => actor(fleet).call('repeat'),
    forget: (fleet) => actor(fleet).call('forget'),
    say: (fleet) => actor(fleet).call('say'),
    state: (fleet) => actor(fleet).state(),
    current: async (fleet) => (await fleet.named(definition.type, name).current()).id,
    press: async (fleet) => (await fleet.named(lamp, name).send({ type: 'press' }, { orStart: {} })).id,
    lamp: async (fleet) => (await fleet.named(lamp, name).snapshot()).context,
    submit: async (fleet) => (await fleet.submit(task)).id,
    send: (fleet) => fleet.send(id, { type: 'word' }, number < 2 ? key : {}),
    sendByName: (fleet) => fleet.named('wait', name).send({ type: 'word' }),
    view: (fleet) => fleet.task(id).then(({ status, result, waiting }) => [status, result, waiting?.states]),
    cancel: (fleet) => fleet.cancel(id, { force: number === 0 }),
    delete: (fleet) => fleet.delete(id),
    deleteMany: async (fleet) => (await fleet.deleteMany({ type: definition.type })).count,
    list: async (fleet) =>
      (await fleet.tasks({ status: 'suspended' })).tasks.map(({ type, name: each }) => `${type} ${each}`),
    cancelMany: async (fleet) => (await fleet.cancelMany({ type: 'wait', name })).count,
    sendMany: async (fleet) => (await fleet.sendMany({ type: 'lamp' }, { type: 'press' })).count,
    counts: async (fleet) => (await fleet.status()).tasks.byStatus.suspended,
  };
  const verb =
    ids.length < 2
      ? 'submit'
      : oneOf(...Object.keys(requests), 'submit', 'submit', 'keyedCall', 'longCall', 'longCall', 'history');
  return { text: `${verb} ${definition.type} ${name} ${number} ${id}`, make: requests[verb] };
}
