/** One statechart for each charger, and the source that feeds them from the stream `CHARGERS`. */
import { defineSource, defineTask } from 'conclave';
import { defineMachine, fromTask, startTask } from 'conclave/machines';
import { assign, setup } from 'xstate';
import { z } from 'zod';

/** Short, so that you can watch it. Real chargers get minutes. */
export const SILENCE_MS = 15_000;
const INSTALL_MS = 60_000;

const Heartbeat = z.object({ site: z.string(), firmware: z.number() });
const Fault = z.object({ code: z.string() });
const Event = z.discriminatedUnion('type', [
  Heartbeat.extend({ type: z.literal('heartbeat') }),
  Fault.extend({ type: z.literal('fault') }),
  z.object({ type: z.literal('cleared') }),
  z.object({ type: z.literal('update'), firmware: z.number() }),
]);

export const repair = defineTask('charger.repair', { payload: Fault.extend({ name: z.string() }) });
export const flash = defineTask('charger.flash', {
  payload: z.object({ name: z.string(), firmware: z.number() }),
});

interface Context {
  name: string;
  site: string | null;
  firmware: number | null;
  wanted: number;
}

const chart = setup({
  types: {} as { input: { name: string }; context: Context; events: z.infer<typeof Event> },
  actions: {
    startTask,
    note: assign((_, { site, firmware }: z.infer<typeof Heartbeat>) => ({ site, firmware })),
  },
  guards: { isInstalled: ({ context }) => context.firmware === context.wanted },
  actors: { flash: fromTask(flash) },
}).createMachine({
  context: ({ input }) => ({ name: input.name, site: null, firmware: null, wanted: 0 }),
  type: 'parallel',
  states: {
    link: {
      initial: 'online',
      // Entering `online` again restarts its timer.
      on: { heartbeat: { target: '.online', actions: { type: 'note', params: ({ event }) => event } } },
      states: { online: { after: { [SILENCE_MS]: 'offline' } }, offline: {} },
    },
    work: {
      initial: 'idle',
      states: {
        idle: {
          on: {
            fault: {
              target: 'faulted',
              // The repair goes on even if the fault clears by itself.
              actions: {
                type: 'startTask',
                params: ({ context: { name }, event: { code } }) => repair.task({ name, code }),
              },
            },
          },
        },
        faulted: { on: { cleared: 'idle' } },
      },
    },
    update: {
      initial: 'none',
      on: { update: { target: '.installing', actions: assign({ wanted: ({ event }) => event.firmware }) } },
      states: {
        none: {},
        installing: {
          invoke: {
            src: 'flash',
            input: ({ context }) => ({ name: context.name, firmware: context.wanted }),
            onError: 'failed',
          },
          always: { guard: 'isInstalled', target: 'none' },
          after: { [INSTALL_MS]: 'failed' },
        },
        failed: { always: { guard: 'isInstalled', target: 'none' } },
      },
    },
  },
});

export const charger = defineMachine('charger', chart, {
  events: Event,
  index: { site: ({ context }) => context.site, firmware: ({ context }) => context.firmware },
  publish: true,
});

/** A subject is `chargers.NAME.TYPE`. A message that is no valid event is refused, and kept for a retry. */
export const reports = defineSource('charger.reports', {
  stream: 'CHARGERS',
  subjects: ['chargers.*.heartbeat', 'chargers.*.fault', 'chargers.*.cleared'],
  from: 'first',
  route: ({ subject, json }) => {
    const [, name = '', type] = subject.split('.');
    const message = Event.parse({ ...(json() as object), type });
    return [{ to: { type: charger, name, orStart: { name } }, message }];
  },
});
