/** Write first, refer second. The tests choose when each acknowledgement and each commit arrives. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Abandoned, answerTo, attempt, run } from '../../../src/coroutine.ts';
import { StreamWrites } from '../../../src/runtime/leader/values/stream-writes.ts';

const data = Uint8Array.of(1);

/** The ledger has named the messages up to 10, and those up to 20 are garbage. */
function stage() {
  const [sent, commits, referred, outcomes] = [[], [], [], []];
  const writes = new StreamWrites({
    open: () => answerTo((done) => done({})),
    lastNamed: () => 10,
    *append() {
      const sequence = 21 + sent.length;
      if (yield (answer) => sent.push({ sequence, answer })) return sequence;
      throw new Abandoned('no answer');
    },
    commit(decide) {
      decide({});
      return answerTo((done) => commits.push(done));
    },
  });
  const start = (steps) => run(attempt(steps), (outcome) => outcomes.push(outcome));
  const store = (write = (writer) => writer.write(data)) =>
    start(writes.store({ write, refer: (_, written) => referred.push(written) }));
  return { writes, sent, commits, referred, outcomes, start, store };
}

test('a message cannot be sealed from its sending until its reference is committed', () => {
  const { writes, sent, commits, referred, outcomes, store } = stage();
  store();
  expect([writes.sealableUpTo, referred, outcomes]).toEqual([10, [], []]);
  sent[0].answer(true);
  expect([writes.sealableUpTo, referred, outcomes]).toEqual([20, [21], []]);
  commits[0]();
  expect([writes.sealableUpTo, referred, outcomes]).toEqual([Infinity, [21], [true]]);
});

test.each([
  ['fails', false, { kind: 'unavailable', reason: 'no answer' }],
  ['returns null', true, false],
])('a writer that %s leaves only garbage', (_, isAcknowledged, outcome) => {
  const { writes, sent, referred, outcomes, store } = stage();
  store(function* (writer) {
    yield* writer.write(data);
    yield* writer.write(data);
    return null;
  });
  sent[0].answer(true);
  sent[1].answer(isAcknowledged);
  expect([writes.sealableUpTo, referred, outcomes]).toEqual([Infinity, [], [outcome]]);
});

test('a loss revokes the leases that began before it, and no later one', () => {
  const { writes, sent, referred, outcomes, store } = stage();
  const ended = writes.lease();
  ended.end();
  store();
  writes.revokeAll();
  expect([writes.sealableUpTo, ended.isRevoked]).toEqual([Infinity, true]);
  store();
  for (const { answer } of sent) answer(true);
  expect([referred, outcomes]).toEqual([[22], [false]]);
});

test('a lease that has ended writes nothing', () => {
  const { writes, sent, outcomes, start } = stage();
  const lease = writes.lease();
  lease.end();
  start(lease.write(data));
  expect([sent, outcomes]).toMatchObject([[], [{ kind: 'unavailable' }]]);
});

test('a lease also covers a stored message that it reuses', () => {
  const { writes } = stage();
  writes.lease(7);
  expect(writes.sealableUpTo).toBe(6);
});

test('no order of writes, answers and ends exposes a message of a held lease', async () => {
  const step = fc.tuple(fc.constantFrom('write', 'write', 'acknowledge', 'fail', 'end'), fc.nat(11));
  await fc.assert(
    fc.property(fc.array(step, { minLength: 40 }), (steps) => {
      const { writes, sent, start } = stage();
      const leases = [writes.lease(), writes.lease()];
      const [inFlight, stored] = [[], []];
      for (const [action, n] of steps) {
        const lease = leases[n % 2];
        if (action === 'write') {
          start(lease.write(data));
          inFlight.push({ ...sent[sent.length - 1], lease });
        } else if (action === 'end') {
          lease.end();
          leases[n % 2] = writes.lease();
        } else if (inFlight.length > 0) {
          const [message] = inFlight.splice(n % inFlight.length, 1);
          message.answer(action === 'acknowledge');
          if (action === 'acknowledge') stored.push(message);
        }
        const held = [...inFlight, ...stored].filter((each) => leases.includes(each.lease));
        const limit = Math.min(...held.map(({ sequence }) => sequence)) - 1;
        expect(writes.sealableUpTo).toBeLessThanOrEqual(limit);
        expect(writes.sealableUpTo).toBeGreaterThanOrEqual(inFlight.length === 0 ? limit : 10);
      }
    }),
  );
});
