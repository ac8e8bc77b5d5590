/** The source of the benchmark, and the actors that it feeds. Only for the working tree. */
import { defineActor, defineSource } from 'conclave';
import { CONTEXT_BYTES, randomText } from './durable.ts';

/** Each actor gets the numbers from 1 upwards. One that is lost, repeated or overtaken leaves `isInOrder` false. */
export const meter = defineActor('meter', {
  state: () => ({ text: randomText(CONTEXT_BYTES.small), count: 0, isInOrder: true }),
  methods: {
    add: ({ state }, number: number) => {
      state.count += 1;
      state.isInOrder &&= number === state.count;
    },
  },
});

/** A subject is the name of its stream, and then that of a meter. */
export const streamNames = { source: 'SOURCE', consumer: 'CONSUMER' } as const;
export const meterOf = (subject: string): string => subject.slice(subject.indexOf('.') + 1);

export const SOURCE = 'readings';
const readings = defineSource(SOURCE, {
  stream: streamNames.source,
  from: 'first',
  route: ({ subject, json }) => [
    { to: { type: meter, name: meterOf(subject) }, message: { type: 'add', argument: json() } },
  ],
});

export const handlers = [readings.handle(), meter.handle()];
