/** Finds the tasks for which a function of `index` has thrown, or given a bad value. */
import { indexOf } from '../../../domain/base/task-index.ts';
import { counted } from '../../../lib/counted.ts';
import { truncated } from '../../../lib/cut-text.ts';
import { DETAIL_MAX, type Occurrence, type WorkSight } from './finding.ts';

/** One finding for each type. */
export function failedIndexes({ catalog }: WorkSight): Occurrence[] {
  return Array.from(catalog.fields.failing, ([type, ordinals]) => {
    const [first = 0] = ordinals;
    const task = catalog.taskAt(first);
    return {
      subject: type,
      text: `${counted(ordinals.size, 'task')} of \`${type}\` could not be indexed`,
      detail: truncated(indexOf(task)?.error ?? '', DETAIL_MAX),
      ...(ordinals.size === 1 ? { id: task.spec.id } : { filter: { type, unindexed: 'true' } }),
    };
  });
}
