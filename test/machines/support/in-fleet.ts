/** Machines in a simulated fleet. */
import { expect } from 'vitest';
import { assign, createMachine, forwardTo } from 'xstate';
import { defineMachine } from '../../../src/machines/index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';

export const log = { debug() {}, info() {}, warn() {}, error() {} };
export const never = () => new Promise<never>(() => undefined);
export const note = (pick: (args: any) => unknown) =>
  assign((args: any) => ({ notes: [...args.context.notes, pick(args)] }));
export const typeOf = (name: string, config: any, actors: any = {}, options: any = {}) =>
  defineMachine(name, createMachine({ context: { notes: [] }, ...config }, { actors }), options);

/** One agent with one slot, and an instance named `one`. */
export async function running(thing: any, ...others: any[]) {
  const simulation = simulateFleet({ seed: 1 });
  const tasks = [thing, ...others].map((each) => each.handle());
  const join = (id: string, more = {}) => simulation.joinFleet({ id, log, tasks, ...more });
  const ada = await join('ada');
  const fleet = await simulation.connectFleet({ log });
  const { id } = await fleet.submit(thing, null, { name: 'one', maxRetries: 0 });
  const instance: any = fleet.named(thing, 'one');
  const after = async (ms: number, ...events: string[]) => {
    for (const type of events) await instance.send({ type });
    await simulation.pass(ms);
    const { value, context } = await instance.snapshot();
    expect(simulation.report().ok).toBe(true);
    return { value, notes: context.notes };
  };
  const actorTasks = async () => (await fleet.tasks({ type: 'thing:actor' })).tasks;
  await simulation.pass(1_000);
  return { ...simulation, ada, join, fleet, id, instance, after, actorTasks };
}

export const invoking = (src: unknown, more: object = {}, options: object = {}) =>
  typeOf(
    'thing',
    {
      initial: 'working',
      states: {
        working: {
          invoke: {
            id: 'it',
            src: 'work',
            input: ({ self }: any) => ({ when: new Date(5), parent: self }),
            onDone: {
              target: 'done',
              actions: note(({ event }) => event.output?.get?.('ms') ?? event.output),
            },
            onError: { target: 'failed', actions: note(({ event }) => event.error.message) },
          },
          on: { leave: 'left', ping: { actions: forwardTo('it') }, pong: { actions: note(() => 'pong') } },
          ...more,
        },
        done: {},
        failed: {},
        left: {},
      },
    },
    { work: src },
    options,
  );

/** A leader that runs no machine, so that events pile up until `join`. `make` gets the simulation's `sleep`. */
export async function withoutAgents(
  make: (sleep: (ms: number) => Promise<void>) => any,
  { seed = 1, settings = {} } = {},
) {
  const simulation = simulateFleet({ seed });
  const types = [make(simulation.sleep)].flat();
  const [thing] = types;
  const tasks = types.map((each) => each.handle?.() ?? each);
  await simulation.joinFleet({ id: 'leader', log, tasks: [], settings });
  const fleet = await simulation.connectFleet({ log });
  const instance: any = fleet.named(thing, 'one');
  const join = (id = 'ada', more = {}) => simulation.joinFleet({ id, log, tasks, electable: false, ...more });
  /** A number passes that time, `start` submits the instance, `join` adds an agent, and other text is an event. */
  const play = async (...script: (number | string)[]) => {
    for (const each of script) {
      if (typeof each === 'number') await simulation.pass(each);
      else if (each === 'start') await fleet.submit(thing, null, { name: 'one' });
      else if (each === 'join') await join();
      else await instance.send({ type: each });
    }
  };
  const state = async () => {
    expect(simulation.report().problems).toEqual([]);
    const { value, context, unread } = await instance.snapshot();
    return { value, notes: context.notes, unread };
  };
  return { ...simulation, thing, fleet, instance, join, play, state };
}
