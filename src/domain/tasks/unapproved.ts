/** A task can fail before its first attempt because it was not approved, or for a reason that a retry may overcome. */
import type { Task } from '../base/state.ts';

/** For a failed task. One that needs approval and expired before it ran may have expired during its vote. */
export function wasNotApproved({ attempt, error, spec }: Task): boolean {
  return (
    attempt === 0 && spec.proposal !== null && (error?.code === 'NOT_APPROVED' || error?.code === 'EXPIRED')
  );
}
