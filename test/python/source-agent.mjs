/** An agent with a source for Python workflows, and a task that publishes to its stream. */
import { connect } from 'nats';
import { defineSource, defineTask, joinFleet } from '../../src/index.ts';

const [servers, id] = process.argv.slice(2);
const connection = await connect({ servers });
await (await connection.jetstreamManager()).streams.add({ name: 'PAYMENTS', subjects: ['payments.>'] });

const payments = defineSource('payments', {
  stream: 'PAYMENTS',
  route: ({ subject }) => {
    const [, type, name, event] = subject.split('.');
    return { to: { type, name }, message: { type: event, from: 'stream' } };
  },
});
const publish = defineTask('ts-publish').handle(async ({ payload }) => {
  await connection.jetstream().publish(`payments.${String(payload)}`);
});
await joinFleet({ servers, id, electable: false, tasks: [payments.handle(), publish] });
process.stdout.write('joined\n');
