/** Recognises a task that a vote has stopped. No retry may run it. */
import type { Task } from './state.ts';

/** For a failed task. One that needs approval and expired before it ran may have expired during its vote. */
export function wasNotApproved({ attempt, error, spec, typeApproval }: Task): boolean {
  if (typeApproval !== undefined) return !typeApproval.isGranted;
  return (
    attempt === 0 && spec.proposal !== null && (error?.code === 'NOT_APPROVED' || error?.code === 'EXPIRED')
  );
}
