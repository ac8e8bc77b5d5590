/** Chooses the rules by which an attempt follows its records. Only this file knows both. */
import type { ReplayedScope, ReplayMode, ReplayRule } from './journal/replay-rule.ts';
import { LenientRule } from './lenient/lenient-rule.ts';
import { exemptionsOf } from './strict/exemptions.ts';
import { Notes } from './strict/notes.ts';
import { StrictRule, type Exemptions } from './strict/strict-rule.ts';
import type { StepRules } from '../definition/definition.ts';

/** `context` is the one that the handler gets. */
export type ModeFor = (definition: StepRules, context: object) => ReplayMode;

const lenientMode: ReplayMode = { ruleFor: (scope) => new LenientRule(scope) };

export const modeOfType: ModeFor = (definition, context) =>
  definition.replay === 'strict' ? strictMode(definition, context) : lenientMode;

/** Inner steps match by name in any mode. `ruleFor` makes the handler's own rule. */
export function strictMode(
  { changed = [] }: StepRules,
  context: object,
  ruleFor = (scope: ReplayedScope, exemptions: Exemptions): ReplayRule => new StrictRule(scope, exemptions),
): ReplayMode {
  const exemptions = exemptionsOf(changed, context);
  const notes = new Notes();
  return {
    ruleFor: (scope) => (scope.step === null ? ruleFor(scope, exemptions) : new LenientRule(scope)),
    notesOn: (record, operation, parts) => notes.on(record, operation, parts),
  };
}
