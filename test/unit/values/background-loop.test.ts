/** The loop that the background jobs of the value stream share. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { Abandoned } from '../../../src/coroutine.ts';
import { StreamKeeper } from '../../../src/runtime/leader/values/stream-keeper.ts';

/** A job whose passes take 10 ms, and of which the first `failing` fail. */
function stage({ failing = 0, valueStream = {} } = {}) {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const options = { clock: { setTimeout, clearTimeout }, settings: { snapshotLookMs: 1_500 } };
  const leader = { options, state: { valueStream }, phase: 'leading', guard: (_, run) => run() };
  const [keeper, starts] = [new StreamKeeper(leader), []];
  const loop = keeper.loop({
    name: 'a job',
    *pass() {
      starts.push(Date.now());
      yield (done) => setTimeout(done, 10);
      if (starts.length <= failing) throw new Abandoned();
    },
    onPassed: () => undefined,
  });
  return { leader, keeper, loop, starts };
}

test('a scheduled pass can be moved, but none starts during a pass or a pause', () => {
  const { loop, starts } = stage({ failing: 1 });
  loop.schedule(1_000);
  loop.schedule(100);
  for (const ms of [105, 100]) {
    vi.advanceTimersByTime(ms);
    loop.runSoon();
  }
  vi.runAllTimers();
  expect(starts).toEqual([100, 610]);
});

test.each([
  ['with', {}, [500, 1_000, 1_500, 1_500]],
  ['without', null, [500, 1_000, 2_000, 4_000]],
])('%s a stream, failed passes back off until one succeeds', (_, valueStream, pauses) => {
  const { loop, starts } = stage({ failing: 4, valueStream });
  loop.runSoon();
  vi.runAllTimers();
  expect(starts.slice(1).map((at, i) => at - starts[i] - 10)).toEqual(pauses);
  expect([loop.failures, loop.isIdle]).toEqual([0, true]);
});

test.each([
  ['pass', 5],
  ['pause', 50],
])('a term that ends during a %s has no further pass', (_, ms) => {
  const { leader, keeper, loop, starts } = stage({ failing: 1 });
  loop.runSoon();
  vi.advanceTimersByTime(ms);
  leader.phase = 'over';
  keeper.close();
  vi.runAllTimers();
  expect(starts).toEqual([0]);
});

test('a pass that outlives its term does not use the stream, which the discarded state no longer knows', () => {
  const { leader, keeper } = stage({ valueStream: { id: 'one', last: 0 } });
  const values = { describe: (done) => done({ kind: 'found', id: 'one', first: 0, last: 0, bytes: 0 }) };
  const connection = { values, isClosed: false, close: () => undefined };
  leader.options.clock.now = Date.now;
  leader.options.ledger = { connect: (done) => done({ kind: 'opened', connection }) };
  for (const table of ['values', 'packs', 'blocks', 'indexRecords']) leader.state[table] = new Map();
  keeper.run(keeper.inspect(), () => undefined);
  expect(keeper.facts).not.toBeNull();
  keeper.close();
  leader.state.valueStream = null;
  const done = vi.fn();
  keeper.run(keeper.writes.lease().write(new Uint8Array(1)), done);
  expect(done).toHaveBeenCalledWith({ kind: 'unavailable', reason: 'the term has ended' });
});
