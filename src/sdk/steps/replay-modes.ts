/** Chooses the rules by which an attempt follows its records. Only this file knows both. */
import type { Definition } from './definition.ts';
import type { ReplayMode } from './journal/replay-rule.ts';
import { LenientRule } from './lenient/lenient-rule.ts';

/** `context` is the one that the handler gets. */
export type ModeFor = (definition: Definition, context: object) => ReplayMode;

const lenientMode: ReplayMode = { ruleFor: (scope) => new LenientRule(scope) };

export const modeOfType: ModeFor = () => lenientMode;
