/** How a task is named and linked. */
import type { Task } from '../../api/shapes.ts';
import { hrefOf, route } from '../../state/route.ts';

/** `order order-17`, `scan web-02` */
export function titleOf({ task_type: type, name, target }: Task): string {
  return `${type} ${name ?? target ?? ''}`.trim();
}

/** For a sentence: `order-17`, `scan web-02` */
export function shortTitleOf(task: Task): string {
  return task.name ?? titleOf(task);
}

/** Keeps the list's filter. Null leads to the list. */
export function taskHref(id: string | null): string {
  return hrefOf({ view: 'tasks', id, filter: { ...route.value.filter, row: '' } });
}

/** Whether the task has steps, messages or children, and so gets a page instead of a panel. */
export function isRun({ waiting, running_steps: steps, attempts }: Task): boolean {
  return (waiting ?? steps) !== undefined || attempts.some(({ blame }) => blame?.step !== undefined);
}
