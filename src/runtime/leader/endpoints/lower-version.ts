/** Handles an operator's request to lower the version that tasks need. It shares the subject of `resume`. */
import { run } from '../../../coroutine.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import {
  countLowering,
  decideLowering,
  LOWERED_MAX,
  refusalOfLowering,
  type LoweredCounts,
} from '../../../domain/tasks/decide-lowering.ts';
import type { Incoming } from '../../../ports.ts';
import type { LowerMessage } from '../../../wire/messages/admin.ts';
import type { Leader } from '../leader.ts';
import { accepted, type DecisionContext, type Verdict } from '../../../domain/base/decision.ts';
import { archiveUnavailable } from '../../archive/reader.ts';
import { VersionScan } from '../archive/version-scan.ts';

interface Progress extends LoweredCounts {
  readonly isDone: boolean;
}

const none: LoweredCounts = { count: 0, ranAbove: 0 };

/** Each request also recalls the next cold tasks of the type, or in a dry run counts them. */
export function lowerVersion(leader: Leader, body: LowerMessage, message: Incoming): void {
  const { requestQueue, state, values, versionScans } = leader;
  const key = `${body.type} ${body.version}`;
  const takeStep = (recalled: readonly TaskId[], scan?: VersionScan): void =>
    requestQueue.decide<Progress>(message, {
      addresses: () => recalled.map((id) => ({ id })),
      decide: (context) => decideStep(context, body, scan),
      onCommitted: ({ isDone }) => isDone && scan !== undefined && versionScans.delete(key),
      view: (progress) => progress,
    });
  if (body.task !== undefined) {
    takeStep([]);
    return;
  }
  const scan = versionScans.getOrInsertComputed(
    key,
    () => new VersionScan(state, values.archive.reader, body),
  );
  run(scan.advance(body.dryRun === true), (found) => {
    if (Array.isArray(found)) takeStep(found, scan);
    else if (leader.phase !== 'over') requestQueue.refuse(message, archiveUnavailable(found));
  });
}

function decideStep(
  context: DecisionContext,
  body: LowerMessage,
  scan: VersionScan | undefined,
): Verdict<Progress> {
  const { type, version, dryRun, reason } = body;
  const { state } = context;
  const lowering = { type, version, task: body.task as TaskId | undefined };
  const cold = scan === undefined ? none : scan.counts();
  if (dryRun !== true) {
    const verdict = decideLowering(
      reason === undefined ? context : { ...context, asked: { ...context.asked, reason } },
      lowering,
    );
    if (verdict.kind === 'refused') return verdict;
    return accepted({ ...verdict.value, isDone: verdict.value.count < LOWERED_MAX && cold?.count === 0 });
  }
  // Clients add up the counts of all steps, and a new leader scans again. So only the last step of a dry run has a count.
  if (cold === null) return accepted({ ...none, isDone: false });
  const refusal = refusalOfLowering(state, lowering);
  if (refusal !== null) return refusal;
  const { count, ranAbove } = countLowering(state, lowering);
  return accepted({ count: count + cold.count, ranAbove: ranAbove + cold.ranAbove, isDone: true });
}
