/** The option `steps` of a type: what a step does about failures where its own options say nothing. */
import { given, isRecord } from '../../domain/base/fields.ts';
import { WAIT_MS_MAX } from '../../domain/base/workflow-bounds.ts';
import { checkNames } from '../../wire/validation/unknown-name.ts';
import type { StepDefaults, StepOptions } from '../steps/steps.ts';

/** Without `retries`, a step has the default tries: see `steps/kinds/step-tries.ts`. */
export const workflowStepDefaults: StepDefaults = {};

const isDuration = (ms: unknown): boolean => typeof ms === 'number' && ms > 0 && ms <= WAIT_MS_MAX;
const isBackoff = (value: unknown): boolean =>
  isRecord(value) &&
  Object.entries(value).every(
    ([key, ms]) => ['firstMs', 'maxMs'].includes(key) && (ms === undefined || isDuration(ms)),
  );

/** They also check a step's own options of these names. */
export const defaultChecks: Record<keyof StepDefaults, (value: unknown) => string | null> = {
  retries: (count) =>
    count === Infinity || (Number.isInteger(count) && Number(count) >= 0)
      ? null
      : 'must be a whole number from 0',
  backoff: (value) =>
    isBackoff(value) ? null : 'must be like { firstMs: 500, maxMs: 60_000 }, with times above 0',
  retryAfter: (value) => (typeof value === 'function' ? null : 'must be a function'),
  timeoutMs: (ms) => (isDuration(ms) ? null : 'must be a number of milliseconds above 0'),
};

/** Throws `INVALID`. */
export function checkStepDefaults(steps: unknown): void {
  if (steps !== undefined) checkNames<StepDefaults>(steps, defaultChecks, 'steps');
}

/** Marks the options of a step that a library begins. The same symbol in every copy of this package. */
const ofLibrary = Symbol.for('conclave.libraryStep');

/** The options of a library's step. The library decides about its tries, so the type's `steps` do not apply. */
export function libraryStep(options: Omit<StepOptions, 'schema'> = {}): Omit<StepOptions, 'schema'> {
  return Object.assign({ [ofLibrary]: true }, options);
}

export function isLibraryStep(options: StepOptions): boolean {
  return ofLibrary in options;
}

/** Merges by key, also inside `backoff`. An undefined value counts as omitted. */
export function mergedDefaults(lower: StepDefaults, upper: StepDefaults): StepDefaults {
  return {
    retries: upper.retries ?? lower.retries,
    backoff: upper.backoff === undefined ? lower.backoff : { ...lower.backoff, ...given(upper.backoff) },
    retryAfter: upper.retryAfter ?? lower.retryAfter,
    timeoutMs: upper.timeoutMs ?? lower.timeoutMs,
  };
}
