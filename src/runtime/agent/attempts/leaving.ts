/** A program that is stopping may close what its handlers need. So an error while the agent is leaving uses no retry. */
import type { Log } from '../../messaging/log.ts';
import type { AgentReport } from '../reports/reports.ts';
import type { RunningAttempt } from './running-attempt.ts';

/** Returns the task in place of a failure that is not final. A step has settled its own failure, and a cleanup ends by throwing. */
export function reportWhileLeaving(
  report: AgentReport,
  running: RunningAttempt | undefined,
  log: Log,
): AgentReport {
  if (report.kind !== 'failed' || report.isFinal || report.retryLater !== undefined) return report;
  const { id, attempt, error, blame } = report;
  if ((blame?.step ?? blame?.isStored ?? blame?.isPayload ?? running?.durable?.cancellation ?? null) !== null)
    return report;
  log.info(
    { task: id, attempt, err: error },
    'the handler failed while its agent was leaving: the task is requeued',
  );
  return { kind: 'returned', id, attempt };
}
