/** What is carried, and `onFailure`, in a fleet that has real processes of release 0.6.0. */
import { createRequire } from 'node:module';
import { expect, onTestFinished, test } from 'vitest';
import { defineActor, defineTask } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { withFleets } from '../support/fleets.ts';
import { withServer } from '../support/nats-server.ts';
import { oldRelease } from '../support/old-release.ts';
import { patientSettings } from '../support/patient-settings.ts';
import { injecting, trace } from './support/propagator.ts';

const release = await oldRelease('0.6.0');
const server = withServer();
const { join, client, freshName } = withFleets(server);
const cart = defineActor('cart', { state: () => ({}), methods: { look: ({ carried }) => carried } });
const look = { type: 'look', handler: ({ carried }) => carried };
const parent = async ({ payload }, { call }) => call('child', { type: 'look', ...payload });

async function start(older, newer) {
  const name = freshName();
  const shared = {
    fleet: name,
    servers: server().url,
    log: silentLog,
    settings: patientSettings,
    handleSignals: false,
  };
  const [old] = await Promise.all([
    createRequire(import.meta.url)(release.index).joinFleet({ ...shared, id: 'old', ...older }),
    join({ ...shared, id: 'new', ...newer }),
  ]);
  onTestFinished(() => old.leave());
  const connect = (entries) => client(name, { openTelemetry: injecting(trace), carried: () => entries });
  return { old, traced: await connect({}), acme: await connect({ tenant: 'acme' }) };
}

test.skipIf(release === null)(
  'an older leader gets no trace that it cannot store, and entries are refused',
  async () => {
    const { traced, acme } = await start(
      {},
      { electable: false, tasks: [look, cart.handle(), { type: 'parent', handler: parent }] },
    );
    const stored = { traceparent: trace.traceparent, tracestate: trace.tracestate };
    expect(await traced.actor(cart, 'a').call('look')).toEqual(stored);
    expect(await (await traced.submit({ type: 'parent' })).result()).toEqual(stored);
    const refusal = { code: 'CONFLICT', message: expect.stringContaining('carried') };
    await expect(acme.submit({ type: 'look' })).rejects.toMatchObject(refusal);
    await expect(acme.actor(cart, 'a').call('look')).rejects.toMatchObject(refusal);
    const task = await traced.submit({ type: 'parent', payload: { carried: { a: 'b' } }, maxRetries: 0 });
    expect((await task.outcome()).error).toMatchObject(refusal);
  },
);

test.skipIf(release === null)('an older agent runs and reads such a task, whose child inherits', async () => {
  const waiting = async (task, context) => (await context.receive('go'), parent(task, context));
  const { old, acme } = await start({ electable: false, tasks: { waiting } }, { tasks: [look] });
  const task = await acme.submit({ type: 'waiting' });
  await task.send('go');
  expect(await task.result()).toEqual({ tenant: 'acme', ...trace });
  expect(await old.fleet.task(task.id)).toMatchObject({ status: 'completed' });
  await old.leave();
});

const failing = () => Promise.reject(new Error('on purpose'));

test.skipIf(release === null)('under an older leader, an agent with onFailure warns and works', async () => {
  const warnings = [];
  const log = { ...silentLog, warn: (_, text) => warnings.push(text) };
  const tasks = [defineTask('order').handle(() => 'shipped', { onFailure: failing })];
  const { traced } = await start({}, { electable: false, tasks, log });
  expect(await (await traced.submit({ type: 'order' })).result()).toBe('shipped');
  expect(warnings).toContainEqual(expect.stringContaining('onFailure needs ledger format 7'));
});

test.skipIf(release === null)(
  'a failure on an older agent gets its hook, which that agent can list',
  async () => {
    const failures = [];
    const tasks = [defineTask('order').handle(failing, { onFailure: (failed) => failures.push(failed) })];
    const { old } = await start({ electable: false, tasks: { '*': failing } }, { tasks });
    const { id } = await old.fleet.submit({ type: 'order', agent: 'old', maxRetries: 0 });
    await expect
      .poll(() => old.fleet.tasks({ type: 'order:failed' }))
      .toMatchObject({ tasks: [{ status: 'completed', target: id }] });
    expect(failures).toMatchObject([{ id, error: { message: 'on purpose' } }]);
    await old.leave();
  },
);
