/** A run as the page has loaded it: a task with its workflow, and those of its descendants that are unfolded. */
import { stepsOf, type WorkflowStep } from '../../../domain/workflows/workflow-outline.ts';
import type { InstanceHistory, Task, Workflow } from '../../api/shapes.ts';
import { given } from '../../../domain/base/fields.ts';
import { isRecordId } from '../../../lib/parse/id.ts';
import { failedStep } from '../../../domain/workflows/retry-consequences.ts';

export interface RunTree {
  readonly task: Task;
  readonly workflow: Workflow;
  /** The latest events, if it is an instance of a statechart. */
  readonly history: InstanceHistory | null;
  /** By task id. */
  readonly children: ReadonlyMap<string, RunTree>;
}

export type Child = Workflow['children'][number];

/** The attempts in the form that the outline reads. */
export function attemptsOf({ attempts }: Task) {
  return attempts.map((each) => ({
    ...each,
    assignedAt: each.assigned_at,
    endedAt: each.ended_at,
    blame: each.blame && { ...each.blame, isStored: each.blame.is_stored === true },
  }));
}

/** The task and its saved values in the form that the outline and the list of tries read. */
export function sourcesOf(task: Task, records: Workflow['saved']) {
  const saved = records.map(({ errors, ...each }) => ({
    ...each,
    tookMs: each.took_ms,
    startedAt: each.started_at,
    endedAt: each.ended_at,
    ...given({ errors: errors?.map((error) => ({ ...error, ...given({ startedAt: error.started_at }) })) }),
  }));
  const { status, ended_at: endedAt, running_steps: runningSteps } = task;
  return { status, endedAt, runningSteps, attempts: attemptsOf(task), saved };
}

export function stepsIn({ task, workflow }: Pick<RunTree, 'task' | 'workflow'>, now: number): WorkflowStep[] {
  const sources = sourcesOf(task, workflow.saved);
  return stepsOf(sources.saved, sources, now, workflow);
}

/** The descendant in which a failure began, as far as the run is loaded. */
export function originOf(run: RunTree): RunTree {
  const below = run.children.get(failedChildOf(run)?.id ?? '');
  return below === undefined ? run : originOf(below);
}

/** The innermost task whose retry would help the run. A parent that has read its child's failure has gone on, and takes no other result. */
export function repairableOf(run: RunTree): RunTree {
  const child = failedChildOf(run);
  const isAwaited = run.workflow.messages.some(({ kind, key }) => kind === 'child' && key === child?.key);
  const below = isAwaited ? run.children.get(child?.id ?? '') : undefined;
  return below === undefined ? run : repairableOf(below);
}

function failedChildOf({ task, workflow }: RunTree): Child | undefined {
  const step = failedStep(task);
  return workflow.children.find(
    ({ key, status }) => status === 'failed' && (key === step || key.replace(/\[\d+\]$/, '') === step),
  );
}

/** The id of the task that a `start` has submitted, or null. */
export function startedBy({ kind, summary }: WorkflowStep): string | null {
  return kind === 'start' && isRecordId(summary) ? summary : null;
}
