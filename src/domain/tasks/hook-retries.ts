/**
 * How retries meet failure hooks. A hook may have undone the steps that a retry of its task keeps, and the retry of a hook may undo what
 * its task has achieved since.
 */
import { namesAndRest } from '../../lib/name-list.ts';
import { ancestorsOf } from '../base/ancestors.ts';
import { refused, type DecisionContext, type Refusal } from '../base/decision.ts';
import { mayBeUndoneByHook } from './undoing-hooks.ts';
import type { Discards } from '../base/events.ts';
import type { TaskId } from '../base/ids.ts';
import type { FleetState, Task } from '../base/state.ts';
import { keptStepsText, type HookRisks } from '../failure-hooks/hook-risks.ts';
import { isOutdatedHook } from '../failure-hooks/outdated-hooks.ts';
import { forgottenBy } from '../workflows/forgetting.ts';
import { hasEffect } from '../workflows/step-kinds.ts';
import { blameOf, descendantsOf, STEPS_LISTED, type AskAgain } from './retry-advice.ts';
import { peekInMemory } from '../base/cold-tasks.ts';

/** How many cold tasks of each type a bulk retry reads for the names of their steps. */
const COLD_SAMPLES = 3;

function hasHadHook({ hookedFailures }: Task): boolean {
  return hookedFailures !== undefined;
}

/** The steps with an effect that this retry does not run again. A cold task has none in memory. */
function keptStepsOf(task: Task, discards: Discards = {}): string[] {
  const saved = task.durable?.saved;
  if (saved === undefined || discards.fresh === true) return [];
  const [forgotten, failed] = [forgottenBy(saved, discards), blameOf(task)?.step];
  return [...saved.values()].flatMap(({ name, kind }) =>
    hasEffect(kind) && name !== failed && !forgotten.has(name) ? name : [],
  );
}

/** Those that have had a hook, among the descendants that are retried with the task and the failed ancestors whose work it does. */
function hookedRelativesOf(state: FleetState, task: Task, retried: readonly Task[]): Task[] {
  const failed = ancestorsOf(state, task).filter(({ status }) => status === 'failed');
  return [...retried, ...failed].filter(hasHadHook);
}

export interface DespiteHook {
  /** A task is retried although a failure hook may have undone its work. */
  readonly despiteHook?: boolean | undefined;
}

/** The task, or a relative whose work its retry continues, that makes the retry need `despiteHook`. */
export function undoneByHook(state: FleetState, task: Task, retried: readonly Task[]): Task | undefined {
  if (task.status !== 'failed') return undefined;
  return [task, ...hookedRelativesOf(state, task, retried)].find((each) => mayBeUndoneByHook(state, each));
}

/** Whether a bulk retry leaves the task out for that reason. */
export function isSkippedAfterHook(
  state: FleetState,
  task: Task,
  { askAgain, despiteHook }: AskAgain & DespiteHook,
): boolean {
  return (
    despiteHook !== true &&
    undoneByHook(state, task, descendantsOf(state, task, { askAgain }).retried) !== undefined
  );
}

/** For the retry of one task without `despiteHook`. */
export function refusalAfterHook(
  context: DecisionContext,
  task: Task,
  retried: readonly Task[],
): Refusal | null {
  const undone = undoneByHook(context.state, task, retried);
  if (undone === undefined || (undone === task && mayBeOwnRetry(context, task))) return null;
  return refused(
    'CONFLICT',
    `the failure hook of task ${undone.spec.id} is open or has begun a step, and so may undo work that a retry continues, for example by a refund; to retry all the same, pass \`despiteHook\` (\`--despite-hook\`)`,
  );
}

/** An agent with `ownRetries` gives `despiteHook` for a hook that retries its own task. Others do not, so any retry may be that of their running hook. */
function mayBeOwnRetry({ state, featuresOf }: DecisionContext, { spec }: Task): boolean {
  const { hooks = [] } = state.openHooks.get(spec.id) ?? {};
  return [...state.members.values()].some(
    (member) =>
      hooks.some((hook) => member.held.has(hook)) && featuresOf?.(member)?.includes('ownRetries') !== true,
  );
}

