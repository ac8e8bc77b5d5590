/** What lists and counts know of a cold task without its row. Summaries and the census store it, so a change needs a new ledger format. */
import type { Task } from '../base/state.ts';
import { indexOf } from '../base/task-index.ts';
import { hasActorState, kindOf } from '../base/task-kind.ts';
import { groupOf, kindScopeOf } from '../limits/scopes.ts';
import { tagsOf } from '../tags/tags.ts';
import { isSparedInstance } from '../tasks/spared-instances.ts';
import { errorLength, taskLength } from '../tasks/text-search.ts';
import { listedVersionsOf } from '../versions/task-versions.ts';
import { recordedStepsOf } from '../workflows/current-steps.ts';
import { failingWorkOf } from '../workflows/failing-steps.ts';
import { foldedName } from '../workflows/step-names.ts';
import { isDiverged, waitsWithUnread } from '../workflows/workflow-state.ts';
import { isSourceTask } from '../base/source.ts';
import type { ColdShape } from './census-model.ts';

/** The filters that ask whether a task has a given text. */
export const labelKinds = [
  'tag',
  'group',
  'parent',
  'schedule',
  'submitter',
  'agent',
  'triedOn',
  'capability',
  'step',
  'text',
] as const;
export type LabelKind = (typeof labelKinds)[number];

/**
 * Only such a task may become a row. The filters and findings about errors, divergence and unread messages therefore need to look only
 * at the tasks in memory.
 */
export function isListable(task: Task): boolean {
  if (task.status !== 'suspended' || isDiverged(task) || waitsWithUnread(task)) return false;
  return failingWorkOf(task).length === 0 && errorLength(task) === 0;
}

export function coldShapeOf(task: Task): ColdShape {
  const { spec, durable, dueAt, daemon } = task;
  const index = indexOf(task);
  const mayRest = isSourceTask(spec) || daemon !== undefined || isBetweenCalls(task);
  return {
    states: durable?.states ?? [],
    ...listedVersionsOf(task),
    ...(hasActorState(task) && { hasActorState: true }),
    ...(isSparedInstance(task) && { isSparedInstance: true }),
    ...(!mayRest && dueAt === null && (durable?.open ?? 0) === 0 && { isUntimed: true }),
    ...(index !== undefined && {
      index: {
        version: index.version,
        fields: Object.keys(index.values).sort(),
        ...(index.error !== undefined && { hasError: true }),
      },
    }),
  };
}

/** For each kind, every value of its filter that selects the task. `text` is the target, of which that filter selects any part. */
export function coldLabelsOf(task: Task): Record<LabelKind, readonly (string | undefined)[]> {
  const { spec, attempts } = task;
  const [group, steps] = [groupOf(spec), recordedStepsOf(task)];
  return {
    tag: tagsOf(task),
    group: group === undefined ? [] : [group, kindScopeOf(group)],
    parent: [spec.parent?.id],
    schedule: [spec.tick?.schedule],
    submitter: [spec.submitter?.name],
    agent: [attempts.at(-1)?.agent],
    triedOn: attempts.map(({ agent }) => agent),
    capability: spec.requiredCapabilities,
    step: [...steps, ...steps.map(foldedName)],
    text: [spec.target ?? undefined],
  };
}

/** Whether a text search has more to look at than the name and the target. */
export function hasSearchedPayload(task: Task): boolean {
  return taskLength(task) > (task.spec.target?.length ?? 0);
}

function isBetweenCalls(task: Task): boolean {
  return kindOf(task) === 'actor' && task.durable?.call === undefined;
}
