/** How the events of tasks that wait are applied and checked. A suspended task's timer is a task timer (`./timers.ts`). */
import type { Feature } from '../base/feature.ts';
import { applyTask } from './apply-task.ts';
import { applyMessaged, applySaved } from '../workflows/apply-workflow.ts';
import { checkDurableTask, checkReferences, saveProblem, wakeProblem } from '../workflows/check-workflows.ts';

export const durableFeature: Feature<'durable'> = {
  apply: {
    'task.saved': applySaved,
    'task.messaged': applyMessaged,
    'task.suspended': (state, event, charts) => applyTask(state, event, charts.task),
    'task.woken': (state, event, charts) => applyTask(state, event, charts.task),
  },
  checkState: (state, check) => {
    for (const task of state.tasks.values()) checkDurableTask(state, task, check);
    checkReferences(state, check);
  },
  checkChanges: (state, check, { tasks }) => {
    for (const id of tasks) {
      const task = state.tasks.get(id);
      if (task !== undefined) checkDurableTask(state, task, check);
    }
  },
  checkHistory: { 'task.saved': saveProblem, 'task.woken': wakeProblem },
};
