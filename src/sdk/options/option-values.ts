/** Runtime validators for option values, for callers without types. Each returns an error message, or null if the value is valid. */
import { ALLOWED_SILENCE_MS_MAX, isAllowedSilence } from '../../domain/members/failure-detector.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { LEDGER_BYTES_MIN, mebibytes } from '../../domain/capacity/ledger-size.ts';
import { parseListenAddress } from '../../lib/parse/listen-address.ts';

const logMethods = ['debug', 'info', 'warn', 'error'];

export function duration(ms: unknown): string | null {
  return typeof ms === 'number' && ms > 0 ? null : 'must be a number of milliseconds above 0';
}

export function silence(ms: unknown): string | null {
  return isAllowedSilence(ms)
    ? null
    : `must be a whole number of milliseconds from 0 to ${ALLOWED_SILENCE_MS_MAX}`;
}

export function flag(value: unknown): string | null {
  return typeof value === 'boolean' ? null : 'must be true or false';
}

export function callback(value: unknown): string | null {
  return typeof value === 'function' ? null : 'must be a function';
}

export function callbacks(value: unknown): string | null {
  return Array.isArray(value) && value.every((each) => typeof each === 'function')
    ? null
    : 'must be a list of functions';
}

export function observer(value: unknown): string | null {
  const { next = value } = (value ?? {}) as { readonly next?: unknown };
  return typeof next === 'function' ? null : 'must be a function or an observer, such as inspector.inspect';
}

export function listenAddress(value: unknown): string | null {
  const parsed = parseListenAddress(value);
  return parsed.ok ? null : parsed.message;
}

export function wholeNumber(value: unknown): string | null {
  return Number.isSafeInteger(value) && (value as number) >= 0 ? null : 'must be a whole number, 0 or more';
}

export function positiveNumber(value: unknown): string | null {
  return Number.isSafeInteger(value) && (value as number) >= 1 ? null : 'must be a whole number, 1 or more';
}

export function ledgerBytes(value: unknown): string | null {
  return Number.isSafeInteger(value) && (value as number) >= LEDGER_BYTES_MIN
    ? null
    : `must be a whole number of bytes, at least ${LEDGER_BYTES_MIN} (${mebibytes(LEDGER_BYTES_MIN)})`;
}

export function texts(value: unknown): string | null {
  return Array.isArray(value) && value.every((each) => typeof each === 'string')
    ? null
    : 'must be a list of strings';
}

/** Checks only for non-empty strings. `serverUrls` validates the addresses. */
export function addresses(value: unknown): string | null {
  const all: readonly unknown[] = Array.isArray(value) ? value : [value];
  const isText = (each: unknown): boolean => typeof each === 'string' && each.trim() !== '';
  return all.length > 0 && all.every(isText)
    ? null
    : 'must be an address like nats://host:4222, or a list of them';
}

export function logger(value: unknown): string | null {
  return isRecord(value) && logMethods.every((name) => typeof value[name] === 'function')
    ? null
    : 'must be a logger like pino, with debug, info, warn and error';
}

export function abortSignal(value: unknown): string | null {
  return value instanceof AbortSignal ? null : 'must be an AbortSignal';
}
