/** A run as the page has loaded it: a task with its workflow, and those of its descendants that are unfolded. */
import { stepsOf, type WorkflowStep } from '../../../domain/workflows/workflow-outline.ts';
import type { InstanceHistory, Task, Workflow } from '../../api/shapes.ts';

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

export function stepsIn({ task, workflow }: RunTree, now: number): WorkflowStep[] {
  const saved = workflow.saved.map((each) => ({
    ...each,
    tookMs: each.took_ms,
    startedAt: each.started_at,
    endedAt: each.ended_at,
  }));
  const { status, ended_at: endedAt, running_steps: runningSteps } = task;
  return stepsOf(saved, { status, endedAt, runningSteps, attempts: attemptsOf(task) }, now);
}

/** The step that a failed task failed in. */
export function failedStep({ status, attempts }: Task): string | undefined {
  return status === 'failed' ? attempts.at(-1)?.blame?.step : undefined;
}

/** The descendant in which a failure began, as far as the run is loaded. */
export function originOf(run: RunTree): RunTree {
  const step = failedStep(run.task);
  const child = run.workflow.children.find(
    ({ key, status }) => status === 'failed' && (key === step || key.replace(/\[\d+\]$/, '') === step),
  );
  const below = run.children.get(child?.id ?? '');
  return below === undefined ? run : originOf(below);
}
