/**
 * Instances that send each other messages under faults. A talker sends numbered messages to a listener, which answers each. The
 * listener may start late or never, fail and be retried, or end early. Checks that no message fails its sender, and that each is
 * stored or dropped once and in order.
 */
import { enqueueActions, createMachine, sendTo } from 'xstate';
import { defineMachine, named } from '../../../src/machines/index.ts';
import type { Fleet } from '../../../src/sdk/fleet.ts';
import type { SeededRandom } from '../../../src/simulation/index.ts';
import { decodeEntry } from '../../../src/wire/encoding/entry.ts';
import type { Workload, WorkloadOptions } from './workload.ts';

const ROUNDS = 3;
const PER_ROUND = 2;
const options = { maxRetries: 12, backoff: { firstMs: 100, maxMs: 2_000 } };
const expectedCodes = /^(NO_LEADER|TIMEOUT|NO_NATS|LIMIT_REACHED|CONFLICT|ALREADY_ENDED|NOT_FOUND)$/;
const expectedFailure = /on purpose|agent agent-\d+ /;

const listener = defineMachine(
  'listener',
  createMachine({
    initial: 'listening',
    states: {
      listening: {
        on: {
          crash: {
            actions: () => {
              throw Object.assign(new Error('on purpose'), { stack: '' });
            },
          },
          '*': { actions: sendTo(({ event }) => event['from'], { type: 'answer' }) },
        },
        after: { 4_000: 'done' },
      },
      done: { type: 'final' },
    },
  }),
);

interface Talk {
  readonly mark: string;
  /** The round whose messages have `orStart`. */
  readonly startsIn: number;
}

const round = (index: number) => ({
  entry: enqueueActions(({ context, self, enqueue }) => {
    const { mark, startsIn } = context as Talk;
    const to = named(listener, mark, index === startsIn ? { orStart: {} } : {});
    for (let i = 0; i < PER_ROUND; i += 1)
      enqueue.sendTo(to, { type: `n${index * PER_ROUND + i}`, from: self });
  }),
  after: { 1_000: `round${index + 1}` },
});

const talker = defineMachine(
  'talker',
  createMachine({
    context: ({ input }) => input as Talk,
    initial: 'round0',
    states: {
      ...Object.fromEntries(Array.from({ length: ROUNDS }, (_, i) => [`round${i}`, round(i)])),
      [`round${ROUNDS}`]: { type: 'final' },
    },
  }),
);

export const instanceHandlers = { listener: listener.handle().handler, talker: talker.handle().handler };

/** Starts conversations until the time is over. Counts as pending while a message is delayed. */
export function keepMessaging(client: Fleet, work: WorkloadOptions): Workload {
  const { fleet, checker, untilMs, askMs } = work;
  const { world } = fleet;
  const random = work.random.fork('instances');
  const excuse = (error: unknown): void => {
    if (!expectedCodes.test((error as { code?: string }).code ?? ''))
      checker.note(`a call about an instance failed: ${String(error)}`);
  };
  const pause = (ms: number) => new Promise<void>((resolve) => world.after(ms, resolve));

  const listen = async (mark: string, draw: SeededRandom): Promise<void> => {
    await pause(draw.below(4_000));
    const crashes = draw.next() < 0.4;
    const task = await client.submit({
      type: 'listener',
      name: mark,
      ...options,
      ...(crashes && { maxRetries: 0 }),
    });
    if (!crashes) return;
    await task.send({ type: 'crash' });
    if ((await task.outcome()).status !== 'failed') return;
    await pause(draw.below(3_000));
    await client.retry(task.id, { skip: true });
  };
  const converse = async (mark: string, draw: SeededRandom): Promise<void> => {
    const payload = { mark, startsIn: draw.below(3 * ROUNDS) };
    const listening = draw.next() < 0.8 ? listen(mark, draw).catch(excuse) : null;
    const task = await client.submit({ type: 'talker', payload, ...options });
    checker.acknowledged(mark, task.id);
    const { status, error } = await task.outcome();
    if (status !== 'completed' && !expectedFailure.test(error?.message ?? ''))
      checker.note(`talker ${task.id} is ${status}: ${error?.message ?? ''}`);
    await listening;
  };

  let [started, open] = [0, 0];
  const next = (): void => {
    if (world.now >= untilMs) return;
    started += 1;
    open += 1;
    const run = converse(`talk-${started}`, random.fork(String(started)));
    world.track(run);
    void run.catch(excuse).then(() => (open -= 1));
    world.after(8 * random.within(askMs), next);
  };
  next();
  const unaccounted = watchMessages(work);
  return {
    get pending() {
      return open + unaccounted();
    },
  };
}

/** Returns a function that counts the messages of completed talkers that are neither stored nor dropped yet. */
function watchMessages({ fleet, checker }: WorkloadOptions): () => number {
  /** By talker, the number of its next message. */
  const talkers = new Map<string, { next: number; isDone: boolean }>();
  const passed = (id: string | undefined, type: string | null): void => {
    const each = talkers.get(id ?? '');
    if (each === undefined) return;
    const number = Number(type?.slice(1));
    if (number !== each.next)
      checker.note(`message ${number} of talker ${id ?? ''} comes in the place of message ${each.next}`);
    each.next = number + 1;
  };
  const hear = ({ data }: { data: Uint8Array }): void => {
    for (const event of decodeEntry(data)?.events ?? []) {
      if (event.type === 'task.submitted' && event.task.type === 'talker')
        talkers.set(event.task.id, {
          next: 0,
          isDone: false,
        });
      else if (event.type === 'task.messaged') passed(event.from, event.messageType);
      else if (event.type === 'task.messageDropped') passed(event.id, event.messageType);
      else if (event.type === 'task.completed') Object.assign(talkers.get(event.id) ?? {}, { isDone: true });
    }
  };
  fleet.world.ledger(fleet.name).stream.consume(1, { hear, gone: () => undefined });
  return () =>
    [...talkers.values()].reduce(
      (sum, { next, isDone }) => sum + (isDone ? ROUNDS * PER_ROUND - next : 0),
      0,
    );
}
