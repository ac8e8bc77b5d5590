/** Steps, and the agent's side of tasks that wait. */
import { of, type Mutant } from './mutant.ts';

const differential = of('workflows/differential', 'seed %i gives what plain async code can give');

export const steps: readonly Mutant[] = [
  {
    rule: 'workflows, trees and retries',
    breaks: 'a parent cleans up before its grandchild has',
    file: 'src/domain/workflows/stops.ts',
    find: 'if (below > 0 || (',
    replace: 'if ((',
    tests: of('workflows/cancelled-trees', 'cleans up from the inside out, through %s'),
  },
  {
    rule: 'workflows, trees and retries',
    breaks: 'a child that was submitted during the cancellation runs on',
    file: 'src/domain/workflows/apply-relations.ts',
    find: "parent.cancellable === 'awaited' &&",
    replace: 'false &&',
    tests: of(
      'workflows/cancelled-trees',
      'stops a child that was submitted before the attempt heard of the cancellation',
    ),
  },
  {
    rule: 'workflows, trees and retries',
    breaks: 'a step that is new in each attempt makes the retries endless',
    file: 'src/domain/workflows/apply-workflow.ts',
    find: 'event.keepsFailures !== true',
    replace: 'true',
    tests: of('workflows/retries', 'retries end although %s'),
  },
  {
    rule: 'waiting, saving',
    breaks: 'a saved step runs again',
    file: 'src/sdk/steps/journal/journal.ts',
    find: 'if (saved !== undefined && isEnd)',
    replace: "if (saved !== undefined && isEnd && kind !== 'step')",
    tests: of('simulation/steps', 'matches by name across deployments'),
  },
  {
    rule: 'waiting, saving',
    breaks: 'a handler catches the loss of its attempt',
    file: 'src/sdk/steps/journal/journal.ts',
    find: 'await this.ending.unlessOwnCondition(refusal.error);',
    replace: '',
    tests: of('simulation/steps', 'by a stale attempt ends the attempt without reaching a catch block'),
  },
  {
    rule: 'waiting, suspending',
    breaks: 'a task suspends before the steps beside its wait are saved',
    file: 'src/sdk/steps/journal/delivery.ts',
    find: 'else if (isBusy) this.#watch(',
    replace: 'else if (isBusy && waits.length === 0) this.#watch(',
    tests: of(
      'simulation/steps',
      'that runs beside a wait is finished and saved first, with the steps that follow it',
    ),
  },
  {
    rule: 'waiting, saving',
    breaks: 'a message is read before anything has come of it',
    file: 'src/sdk/steps/kinds/waits.ts',
    find: "isRefused ? 'ifHandled' : 'lazily'",
    replace: "'first'",
    tests: of(
      'simulation/steps',
      'leaves a message unread until its effect is saved, so that a retry can skip it',
    ),
  },
  {
    rule: 'workflows, failures',
    breaks: 'a failure that the handler went on from is not stored',
    file: 'src/sdk/steps/journal/journal.ts',
    find: 'if (problem === null) this.failures.goOn(scope, operation);',
    replace: '',
    tests: differential,
  },
  {
    rule: 'workflows, failures',
    breaks: 'a replay goes on from a stored failure in another way',
    file: 'src/sdk/steps/journal/journal.ts',
    find: 'saved !== undefined || !this.isAstray',
    replace: 'true',
    tests: of(
      'workflows/failures',
      'of a class that was renamed fails a replay that takes a different path %s',
    ),
  },
  {
    rule: 'workflows, order',
    breaks: 'a replay delivers ends in another order',
    file: 'src/sdk/steps/journal/history.ts',
    find: 'if (first === undefined || isFree(first)) return first ?? null;',
    replace: 'if (first === undefined || first.order > 0) return [...this.#asked.values()].at(-1) ?? null;',
    tests: differential,
  },
  {
    rule: 'workflows, order',
    breaks: 'an effect follows the end of a wait that is not stored',
    file: 'src/sdk/steps/kinds/step.ts',
    find: 'const barrier = outbox.beforeEffect();',
    replace: 'const barrier = null;',
    tests: of('workflows/failures', 'is refused below ledger format 4, before the next effect'),
  },
  {
    rule: 'workflows, order',
    breaks: 'an end overtakes an earlier one that is asked for late',
    file: 'src/sdk/steps/journal/history.ts',
    find: 'return previous === null || previous.order <= after;',
    replace: 'return true;',
    tests: of(
      'workflows/concurrency',
      'of steps has the same winner on replay, also if the winner is asked for late',
    ),
  },
  {
    rule: 'workflows, cleanup',
    breaks: 'a step that a crash cut off throws Cancelled although it has run',
    file: 'src/sdk/steps/kinds/step.ts',
    find: 'journal.definition.cleanupMs !== undefined && operation.scope === null',
    replace: 'false',
    tests: of('workflows/cleanup', 'waits for a step that a crash has cut off, and then cleans up after it'),
  },
  {
    rule: 'workflows, failures',
    breaks: 'a refused send counts as sent at the next try of its outer step',
    file: 'src/sdk/steps/kinds/effects.ts',
    find: 'journal.recorder.refused(operation);',
    replace: '',
    tests: of('workflows/inner-steps', 'a send that was refused is tried again with its outer step'),
  },
];
