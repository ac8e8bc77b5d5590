/** An actor that has run elsewhere continues as an instance. */
import { expect, test, vi } from 'vitest';
import { assign, createActor, createMachine, fromPromise, fromTransition, sendParent, sendTo } from 'xstate';
import { z } from 'zod';
import { defineMachine, fromSnapshot } from '../../src/machines/index.ts';
import { Committer } from '../../src/runtime/leader/committer.ts';
import { simulateFleet } from '../../src/simulation/index.ts';
import { log, never, note, typeOf, withoutAgents } from './support/in-fleet.ts';

const machine = createMachine(
  {
    context: { notes: [], since: new Date(5) },
    entry: [
      note(() => 'entry'),
      assign({ counter: ({ spawn }: any) => spawn('counter', { id: 'counter' }) }),
    ],
    initial: 'open',
    on: {
      add: { actions: sendTo(({ context }: any) => context.counter, { type: 'add' }) },
      look: { actions: note(({ context }) => [context.counter.getSnapshot().context, typeof context.since]) },
    },
    states: {
      open: {
        initial: 'a',
        on: { hold: 'held' },
        states: { a: { on: { next: 'b' } }, b: {}, past: { type: 'history' } },
      },
      held: {
        invoke: [
          { src: 'work', input: 7, onDone: { actions: note(({ event }) => event.output) } },
          { src: 'alarm' },
        ],
        on: { ring: 'open.past' },
      },
    },
  } as any,
  {
    actors: {
      counter: fromTransition((count: number) => count + 1, 0),
      work: fromPromise(async ({ input }) => input),
      alarm: createMachine({ after: { 2_000: { actions: sendParent({ type: 'ring' }) } } }),
    },
  },
);
const thing = defineMachine('thing', machine, { input: z.string(), acceptSnapshots: true });

function persisted(): any {
  const actor = createActor(machine.provide({ actors: { work: fromPromise(never) } })).start();
  for (const type of ['add', 'next', 'hold']) actor.send({ type });
  const snapshot = actor.getPersistedSnapshot();
  actor.stop();
  return snapshot;
}

test.each([
  ['the value', persisted, 'object'],
  ['its JSON', () => JSON.parse(JSON.stringify(persisted())), 'string'],
])(
  'from %s, it keeps its context, history and children, and restarts promises and timers',
  async (_, make, since) => {
    const { fleet, play, state } = await withoutAgents(() => thing);
    await fleet.submit(fromSnapshot(thing, make(), { name: 'one' }));
    expect(await fleet.check(thing)).toMatchObject({ checked: 1, stuck: 0 });
    await play('join', 1_000, 'add', 'look', 2_000);
    expect(await state()).toEqual({ value: { open: 'b' }, notes: ['entry', 7, [2, since]], unread: 0 });
  },
);

test.each([
  [{ value: 'gone' }, 'does not have the state gone'],
  [{ status: 'done' }, 'only an active actor can continue'],
  [{ children: { x: { src: 'gone', snapshot: {} } } }, 'names the unknown actor gone'],
  [{ children: null }, 'must be what getPersistedSnapshot()'],
  [{ historyValue: { past: 1 } }, 'snapshot.historyValue'],
])('a snapshot with %o is refused', (fields, message) => {
  expect(() => fromSnapshot(thing, { ...persisted(), ...fields })).toThrow(message);
});

test('the agent checks a snapshot that came without the SDK', async () => {
  const { fleet, play } = await withoutAgents(() => thing);
  await play('join');
  const handle = await fleet.submit({
    type: 'thing',
    payload: { value: 'open' },
    fromSnapshot: true,
    maxRetries: 0,
  });
  await expect(handle.result()).rejects.toThrow('must be what getPersistedSnapshot()');
});

test('a machine takes a snapshot only if its definition says so, and a refused one frees its name', async () => {
  const closed = defineMachine('thing', machine);
  expect(() => fromSnapshot(closed, persisted())).toThrow('acceptSnapshots');
  const { fleet, play, state } = await withoutAgents(() => closed);
  await play('join');
  const task = await fleet.submit({
    type: 'thing',
    name: 'one',
    payload: fromSnapshot(thing, persisted()).payload,
    fromSnapshot: true,
  });
  expect((await task.outcome()).error).toMatchObject({ code: 'INVALID' });
  await play('start', 1_000);
  expect((await state()).value).toEqual({ open: 'a' });
});

test('a snapshot that was stored before format 10 starts in any machine', async () => {
  const sim = simulateFleet({ seed: 1 });
  const closed = defineMachine('thing', machine);
  const { fleet } = await sim.joinFleet({ id: 'old', log });
  const emit = Reflect.get(Committer.prototype, 'emit');
  // Format 9 stored no `checksSnapshot`.
  using spy = vi.spyOn(Committer.prototype, 'emit').mockImplementation(function (event) {
    delete event.task?.checksSnapshot;
    emit.call(this, event);
  });
  await fleet.submit(fromSnapshot(thing, persisted(), { name: 'one' }));
  expect(spy).toHaveBeenCalledWith(expect.objectContaining({ type: 'task.submitted' }));
  await sim.pass(120_000);
  await sim.joinFleet({ id: 'ada', log, tasks: [closed.handle()] });
  await sim.pass(1_000);
  expect((await fleet.named(closed, 'one').snapshot()).value).toEqual({ open: 'b' });
});

test('references to a parent and to the root reach those actors, and one to an unknown actor is refused', async () => {
  let isMoved = false;
  const child = createMachine({
    context: ({ input }: any) => input,
    invoke: {
      input: ({ self }) => self,
      src: fromPromise(async ({ input }: any) => (isMoved ? input.send({ type: 'loaded' }) : never())),
    },
    on: { loaded: { actions: sendTo(({ context }) => context.parent, { type: 'ready' }) } },
  });
  const parent = typeOf(
    'thing',
    {
      invoke: { src: child, input: ({ self }: any) => ({ parent: self }) },
      on: { '*': { actions: note(({ event }) => event.type) } },
    },
    {},
    { acceptSnapshots: true },
  );
  const actor = createActor(parent.machine).start();
  isMoved = true;
  expect(() => fromSnapshot(parent, actor.getPersistedSnapshot())).toThrow('the option rootId');
  const { fleet, play, state } = await withoutAgents(() => parent);
  await fleet.submit(fromSnapshot(parent, actor.getPersistedSnapshot(), { name: 'one', rootId: actor.id }));
  await play('join', 1_000);
  expect((await state()).notes).toEqual(['ready']);
});
