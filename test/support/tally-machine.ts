/** A machine that lists the numbers which it is sent, and ends with the mark of its input. */
import { assign, createMachine } from 'xstate';
import { defineMachine } from '../../src/machines/index.ts';

export const tally = defineMachine(
  'tally',
  createMachine({
    context: ({ input }) => ({ mark: (input as { mark: number }).mark, numbers: [] as number[] }),
    initial: 'open',
    states: {
      open: {
        on: {
          add: {
            actions: assign(({ context, event }) => ({ numbers: [...context.numbers, event['number']] })),
          },
          close: 'closed',
        },
      },
      closed: { type: 'final' },
    },
    output: ({ context }) => ({ mark: context.mark }),
  }),
);
