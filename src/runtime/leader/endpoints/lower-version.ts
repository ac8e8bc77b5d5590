/** Handles an operator's request to lower the version that tasks need. It shares the subject of `resume`. */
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
import { accepted } from '../../../domain/base/decision.ts';

export function lowerVersion({ requestQueue, state }: Leader, body: LowerMessage, message: Incoming): void {
  const { type, version, dryRun, reason } = body;
  const lowering = { type, version, task: body.task as TaskId | undefined };
  if (dryRun === true) {
    requestQueue.decide<LoweredCounts>(message, {
      decide: () => refusalOfLowering(state, lowering) ?? accepted(countLowering(state, lowering)),
      view: (counts) => ({ ...counts, isDone: true }),
    });
    return;
  }
  requestQueue.decide<LoweredCounts>(message, {
    decide: (context) =>
      decideLowering(
        reason === undefined ? context : { ...context, asked: { ...context.asked, reason } },
        lowering,
      ),
    view: (counts) => ({ ...counts, isDone: counts.count < LOWERED_MAX }),
  });
}
