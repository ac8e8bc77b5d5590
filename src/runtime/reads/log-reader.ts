/** How queries read a task's logs. */
import type { Task } from '../../domain/base/state.ts';
import { tailOf } from '../../domain/values/logs.ts';
import type { LogKind } from '../../domain/values/segments.ts';

export interface LogReader {
  /** The query has asked for something that is yet to be read, so its answer will be discarded. */
  readonly hasMissed: boolean;
  whole(task: Task): Task;
  log(task: Task, kind: LogKind, from: number, count: number): { number: number; text: string }[];
}

/** Reads what is in memory. */
export const tailReader: LogReader = {
  hasMissed: false,
  whole: (task) => task,
  log: (task, kind, from, count) => {
    const { first, items } = tailOf(task, kind);
    const start = Math.max(from, first);
    const end = Math.max(start, from + count);
    return items.slice(start - first, end - first).map((text, i) => ({ number: start + i, text }));
  },
};
