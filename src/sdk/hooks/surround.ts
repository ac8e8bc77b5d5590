/** Gives each attempt of an agent its async context, its trace and its hooks. */
import { onlyTrace, partsOfCall, type Carried } from '../../domain/base/carried.ts';
import type { RunningAttempt, Surround } from '../../runtime/agent/attempts/running-attempt.ts';
import type { Log } from '../../runtime/messaging/log.ts';
import type { OpenTelemetryApi } from '../tasks/tracing.ts';
import { HookedAttempt } from './hooked-attempt.ts';
import { currentContext, inOwnContext } from '../tasks/own-context.ts';
import { UserHooks, type HookOptions } from './user-hooks.ts';
import type { Registry } from '../definition/registry.ts';

/**
 * Call while the agent joins: each attempt begins with a copy of that context. The context in which an assignment arrives is of no use,
 * since it may be that of a handler whose report has led to the assignment.
 */
export function surroundOf(
  options: HookOptions & { readonly openTelemetry?: OpenTelemetryApi | undefined },
  registry: Registry,
  log: Log,
): Surround {
  const { openTelemetry } = options;
  const joining = currentContext();
  const isolated = (run: () => unknown): unknown => joining.runInAsyncScope(inOwnContext, undefined, run);
  const hooks = new UserHooks(options, log);
  if (hooks.isEmpty && openTelemetry === undefined) return (_running, _task, handler) => isolated(handler);
  return (running, task, handler) => {
    const isActor = registry.get(task.type)?.[0].definition.kind === 'actor';
    const carried = isActor ? traceOfFirstCall(running) : task.carried;
    const attempt = new HookedAttempt({ hooks, openTelemetry, running }, { ...task, carried });
    running.hooks = attempt;
    return isolated(() => attempt.run(handler));
  };
}

/** The attempt of an actor serves many callers. Their methods inherit its context, so it must not have the tenant of any. */
function traceOfFirstCall({ durable, assignment }: RunningAttempt): Carried {
  const call = durable?.messages.find((each) => each.kind === 'sent');
  return onlyTrace(call === undefined ? {} : partsOfCall(call, assignment));
}
