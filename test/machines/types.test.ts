/** Events, context, states and output are typed from the machine. The compiler checks this file. */
import { expect, expectTypeOf, test } from 'vitest';
import { assign, createMachine, sendTo, setup } from 'xstate';
import { z } from 'zod';
import { defineTask, type Fleet } from '../../src/index.ts';
import { defineMachine, fromTask, fromVote, named } from '../../src/machines/index.ts';

const scan = defineTask('scan', {
  payload: z.object({ path: z.string() }),
  result: z.object({ found: z.number() }),
});

const machine = setup({
  types: {} as {
    input: { host: string };
    context: { host: string; found: number };
    events: { type: 'alarm'; level: number } | { type: 'close' };
    output: { found: number };
  },
  actors: { scan: fromTask(scan, ({ path }) => ({ target: path })), vote: fromVote() },
}).createMachine({
  context: ({ input }) => ({ host: input.host, found: 0 }),
  initial: 'open',
  states: {
    open: {
      initial: 'scanning',
      states: {
        scanning: {
          invoke: {
            src: 'scan',
            input: { path: '/' },
            onDone: { actions: assign({ found: ({ event }) => event.output.found }) },
          },
        },
        asking: { invoke: { src: 'vote', input: { type: 'close', people: ['alice'] } } },
      },
    },
    closed: { type: 'final' },
  },
  output: ({ context }) => ({ found: context.found }),
});
const incident = defineMachine('incident', machine);

test('an instance is typed', () => {
  const use = async (fleet: Fleet): Promise<void> => {
    const instance = fleet.named(incident, 'host-7');
    await instance.send({ type: 'alarm', level: 3 }, { orStart: { host: 'host-7' } });
    // @ts-expect-error The machine has no such event.
    await instance.send({ type: 'alert' });
    // @ts-expect-error An alarm has a level.
    await instance.send({ type: 'alarm' });
    // @ts-expect-error The input has a host.
    await instance.send({ type: 'close' }, { orStart: {} });
    await instance.waitFor('open');
    await instance.waitFor('open.scanning');
    await instance.waitFor({ open: 'asking' });
    // @ts-expect-error The machine has no such state.
    await instance.waitFor('open.closed');
    const { value, context } = await instance.snapshot();
    expectTypeOf(context).toEqualTypeOf<{ host: string; found: number }>();
    expectTypeOf(value).toEqualTypeOf<'closed' | { open: 'scanning' | 'asking' }>();
    const snapshot = await instance.request({ type: 'close' }, { orStart: { host: 'a' }, timeoutMs: 1 });
    expectTypeOf(snapshot.output).toEqualTypeOf<{ found: number } | undefined>();
    // @ts-expect-error The machine has no such event.
    await instance.request({ type: 'alert' });
    // @ts-expect-error The machine has no such state.
    snapshot.matches('open.closed');
    // @ts-expect-error The machine has no such event.
    snapshot.can({ type: 'alert' });
    instance.subscribe((each) => expectTypeOf(each.context).toEqualTypeOf(context));
    expectTypeOf(await instance.result()).toEqualTypeOf<{ found: number }>();
    expectTypeOf(await (await fleet.submit(incident, { host: 'a' })).result()).toEqualTypeOf<{
      found: number;
    }>();
    // @ts-expect-error The input has a host.
    await fleet.submit(incident, {});
    const loose = fleet.named(defineMachine('loose', createMachine({})), 'one');
    await loose.send({ type: 'anything', at: 1 }, { orStart: {} });
    await loose.waitFor('any.state');
  };
  expect(use).toBeTypeOf('function');
});

test('the input of an actor is typed', () => {
  const wrong = setup({ actors: { scan: fromTask(scan), vote: fromVote() } }).createMachine({
    type: 'parallel',
    states: {
      // @ts-expect-error The payload of scan has a path.
      scanning: { invoke: { src: 'scan', input: { folder: '/' } } },
      // @ts-expect-error A proposal has a type.
      asking: { invoke: { src: 'vote', input: { people: ['alice'] } } },
    },
  });
  expect(Object.keys(wrong.states)).toHaveLength(2);
});

test('a machine is typed as an actor and as a target', () => {
  const site = setup({ actors: { incident: fromTask(incident) } }).createMachine({
    entry: [
      sendTo(named(incident, 'a', { orStart: { host: 'a' } }), { type: 'close' }),
      // @ts-expect-error The machine has no such event.
      sendTo(named(incident, 'a'), { type: 'alert' }),
    ],
    invoke: {
      src: 'incident',
      input: { host: 'a' },
      onDone: { actions: ({ event }) => void expectTypeOf(event.output).toEqualTypeOf<{ found: number }>() },
    },
  });
  expect(defineMachine('site', site).type).toBe('site');
});

test('schemas must fit the machine, and senders pass their input', () => {
  const events = z.object({ type: z.literal('alarm'), level: z.number().default(1) });
  const checked = defineMachine('incident', machine, {
    events,
    input: z.string().transform((host) => ({ host })),
  });
  const use = (fleet: Fleet) => fleet.named(checked, 'a').send({ type: 'alarm' }, { orStart: 'a' });
  // @ts-expect-error The machine has no such event.
  defineMachine('incident', machine, { events: z.object({ type: z.literal('alert') }) });
  expect(use).toBeTypeOf('function');
});
