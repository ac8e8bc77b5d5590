/**
 * Parses the text of a handler, for the mistakes that nothing at run time can observe. The findings lead to warnings and refusals, and never
 * decide that something runs.
 *
 * The build replaces this file (`infra/lazy-modules.ts`), so that only an agent which runs a workflow loads the parser.
 */
import { parse } from 'acorn';
import { alternativesIn, type Alternative } from './alternatives.ts';
import { HandlerTree } from './handler-tree.ts';
import { childCodesIn } from './mistakes/child-codes.ts';
import { testsContextSignal } from './mistakes/context-signal.ts';
import { heldConnectionsIn } from './mistakes/held-connections.ts';
import { lateReadsIn } from './mistakes/late-reads.ts';
import { loopNamesIn } from './mistakes/loop-names.ts';
import { stepAssignmentsIn } from './mistakes/step-assignments.ts';
import {
  attemptComparisonsIn,
  pausedAttemptsIn,
  plainTimersIn,
  unstableValuesIn,
} from './mistakes/unstable-values.ts';
import { racesOfWaitsIn } from './races.ts';
import { resultUsesIn, type ResultUse } from './result-uses.ts';
import { transactionsIn, type TransactionalStep } from './transactions.ts';

export interface HandlerFindings {
  /** Of the mistakes that the text alone shows. */
  readonly warnings: readonly string[];
  readonly alternatives: readonly Alternative[];
  readonly resultUses: readonly ResultUse[];
  readonly transactionalSteps: readonly TransactionalStep[];
  /** Whether a step has the option `cancellable: false`. */
  readonly hasCleanup: boolean;
  readonly testsContextSignal: boolean;
  readonly racesOfWaits: readonly string[];
}

const checks = [
  stepAssignmentsIn,
  lateReadsIn,
  loopNamesIn,
  unstableValuesIn,
  attemptComparisonsIn,
  pausedAttemptsIn,
  plainTimersIn,
  childCodesIn,
  heldConnectionsIn,
];

/** `source` is the text of a function. Returns null if that cannot be analysed, as with a bound function. */
export function findingsIn(source: string): HandlerFindings | null {
  // A method's text is valid only inside an object.
  return analysed(`(${source})`) ?? analysed(`({${source}})`);
}

/** Syntax that the parser or the analysis does not know must not fail an attempt. */
function analysed(text: string): HandlerFindings | null {
  try {
    const program = parse(text, {
      ecmaVersion: 'latest',
      sourceType: 'module',
      ranges: true,
      checkPrivateFields: false,
    });
    const tree = new HandlerTree(program, text);
    const transactions = transactionsIn(tree);
    return {
      warnings: [...checks.flatMap((check) => check(tree)), ...transactions.warnings],
      alternatives: alternativesIn(tree),
      resultUses: resultUsesIn(tree),
      transactionalSteps: transactions.steps,
      racesOfWaits: racesOfWaitsIn(tree),
      testsContextSignal: testsContextSignal(tree),
      hasCleanup: tree.stepCalls
        .flatMap((call) => call.arguments[2] ?? [])
        .some((options) => /\bcancellable: ?(?:false|!1)/.test(tree.textOf(options))),
    };
  } catch {
    return null;
  }
}
