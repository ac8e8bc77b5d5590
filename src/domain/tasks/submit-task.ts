/** Submits tasks that may be found instead of created, by their idempotency key or their name. */
import { createReplacing, namesakeOf, refusalOfName } from './decide-names.ts';
import { liveKey } from '../keys/key-lifetimes.ts';
import { noteRepeat } from '../keys/request-keys.ts';
import { accepted, refused, type DecisionContext, type Verdict } from '../base/decision.ts';
import type { TaskId } from '../base/ids.ts';
import type { DecidedValue } from '../base/stored-value.ts';
import { createTask, keyOfTask } from './create-task.ts';
import { refusalOfRepeat } from './repeated-runs.ts';
import type { TaskRequest } from './task-spec.ts';

/** The tasks that are in neither list are known by their key. */
interface Plan {
  readonly created: readonly TaskRequest[];
  /** An open task has their name or, with `once`, any task that is kept. */
  readonly namesakes: readonly TaskRequest[];
}

/** Refuses if a key was used for another task, a failed task keeps a name, or a completed workflow or machine is repeated. */
export function planOf(context: DecisionContext, tasks: readonly TaskRequest[]): Verdict<Plan> {
  const { state } = context;
  const digests = new Map<string, string>();
  const created: TaskRequest[] = [];
  const namesakes: TaskRequest[] = [];
  for (const task of tasks) {
    const key = task.idempotencyKey;
    const known = key === null ? undefined : liveKey(state, key, context.at);
    if (known !== undefined) noteRepeat(context, known, task.type);
    const digest = key === null ? undefined : (known?.digest ?? digests.get(key));
    if (digest === undefined) {
      const conflict = refusalOfName(state, task) ?? refusalOfRepeat(context, task);
      if (conflict !== null) return conflict;
      (namesakeOf(state, task) === undefined ? created : namesakes).push(task);
    } else if (digest !== task.digest) {
      return refused('CONFLICT', `idempotency key ${key ?? ''} was already used with a different request`);
    }
    if (key !== null) digests.set(key, task.digest);
  }
  return accepted({ created, namesakes });
}

/** Like `planOf`, but leaves out the tasks that it would refuse. */
export function planOfEach(context: DecisionContext, tasks: readonly TaskRequest[]): Verdict<Plan> {
  const plans = tasks
    .map((task) => planOf(context, [task]))
    .flatMap((plan) => (plan.kind === 'refused' ? [] : plan.value));
  return accepted({
    created: plans.flatMap(({ created }) => created),
    namesakes: plans.flatMap(({ namesakes }) => namesakes),
  });
}

export function keyedIn(tasks: readonly TaskRequest[]): number {
  return tasks.filter((task) => task.idempotencyKey !== null).length;
}

/** Submits a task that `planOf` has accepted, and returns its id or that of the task that it found. */
export function submitOne(context: DecisionContext, request: TaskRequest<DecidedValue>): TaskId {
  const { state, at } = context;
  const { idempotencyKey: key } = request;
  const remembered = key === null ? undefined : liveKey(state, key, at);
  const known = remembered?.tasks[0] ?? remembered?.receipts?.[0]?.id;
  if (typeof known === 'string') return known;
  if (request.options?.name === undefined) return createTask(context, request);
  const id = namesakeOf(state, request)?.spec.id;
  if (id === undefined) return createReplacing(context, request);
  if (key === null) return id;
  // As for a message, the key does not live as long as the holder, which may be submitted again for ever.
  context.emit({
    type: 'request.accepted',
    request: keyOfTask(context, key, request),
    tasks: [],
    receipts: [{ id, number: 0, isStarted: false }],
  });
  return id;
}
