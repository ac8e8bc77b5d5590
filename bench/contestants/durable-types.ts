/** The workflows and statecharts that the benchmark's agents run. */
import { moduleOf } from '../library.ts';
import { CONTEXT_BYTES, STEPS } from './durable.ts';

const DAY_MS = 86_400_000;

/** A definition works only with the build that made it. `library`: the main module of an earlier release. */
export function durableTypesOf(library?: string) {
  const { defineTask } = moduleOf('conclave', library);
  const { defineMachine } = moduleOf('conclave/machines', library);
  const { assign, createMachine, setup } = moduleOf('xstate', library);
  const steps = defineTask('steps');
  const sleeper = defineTask('sleeper');

  /** Each event changes its state, so that a client can wait until the event's result is stored. */
  const counter = defineMachine(
    'counter',
    setup({
      types: { context: {} as { text: string; count: number }, events: {} as { type: 'add' } },
      actions: { count: assign({ count: ({ context }) => context.count + 1 }) },
    }).createMachine({
      context: { text: 'x'.repeat(CONTEXT_BYTES), count: 0 },
      initial: 'even',
      states: {
        even: { on: { add: { target: 'odd', actions: 'count' } } },
        odd: { on: { add: { target: 'even', actions: 'count' } } },
      },
    }),
  );

  /** Holds 1 KB of context and a timer. */
  const reminder = defineMachine(
    'reminder',
    createMachine({
      context: { text: 'x'.repeat(1_000) },
      initial: 'waiting',
      states: { waiting: { after: { [DAY_MS]: 'due' } }, due: { type: 'final' } },
    }),
  );

  const handlers = [
    steps.handle(async (_, { step }) => {
      let count = 0;
      for (let i = 0; i < STEPS; i += 1) count += await step(`step${i}`, () => 1);
      return count;
    }),
    sleeper.handle((_, { sleep }) => sleep('day', DAY_MS)),
    counter.handle(),
    reminder.handle(),
  ];
  return { steps, sleeper, counter, reminder, handlers };
}
