/** The names of the task types that accompany another: `TYPE:actor`, `TYPE:failed` and `TYPE:refused`. */
import { hash } from 'node:crypto';
import { HOOK_SUFFIX, type FailureHook } from '../domain/base/failure-hook.ts';
import { REFUSED_SUFFIX } from '../domain/base/refused-message.ts';
import type { AnnouncedSource } from '../domain/base/source.ts';

const TYPE_LENGTH_MAX = 63;

/** A long name is cut, and a digest keeps it distinct. */
export function companionTypeOf(type: string, suffix: string): string {
  const capacity = TYPE_LENGTH_MAX - suffix.length;
  if (type.length <= capacity) return type + suffix;
  const digest = hash('sha256', type, 'hex').slice(0, 8);
  return type.slice(0, capacity - digest.length) + digest + suffix;
}

/** The type of the tasks that keep a source's refused messages. */
export function refusedTypeOf(source: string): string {
  return companionTypeOf(source, REFUSED_SUFFIX);
}

export function announcedSourceOf(name: string, stream: string): AnnouncedSource {
  return { name, stream, refusedType: refusedTypeOf(name) };
}

export function failureHookOf(type: string): FailureHook {
  return { type, hookType: companionTypeOf(type, HOOK_SUFFIX) };
}
