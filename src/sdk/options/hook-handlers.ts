/** Gives each `onFailure` among an agent's handlers a task type of its own. */
import type { FieldProblem } from '../../domain/base/errors.ts';
import type { Profile } from '../../domain/base/events.ts';
import { failureHookOf } from '../../wire/companion-types.ts';
import { codeOf, versionOf, withCode, withHigher } from '../tasks/handler-version.ts';
import type { Handler } from '../tasks/handler.ts';

type Handlers = Readonly<Record<string, Handler>>;

/** A hook has the version of its handler, so an open one continues on the code that began it. */
function hooksIn(entry: Handler): Handler[] {
  if (typeof entry !== 'function') return [];
  return [entry, ...(codeOf(entry)?.higher ?? [])].flatMap((handler) => {
    const hook = codeOf(handler)?.onFailure;
    return hook === undefined ? [] : withCode(hook, { version: versionOf(handler), isHook: true });
  });
}

/** Adds the handlers of `TYPE:failed`, unless an earlier call has. */
export function withHookHandlers(handlers: Handlers, fields: FieldProblem[]): Handlers {
  const added = Object.entries(handlers).flatMap(([type, entry]) => {
    const [first, ...others] = hooksIn(entry);
    if (first === undefined) return [];
    const { hookType } = failureHookOf(type);
    const existing = handlers[hookType];
    if (type === '*')
      fields.push({ field: 'tasks.*', message: 'cannot have onFailure, which needs a named type' });
    else if (typeof existing !== 'function') return [[hookType, withHigher([first, ...others])] as const];
    else if (codeOf(existing)?.isHook !== true)
      fields.push({
        field: `tasks.${hookType}`,
        message: `is the type that runs onFailure of ${type}: rename it`,
      });
    return [];
  });
  return added.length === 0 ? handlers : { ...handlers, ...Object.fromEntries(added) };
}

/** The part of the profile with which an agent announces the hooks among these handlers. */
export function announcedHooksOf(handlers: Handlers): Pick<Profile, 'failureHooks'> {
  const hooked = Object.entries(handlers).filter(([, entry]) => hooksIn(entry).length > 0);
  return hooked.length === 0 ? {} : { failureHooks: hooked.map(([type]) => failureHookOf(type)) };
}
