/** Checks the options of steps and waits. Every function throws `INVALID`. */
import { invalidField } from '../../../domain/base/errors.ts';
import { isRecord } from '../../../domain/base/fields.ts';
import { checkNames } from '../../../wire/validation/unknown-name.ts';
import { isStandardSchema } from '../../../values/standard-schema.ts';
import { classesCheck } from '../../../values/errors/error-class.ts';
import { defaultChecks } from '../../options/step-defaults.ts';
import type { StepOptions, WaitOptions } from '../steps.ts';
import { WAIT_MS_MAX } from '../../../domain/base/workflow-bounds.ts';
import { undoChecks } from '../journal/declaration.ts';

type Check = (value: unknown) => string | null;

const must =
  (isRight: (value: unknown) => boolean, what: string): Check =>
  (value) =>
    isRight(value) ? null : `must be ${what}`;

export const flagCheck = must((value) => typeof value === 'boolean', 'a boolean');
export const schemaCheck = must(
  isStandardSchema,
  'a Standard Schema, such as a zod, valibot or arktype schema',
);
export const waitChecks = {
  signal: must((value) => value instanceof AbortSignal, 'an AbortSignal'),
  cancellable: flagCheck,
} satisfies Record<keyof WaitOptions, Check>;

/** `example` shows the form, as in `{ settled: true }`. */
export function checkedOptions<Options extends object>(
  options: Options,
  checks: Record<keyof Options, Check | true>,
  example: string,
): Options {
  const given: unknown = options;
  if (!isRecord(given)) throw invalidField('options', `must be an object like ${example}`);
  checkNames<Record<string, unknown>>(given, checks);
  return options;
}

const stepChecks = {
  ...defaultChecks,
  errors: classesCheck,
  schema: schemaCheck,
  ...waitChecks,
  atMostOnce: flagCheck,
  ...undoChecks,
};

export function checkedStepOptions(options: StepOptions): StepOptions {
  const { atMostOnce } = checkedOptions(options, stepChecks, '{ retries: 3 }');
  if (atMostOnce === true && (options.retries ?? options.retryAfter) !== undefined)
    throw invalidField(
      options.retries === undefined ? 'retryAfter' : 'retries',
      'cannot be combined with atMostOnce, which allows one try',
    );
  return options;
}

/** A time that has passed means no wait, so that `deadline - now` needs no check. */
export function waitMs(ms: number, field: string): number {
  if (Number.isFinite(ms) && ms <= WAIT_MS_MAX) return Math.max(0, Math.ceil(ms));
  throw invalidField(field, `must be a number of milliseconds up to 100 years, not ${String(ms)}`);
}
