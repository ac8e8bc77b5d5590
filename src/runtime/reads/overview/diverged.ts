/** The diverged tasks by type. Their status is `suspended`, so the overview has to tell them from those that only wait. */
import type { FleetState } from '../../../domain/base/state.ts';
import type { WorkProblem } from '../../../domain/base/work-problems.ts';
import { departureText } from '../../../domain/divergence/divergence-text.ts';
import type { DivergedTask } from '../../../domain/divergence/divergence-model.ts';
import { problemWith } from '../../../domain/health/reasons.ts';
import { counted } from '../../../lib/counted.ts';
import { truncated } from '../../../lib/cut-text.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';
import type { OverviewView } from '../../../wire/views/overview.ts';

export type DivergedTypes = ReadonlyMap<string, { readonly count: number; readonly oldest: DivergedTask }>;

const TEXT_MAX = 120;

export function divergedTypes({ diverged }: FleetState): DivergedTypes {
  const types = new Map<string, { count: number; oldest: DivergedTask }>();
  for (const task of diverged.values()) {
    const type = getOrMake(types, task.type, () => ({ count: 0, oldest: task }));
    type.count += 1;
    if (task.since < type.oldest.since) type.oldest = task;
  }
  return types;
}

/** The rows of "needs attention", oldest first. After a minute, the fleet's health reports these tasks instead. */
export function divergedRows(sources: {
  readonly state: FleetState;
  readonly diverged: DivergedTypes;
  readonly problems: readonly WorkProblem[];
}): OverviewView['attention'][number][] {
  const { state, diverged, problems } = sources;
  if (problemWith('diverged_tasks', problems) !== undefined) return [];
  return [...diverged.values()]
    .sort((a, b) => a.oldest.since - b.oldest.since)
    .map(({ count, oldest: { id, type, since } }) => {
      const divergence = state.tasks.peek(id)?.durable?.divergence;
      return {
        kind: 'diverged',
        text: `${counted(count, 'task')} of \`${type}\` cannot follow the deployed code`,
        ...(divergence && { detail: truncated(departureText(divergence), TEXT_MAX) }),
        since,
        view: 'tasks',
        ...(count === 1 ? { id } : { filter: { type, diverged: 'true' } }),
      };
    });
}
