/** The names of the task types that accompany another: `TYPE:actor` and `TYPE:failed`. */
import { hash } from 'node:crypto';
import { HOOK_SUFFIX, type FailureHook } from '../domain/base/failure-hook.ts';

const TYPE_LENGTH_MAX = 63;

/** A long name is cut, and a digest keeps it distinct. */
export function companionTypeOf(type: string, suffix: string): string {
  const room = TYPE_LENGTH_MAX - suffix.length;
  if (type.length <= room) return type + suffix;
  const digest = hash('sha256', type, 'hex').slice(0, 8);
  return type.slice(0, room - digest.length) + digest + suffix;
}

export function failureHookOf(type: string): FailureHook {
  return { type, hookType: companionTypeOf(type, HOOK_SUFFIX) };
}
