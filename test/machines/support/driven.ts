/** Starts a machine on a model of its task, and reads what it stored. */
import { assign, createMachine } from 'xstate';
import { fromTask, fromVote } from '../../../src/machines/actors.ts';
import { type ChartSettings } from '../../../src/machines/chart.ts';
import { chartFor, ModelTask } from './model-task.ts';

export const job = fromTask('job');
export const machineOf = (config: any, more: any = {}) =>
  createMachine({ id: 'm', context: {}, ...config }, { actors: { job, vote: fromVote() }, ...more });
export const start = (config: any, settings: Partial<ChartSettings> = {}, more: any = {}) =>
  new ModelTask(chartFor(machineOf(config, more), settings)).settle();
export const valueOf = (task: ModelTask) => task.stored.snapshot.value;
export const contextOf = (task: ModelTask): any => task.stored.snapshot.context;
export const onlyChild = (task: ModelTask) => [...task.children.keys()][0]!;
export const count = assign(({ context }: any) => ({ n: (context.n ?? 0) + 1 }));
export const boom = () => {
  throw new Error('boom');
};
