/** Strict TypeScript of release 0.3.0. `make types` proves that it compiles, and these tests that it runs. */
import { expect, expectTypeOf, test } from 'vitest';
import { assign, setup } from 'xstate';
import { z } from 'zod';
import {
  defineTask,
  DoNotRetry,
  type AskResult,
  type ChildOutcome,
  type Handler,
  type HandlerContext,
  type Receipt,
  type RunningTask,
  type StepFunctions,
  type StepInfo,
  type Stored,
  type TaskHandle,
  type TaskHandler,
} from '../../src/index.ts';
import { defineMachine, fromTask, type InstanceSnapshot, type Migrate } from '../../src/machines/index.ts';
import { simulateFleet } from '../../src/simulation/index.ts';

const count = defineTask('count', { payload: z.string(), result: z.number() });
const counter = count.handle(({ payload }) => payload.length);

test('hand-built tasks, contexts and handles still work', async () => {
  const task: RunningTask<string> = {
    id: 'a',
    type: 'count',
    attempt: 1,
    fencingToken: 1,
    attemptToken: 1,
    payload: 'four',
    target: null,
    priority: 5,
    traceparent: null,
  };
  const info: StepInfo = { key: 'k' };
  const answer: AskResult = { id: 'p', status: 'approved', approved: true };
  const steps: StepFunctions = {
    save: () => Promise.resolve(),
    step: async (_, fn) => (await fn(info)) as never,
    sleep: () => Promise.resolve(),
    call: () => Promise.resolve([] as never),
    ask: () => Promise.resolve(answer),
    receive: () => Promise.resolve(null as never),
  };
  const nothing = (): void => undefined;
  const { signal } = new AbortController();
  const context: HandlerContext = {
    signal,
    progress: nothing,
    saved: {},
    write: nothing,
    log: nothing,
    ...steps,
  };
  const keyed: Handler = (_, { step }) => step('key', ({ key }) => key);
  const wrapped: Handler = (given, all) => keyed({ ...given, priority: 1 }, { ...all, log: nothing });
  const listed: TaskHandler = { type: 'keyed', handler: wrapped };
  expect([await listed.handler(task, context), await counter.handler(task, context)]).toEqual(['k', 4]);

  const receipt: Receipt = { id: 'a', number: 1, isStarted: false };
  const handle: TaskHandle<number> = {
    id: 'a',
    status: () => Promise.resolve('suspended'),
    assigned: () => Promise.resolve({ agent: 'ada', attempt: 1 }),
    outcome: () => Promise.resolve({ id: 'a', status: 'completed', result: 1, agent: 'ada', attempt: 1 }),
    result: () => Promise.resolve(1),
    cancel: () => Promise.resolve('cancelled'),
    send: () => Promise.resolve(receipt),
    output: () => expect.unreachable(),
  };
  expectTypeOf(handle).toExtend<TaskHandle>();
});

test('a workflow with every kind of wait still works', async () => {
  class NotFound extends DoNotRetry {
    override readonly name = 'NotFound';
  }
  const remembered = <T>({ step }: Pick<StepFunctions, 'step'>, fn: () => T): Promise<Stored<Awaited<T>>> =>
    step('remembered', fn);
  const flow = defineTask('flow', { result: z.array(z.unknown()) });
  const handler = flow.handle(async ({ attemptToken }: RunningTask, context: HandlerContext) => {
    const { sleep, call, ask, receive, save } = context;
    if (attemptToken < 1) throw new NotFound('no token');
    const stored: { at: string; ids: number[] } = await remembered(context, () => ({
      at: new Date(0),
      ids: new Set([1]),
    }));
    await save('cursor', 1);
    await sleep('rest', 1_000);
    const lengths: number[] = await call('many', [count.task('a'), count.task('bc')]);
    const settled: ChildOutcome<number> = await call('one', count.task('def'), { settled: true });
    const { approved }: AskResult = await ask('may', { type: 'go' });
    const word: string = await receive('word', { schema: z.string() });
    const none: string | null = await receive<string>('none', { timeoutMs: 10 });
    return [stored, lengths, settled.status, approved, word, none];
  });
  const simulation = simulateFleet({ seed: 1 });
  const { fleet } = await simulation.joinFleet({
    id: 'ada',
    tasks: [handler, counter],
    vote: () => 'approve',
  });
  const task: TaskHandle<unknown[]> = await fleet.submit(flow);
  await task.send('hello');
  const stored = { at: '1970-01-01T00:00:00.000Z', ids: [1] };
  expect(await task.result()).toEqual([stored, [1, 2], 'completed', true, 'hello', null]);
});

test('a machine with a task as its actor still works', async () => {
  const machine = setup({
    types: {} as {
      input: string;
      context: { text: string; length: number };
      events: { type: 'go' };
      output: number;
    },
    actors: { count: fromTask(count) },
  }).createMachine({
    context: ({ input }) => ({ text: input, length: 0 }),
    initial: 'idle',
    states: {
      idle: { on: { go: 'counting' } },
      counting: {
        invoke: {
          src: 'count',
          input: ({ context }) => context.text,
          onDone: { target: 'done', actions: assign({ length: ({ event }) => event.output }) },
        },
      },
      done: { type: 'final' },
    },
    output: ({ context }) => context.length,
  });
  const migrate: Migrate = ({ value, context, timers, actors }) => ({ value, context, timers, actors });
  const measure = defineMachine('measure', machine, { version: 2, migrate });
  const { fleet } = await simulateFleet({ seed: 1 }).joinFleet({
    id: 'ada',
    tasks: [measure.handle(), counter],
  });
  await fleet.submit(measure, 'four', { name: 'one' });
  const instance = fleet.named(measure, 'one');
  await instance.waitFor('idle');
  const { context, version }: InstanceSnapshot<typeof machine> = await instance.snapshot();
  expect([context.text, version]).toEqual(['four', 2]);
  await instance.send({ type: 'go' });
  const length: number = await instance.result();
  expect(length).toBe(4);
});
