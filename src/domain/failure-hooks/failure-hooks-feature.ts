/** The invariants of failure hooks. */
import type { Feature, InvariantCheck } from '../base/feature.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { hookAmongAgents, waitsForHook } from './announced-hooks.ts';

export const failureHooksFeature: Feature<'failureHooks'> = {
  apply: {},
  checkState: (state, check) => {
    checkLists(state, check);
    for (const task of state.tasks.where(({ endedAt }) => endedAt === null)) checkListed(state, task, check);
  },
  checkChanges: (state, check, { tasks }) => {
    checkLists(state, check);
    for (const id of tasks) checkListed(state, state.tasks.peek(id), check);
  },
  checkHistory: {
    'task.assigned': (state, { id }) => {
      const task = state.tasks.get(id);
      // A diverged task was running before a hook of it could be reopened, and its offers do not wait.
      const isEarly =
        task !== undefined && task.durable?.divergence === undefined && waitsForHook(state, task.spec);
      return isEarly ? `task ${id} is assigned before its failure hook has ended` : null;
    },
  },
};

function checkLists(state: FleetState, check: InvariantCheck): void {
  const { failureHooks, dueHooks, openHooks, tasks } = state;
  for (const type of failureHooks.keys())
    check(hookAmongAgents(state, type) !== 'lacking', `type ${type} has a failure hook that its agents lack`);
  for (const { id, errors } of dueHooks.values()) {
    const task = tasks.peek(id);
    check(task !== undefined, `task ${id} was dropped before its failure hook was submitted`);
    check(errors.length <= (task?.hookedFailures ?? 0), `task ${id} has more due hooks than failures`);
    check(task?.status === 'failed' || !errors.includes(null), `task ${id} has lost the error for its hook`);
  }
  for (const { id, hooks } of openHooks.values())
    for (const hook of hooks) {
      const task = tasks.peek(hook);
      check(
        task?.spec.failure?.id === id && !isEnded(task),
        `task ${hook} is wrongly listed as an open hook`,
      );
    }
}

function checkListed({ openHooks }: FleetState, task: Task | undefined, check: InvariantCheck): void {
  if (task?.spec.failure === undefined || isEnded(task)) return;
  const { id, failure } = task.spec;
  check(openHooks.get(failure.id)?.hooks.includes(id) === true, `the open hook ${id} is not listed`);
}
