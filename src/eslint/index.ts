/** The entry point `conclave/eslint`: a plugin for ESLint and oxlint that finds mistakes in workflows and in the methods of actors. */
import { noAttemptComparison } from './rules/no-attempt-comparison.ts';
import { noConstantNameInLoop } from './rules/no-constant-name-in-loop.ts';
import { noIdOutsideStep } from './rules/no-id-outside-step.ts';
import { noImpossibleTest } from './rules/no-impossible-test.ts';
import { noLateRead } from './rules/no-late-read.ts';
import { noLostAssignment } from './rules/no-lost-assignment.ts';
import { noPlainTimer } from './rules/no-plain-timer.ts';
import { noPositionalStepName } from './rules/no-positional-step-name.ts';
import { noReplacedSignal } from './rules/no-replaced-signal.ts';
import { noResourceAcrossWait } from './rules/no-resource-across-wait.ts';
import { noSharedStepName } from './rules/no-shared-step-name.ts';
import { noSkippedCleanup } from './rules/no-skipped-cleanup.ts';
import { noStepInForEach } from './rules/no-step-in-for-each.ts';
import { noStepInTransaction } from './rules/no-step-in-transaction.ts';
import { noSwallowedCancellation } from './rules/no-swallowed-cancellation.ts';
import { noTimerOutsideStep } from './rules/no-timer-outside-step.ts';
import { noUndeclaredEffect } from './rules/no-undeclared-effect.ts';
import { noUnstableSchema } from './rules/no-unstable-schema.ts';
import { noUnstableValue } from './rules/no-unstable-value.ts';
import { noUnusedContinuation } from './rules/no-unused-continuation.ts';
import { noWaitInStep } from './rules/no-wait-in-step.ts';

/** The plugin's types are its own, so that a project with only oxlint needs none of ESLint. */
interface LintRule {
  create(context: unknown): Record<string, () => void>;
}

interface LintPlugin {
  readonly meta: { readonly name: string };
  readonly rules: Record<string, LintRule>;
  readonly configs: { readonly recommended: LintConfig };
}

interface LintConfig {
  readonly name: string;
  readonly plugins: Record<string, Omit<LintPlugin, 'configs'>>;
  readonly rules: Record<string, 'error'>;
}

const rules = {
  'no-attempt-comparison': noAttemptComparison,
  'no-constant-name-in-loop': noConstantNameInLoop,
  'no-id-outside-step': noIdOutsideStep,
  'no-impossible-test': noImpossibleTest,
  'no-late-read': noLateRead,
  'no-lost-assignment': noLostAssignment,
  'no-plain-timer': noPlainTimer,
  'no-positional-step-name': noPositionalStepName,
  'no-replaced-signal': noReplacedSignal,
  'no-resource-across-wait': noResourceAcrossWait,
  'no-shared-step-name': noSharedStepName,
  'no-skipped-cleanup': noSkippedCleanup,
  'no-step-in-for-each': noStepInForEach,
  'no-step-in-transaction': noStepInTransaction,
  'no-swallowed-cancellation': noSwallowedCancellation,
  'no-timer-outside-step': noTimerOutsideStep,
  'no-undeclared-effect': noUndeclaredEffect,
  'no-unstable-schema': noUnstableSchema,
  'no-unstable-value': noUnstableValue,
  'no-unused-continuation': noUnusedContinuation,
  'no-wait-in-step': noWaitInStep,
};

const recommended: LintConfig = {
  name: 'conclave/recommended',
  plugins: {},
  rules: Object.fromEntries(Object.keys(rules).map((name) => [`conclave/${name}`, 'error'])),
};

const plugin: LintPlugin = { meta: { name: 'conclave' }, rules, configs: { recommended } };
// ESLint refuses two different objects under one name, as when a configuration also lists the plugin itself.
recommended.plugins['conclave'] = plugin;

export default plugin;
