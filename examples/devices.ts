/**
 * One statechart for each device, fed by a JetStream stream. It runs until Ctrl-C. Publish readings from another terminal:
 *
 *   nats pub devices.boiler '{"celsius":95}'
 *
 * Needs a nats-server with JetStream at NATS_URL, or on this machine.
 */
import { defineSource, joinFleet } from 'conclave';
import { defineMachine } from 'conclave/machines';
import { connect } from 'nats';
import { assign, fromPromise, setup } from 'xstate';
import { z } from 'zod';

const servers = process.env['NATS_URL'] ?? 'nats://127.0.0.1:4222';

// The stream is yours: Conclave only reads it.
const connection = await connect({ servers });
await (await connection.jetstreamManager()).streams.add({ name: 'DEVICES', subjects: ['devices.*'] });
await connection.close();

const device = defineMachine(
  'device',
  setup({
    types: {
      input: {} as { name: string },
      context: {} as { name: string; readings: number },
      events: {} as { type: 'reading'; celsius: number },
    },
    guards: { isHot: ({ event }) => event.celsius > 90, isCool: ({ event }) => event.celsius < 70 },
    actions: { count: assign({ readings: ({ context }) => context.readings + 1 }) },
    actors: {
      alarm: fromPromise(({ input }: { input: string }) => {
        console.log(`${input} is too hot`);
        return Promise.resolve();
      }),
    },
  }).createMachine({
    context: ({ input }) => ({ name: input.name, readings: 0 }),
    initial: 'normal',
    on: { reading: { actions: 'count' } },
    states: {
      normal: { on: { reading: { guard: 'isHot', target: 'overheated', actions: 'count' } } },
      overheated: {
        invoke: { src: 'alarm', input: ({ context }) => context.name },
        on: { reading: { guard: 'isCool', target: 'normal', actions: 'count' } },
      },
    },
  }),
);

const Reading = z.object({ celsius: z.number() });

const readings = defineSource('readings', {
  stream: 'DEVICES',
  subjects: ['devices.*'],
  from: 'first', // or 'new'
  route: ({ subject, json }) => {
    const name = subject.slice('devices.'.length);
    const message = { type: 'reading', ...Reading.parse(json()) };
    return [{ to: { type: device, name, orStart: { name } }, message }];
  },
});

await joinFleet({ servers, fleet: 'devices', id: 'ada', tasks: [readings.handle(), device.handle()] });
console.log('reading the stream DEVICES');
