/** What an agent sends or says when a leader of an earlier release has rejected its reports. */
import { problem, type Problem } from '../domain/base/errors.ts';
import type { TaskId } from '../domain/base/ids.ts';
import type { ReportMessage } from '../wire/messages/work.ts';

type Report = ReportMessage['reports'][number] & { readonly id: TaskId };

interface OlderReports {
  readonly reports: readonly Report[];
  /** For the agent's log, if the reports now mean something else. */
  readonly warning?: string;
}

/** The batch without a field that the leader does not know. Null if the refusal has another cause. */
export function reportsForOlderLeader(batch: readonly Report[], refusal: Problem): OlderReports | null {
  // A 0.2.0 leader does not know `output`, nor a 0.3.0 leader its `unsaved`. Readers still get the output from this agent.
  const unknown = refusal.fields?.find(({ field }) => /^reports\.\d+\.output(\.unsaved)?$/.test(field));
  if (unknown !== undefined) {
    const reports = batch.map(unknown.field.endsWith('output') ? withoutOutput : withoutUnsaved);
    if (reports.some((report, i) => report !== batch[i])) return { reports };
  }
  if (refusal.code !== 'INVALID' || !batch.some((report) => 'retryLater' in report)) return null;
  return {
    reports: batch.map(withoutRetryLater),
    warning: 'the leader runs an older release, so RetryLater uses a retry',
  };
}

/** A leader before 0.6.0 has taken over since the assignment, so the attempt fails instead. */
export function divergenceForOlderLeader({
  id,
  attempt,
  error,
}: Extract<Report, { readonly kind: 'diverged' }>): Report {
  return { kind: 'failed', id, attempt, error, isFinal: false };
}

/** A 0.2.0 leader rejects the new kinds and fields of reports as invalid. Returns any other problem unchanged. */
export function explainOlderLeader(refusal: Problem): Problem {
  const isUnknown = refusal.fields?.some(({ field }) => /^reports\.\d+\.(kind|changes)$/.test(field));
  if (refusal.code !== 'INVALID' || isUnknown !== true) return refusal;
  return problem(
    'CONFLICT',
    'the leader runs release 0.2.0, which cannot save values or suspend tasks: upgrade every electable agent',
  );
}

function withoutOutput(report: Report): Report {
  if (!('output' in report)) return report;
  const { output: _, ...rest } = report;
  return rest;
}

function withoutUnsaved(report: Report): Report {
  if (!('output' in report) || report.output.unsaved === undefined) return report;
  return { ...report, output: { pieces: report.output.pieces } };
}

function withoutRetryLater(report: Report): Report {
  if (report.kind !== 'failed') return report;
  const { retryLater: _, ...failure } = report;
  return failure;
}
