/**
 * Warns once for a type whose task was submitted without its `defaults`. Only the object of a type has them, so a submit by name skips them.
 * The agent concludes that from a task which has the fleet's default where the type has another.
 */
import { getOrMake } from '../../lib/get-or-make.ts';
import type { RunningAttempt, Surround } from '../../runtime/agent/attempts/running-attempt.ts';
import type { Log } from '../../runtime/messaging/log.ts';
import { codeOf, handlerFor, handlerTableOf } from '../tasks/handler-version.ts';
import type { Handler } from '../tasks/handler.ts';
import { changedNames, differencesIn, submittedOptionsFor } from '../tasks/submitted-options.ts';

/** `defaults` may be the user's function, so it is evaluated for at most this many tasks of a type. */
const EVALUATIONS_MAX = 10;

type Handlers = Readonly<Record<string, Handler>>;

interface Watch {
  evaluationsLeft: number;
  /** The options that the type's `defaults` have set so far. */
  readonly seen: Set<string>;
}

/** Adds the warning to what surrounds each attempt. An agent without `defaults` pays nothing. */
export function warningOfSkippedDefaults(surround: Surround, handlers: Handlers, log: Log): Surround {
  if (Object.values(handlerTableOf(handlers)).every((each) => codeOf(each)?.defaults === undefined))
    return surround;
  const watches = new Map<string, Watch>();

  const examine = (
    { id, assignment, formats: { defaultRetries } }: RunningAttempt,
    payload: unknown,
  ): void => {
    const { type, attempt, version = null, ownOptions = [], isExact, isApproved } = assignment;
    // Only the object of a type sets `isExact`. A first attempt with `isApproved` is that of a successor, which nobody has submitted.
    if (attempt > 1 || isExact === true || isApproved === true || defaultRetries === undefined) return;
    const entry = Object.hasOwn(handlers, type) ? handlers[type] : undefined;
    const handler = entry && handlerFor(entry, version);
    const defaults = handler && codeOf(handler)?.defaults;
    if (defaults === undefined) return;
    const watch = getOrMake(watches, type, () => ({
      evaluationsLeft: EVALUATIONS_MAX,
      seen: new Set<string>(),
    }));
    const { seen } = watch;
    const hasAll = (names: readonly string[]): boolean => names.every((name) => ownOptions.includes(name));
    // The evaluations are kept for suspects, so that many correct submits do not hide a later one by name.
    if (watch.evaluationsLeft === 0 || (seen.size > 0 && hasAll([...seen]))) return;
    if (typeof defaults === 'function') {
      const submitted = submittedOptionsFor(type, defaults as (payload: never) => object);
      // This process may have made the task, and then the function has run for it.
      if ([...submitted.values()].some((each) => hasAll(changedNames(each, defaultRetries)))) return;
    }
    watch.evaluationsLeft -= 1;
    const changed = changedBy(defaults, payload, defaultRetries);
    for (const name of changed) seen.add(name);
    const skipped = changed.filter((name) => !ownOptions.includes(name));
    if (skipped.length === 0) return;
    watch.evaluationsLeft = 0;
    log.warn(
      { task: id, type, skipped },
      `a task of ${type} was submitted without the defaults of its type, and has the fleet's default for ${skipped.join(', ')}; ` +
        "a submit that gives only the type's name, as HTTP and the command do, must give those options itself",
    );
  };

  return (running, task, handler) => {
    examine(running, task.payload);
    return surround(running, task, handler);
  };
}

/** The options in which the type's defaults for this payload differ from the fleet's. None if its function throws. */
function changedBy(defaults: object, payload: unknown, maxRetries: number): readonly string[] {
  try {
    // The function gets a copy, since the handler is yet to read the payload.
    const options =
      typeof defaults === 'function'
        ? (defaults as (payload: unknown) => object)(structuredClone(payload))
        : defaults;
    return changedNames(differencesIn(options), maxRetries);
  } catch {
    return [];
  }
}
