/** The workflows, statecharts and actors that the benchmark's agents run. */
import { setTimeout as delay } from 'node:timers/promises';
import { moduleOf } from '../library.ts';
import type { ChatPayload } from './chat.ts';
import { ANSWER_BYTES, CONTEXT_BYTES, randomText, STEP_WAIT_MS, STEPS, type ActorSize } from './durable.ts';

const DAY_MS = 86_400_000;

interface Question {
  readonly type: string;
  /** Of the answer. */
  readonly bytes?: number;
}

/** Only for the working tree. Two types with the same steps, each of which returns a small row. */
export function plainStepTypesOf() {
  const { defineWorkflow } = moduleOf('conclave', undefined);
  const [workflow, task] = [
    defineWorkflow('rows-workflow'),
    defineWorkflow('rows-task', { replay: 'lenient', values: 'json' }),
  ];
  const row = (id: number) => ({ id, status: 'paid', lines: [{ sku: 'tea', count: 1 }] });
  const run = async (
    step: (name: string, id: number) => Promise<ReturnType<typeof row>>,
  ): Promise<number> => {
    let count = 0;
    for (let i = 0; i < STEPS; i += 1) count += (await step(`step${i}`, i)).lines.length;
    return count;
  };
  const handlers = [
    workflow.handle((_, { step }) => run((name, id) => step(name, () => row(id)))),
    task.handle((_, { step }) => run((name, id) => step(name, () => row(id)))),
  ];
  return { workflow, task, handlers };
}

/** A definition works only with the build that made it. `library`: the main module of the previous release. */
export function durableTypesOf(library?: string) {
  const { defineActor, defineTask, defineWorkflow } = moduleOf('conclave', library);
  const lenient = { replay: 'lenient', values: 'json' } as const;
  const { defineMachine } = moduleOf('conclave/machines', library);
  const { assign, createMachine, setup } = moduleOf('xstate', library);
  // `UNDO=1` gives each step an undo, and makes the last one commit. The previous release has neither.
  const hasUndos = process.env['UNDO'] === '1' && library === undefined;
  const optionsOf = (i: number) =>
    hasUndos ? (i === STEPS - 1 ? { commits: true } : { undo: () => null }) : undefined;
  const steps = defineWorkflow('steps', lenient);
  const waitingSteps = defineWorkflow('waiting-steps', lenient);
  const sleeper = defineWorkflow('sleeper', lenient);
  const conversation = defineWorkflow('conversation');
  const long = defineWorkflow('long');
  const fanOut = defineWorkflow('fan-out');
  const work = defineTask('work');

  /** Each event changes both its state and its context. */
  const counterOf = (size: ActorSize) =>
    defineMachine(
      `${size}-counter`,
      setup({
        types: { context: {} as { text: string; count: number }, events: {} as { type: 'add' } },
        actions: { count: assign({ count: ({ context }) => context.count + 1 }) },
      }).createMachine({
        context: () => ({ text: randomText(CONTEXT_BYTES[size]), count: 0 }),
        initial: 'even',
        states: {
          even: { on: { add: { target: 'odd', actions: 'count' } } },
          odd: { on: { add: { target: 'even', actions: 'count' } } },
        },
      }),
    );

  const counters = { small: counterOf('small'), large: counterOf('large') };
  const actor = defineActor('counter', {
    state: () => ({ text: randomText(CONTEXT_BYTES.small), count: 0 }),
    methods: { add: ({ state }) => (state.count += 1) },
  });

  /** Holds 1 KB of context and a timer. */
  const reminder = defineMachine(
    'reminder',
    createMachine({
      context: { text: 'x'.repeat(1_000) },
      initial: 'waiting',
      states: {
        waiting: { on: { snooze: { target: 'waiting', reenter: true } }, after: { [DAY_MS]: 'due' } },
        due: { type: 'final' },
      },
    }),
  );

  const handlers = [
    work.handle(() => null),
    long.handle(async ({ payload: waits }, { step, sleep }) => {
      let count = 0;
      for (let i = 0; i < Number(waits); i += 1) {
        count += await step(`step${i}`, () => 1);
        await sleep(`rest${i}`, 1);
      }
      return count;
    }),
    fanOut.handle(async ({ payload }, { call }) => {
      const { calls, isList } = payload as { readonly calls: number; readonly isList: boolean };
      const tasks = Array.from({ length: calls }, () => work.task(null));
      return (
        await (isList ? call('all', tasks) : Promise.all(tasks.map((task, i) => call(`call${i}`, task))))
      ).length;
    }),
    steps.handle(async (_, { step }) => {
      let count = 0;
      for (let i = 0; i < STEPS; i += 1) count += await step(`step${i}`, () => 1, optionsOf(i));
      return count;
    }),
    waitingSteps.handle(async (_, { step }) => {
      let count = 0;
      for (let i = 0; i < STEPS; i += 1)
        count += await step(`step${i}`, () => delay(STEP_WAIT_MS, 1), optionsOf(i));
      return count;
    }),
    sleeper.handle((_, { sleep }) => sleep('day', DAY_MS)),
    // Returns how many characters its answers have.
    conversation.handle(async (_, { receive, step }) => {
      const answers: string[] = [];
      for (;;) {
        const { type, bytes = ANSWER_BYTES } = await receive<Question>(`question${answers.length}`);
        if (type !== 'ask') return answers.reduce((sum, text) => sum + text.length, 0);
        answers.push((await step(`answer${answers.length}`, () => ({ text: randomText(bytes) }))).text);
      }
    }),
    // Only this row's agents load the AI SDK.
    defineWorkflow('chat', lenient).handle(async ({ payload }, context) =>
      (await import('./chat.ts')).talk(payload as ChatPayload, context),
    ),
    counters.small.handle(),
    counters.large.handle(),
    reminder.handle(),
    actor.handle(),
    ...(library === undefined ? plainStepTypesOf().handlers : []),
  ];
  return { steps, waitingSteps, sleeper, conversation, long, fanOut, counters, actor, reminder, handlers };
}
