/** The reports that an agent sends, and what becomes of one that the leader refuses. */
import { errorKinds, type Problem } from '../../../domain/base/errors.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import { firstCharacters } from '../../../lib/cut-text.ts';
import type { ReportMessage } from '../../../wire/messages/work.ts';
import type { Shortage } from './shortage.ts';
import { isLasting } from '../attempts/lasting-refusals.ts';

export type AgentReport = ReportMessage['reports'][number] & { readonly id: TaskId };

export type CommitReport = Extract<AgentReport, { readonly kind: 'saved' }>;

/** Why a report could not be sent: the value stream has not taken a value of `uploadBytes`, for the time being. */
export interface StreamRefusal extends Problem {
  readonly uploadBytes: number;
}

export function isStreamRefusal(refusal: Problem | null): refusal is StreamRefusal {
  return refusal !== null && 'uploadBytes' in refusal;
}

/** Whether the report is the last one of its attempt. */
export function isOutcome({ kind }: AgentReport): boolean {
  return kind !== 'started' && kind !== 'saved' && kind !== 'late' && kind !== 'wrote';
}

/** Whether the report needs a leader that supports tasks that wait. */
function isDurable(report: AgentReport): boolean {
  return report.kind === 'suspended' || 'changes' in report;
}

/** The failure that replaces a refused result or suspension. */
export function failureFor(report: AgentReport, { code, message }: Problem, shortage: Shortage): AgentReport {
  const { kind, id, attempt } = report;
  const what = kind === 'suspended' ? 'the suspension' : 'the result';
  const error = { message: firstCharacters(`${what} was refused: ${message}`, 1_024), code };
  // A plain handler has done its work, and a retry would only repeat it. A durable one continues from what it saved.
  const isOfInstance = 'changes' in report && report.changes.states !== undefined;
  const isFinal = !isDurable(report) || (isOfInstance && isLasting(code));
  const failure = { kind: 'failed', id, attempt, error, isFinal } as const;
  return errorKinds[code].isRetryable
    ? { ...failure, retryLater: { afterMs: shortage.postpone() } }
    : failure;
}
