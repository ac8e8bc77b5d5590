/** The failing work that keeps a task waiting, for an explanation and for the timeout of a request. */
import { errorText } from '../base/error-text.ts';
import type { FleetState, Task } from '../base/state.ts';
import { awaitedTaskOf, withAwaitedTasks } from './awaited-tasks.ts';
import { failingWorkOf } from './failing-steps.ts';
import { failingText, type Failing } from './failing-text.ts';

/** Bounds the work of one search. */
const SEARCHED_MAX = 1_000;
/** Bounds the work of one assignment, since a task with many children is assigned many times. */
const CHILDREN_SEARCHED_MAX = 16;

/** The first work that is tried again, in the task or in those that it waits for. */
export function failingFor(state: FleetState, root: Task): Failing | undefined {
  let searched = 0;
  for (const task of withAwaitedTasks(state, root)) {
    const [work] = failingWorkOf(task);
    if (work !== undefined)
      return { id: task.spec.id, type: task.spec.type, step: work.step, error: errorText(work.error) };
    if ((searched += 1) === SEARCHED_MAX) break;
  }
  return undefined;
}

export interface OverdueRequest {
  readonly key: string;
  readonly failing: string;
}

/** The task's open requests whose time is up, and whose recipients wait for failing work. Undefined if there is none. */
export function overdueRequestsOf(
  state: FleetState,
  { spec, durable }: Task,
  now: number,
): OverdueRequest[] | undefined {
  if (durable === undefined || durable.open === 0) return undefined;
  let found: OverdueRequest[] | undefined;
  let searched = 0;
  for (const child of durable.children.values()) {
    if ((searched += 1) > CHILDREN_SEARCHED_MAX) break;
    const { key, kind, status } = child;
    if (kind !== 'request' || status !== 'open' || deadlineIn(durable.saved.get(key)?.value) > now) continue;
    const callee = awaitedTaskOf(state, child);
    const failing = callee === undefined ? undefined : failingFor(state, callee);
    if (failing !== undefined) (found ??= []).push({ key, failing: failingText(failing, spec.id) });
  }
  return found;
}

/** `record`: the JSON text of the record of an open request. */
function deadlineIn(record: unknown): number {
  const until = typeof record === 'string' ? (JSON.parse(record) as { until?: unknown } | null)?.until : null;
  return typeof until === 'number' ? until : Infinity;
}
