/** Warns before one version of a handler continues a task whose records may not show all that another version has done. */
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';

/** Any guards are in the newer code, so they do not protect the replay of the older. */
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

export function warnOfLostVersion(attempt: WorkflowAttempt): void {
  const { version, lostVersion } = attempt;
  if (lostVersion === undefined) return;
  attempt.warn(
    `the agent of version ${lostVersion} was lost while it ran this task, and version ${version} continues it; a step that was running then may have had its side effect without a journal entry, ` +
      'so if this version renames that step or leads around it without a guard, check that effect',
    { isAboutReplay: true },
  );
}
