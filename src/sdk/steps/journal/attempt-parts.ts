/** What all scopes of an attempt, and their rules, share. None of these knows the sequencer. */
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import type { GracefulCancellation } from './cancellation.ts';
import type { Failures } from './failures.ts';
import type { LateBranches } from './late-branches.ts';
import type { StepNames } from './names.ts';
import type { OpenWork } from './open-work.ts';
import type { PendingChanges } from './pending-changes.ts';
import type { Recorder } from './recorder.ts';
import type { StepRecords } from './records.ts';
import type { Stragglers } from './stragglers.ts';
import type { ValueMode } from './value-mode.ts';

export interface AttemptParts {
  readonly attempt: WorkflowAttempt;
  readonly work: OpenWork;
  readonly records: StepRecords;
  readonly names: StepNames;
  readonly recorder: Recorder;
  readonly outbox: PendingChanges;
  readonly failures: Failures;
  readonly cancellation: GracefulCancellation;
  readonly stragglers: Stragglers;
  readonly late: LateBranches;
  readonly values: ValueMode;
}
