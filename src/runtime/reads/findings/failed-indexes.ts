/** Finds the tasks for which a function of `index` has thrown, or given a bad value. */
import { indexOf } from '../../../domain/base/task-index.ts';
import { counted } from '../../../lib/counted.ts';
import { truncated } from '../../../lib/cut-text.ts';
import { sumOf } from '../../../lib/sum.ts';
import { DETAIL_MAX, type Occurrence, type WorkSight } from './finding.ts';

/** One finding for each type. */
export function failedIndexes({ catalog }: WorkSight): Occurrence[] {
  const { fields, state } = catalog;
  const cold = Map.groupBy(
    state.census.values().filter(({ indexError }) => indexError !== null),
    ({ type }) => type,
  );
  return Array.from(new Set([...fields.failing.keys(), ...cold.keys()]), (type) => {
    const [ordinals, groups] = [fields.failing.get(type), cold.get(type) ?? []];
    const [first] = ordinals ?? [];
    const task = first === undefined ? undefined : catalog.taskAt(first);
    const count = (ordinals?.size ?? 0) + sumOf(groups, (group) => group.count);
    return {
      subject: type,
      text: `${counted(count, 'task')} of \`${type}\` could not be indexed`,
      detail: truncated((task && indexOf(task)?.error) ?? groups[0]?.indexError ?? '', DETAIL_MAX),
      ...(count === 1 && task !== undefined ? { id: task.spec.id } : { filter: { type, unindexed: 'true' } }),
    };
  });
}
