/** Names whose holder is being cancelled, or has failed. */
import { of, type Mutant } from './mutant.ts';

export const namesInUse: readonly Mutant[] = [
  {
    rule: 'names in use',
    breaks: 'a submit returns the task that is being cancelled',
    file: 'src/domain/tasks/decide-names.ts',
    find: 'if (!isLeaving(state, holder)) return holder;',
    replace: 'if (holder.attempt > 0) return holder;',
    tests: of('workflows/names-in-use'),
  },
  {
    rule: 'names in use',
    breaks: 'a cancel by name misses the task that waits',
    file: 'src/domain/workflows/names.ts',
    find: 'next.spec.options?.replaces === true ? latest : next',
    replace: 'next.attempt === 0 ? latest : next',
    tests: of('workflows/names-in-use'),
  },
  {
    rule: 'names in use',
    breaks: 'a retry runs a child beside the holder of its name',
    file: 'src/domain/tasks/retry-advice.ts',
    find: "task.attempt === 0 && task.error?.code === 'CONFLICT'",
    replace: 'task.attempt < 0',
    tests: of('workflows/names-in-use'),
  },
];
