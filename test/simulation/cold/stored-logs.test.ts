/** History and output in the value stream, and how they are evicted when memory or the stream is short. */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import type { Handler, JoinOptions } from '../../../src/index.ts';
import { defineMachine, type HistoryEntry } from '../../../src/machines/index.ts';
import { read, shown } from '../support/output.ts';
import { MINUTE, SECOND, STREAM_BYTES, textOf, valueFleet } from '../support/value-fleet.ts';

const range = (count: number, from = 0): number[] => Array.from({ length: count }, (_, i) => from + i);
const toggle = defineMachine(
  'toggle',
  createMachine({ initial: 'off', states: { off: { on: { flip: 'on' } }, on: { on: { flip: 'off' } } } }),
);

/** For each message, which is a number, one step writes it with a text of 5 KB. */
const talk: Handler = async (_, { receive, step, write }) => {
  for (let turn = 0; ; turn += 1) {
    const number = await receive(`question ${turn}`);
    await step(`answer ${turn}`, () => write([number, textOf(5_000)]));
  }
};

async function start(settings: JoinOptions['settings'] = {}) {
  const simulation = await valueFleet({ settings, tasks: { talk }, machines: [toggle.handle()] });
  const { fleet, pass, state } = simulation;
  const instance = fleet.named(toggle, 'one');
  const { id } = await instance.send({ type: 'flip', i: 0 }, { orStart: { room: 1 } });
  const task = await fleet.submit({ type: 'talk' });
  const flip = async (numbers: readonly number[], text = ''): Promise<void> => {
    await Promise.all(numbers.map((i) => instance.send({ type: 'flip', i, text })));
    await pass(200);
  };
  const ask = async (numbers: readonly number[]): Promise<void> => {
    for (const number of numbers) {
      await task.send(number);
      await pass(100);
    }
  };
  const history = async (order: 'oldest' | 'newest' = 'oldest'): Promise<HistoryEntry[]> => {
    const entries: HistoryEntry[] = [];
    for (let cursor: string | null | undefined; cursor !== null;) {
      const page = await instance.history({ order, cursor, limit: 500 });
      entries.push(...page.entries);
      cursor = page.next;
    }
    return entries;
  };
  const answers = async (after?: string): Promise<unknown[]> =>
    shown(await read(task, { follow: false, after })).map((each) =>
      Array.isArray(each) ? (each[0] as unknown) : each,
    );
  const stored = (of: string) => state.tasks.get(of as TaskId)!;
  return { ...simulation, instance, id, task, flip, ask, history, answers, stored };
}

test('a busy instance keeps its latest 10,000 events, in few writes and little memory', async () => {
  const { flip, history, stored, id, events, instance } = await start({ valueStreamBytesMax: 20_000_000 });
  // The client sends the events of a round in one request only if they fit into one of this fleet's small entries.
  for (const round of range(150)) await flip(range(100, 1 + 100 * round));
  await instance.request({ type: 'last' });
  const entries = await history();
  const first = entries[0]?.number ?? 0;
  expect(first).toBeGreaterThan(1);
  expect(entries.length).toBeGreaterThanOrEqual(10_000);
  const sent = events('task.messaged').map(({ data }) => data);
  expect(entries.map(({ data }) => JSON.stringify(data))).toEqual(sent.slice(first - 2));
  expect(await instance.history({ limit: 1 })).toMatchObject({
    first,
    total: 15_003,
    visited: ['off', 'on'],
  });
  expect(stored(id).logs?.history?.bytes).toBeLessThan(70_000);
  expect(events('segments.written').length).toBeLessThan(60);
});

test('a new leader reads the history and output of cold tasks, and both go on', async () => {
  const world = await start({ coldAfterMs: 5 * SECOND, warmBytes: 1 });
  const { flip, ask, history, answers, stored, id, task, pass } = world;
  await flip([1, 2]);
  await flip([3], textOf(20_000));
  await ask(range(45));
  const before = await history('newest');
  await pass(10 * SECOND);
  for (const each of [id, task.id]) expect(stored(each).cold).toBeDefined();
  await world.join('bob');
  world.hostOf('ada').crash();
  await pass(20 * SECOND);
  expect(await history('newest')).toEqual(before);
  expect(before[0]).toMatchObject({ data: null, preview: { text: expect.stringContaining('"i":3') } });
  expect(before.at(-1)).toMatchObject({ kind: 'start', data: { room: 1 } });
  await flip([4]);
  await ask([45]);
  expect((await history()).map(({ number }) => number)).toEqual(range(6, 1));
  expect(await answers()).toEqual(range(46));
  const pieces = await read(task, { follow: false });
  for (const i of [0, 7, 30]) expect(await answers(pieces[i]?.cursor)).toEqual(range(45 - i, i + 1));
});

test('without the stream, the oldest of both give way, and nothing is refused', async () => {
  const { flip, ask, history, answers, fleet, pass, state, stored, task } = await start({
    coldAfterMs: 0,
    keptBytesMax: 400_000,
  });
  for (const round of range(10)) await flip(range(10, 1 + 10 * round), textOf(5_000));
  await ask(range(50));
  await flip([101]);
  expect(await fleet.status()).toMatchObject({ health: 'healthy' });
  expect(state.bytes.kept).toBeLessThan(400_000);
  expect(stored(task.id).attempt).toBe(51);
  await pass(2 * MINUTE);
  expect((await history()).at(-1)).toMatchObject({ number: 103, data: { i: 101 } });
  const kept = await answers();
  const numbers = kept.filter((each) => each !== 'gap');
  expect(kept[0]).toBe('gap');
  expect(numbers.length).toBeGreaterThan(2);
  expect(numbers).toEqual(range(numbers.length, 50 - numbers.length));
});

test('the oldest history gives way in a stream that fills up', async () => {
  const { flip, history, fleet, pass, state } = await start({ valueGraceMs: SECOND });
  for (const round of range(40)) {
    await flip(range(10, 1 + 10 * round), textOf(5_000));
    await pass(3 * SECOND);
  }
  await pass(20 * SECOND);
  expect(state.liveValueBytes).toBeLessThanOrEqual(STREAM_BYTES / 2);
  const numbers = (await history()).map(({ number }) => number);
  expect(numbers.length).toBeGreaterThan(20);
  expect(numbers.at(-1)).toBe(402);
  const task = await fleet.submit({ type: 'length', payload: 'x'.repeat(50_000) });
  expect(await task.result()).toBe(50_000);
});

test('output that was lost between two kept parts is a gap', async () => {
  const { ask, answers, shelf, pass } = await start({ keptBytesMax: 400_000 });
  await ask(range(15));
  const write = shelf.write.bind(shelf);
  shelf.write = (_, done) => done({ kind: 'unavailable', reason: 'the disk is full' });
  await ask(range(75, 15));
  shelf.write = write;
  await pass(2 * MINUTE);
  const kept = await answers();
  const [before, after] = [kept.indexOf('gap'), kept.lastIndexOf('gap') + 1];
  expect(before).toBeGreaterThan(5);
  expect(kept.slice(0, before)).toEqual(range(before));
  expect(kept.slice(after)).toEqual(range(kept.length - after, 90 - kept.length + after));
  expect(kept.length - after).toBeGreaterThan(5);
});
