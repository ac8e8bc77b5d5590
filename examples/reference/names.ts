/** The names that the examples of the SDK's reference take for granted. Those examples are in the doc comments. */
import { generateText, type LanguageModel } from 'ai';
import { createMachine, setup } from 'xstate';
import { z } from 'zod';
import {
  defineActor,
  defineTask,
  defineWorkflow,
  type Fleet,
  type TaskContext,
  type TaskHandle,
} from 'conclave';
import { defineMachine } from 'conclave/machines';

export { generateText, setup };

export const scan = defineTask('scan', {
  payload: z.object({ path: z.string() }),
  result: z.object({ found: z.number() }),
});
export const order = defineWorkflow('order', { payload: z.object({ cart: z.string() }) });
export const account = defineActor('account', {
  state: () => ({ balance: 0 }),
  methods: { deposit: ({ state }, amount: number) => (state.balance += amount) },
});
export const doorChart = createMachine({
  initial: 'shut',
  states: { shut: { on: { push: 'open' } }, open: {} },
});
export const door = defineMachine('door', doorChart);

export declare const fleet: Fleet;
export declare const task: TaskHandle<{ found: number }>;
/** The second argument of a workflow's handler. */
export declare const context: TaskContext;
/** The id of a task. */
export declare const id: string;

// The application's own code.
export declare function countFiles(path: string): Promise<number>;
export declare function charge(cart: string, idempotencyKey: string): Promise<string>;
export declare function reserve(cart: string, idempotencyKey: string): Promise<void>;
export declare function release(cart: string): Promise<void>;
export declare function fetchToken(): Promise<string>;
export declare const model: LanguageModel;
