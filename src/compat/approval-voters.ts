/** `approval.voters` of 0.1.0: outside voters who vote beside the agents, and whom the agents can outvote. */
import { warnOnce, type WarningLog } from './deprecation.ts';

interface WithApproval {
  readonly approval?: { readonly voters?: readonly string[] | undefined } | null | undefined;
}

/** `task` is not validated yet, so an untyped caller may have passed anything. */
export function warnOfApprovalVoters(log: WarningLog, task: WithApproval | null | undefined): void {
  if ((task?.approval?.voters?.length ?? 0) === 0) return;
  warnOnce(
    log,
    'approval.voters',
    'approval.voters is deprecated: agents can outvote these voters. To require their approval, name them in approval.people',
  );
}
