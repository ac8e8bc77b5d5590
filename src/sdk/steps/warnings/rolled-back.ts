/** Warns before older code replays what a newer version has run. Any guards are in the newer code, so they do not protect this replay. */
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';

export function warnOfRollback(attempt: WorkflowAttempt): void {
  const { version, beforeRollback: { start = version, ran = version } = {} } = attempt;
  if (ran <= version) return;
  const fall =
    start > version
      ? `; once it begins a step or takes a message, startVersion is ${version}, also for version ${ran}`
      : '';
  attempt.warn(
    `version ${ran} has run this task, and version ${version} continues it without a guard: it runs a renamed step again, reads results in their newer shape, ` +
      `and leaves out what only version ${ran} would wait for or undo; if this replay is refused, deploy version ${ran} again and retry the task${fall}`,
    { isAboutReplay: true },
  );
}
