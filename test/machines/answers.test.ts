/** A request to a machine learns what became of its own event, although many share one snapshot. */
import { expect, test } from 'vitest';
import { assign, createActor, createMachine, setup } from 'xstate';
import { defineMachine, reject, reply } from '../../src/machines/index.ts';
import { add, outcomesOf, times, TooLate } from '../simulation/support/request-fleet.ts';
import { SECOND, textOf, valueFleet } from '../simulation/support/value-fleet.ts';

const count = { type: 'reply', params: ({ context }) => context.n };
const machine = setup({ actions: { reply, reject } }).createMachine({
  context: { n: 0 },
  initial: 'open',
  states: { open: {}, closed: { type: 'final' } },
  on: {
    add: {
      actions: [assign({ n: ({ context }) => context.n + 1 }), count, { type: 'reply', params: 'too late' }],
    },
    make: { actions: { type: 'reply', params: ({ event }) => textOf(event.bytes) } },
    refuse: { actions: { type: 'reject', params: () => new TooLate() } },
    crash: { actions: [count, () => expect.unreachable()] },
    close: { target: '.closed', actions: count },
  },
});
const counter = defineMachine('counter', machine, { defaults: { maxRetries: 0 } });
const silent = defineMachine(
  'silent',
  createMachine({ on: { add: { actions: () => undefined }, say: { actions: (all) => reply(all, 1) } } }),
);
const start = { orStart: null };

async function started(options = {}) {
  const all = await valueFleet({ machines: [counter.handle(), silent.handle()], ...options });
  return { ...all, one: all.fleet.named(counter, 'one'), quiet: all.fleet.named(silent, 'one') };
}

test('fifty requests share one write, and each gets its own answer', async () => {
  // The leader reserves room in the entry for the start that each message may cause.
  const { one, quiet, events, pass } = await started({ settings: { entryBytesMax: 40_000 } });
  // A client batches requests only once it knows that its leader takes them.
  await quiet.request(add, start);
  await pass(SECOND);
  const before = events('task.saved').length;
  const snapshots = await Promise.all(times(50).map(() => one.request(add, start)));
  expect(snapshots.map(({ answer }) => answer)).toEqual(times(50).map((i) => i + 1));
  await pass(SECOND);
  expect(events('task.saved').slice(before)).toHaveLength(1);
});

test('a request throws what reject gives, and an event without an answer has null', async () => {
  const { one } = await started();
  await expect(one.request({ type: 'refuse' }, start)).rejects.toBeInstanceOf(TooLate);
  expect(await one.request({ type: 'other' })).toMatchObject({ answer: null, isIgnored: true });
});

test('a repeat gets the first answer from the next leader, with the latest snapshot', async () => {
  const { one, fleet } = await started({ ids: ['ada', 'bob'] });
  for (const idempotencyKey of ['a', 'b']) await one.request(add, { idempotencyKey, ...start });
  await fleet.elect();
  expect(await one.request(add, { idempotencyKey: 'a' })).toMatchObject({ answer: 1, context: { n: 2 } });
});

test('the last event is answered, and a later one by the next instance', async () => {
  const { one } = await started();
  const snapshots = await Promise.all(
    ['add', 'add', 'close', 'add'].map((type) => one.request({ type }, start)),
  );
  expect(snapshots.map(({ answer }) => answer)).toEqual([1, 2, 2, 1]);
});

test('a caller without the machine gets only the answer, and none from a transition that fails', async () => {
  const { fleet } = await started();
  const requests = [add, 'no event', { type: 'crash' }].map((each) =>
    fleet.named('counter', 'one').request(each, start),
  );
  expect(await outcomesOf(requests)).toEqual([1, 'INVALID', 'failed']);
});

test('answers may be large, alone or together', async () => {
  const { one } = await started();
  const sizes = [...times(10).map(() => 7_000), 100_000];
  const snapshots = await Promise.all(sizes.map((bytes) => one.request({ type: 'make', bytes }, start)));
  expect(snapshots.map(({ answer }) => answer)).toEqual(sizes.map((bytes) => textOf(bytes)));
});

test('each request is told whether its event was ignored, and never wrongly', async () => {
  const { quiet, fleet } = await started();
  const first = () => quiet.request({ type: 'other' }, { idempotencyKey: 'a', ...start });
  expect((await first()).isIgnored).toBe(true);
  const ignored = times(120).map((i) => i % 3 > 0);
  const snapshots = await Promise.all(ignored.map((each) => quiet.request({ type: each ? 'other' : 'add' })));
  expect(snapshots.map(({ isIgnored }) => isIgnored)).toEqual(ignored);
  expect(snapshots.at(-1)).toStrictEqual(await quiet.snapshot());
  await fleet.elect();
  expect((await first()).isIgnored).toBeUndefined();
});

test('reply does nothing for a plain event, or in a live actor', async () => {
  const { one } = await started();
  for (const type of ['add', 'close']) await one.send({ type }, start);
  expect((await one.outcome()).status).toBe('completed');
  const actor = createActor(machine).start();
  actor.send(add);
  expect(actor.getSnapshot().context.n).toBe(1);
});

test('a machine that replies without listing the action is told so', async () => {
  const { quiet } = await started();
  await expect(quiet.request({ type: 'say' }, start)).rejects.toThrow('list reply or reject in setup');
});
