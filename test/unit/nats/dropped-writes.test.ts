/** A write that has reached the server and gets no answer ends within seconds. One on a slow link keeps its time. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { realClock } from '../../../src/nats/clock.ts';
import { endingDroppedWrites } from '../../../src/nats/streams/dropped-writes.ts';

const reply = { kind: 'reply', data: Buffer.from('{}'), headers: {} } as const;

test.each([
  ['is given up if a later request is answered', reply, 'timeout'],
  ['is awaited while later requests go unanswered too', { kind: 'timeout' }, 'reply'],
] as const)('an unanswered write %s', (_, later, kind) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const send = endingDroppedWrites(
    ({ subject }, done) => {
      const timer = subject === 'write' ? setTimeout(done, 60_000, reply) : setTimeout(done, 1_000, later);
      return () => clearTimeout(timer);
    },
    'VALUES',
    realClock,
  );
  const kinds: string[] = [];
  send({ subject: 'write', data: new Uint8Array(1), timeoutMs: 300_000 }, (each) => kinds.push(each.kind));
  vi.advanceTimersByTime(120_000);
  expect(kinds).toEqual([kind]);
  expect(vi.getTimerCount()).toBe(0);
});
