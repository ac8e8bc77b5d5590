/** The code of docs/guides/streams.md apart from the outbox, as it is printed, on a real nats-server. */
import { AckPolicy, RetentionPolicy } from 'nats';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { ConclaveError, defineActor, defineSource, defineTask, defineWorkflow } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { simulateFleet } from '../../src/simulation/index.ts';
import { recipesOf } from '../support/docs.ts';
import { withFleets } from '../support/fleets.ts';
import { withServer } from '../support/nats-server.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

const runRecipe = recipesOf('docs/guides/streams.md');
const fleets = withFleets(withServer());
const join = (tasks) => fleets.join({ fleet: fleets.freshName(), id: 'ada', log: silentLog, tasks });

async function jetStream() {
  const connection = await fleets.stranger();
  const options = { timeout: PATIENCE_MS };
  const { streams, consumers } = await connection.jetstreamManager(options);
  const countIn = async (stream) => (await streams.info(stream)).state.messages;
  return { js: connection.jetstream(options), streams, consumers, countIn };
}

test('a work queue: one task for each message, through lost replies, bad messages and a new stream', async () => {
  const job = defineTask('job', { payload: z.number() });
  const { fleet } = await join([job.handle(() => null)]);
  const { js, streams, consumers, countIn } = await jetStream();
  await streams.add({ name: 'REFUSED', subjects: ['refused.*'] });
  const failing = new Set([1, 2]);
  const submit = async (type, payload, options) => {
    if (payload === 1 && failing.delete(1)) throw new ConclaveError('NO_LEADER', 'not stored');
    await fleet.submit(type, payload, options);
    if (failing.delete(payload)) throw new ConclaveError('TIMEOUT', 'stored');
  };
  const warnings = [];
  const scope = { job, fleet: { submit }, console: { warn: (text) => warnings.push(text) } };

  for (const texts of [['1', '2', '{', '"text"', '3'], ['4']]) {
    await streams.add({ name: 'JOBS', subjects: ['jobs'], retention: RetentionPolicy.Workqueue });
    await consumers.add('JOBS', { durable_name: 'conclave', ack_policy: AckPolicy.Explicit });
    for (const text of texts) await js.publish('jobs', text);
    // The recipe's loop runs until its messages are stopped.
    let messages;
    const get = async (...names) => {
      const consumer = await js.consumers.get(...names);
      return { consume: async () => (messages = await consumer.consume()) };
    };
    const running = runRecipe('A work queue', {
      ...scope,
      js: { publish: js.publish.bind(js), consumers: { get } },
    });
    await until(async () => (await countIn('JOBS')) === 0);
    messages.stop();
    await running;
    await streams.delete('JOBS');
  }

  const { tasks } = await fleet.tasks({ type: 'job' });
  expect(tasks.map(({ payload }) => payload).sort((a, b) => a - b)).toEqual([1, 2, 3, 4]);
  expect(warnings).toHaveLength(2);
  expect(await countIn('REFUSED')).toBe(2);
  expect((await streams.getMessage('REFUSED', { seq: 1 })).string()).toBe('{');
});

test('publishing: a step that runs again leaves one message, and an equal order gets its own', async () => {
  const { js, streams, countIn } = await jetStream();
  await streams.add({ name: 'ORDERS', subjects: ['orders.*'] });
  const duplicates = [];
  const publish = async (...message) => {
    duplicates.push((await js.publish(...message)).duplicate);
    if (duplicates.length === 1) throw new Error('the acknowledgement is lost');
  };
  const order = defineWorkflow('order');
  const { fleet } = await join([
    await runRecipe('Publish from a step', { order, js: { publish } }, 'handler'),
  ]);
  for (let i = 0; i < 2; i += 1) await (await fleet.submit(order, { item: 'tea' })).result();
  expect(duplicates).toEqual([false, true, false]);
  expect(await countIn('ORDERS')).toBe(2);
  expect((await streams.getMessage('ORDERS', { seq: 1 })).json()).toEqual({ item: 'tea' });
});

test('the source feeds its actor, and its test passes in the simulation', async () => {
  const { js, streams } = await jetStream();
  await streams.add({ name: 'METERS', subjects: ['meters.*'] });
  await js.publish('meters.kitchen', '5');
  let fleet;
  const joinFleet = async ({ tasks }) => ({ fleet } = await join(tasks));
  const types = await runRecipe(
    'A source',
    { defineActor, defineSource, joinFleet, console: { log: () => undefined } },
    '{ meter, readings }',
  );
  await expect.poll(() => fleet.actor(types.meter, 'meters.kitchen').state()).toEqual({ total: 5 });
  await runRecipe('Test a source', { ...types, simulateFleet, expect });
});
