/** Warns before older code replays what a newer version began. Its guards are in the newer code, so they do not protect this replay. */
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';

export function warnOfRollback(attempt: WorkflowAttempt): void {
  const { begunBy, version } = attempt;
  if (begunBy === undefined || attempt.saved.size === 0) return;
  attempt.warn(
    `version ${begunBy} began this task, and version ${version} continues it without those guards, so a renamed step runs again and saved results keep the newer shape; ` +
      `if this replay is refused, deploy version ${begunBy} again and retry the task; if it runs a step or takes a message, startVersion is ${version} from now on, also for version ${begunBy}`,
    { isAboutReplay: true },
  );
}
