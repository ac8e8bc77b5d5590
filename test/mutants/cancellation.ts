/** A cancellation reaches all the work of a task, and tears none of it. */
import { of, type Mutant } from './mutant.ts';

export const cancellation: readonly Mutant[] = [
  {
    breaks: 'a cancellation hides a child whose outcome is unknown',
    file: 'src/domain/workflows/doubtful-children.ts',
    find: ' || task.attempts.some(hasUnknownOutcome)',
    replace: '',
    tests: of(
      'cancellation/failed-tries',
      'a plain child with the errors %s, cancelled after %i ms, leaves its parent: %o',
    ),
  },
  {
    breaks: 'a compensation overtakes the other steps of a failed group',
    file: 'src/sdk/steps/journal/sequencer.ts',
    find: 'if (this.#startsLater(operation)) return;',
    replace: '',
    tests: of('cancellation/stragglers', 'waits for its group, and for no other step: %s'),
  },
  {
    breaks: 'retention drops an unfinished run that needs attention',
    file: 'src/domain/retention/spared-runs.ts',
    find: 'if (sparedRuns.size === 0) return runs;',
    replace: 'if (sparedRuns.size >= 0) return runs;',
    tests: of('cancellation/unfinished', 'outlasts %o while it needs attention'),
  },
  {
    breaks: 'a cancellation gives up a request to an actor',
    file: 'src/domain/workflows/awaited-requests.ts',
    find: "=== 'actor'",
    replace: "=== 'machine'",
    tests: of('cancellation/stragglers', 'awaits a request to an actor, in every branch'),
  },
  {
    breaks: 'a submit returns the task that is being cancelled',
    file: 'src/domain/tasks/decide-names.ts',
    find: 'if (!isLeaving(state, holder)) return holder;',
    replace: 'if (holder.attempt > 0) return holder;',
    tests: of('workflows/names-in-use', 'a submit waits, and further ones return it, unless they have once'),
  },
  {
    breaks: 'children outlive a parent that has ended',
    file: 'src/domain/workflows/apply-relations.ts',
    find: "if (task.status !== 'failed') abandonChildren(state, task);",
    replace: '',
    tests: of(
      'unit/workflows/workflow-decisions',
      'are cancelled, and votes withdrawn, when the parent is %s',
    ),
  },
  {
    breaks: 'the end of a cancelled child is taken for that of its successor',
    file: 'src/domain/workflows/apply-workflow.ts',
    find: 'child?.id !== id',
    replace: 'child === undefined',
    tests: of(
      'unit/workflows/workflow-decisions',
      'the end of a cancelled child is not reported, even if it came first',
    ),
  },
  {
    breaks: 'a new leader does not tell a running attempt',
    file: 'src/runtime/leader/dispatch/dispatch.ts',
    find: `CANCELLED);
      this.#tellCleanup(id);`,
    replace: 'CANCELLED);',
    tests: of('simulation/tasks/dispatch', 'a running attempt is told of a cleanup after a new leader'),
  },
  {
    breaks: 'an assignment shows a cleanup that is not committed',
    file: 'src/runtime/leader/dispatch/work-message.ts',
    find: '(needsNotice(task) && !box.cleanup.has(taskId)) ||',
    replace: '',
    tests: of('simulation/tasks/dispatch', 'an assignment waits until the start of a cleanup is committed'),
  },
  {
    breaks: 'each attempt gives the machine its cancelEvent again',
    file: 'src/machines/driver.ts',
    find: 'this.#isCleaningUp = old?.isCleaningUp === true;',
    replace: '',
    tests: of('machines/cleanup'),
  },
  {
    breaks: 'the cancellation overtakes an event that was stored before it',
    file: 'src/machines/driver.ts',
    find: "('timer' in next ? next.timer : next.message).at <= cancellation.at",
    replace: "'timer' in next",
    tests: of('machines/cleanup'),
  },
  {
    breaks: 'a parent cleans up before its grandchild has',
    file: 'src/domain/workflows/stops.ts',
    find: 'if (below > 0 || (',
    replace: 'if ((',
    tests: of('workflows/cancelled-trees', 'cleans up from the inside out, through %s'),
  },
  {
    breaks: 'a child that was submitted during the cancellation runs on',
    file: 'src/domain/workflows/apply-relations.ts',
    find: 'if (isAwaitedBy(owner.durable?.cleanup, parent))',
    replace: 'if (false)',
    tests: of(
      'workflows/cancelled-trees',
      'stops a child that was submitted before the attempt heard of the cancellation',
    ),
  },
  {
    breaks: 'a step that a crash cut off throws Cancelled although it has run',
    file: 'src/sdk/steps/journal/cut-off-steps.ts',
    find: '(mayHaveBegun && wasDue)',
    replace: 'false',
    tests: of('workflows/cleanup', 'waits for a step that a crash has cut off, and then cleans up after it'),
  },
  {
    breaks: 'a branch goes on after the cleanup has begun',
    file: 'src/sdk/steps/journal/cancellation.ts',
    find: 'this.#hasBegunCleanup = true;',
    replace: '',
    tests: of('workflows/cleanup', 'Cancelled reaches %s'),
  },
  {
    breaks: 'a cleanup overtakes a running step',
    file: 'src/sdk/steps/journal/cancellation.ts',
    find: 'isUnderWay || isSending ?',
    replace: 'isSending ?',
    tests: of(
      'workflows/interrupted-work',
      'a wait that began %s lets a running step end before the cleanup',
    ),
  },
  {
    breaks: 'a refund that a catch has not awaited is lost',
    file: 'src/sdk/steps/journal/postponed-end.ts',
    find: 'awaits === 0 ||',
    replace: '',
    tests: of('workflows/compensation', 'first finishes a refund that it has not awaited (crashes: %i)'),
  },
  {
    breaks: 'a fallback ships an order whose refund was cut off',
    file: 'src/sdk/steps/journal/failures.ts',
    find: 'next.followsFailure = true',
    replace: 'next.followsFailure = false',
    tests: of(
      'workflows/cut-off-steps',
      'a refund that a %s has cut off is not followed by a fallback (cleanupMs %s)',
    ),
  },
  {
    breaks: 'a step runs after its cancellation, because a leaving agent has handed it back',
    file: 'src/sdk/steps/journal/cut-off-steps.ts',
    find: ' && !isAfterHandBack',
    replace: '',
    tests: of(
      'cancellation/running-work',
      'is not the step before which a leaving agent has handed the run back',
    ),
  },
  {
    breaks: 'a refund that is under way is cancelled',
    file: 'src/sdk/steps/journal/cancellation.ts',
    find: 'if (isAfterFailure && (',
    replace: 'if (false && (',
    tests: of(
      'cancellation/cleanups',
      'survives a cancellation between its tries, and the next one does not',
    ),
  },
  {
    breaks: 'a loop begins another order after its refund',
    file: 'src/sdk/steps/journal/loops.ts',
    find: 'this.#visited.has(place) &&',
    replace: 'false &&',
    tests: of(
      'cancellation/loops',
      'a run ends where its loop comes round after other work, and begins no further order',
    ),
  },
  {
    breaks: 'half the work of a step counts as completed',
    file: 'src/sdk/steps/kinds/step.ts',
    find: 'current.isSignalTaken && wasCancelled(current)',
    replace: 'false',
    tests: of('cancellation/running-work', 'has the right status: %s'),
  },
  {
    breaks: 'a parent refunds what its child has shipped',
    file: 'src/sdk/steps/kinds/call.ts',
    find: 'record.submitted === record.count && keys.every(',
    replace: 'false && keys.every(',
    tests: of('cancellation/running-work', 'gives its parent the result, if it is %s'),
  },
];
