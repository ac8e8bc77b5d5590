/** Checks the options of steps and waits. Every function throws `INVALID`. */
import { invalidField } from '../../../domain/base/errors.ts';
import { isRecord } from '../../../domain/base/fields.ts';
import { checkNames } from '../../../wire/validation/unknown-name.ts';
import { isStandardSchema } from '../../../values/standard-schema.ts';
import type { StepOptions, WaitOptions } from '../steps.ts';
import { WAIT_MS_MAX } from '../../../domain/base/workflow-bounds.ts';

type Check = (value: unknown) => string | null;

const must =
  (isRight: (value: unknown) => boolean, what: string): Check =>
  (value) =>
    isRight(value) ? null : `must be ${what}`;
const isDuration = (ms: unknown): boolean => typeof ms === 'number' && ms > 0 && ms <= WAIT_MS_MAX;
const durationCheck = must(isDuration, 'a number of milliseconds above 0');

export const flagCheck = must((value) => typeof value === 'boolean', 'a boolean');
export const schemaCheck = must(
  isStandardSchema,
  'a Standard Schema, such as a zod, valibot or arktype schema',
);
export const classesCheck = must(
  (list) => Array.isArray(list) && list.every((each) => typeof each === 'function' && 'prototype' in each),
  'a list of error classes',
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

export function checkedStepOptions(options: StepOptions): StepOptions {
  const isBackoff = (value: unknown): boolean =>
    isRecord(value) &&
    Object.entries(value).every(
      ([key, ms]) => ['firstMs', 'maxMs'].includes(key) && (ms === undefined || isDuration(ms)),
    );
  const checks = {
    retries: must(
      (count) => count === Infinity || (Number.isInteger(count) && Number(count) >= 0),
      'a whole number from 0',
    ),
    backoff: must(isBackoff, 'like { firstMs: 500, maxMs: 60_000 }, with times above 0'),
    retryAfter: must((value) => typeof value === 'function', 'a function'),
    timeoutMs: durationCheck,
    errors: classesCheck,
    schema: schemaCheck,
    cancellable: flagCheck,
  };
  return checkedOptions(options, checks, '{ retries: 3 }');
}

/** A time that has passed means no wait, so that `deadline - now` needs no check. */
export function waitMs(ms: number, field: string): number {
  if (Number.isFinite(ms) && ms <= WAIT_MS_MAX) return Math.max(0, Math.ceil(ms));
  throw invalidField(field, `must be a number of milliseconds up to 100 years, not ${String(ms)}`);
}
