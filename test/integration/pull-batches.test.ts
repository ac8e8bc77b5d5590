/** A follower that may lag pulls a busy ledger in batches, loses no entry when it changes its consumer, and takes a backlog in slices. */
import { connect } from 'nats';
import { describe, expect, onTestFinished, test } from 'vitest';
import { NatsBus } from '../../src/nats/bus/bus.ts';
import { realClock } from '../../src/nats/clock.ts';
import { connectPromptly } from '../../src/nats/connection/transport.ts';
import { Follower } from '../../src/nats/ledger/follower.ts';
import { isPullSubject, pullPauseMs } from '../../src/nats/ledger/pull-batches.ts';
import { realRandom } from '../../src/nats/random.ts';
import type { SendRequest } from '../../src/nats/streams/jetstream-api.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { withServer } from '../support/nats-server.ts';
import { patiently } from '../support/until.ts';

const server = withServer();
const BUSY = 200;

async function following({
  mayLag = true,
  mayPull = true,
  consumersMax = -1,
  backlog = 0,
  onEntry = (): number => 0,
} = {}) {
  const stream = realRandom.id();
  const writer = await connect({ servers: server().url });
  const manager = await writer.jetstreamManager(patiently);
  const config = { name: stream, subjects: [stream], storage: 'memory', max_consumers: consumersMax };
  await writer.request(`$JS.API.STREAM.CREATE.${stream}`, JSON.stringify(config), patiently);
  await Promise.all(
    Array.from({ length: backlog }, () => writer.request(stream, new Uint8Array(10), patiently)),
  );
  const bus = new NatsBus(await connectPromptly({ servers: server().url }), { log: silentLog });
  const seen = { sequences: [] as number[], consumers: [] as string[], pulls: 0, isBegun: false };
  const request: SendRequest = (message, done) => {
    if (mayPull || !isPullSubject(message.subject))
      return bus.request({ ...message, timeoutMs: 30_000 }, done);
    queueMicrotask(() => done({ kind: 'timeout' }));
    return () => undefined;
  };
  // Time passes only as `onEntry` says, so the entries count as frequent however slow this machine is.
  let now = 0;
  const pauses = { areEndless: false, endless: 0 };
  const setTimeout: typeof realClock.setTimeout = (run, ms) => {
    const isEndless = ms === pullPauseMs && pauses.areEndless;
    if (isEndless) pauses.endless += 1;
    return realClock.setTimeout(run, isEndless ? 3_600_000 : ms);
  };
  const clock = { ...realClock, now: () => now, setTimeout };
  const follower = new Follower(
    {
      bus,
      request,
      requestTo: (inbox, message) => {
        seen.pulls += 1;
        bus.publish(message, inbox);
      },
      clock,
      random: realRandom,
      log: silentLog,
      stream,
      linkBytesMax: () => Infinity,
      onFault: () => undefined,
      newConsumer: () => {
        const name = realRandom.id();
        seen.consumers.push(name);
        return { name, inbox: `_INBOX.${name}` };
      },
    },
    1,
    {
      mayLag,
      entry: (sequence) => {
        seen.sequences.push(sequence);
        now += onEntry();
      },
      begun: () => (seen.isBegun = true),
      stopped: () => undefined,
    },
  );
  onTestFinished(async () => {
    follower.close();
    await Promise.all([bus.close(), writer.close()]);
  });
  await expect.poll(() => seen.isBegun).toBe(true);
  let written = backlog;
  const publish = (count: number, bytes = 10): void => {
    for (let i = 0; i < count; i += 1) writer.publish(stream, new Uint8Array(bytes));
    written += count;
  };
  /** Resolves when one more entry, and so all before it, is in the stream. */
  const store = async (): Promise<void> => {
    written += 1;
    await writer.request(stream, new Uint8Array(10), patiently);
  };
  /** Resolves when the follower has delivered every entry, once and in order. */
  const write = async (count: number, bytes = 10): Promise<void> => {
    publish(count, bytes);
    await expect.poll(() => seen.sequences.length).toBeGreaterThanOrEqual(written);
    expect(seen.sequences).toEqual(Array.from({ length: written }, (_, i) => i + 1));
  };
  const removeConsumer = async (): Promise<void> => {
    // A request that is removed with its consumer is noticed only by the silence.
    clock.now = () => realClock.now();
    await manager.consumers.delete(stream, seen.consumers.at(-1) ?? '');
  };
  return { seen, write, publish, store, removeConsumer, follower, pauses };
}

async function pulling(): ReturnType<typeof following> {
  const followed = await following();
  await followed.write(BUSY);
  // These arrive during the switch.
  await followed.write(50);
  await expect.poll(() => followed.seen.pulls).toBeGreaterThan(0);
  return followed;
}

describe('on a busy ledger', () => {
  test('one pull consumer delivers batch after batch', async () => {
    const { seen, write } = await pulling();
    const before = seen.pulls;
    for (let i = 0; i < 3; i += 1) await write(100);
    expect(seen.pulls - before).toBeLessThan(150);
    expect(seen.consumers).toHaveLength(2);
  });

  test('a reader gets the entries that it awaits without a pause, and then pauses again', async () => {
    const { write, publish, store, follower, pauses } = await pulling();
    pauses.areEndless = true;
    for (const round of [1, 2]) {
      await expect.poll(() => pauses.endless >= round || publish(1)).toBe(true);
      await store();
      follower.hurry();
      // The first batch has what was written during the pause.
      await write(0);
      await write(1);
    }
  });

  test('neither the loss of the consumer nor a backlog of large entries loses an entry', async () => {
    const { seen, write, removeConsumer } = await pulling();
    await removeConsumer();
    await write(5);
    expect(seen.consumers.length).toBeGreaterThan(2);
    const large = await pulling();
    await large.write(12, 900_000);
  });

  test.each([
    ['must not lag', { mayLag: false }],
    ['lacks the permission', { mayPull: false }],
    ['may have only one consumer', { consumersMax: 1 }],
  ])('a follower that %s keeps its push consumer', async (_, options) => {
    const { seen, write } = await following(options);
    for (let i = 0; i < 3; i += 1) await write(BUSY);
    expect(seen.pulls).toBe(0);
    expect(seen.consumers.length).toBeLessThanOrEqual(2);
  });
});

test('a backlog of slow entries leaves room for other work, and later entries stay behind it', async () => {
  const entriesByTurn = [0];
  const onEntry = (): number => {
    if (entriesByTurn[entriesByTurn.length - 1]++ === 0) setImmediate(() => entriesByTurn.push(0));
    return 10;
  };
  const { write } = await following({ backlog: 100, onEntry });
  await write(1);
  // The last entries have none behind them, so they need not wait.
  expect(Math.max(...entriesByTurn)).toBeLessThanOrEqual(3);
});
