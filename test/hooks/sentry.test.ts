/** The guide's recipe with the real Sentry SDK, whose transport keeps the envelopes in this process. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { folderWith } from '../ai/support/packages.ts';
import { withFleets } from '../support/fleets.ts';
import { withServer } from '../support/nats-server.ts';
import { until } from '../support/until.ts';
import { entryPoints, runRecipe, shop } from './support/recipes.ts';

const folder = await folderWith('@sentry/node@11.27.0');
const fleets = withFleets(withServer());

test.skipIf(folder === null)(
  'Sentry gets each final failure once, in its trace, and no suspension',
  async () => {
    const Sentry = createRequire(join(folder, 'index.js'))('@sentry/node');
    const events = [];
    const send = ([, items]) => {
      for (const [{ type }, event] of items) if (type === 'event') events.push(event);
      return Promise.resolve({});
    };
    // The default integrations would hide a repeated report.
    const sentry = Sentry.init({
      dsn: 'http://key@127.0.0.1/1',
      tracesSampleRate: 1,
      defaultIntegrations: false,
      transport: () => ({ send, flush: () => Promise.resolve(true) }),
    });
    onTestFinished(() => Sentry.close());
    const open = new Set();
    sentry.on('spanStart', (span) => open.add(span));
    sentry.on('spanEnd', (span) => open.delete(span));
    const traceId = () => Sentry.getActiveSpan().spanContext().traceId;
    const { order, placeOrder, others } = shop(traceId);
    const fleet = await runRecipe(
      'Sentry',
      { Sentry, order, placeOrder, tasks: others, ...entryPoints(fleets) },
      'fleet',
    );
    const request = (payload) =>
      Sentry.startNewTrace(() =>
        Sentry.startSpan({ name: 'request' }, async () => {
          const task = await fleet.submit(order, payload, { maxRetries: 2, backoff: { firstMs: 1 } });
          return { ...(await task.outcome()), trace: traceId() };
        }),
      );
    const [bad, ...good] = await Promise.all(['bad', 'good', 'good'].map(request));
    for (const { result, trace } of good) expect(result).toEqual([trace, trace, trace]);
    await until(async () => (await fleet.tasks({ type: 'order:failed', status: 'completed' })).total === 1);
    await until(() => open.size === 0 && events.length > 0);
    expect(events).toMatchObject([
      {
        tags: { task: bad.id },
        contexts: { trace: { trace_id: bad.trace } },
        exception: { values: [{ type: 'RangeError', value: 'out of tea' }] },
      },
    ]);
    expect(events[0].exception.values[0].stacktrace.frames.at(-1).function).toContain('placeOrder');
  },
);
