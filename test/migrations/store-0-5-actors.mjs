/**
 * The actors and the machine in the store of 0.5.0. The names, order and options of steps must match the stored records. What ran before
 * the store was closed returned `made`; whatever runs here returns `opened`.
 */
import { assign, setup } from 'xstate';
import { defineActor } from '../../src/index.ts';
import { defineMachine, eventTime, reject, reply, tagTask } from '../../src/machines/index.ts';
import { brief, Declined, errorShown, large, richShown } from './store-0-5-values.mjs';

export const OPENED = 'opened';

/** The context's `step`, which tells `noteRun` of each step that runs, as `OWNER NAME` with its key. A step without a function returns `opened`. */
export function notedSteps({ step }, owner, noteRun) {
  return (name, fn = () => OPENED, options = {}) =>
    step(name, (info) => (noteRun(`${owner} ${name}`, info.key), fn(info)), options);
}

export function actorsFor(noteRun) {
  /** The argument's `label` tells the calls of one actor apart. */
  const withSteps = (method) => (context, argument) =>
    method(
      { ...context, step: notedSteps(context, `${context.name} ${argument?.label}`, noteRun) },
      argument,
    );

  const account = defineActor('account', {
    state: () => ({ trail: [] }),
    errors: [Declined],
    methods: {
      add: ({ state }, value) => [state.trail.push([value, OPENED]), OPENED],
      // The answers of these two are stored.
      refuse: () => OPENED,
      large: () => OPENED,
      talk: ({ write, tag }, text) => (write(`${String(text)} ${OPENED}`), tag(`said:${String(text)}`)),
      // In the actor `killed`, the step `bank` was running when the agents were killed.
      pay: withSteps(async ({ state, step, write }) => {
        state.trail.push(await step('debit', () => (write(`debit ${OPENED}`), OPENED)));
        return [state.trail.at(-1), await step('bank', ({ key }) => key)];
      }),
      // The step `gift` has failed, and no agent had the child's handler.
      order: withSteps(async ({ state, step, call, reminders }) => {
        state.trail.push(await step('reserve'));
        const caught = await step('gift').catch(errorShown);
        reminders.cancel('stale');
        const payload = await call('child', { type: 'later', payload: 'ordered' });
        state.trail.push(await step('confirm'));
        return [caught, payload];
      }),
      nap: withSteps(async ({ state, step, sleep }) => {
        await sleep('nap', new Date(await step('until')));
        return state.trail.push(['woke', OPENED]);
      }),
      transfer: withSteps(async ({ state, step, request, send }, { to }) => {
        state.trail.push(await step('debit'));
        await send('tell', { type: account, name: 'told' }, { type: 'add', argument: 'by a method' });
        return request('credit', { type: account, name: to }, { type: 'add', argument: 'transferred' });
      }),
      // Its result could not be stored, which failed the actor.
      fragile: withSteps(async ({ state, step }) => {
        state.trail.push(await step('effect'));
        return OPENED;
      }),
      ring: ({ state }, argument) =>
        void state.trail.push([
          'rang',
          argument instanceof Date ? argument.getTime() : brief(argument),
          OPENED,
        ]),
    },
  });
  const document = defineActor('document', {
    state: (name) => ({ head: [], text: large('document', Number(name)), tail: [] }),
    methods: { edit: ({ state }, word) => (state.head.unshift(word), state.tail.push(`${String(word)} 👋`)) },
  });
  // The stored state is of version 1, which has `held` in place of `kept`.
  const rich = defineActor('rich', {
    state: () => ({}),
    methods: {
      take: ({ state }, values) => void state.got.push(richShown(values)),
      show: ({ state: { kept, error, big, got, from } }) => ({
        kept: richShown(kept),
        error: errorShown(error),
        big: String(big + 1n),
        got,
        from,
      }),
    },
    version: 2,
    migrate: ({ held, ...rest }, from) => ({ ...rest, kept: held, from }),
  });

  const chart = setup({ actions: { reply, reject, tagTask } }).createMachine({
    id: 'till',
    context: ({ input }) => ({ input: input && richShown(input), trail: [] }),
    initial: 'new',
    states: {
      new: { entry: ({ self }) => noteRun(`${self.id} entered`), on: { open: 'open' } },
      open: {},
      over: { type: 'final' },
    },
    on: {
      add: {
        actions: [
          assign({
            trail: ({ context, event: { values, word } }) => [
              ...context.trail,
              [values ? richShown(values) : word, eventTime(), OPENED],
            ],
          }),
          { type: 'tagTask', params: ({ event }) => [`word:${event.word}`] },
          { type: 'reply', params: ({ context }) => [context.trail.length, OPENED] },
        ],
      },
      refuse: { actions: { type: 'reject', params: () => new Declined(OPENED) } },
      close: '.over',
    },
    output: ({ context }) => context,
  });
  return { account, document, rich, till: defineMachine('till', chart) };
}
