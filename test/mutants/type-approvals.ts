/** The approval that a task's type requires. */
import { of, type Mutant } from './mutant.ts';

export const typeApprovals: readonly Mutant[] = [
  {
    rule: 'approvals',
    breaks: "a submitter's own approval replaces that of the type",
    file: 'src/runtime/leader/dispatch/assignments.ts',
    find: 'task.typeApproval?.isGranted === true',
    replace: 'spec.proposal !== null',
    tests: of(
      'simulation/votes/type-approval',
      "a submitter's own approval comes first, and both proposals are dropped with the task",
    ),
  },
  {
    rule: 'approvals',
    breaks: 'a rejected task can be retried',
    file: 'src/domain/base/not-approved.ts',
    find: 'return !typeApproval.isGranted;',
    replace: 'return false;',
    tests: of('simulation/votes/type-approval', 'fails after a no, and no retry runs it'),
  },
  {
    rule: 'approvals',
    breaks: 'a vote with a rejecting ballot is asked again',
    file: 'src/domain/base/not-approved.ts',
    find: ' && !hasRejectingBallot(vote) ? vote',
    replace: ' ? vote',
    tests: of(
      'simulation/votes/ask-again',
      'a vote that expired with one rejecting ballot is not asked again',
    ),
  },
  {
    rule: 'approvals',
    breaks: 'a child that is retried with its parent runs without a new vote',
    file: 'src/domain/tasks/decide-retry.ts',
    find: 'emitRetry(context, child, {',
    replace: 'context.emit({',
    tests: of('simulation/votes/ask-again', 'is asked again in place by a retry of %s'),
  },
  {
    rule: 'approvals',
    breaks: 'a function that returns nothing waives the approval',
    file: 'src/sdk/definition/run-attempt.ts',
    find: '(approval === null)',
    replace: '(!approval)',
    tests: of('simulation/votes/type-approval', 'an approval that %s fails the task, also after a retry'),
  },
  {
    rule: 'approvals',
    breaks: "a wrapper's step lets the next attempt skip the approval",
    file: 'src/runtime/agent/attempts/request-approval.ts',
    find: 'if (supervisor === null) return',
    replace: 'return',
    tests: of('simulation/votes/type-approval', "a wrapper's own steps do not count as the handler's"),
  },
];
