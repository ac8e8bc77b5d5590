/** What a restored error lacks, apart from its class. A `catch` that depends on it takes another branch in a replay. */
import { isError, restored } from './stored-error.ts';

export const IDENTITY = 'its identity';

/** The frames below a module's top level, in Node.js and in Vite. */
const loaderFrame = /^\s+at (?:ModuleJob(?:Sync)?\.run(?:Sync)?|Module\._compile|\S*runInlinedModule) /;

/**
 * Whether an error was made at a module's top level, as one is that is thrown many times and compared by identity. After a top-level
 * `await`, the stack has only the module's own frame. That of an error made in a step also has the frames that call or await the step.
 */
function isConstant({ stack = '' }: Error): boolean {
  const frames = stack.split('\n').filter((line) => /^\s+at /.test(line) && !line.includes('task_queues'));
  const isAlone = frames.length === 1 && Error.stackTraceLimit > 1 && /at (?:<anonymous> |file:)/.test(stack);
  return isAlone || frames.some((frame) => loaderFrame.test(frame));
}

/** Completes "a stored error lacks …". Returns nothing if no loss is known, and never throws. */
export function lossOf(thrown: unknown, stored: unknown): string | undefined {
  if (typeof thrown === 'symbol') return IDENTITY;
  if (typeof thrown !== 'object' || thrown === null) return undefined;
  try {
    const copy = Object(restored(stored)) as object;
    const fields: Record<PropertyKey, unknown> = { ...thrown };
    const lost = Reflect.ownKeys(fields).find((key) => fields[key] !== undefined && !(key in copy));
    if (lost !== undefined) return `the field ${String(lost).slice(0, 100)}`;
    if (isError(thrown)) return isConstant(thrown) ? IDENTITY : undefined;
    return thrown.constructor.name === copy.constructor.name
      ? undefined
      : 'its class, which does not extend Error';
  } catch {
    // A getter or a proxy threw.
    return undefined;
  }
}
