/**
 * An agent in its own process, on the built package. Its source gives each number to a meter and to a machine. A multiple of 20 is also
 * paid, once by the meter and once by a workflow. The parent process is the payment service.
 */
import { defineActor, defineSource, defineWorkflow, joinFleet } from 'conclave';
import { defineMachine } from 'conclave/machines';
import { assign, createMachine } from 'xstate';

const pay = (step, what) =>
  step('pay', ({ key }) => new Promise((resolve) => process.send({ what, key }, () => resolve(null))));

const meter = defineActor('meter', {
  state: () => ({ numbers: [] }),
  methods: {
    add: async ({ state, step }, { number, isPaid }) => {
      if (isPaid) await pay(step, `meter ${String(number)}`);
      state.numbers.push(number);
    },
  },
});
const add = { actions: assign({ numbers: ({ context, event }) => [...context.numbers, event.number] }) };
const total = defineMachine('total', createMachine({ context: { numbers: [] }, on: { add } }));
const invoice = defineWorkflow('invoice');

const readings = defineSource('readings', {
  stream: 'METERS',
  from: 'first',
  route: ({ subject, json }) => {
    const number = json();
    const isPaid = number % 20 === 0;
    return [
      { to: { type: meter, name: subject }, message: { type: 'add', argument: { number, isPaid } } },
      { to: { type: total, name: 'all', orStart: {} }, message: { type: 'add', number } },
      ...(isPaid ? [{ task: invoice.task(number) }] : []),
    ];
  },
});

const ignore = () => undefined;
process.on('disconnect', () => process.exit(1));
await joinFleet({
  ...JSON.parse(process.argv[2]),
  log: { debug: ignore, info: ignore, warn: ignore, error: ignore },
  tasks: [
    readings.handle(),
    meter.handle(),
    total.handle(),
    invoice.handle(({ payload }, { step }) => pay(step, `invoice ${String(payload)}`)),
  ],
});
process.send('joined');
