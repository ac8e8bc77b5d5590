/** When a page opens in the past, the server prepares that state while the page loads. */
import { expect, onTestFinished, test } from 'vitest';
import { PastThread } from '../../src/http/past/thread.ts';
import { realClock } from '../../src/nats/clock.ts';

test('precomputes the past state that a page URL refers to', async () => {
  const read = new Promise<number>((resolve) => {
    const thread = new PastThread({
      fleet: 'perimeter',
      clock: realClock,
      source: {
        ends: () => Promise.resolve({ first: 1, last: 9 }),
        snapshots: () => Promise.resolve([]),
        snapshot: () => Promise.resolve(null),
        entry: () => Promise.resolve(null),
        entries: ({ to }) => {
          resolve(to);
          return Promise.resolve(null);
        },
      },
    });
    onTestFinished(() => thread.close());
    thread.prepare(7);
  });
  expect(await read).toBe(7);
});
