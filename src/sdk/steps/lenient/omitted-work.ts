/**
 * Finds work of earlier attempts without which a handler has returned. A deployment may have removed it on purpose. But even then its effect
 * stays, and the code that would have completed or undone that effect may be gone too.
 */
import { hasEffect, isAnswer, isWait } from '../../../domain/workflows/step-kinds.ts';
import { usesCheckpoints, warnOfOmission } from '../../../runtime/agent/workflows/omission.ts';
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { isClaimed, type RecordedWork } from '../journal/history.ts';
import type { StepNames } from '../journal/names.ts';
import type { Operation } from '../journal/operation.ts';
import type { StepRecords } from '../journal/records.ts';
import type { Replay } from './replay.ts';

interface Parts {
  readonly attempt: WorkflowAttempt;
  readonly records: StepRecords;
  readonly names: StepNames;
}

/** Call when the handler has returned. */
export function warnOfOmittedWork(parts: Parts, { history, paths }: Replay): void {
  const entries = history.unclaimed === 0 ? [] : history.entries;
  const step =
    entries.find((each) => !isClaimed(each) && hasEffect(each.saved.kind)) ?? history.unfinishedSteps[0];
  if (step !== undefined) warnOfOmission(parts.attempt, step.name);
  else if (paths.firstAddedEffect !== undefined) warnOfBypassedWait(parts, paths.firstAddedEffect);
  else warnOfIgnoredAnswer(parts.attempt, entries);
}

/** The steps that an answer decides may come long after it, when the replay has caught up and nothing looks added. */
function warnOfIgnoredAnswer(attempt: WorkflowAttempt, entries: readonly RecordedWork[]): void {
  const answer = entries.find(
    (each) => !isClaimed(each) && each.order < Infinity && isAnswer(each.saved.kind),
  );
  if (answer !== undefined && !usesCheckpoints(attempt))
    attempt.warn(
      `the handler has returned without ${answer.name}, which had ended; if its answer was to decide later steps, guard such a change with startVersion`,
      { isAboutReplay: true },
    );
}

/** A changed condition may lead past an approval that is open, or that has refused what the added work does. */
function warnOfBypassedWait({ attempt, records, names }: Parts, added: Operation): void {
  const wait = [...(records.namesIn(null) ?? [])].find(
    (name) => isWait(records.get(name)?.kind) && names.usesOf(name) === 0,
  );
  if (wait !== undefined)
    attempt.warn(
      `the handler has run the new ${added.kind} ${added.name}, and returned without ${wait}, in which the task had waited; if that wait was to delay or decide it, guard such a change with startVersion`,
      { isAboutReplay: true },
    );
}
