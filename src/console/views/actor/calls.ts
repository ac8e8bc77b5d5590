/** An actor's calls, as its page shows them. A call stays among the unread messages until its method has ended. */
import { recordKinds } from '../../../domain/workflows/step-kinds.ts';
import type { Task, Workflow } from '../../api/shapes.ts';
import type { RunTree } from '../run/run.ts';

export type Call = Workflow['messages'][number];

export function isActor({ waiting }: Task): boolean {
  return waiting?.actor !== undefined;
}

/** Only a call that has begun a step is known to be in progress. */
export function currentCallOf({ task, workflow }: Pick<RunTree, 'task' | 'workflow'>): Call | undefined {
  return workflow.messages.find(({ number }) => number === task.waiting?.actor?.call);
}

export function waitingCallsOf(run: RunTree): Call[] {
  const current = currentCallOf(run);
  return run.workflow.messages.filter((each) => each.kind === 'sent' && each !== current);
}

/**
 * The call as a run of its own, for the waterfall. The task also has the attempts and ended children of earlier calls, whose steps may have
 * had the same names. The last of those calls ended when the state was saved.
 */
export function runOfCall(run: RunTree, call: Call): RunTree {
  const { task, workflow } = run;
  const since = Math.max(call.at, workflow.saved.find(({ kind }) => kind === recordKinds.machine)?.at ?? 0);
  const attempts = task.attempts.filter(({ ended_at: at }) => (at ?? Infinity) >= since);
  return {
    ...run,
    task: { ...task, submitted_at: since, attempts },
    workflow: {
      ...workflow,
      messages: workflow.messages.filter(({ kind }) => kind !== 'sent'),
      children: workflow.children.filter(({ details }) => (details?.started_at ?? 0) >= since),
    },
  };
}
