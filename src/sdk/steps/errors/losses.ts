/** What a restored error lacks, apart from its class. A `catch` that depends on it takes another branch in a replay. */
import { isError, restored } from './stored-error.ts';

/** The frames of a module's top level, where an error is made that is thrown many times and compared by identity. */
const moduleFrame = /\bat (?:ModuleJob\.run|Module\._compile) /;

/** Completes "a stored error lacks …". Returns nothing if no loss is known, and never throws. */
export function lossOf(thrown: unknown, stored: unknown): string | undefined {
  if (typeof thrown === 'symbol') return 'its identity';
  if (typeof thrown !== 'object' || thrown === null) return undefined;
  try {
    const copy = Object(restored(stored)) as object;
    const fields: Record<PropertyKey, unknown> = { ...thrown };
    const lost = Reflect.ownKeys(fields).find((key) => fields[key] !== undefined && !(key in copy));
    if (lost !== undefined) return `the field ${String(lost).slice(0, 100)}`;
    if (isError(thrown)) return moduleFrame.test(thrown.stack ?? '') ? 'its identity' : undefined;
    return thrown.constructor.name === copy.constructor.name
      ? undefined
      : 'its class, which does not extend Error';
  } catch {
    // A getter or a proxy threw.
    return undefined;
  }
}
