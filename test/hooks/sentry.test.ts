/** The guide's recipe with the real Sentry SDK and its defaults. */
import { execaNode } from 'execa';
import { expect, test } from 'vitest';
import { folderWith } from '../ai/support/packages.ts';
import { root } from '../support/docs.ts';
import { withServer } from '../support/nats-server.ts';

const folder = await folderWith('@sentry/node@11.31.0');
const nats = withServer();

test.skipIf(folder === null)(
  'Sentry gets each final failure once, with its trace, user and cause',
  async ({ signal }) => {
    const { stdout } = await execaNode('test/hooks/support/sentry-shop.ts', [folder, nats().url], {
      cwd: root,
      nodeOptions: [],
      cancelSignal: signal,
    });
    const { runs, events, statuses } = JSON.parse(stdout);
    const [good, ...bad] = runs;
    expect(good.result).toEqual(Array(3).fill(good.trace));
    expect(events).toHaveLength(10);
    for (const { id, trace, user } of bad)
      expect(events.find(({ tags }) => tags.task === id)).toMatchObject({
        user: { id: user },
        contexts: { trace: { trace_id: trace } },
        exception: {
          values: [
            { value: `no harvest (task ${id})` },
            { type: 'RangeError', value: `out of tea (task ${id})` },
          ],
        },
      });
    expect(events[0].exception.values[1].stacktrace.frames.at(-1).function).toContain('placeOrder');
    // Each bad order has three failed attempts. A suspension is no error.
    expect(statuses.filter((status) => status !== 'ok')).toHaveLength(30);
  },
);