interface FailedHook {
  readonly type: string;
  /** The task whose failure it follows. */
  readonly owner: TaskId;
  /** The owner has been retried since that failure. */
  readonly isOutdated: boolean;
}

/** The failed hook that the task is, or is a descendant of. */
function failedHookOf(state: FleetState, task: Task): FailedHook | null {
  const root = ancestorsOf(state, task).at(-1) ?? task;
  const { spec, status } = root;
  if (spec.failure === undefined || status !== 'failed') return null;
  const isOutdated = isOutdatedHook(root, peekInMemory(state, spec.failure.id));
  return { type: spec.type, owner: spec.failure.id, isOutdated };
}

/** For the retry of one task, with the descendants that are `retried` in place. */
export function hookWarningsOf(
  state: FleetState,
  task: Task,
  discards: Discards,
  retried: readonly Task[],
): string[] {
  const warnings: string[] = [];
  if (hasHadHook(task))
    warnings.push(
      `task ${task.spec.id} has had a failure hook, which may have undone its work${keptStepsText(keptStepsOf(task, discards))}`,
    );
  const relatives = hookedRelativesOf(state, task, retried);
  if (relatives.length > 0) {
    const names = namesAndRest(relatives.map(({ spec }) => `${spec.type} ${spec.id}`));
    const steps = [...new Set(relatives.flatMap((each) => keptStepsOf(each)))];
    warnings.push(
      `this retry continues the work of ${names}, which a failure hook may have undone${keptStepsText(steps)}`,
    );
  }
  const hook = failedHookOf(state, task);
  if (hook?.isOutdated === true)
    warnings.push(
      `this retry continues the failure hook of task ${hook.owner}, which has been retried since; the hook may undo work that has succeeded`,
    );
  return warnings;
}

/** Follows the tasks of one bulk retry in the order of their submission, in which a task and its ancestors precede its hooks. */
export class BulkHooks {
  readonly #state: FleetState;
  readonly #how: AskAgain;
  /** The tasks with a hook that are retried so far. */
  readonly #retried = new Set<TaskId>();

  constructor(state: FleetState, { askAgain }: AskAgain) {
    this.#state = state;
    this.#how = { askAgain };
  }

  /** Call for each task that is retried. */
  add(task: Task): void {
    for (const each of [task, ...descendantsOf(this.#state, task, this.#how).retried])
      if (hasHadHook(each)) this.#retried.add(each.spec.id);
  }

  /** If the task does the work of a hook whose own task is retried too, or was retried since, returns the type of that hook. */
  outdatedHookTypeOf(task: Task): string | null {
    const hook = failedHookOf(this.#state, task);
    return hook !== null && (hook.isOutdated || this.#retried.has(hook.owner)) ? hook.type : null;
  }
}

/** Call before the tasks are retried. `read` returns a cold task with its steps, if it can. Undefined if no hook is involved. */
export function hookRisksOf(
  state: FleetState,
  tasks: readonly Task[],
  { askAgain }: AskAgain,
  read: (task: Task) => Task = (task) => task,
): HookRisks | undefined {
  const hooks = new BulkHooks(state, { askAgain });
  const steps = new Set<string>();
  const samples = new Map<string, number>();
  const withSteps = (task: Task): Task => {
    const taken = samples.get(task.spec.type) ?? 0;
    if (task.cold === undefined || taken === COLD_SAMPLES) return task;
    samples.set(task.spec.type, taken + 1);
    return read(task);
  };
  let hooked = 0;
  for (const task of tasks) {
    const relatives = hookedRelativesOf(state, task, descendantsOf(state, task, { askAgain }).retried);
    const found = hasHadHook(task) ? [task, ...relatives] : relatives;
    if (found.length === 0) continue;
    hooked += 1;
    hooks.add(task);
    for (const each of steps.size < STEPS_LISTED ? found : [])
      for (const name of keptStepsOf(withSteps(each))) steps.add(name);
  }
  const outdated = tasks.filter((task) => hooks.outdatedHookTypeOf(task) !== null).length;
  if (hooked + outdated === 0) return undefined;
  return { hooked, keptSteps: [...steps].slice(0, STEPS_LISTED), outdated };
}
