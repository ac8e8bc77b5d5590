/**
 * The machines that continue the instances in the store of 0.4.0. States and actor ids must match the stored records. Every instance
 * has started already, so no machine needs its initial context. What ran before the store was closed noted `made`; whatever runs
 * here notes `opened`.
 */
import { isDeepStrictEqual } from 'node:util';
import {
  assign,
  emit,
  forwardTo,
  fromCallback,
  fromPromise,
  fromTransition,
  sendParent,
  sendTo,
  setup,
} from 'xstate';
import { z } from 'zod';
import { defineMachine } from '../../src/machines/index.ts';
import { Declined, errorShown, hashOf, YEAR_MS } from './store-0-4-values.mjs';

const OPENED = 'opened';
const over = { type: 'final' };

function machineOf(id, config, actors = {}) {
  const parts = setup({ delays: { far: 60 * YEAR_MS }, actors });
  return parts.createMachine({ id, output: ({ context }) => context, ...config });
}

/** The values that JSON lacks in the context of `rich`, described as JSON. */
function described({ date, map, error, builtIn, pattern, url, bytes, big, infinite, values, from, ...rest }) {
  const storedMap = new Map([
    [1, new Set(['a', 2n])],
    [{ key: true }, [undefined, NaN]],
  ]);
  return {
    date: date.getTime(),
    map: isDeepStrictEqual(map, storedMap),
    error: errorShown(error),
    builtIn: builtIn instanceof RangeError,
    pattern: `${pattern.exec('bAa')} ${pattern.flags}`,
    url: url.search,
    bytes: bytes instanceof Uint8Array && [...bytes],
    big: `${big + 1n}`,
    infinite: `${infinite}`,
    none: 'none' in rest && rest.none === undefined,
    values,
    from,
  };
}

function richIn(state, options) {
  const states = { [state]: { on: { close: 'over' } }, over };
  const machine = machineOf('rich', { initial: state, states, output: ({ context }) => described(context) });
  return defineMachine('rich', machine, { errors: [Declined], ...options });
}

/** Version 1, which wrote the instance. */
export const storedRich = richIn('open');
/** Version 2 renames the state. */
const rich = richIn('kept', {
  version: 2,
  migrate: ({ context }, from) => ({ value: 'kept', context: { ...context, from } }),
});

const edit = assign(({ context: { head, tail }, event: { word } }) => ({
  head: [word, ...head],
  tail: [...tail, `${word} 👋`],
}));
const editor = defineMachine(
  'editor',
  machineOf('editor', {
    initial: 'editing',
    states: { editing: { on: { edit: { actions: edit }, close: 'over' } }, over },
  }),
);

/** Its messages have left it. They wait in the leader's backlogs, for a full mailbox and for a name that nobody holds. */
const courier = defineMachine('courier', machineOf('courier', { initial: 'ready', states: { ready: {} } }));

function counterFor(noted) {
  const add = assign({
    trail: ({ context, event }) => [...context.trail, event.text ? hashOf(event.text) : event.value],
  });
  const machine = machineOf('counter', {
    initial: 'counting',
    states: { counting: { tags: 'open', entry: noted('counting'), on: { close: 'over' } }, over },
    on: { add: { actions: [emit({ type: 'added', era: OPENED }), add] } },
  });
  const events = z.looseObject({ type: z.enum(['add', 'close', 'ignored']) });
  return defineMachine('counter', machine, { events });
}

function rentalFor(noted) {
  const machine = machineOf('rental', {
    initial: 'using',
    states: {
      using: { entry: noted('using'), on: { cancel: 'releasing' } },
      releasing: {
        entry: noted('releasing'),
        on: { released: { target: 'over', actions: noted('released') } },
      },
      over,
    },
  });
  return defineMachine('rental', machine, { cleanupMs: YEAR_MS, cancelEvent: 'cancel' });
}

/** A machine with an actor of each kind. `quick` has ended, `slow` and `listener` were running, and `tally` has a delayed event. */
function treeFor(noted, ran) {
  const deputy = machineOf('deputy', {
    initial: 'idle',
    states: {
      idle: {
        entry: noted('idle'),
        after: { far: 'over' },
        on: {
          ping: { actions: [...noted('pinged'), sendParent({ type: 'pong', era: OPENED })] },
          finish: 'over',
        },
      },
      over,
    },
    on: { count: { actions: sendTo(({ system }) => system.get('tally'), { type: 'add', n: 10 }) } },
    output: ({ context }) => context.trail,
  });
  const actors = {
    deputy,
    tally: fromTransition((sum, { n }) => sum + n, 0),
    quick: fromPromise(async () => ran('promise quick')),
    slow: fromPromise(async ({ input }) => {
      ran('promise slow');
      return [OPENED, input.get('since').getTime()];
    }),
    listener: fromCallback(({ receive, sendBack }) => {
      ran('callback');
      receive(({ word }) => sendBack({ type: 'echoed', word, era: OPENED }));
    }),
  };
  const region = (id, on = {}) => {
    const onDone = { target: 'over', actions: assign({ [id]: ({ event }) => event.output }) };
    return {
      initial: 'busy',
      states: { busy: { entry: noted(id), on, invoke: { id, src: id, onDone } }, over },
    };
  };
  const hear = (textOf) => ({
    actions: assign({ heard: ({ context, event }) => [...new Set([...context.heard, textOf(event)])] }),
  });
  const toDeputy = { actions: forwardTo('deputy') };
  const config = {
    type: 'parallel',
    on: {
      pong: hear(({ era }) => `pong ${era}`),
      echoed: hear(({ word, era }) => `echo ${word} ${era}`),
      look: { actions: assign({ sum: ({ context }) => context.tally.getSnapshot().context }) },
    },
    states: {
      quick: region('quick'),
      slow: region('slow'),
      deputy: region('deputy', { ping: toDeputy, count: toDeputy, finish: toDeputy }),
      listener: region('listener', { say: { actions: forwardTo('listener') }, finish: 'over' }),
    },
    output: ({ context: { tally, quick, ...rest } }) => ({
      ...rest,
      quick: [quick.era, quick.at instanceof Date],
    }),
  };
  return defineMachine('tree', machineOf('tree', config, actors));
}

/** `ran(what)` is told of each action and actor that runs, under the name that `expected.json` has for it. */
export function machinesFor(ran) {
  const noted = (word) => [
    ({ self }) => ran(`${self.id} ${word}`),
    assign({ trail: ({ context }) => [...context.trail, `${word} ${OPENED}`] }),
  ];
  return {
    counter: counterFor(noted),
    rental: rentalFor(noted),
    tree: treeFor(noted, ran),
    rich,
    editor,
    courier,
  };
}
