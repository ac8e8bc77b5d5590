/**
 * A program that runs the guide's recipe with Sentry's default integrations, which patch the whole process. Its transport sends nothing.
 * The arguments are the folder with Sentry and the URL of NATS. It prints the runs, the events and the spans.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { connectFleet, joinFleet } from '../../../src/index.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { patientSettings } from '../../support/patient-settings.ts';
import { runRecipe, shop } from './recipes.ts';

const [folder, servers] = process.argv.slice(2);
const Sentry = createRequire(join(folder, 'index.js'))('@sentry/node');
const [events, spans] = [[], []];
const send = ([, items]) => {
  for (const [{ type }, event] of items) if (type === 'event') events.push(event);
  return Promise.resolve({});
};
Sentry.init({
  dsn: 'http://key@127.0.0.1/1',
  tracesSampleRate: 1,
  transport: () => ({ send, flush: () => Promise.resolve(true) }),
}).on('spanStart', (span) => spans.push(span));

const traceId = () => Sentry.getActiveSpan().spanContext().traceId;
const { order, placeOrder, others } = shop(traceId);
const entryPoints = {
  joinFleet: (options) =>
    joinFleet({ servers, log: silentLog, settings: patientSettings, handleSignals: false, ...options }),
  connectFleet: (options) => connectFleet({ servers, ...options }),
};
const fleet = await runRecipe(
  'Sentry',
  { Sentry, order, placeOrder, tasks: others, ...entryPoints },
  'fleet',
);
const submit = async (payload, user) => {
  Sentry.setUser({ id: user });
  const task = await fleet.submit(order, payload, { maxRetries: 2, backoff: { firstMs: 1 } });
  return { ...(await task.outcome()), user, trace: traceId() };
};
const request = (payload, i) =>
  Sentry.withIsolationScope(() =>
    Sentry.startNewTrace(() => Sentry.startSpan({ name: 'request' }, () => submit(payload, `user-${i}`))),
  );
const runs = await Promise.all(['good', ...Array(10).fill('bad')].map(request));
const hooksDone = async () => (await fleet.tasks({ type: 'order:failed', status: 'completed' })).total;
while ((await hooksDone()) < 10 || spans.some((span) => span.isRecording())) await setTimeout(50);
await Sentry.flush();
const statuses = spans.map((span) => Sentry.spanToJSON(span).status);
process.stdout.write(JSON.stringify({ runs, events, statuses }), () => process.exit(0));
