/** What a bulk retry says about failure hooks. The leader counts each batch, and the client adds the batches up. */
import { counted } from '../../lib/counted.ts';
import { namesAndRest } from '../../lib/name-list.ts';

export interface HookRisks {
  /** The retried tasks whose work a hook may have undone. */
  readonly hooked: number;
  /** Names of their steps that do not run again. The list is bounded, and so may be incomplete. */
  readonly keptSteps: readonly string[];
  /** The hooks that are retried although their tasks are too, or were since. */
  readonly outdated: number;
}

const STEPS_NAMED = 25;

export const noHookRisks: HookRisks = { hooked: 0, keptSteps: [], outdated: 0 };

export function addHookRisks(a: HookRisks, b: HookRisks = noHookRisks): HookRisks {
  return {
    hooked: a.hooked + b.hooked,
    keptSteps: [...new Set([...a.keptSteps, ...b.keptSteps])],
    outdated: a.outdated + b.outdated,
  };
}

/** The last clause of a warning, or an empty string. */
export function keptStepsText(steps: readonly string[]): string {
  if (steps.length === 0) return '';
  return `; these steps are kept, and do not run again: ${namesAndRest(steps, steps.length, STEPS_NAMED)}`;
}

export function bulkHookWarnings(
  { hooked, keptSteps, outdated }: HookRisks,
  skipped = 0,
  afterHook = 0,
): string[] {
  const warnings: string[] = [];
  const hooks = (count: number): string =>
    `${counted(count, 'task')} of failure hooks whose failed task is retried too, or was retried since`;
  if (hooked > 0)
    warnings.push(
      `a failure hook may have undone the work of ${counted(hooked, 'task')}${keptStepsText(keptSteps)}`,
    );
  if (outdated > 0)
    warnings.push(`this includes ${hooks(outdated)}; such a hook may undo work that has succeeded`);
  if (skipped > 0)
    warnings.push(`this leaves out ${hooks(skipped)}; to retry such a hook, pass its id or type`);
  if (afterHook > 0)
    warnings.push(
      `this leaves out ${counted(afterHook, 'task')} whose work a failure hook may undo or have undone; to retry such tasks, pass despiteHook (--despite-hook)`,
    );
  return warnings;
}
