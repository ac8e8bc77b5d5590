/** Who holds large values: tasks, schedules, answers, and the backlogs of delayed messages. */
import type { FleetState, Task } from '../base/state.ts';
import { largeValuesNeededBy, type LargeValue } from '../base/stored-value.ts';
import { holdValue, releaseValue } from './apply-values.ts';
import { valuesOfMessage } from './decide-values.ts';
import { largeValuesOf } from './task-values.ts';

/** A task's id has no space, so these names are never mistaken for one. */
export function scheduleHolder(name: string): string {
  return `schedule ${name}`;
}

export function backlogHolder(key: string): string {
  return `backlog ${key}`;
}

/** Operators get to see the names of holders, so this one leaves out the ticket. */
export function answerHolder({ id, number }: { readonly id: string; readonly number: number }): string {
  return `answer ${number} of task ${id}`;
}

/** The large values of the holders that are not tasks, by holder. */
export function otherHoldings({
  schedules,
  backlogs,
  dueAnswers,
  keyedAnswers,
}: FleetState): Map<string, LargeValue[]> {
  const holdings = new Map<string, LargeValue[]>();
  for (const { name, task } of schedules.values())
    holdings.set(scheduleHolder(name), largeValuesNeededBy([task.payload]));
  for (const { key, messages } of backlogs.values())
    holdings.set(backlogHolder(key), largeValuesNeededBy(messages.flatMap(valuesOfMessage)));
  for (const { byTicket, largeBytes } of [dueAnswers, keyedAnswers])
    for (const answer of largeBytes === 0 ? [] : byTicket.values())
      holdings.set(answerHolder(answer), largeValuesNeededBy([answer.value]));
  return holdings;
}

/** Call after the task's saved values or messages have changed. It then holds exactly the large values that it has. */
export function settleHoldings(state: FleetState, { spec, result, durable }: Task): void {
  if (durable?.large === undefined) return;
  const own = largeValuesNeededBy([spec.payload, result]);
  for (const [hash, { value, uses }] of durable.large) {
    if (uses > 0) holdValue(state, value, spec.id);
    else {
      durable.large.delete(hash);
      if (!own.some((each) => each.hash === hash)) releaseValue(state, value, spec.id);
    }
  }
  if (durable.large.size === 0) delete durable.large;
}

/** Call when the task is dropped. */
export function releaseHoldings(state: FleetState, task: Task): void {
  if (state.values.size > 0)
    for (const value of largeValuesOf(task)) releaseValue(state, value, task.spec.id);
}
