/** Lets the handlers of `defineSource` run on this agent. */
import { workflowOf } from '../../runtime/agent/workflows/workflow-attempt.ts';
import { DoNotRetry } from '../../values/errors/do-not-retry.ts';
import { codeOf } from '../tasks/handler-version.ts';
import type { Handler } from '../tasks/handler.ts';
import { runSourceKey, type RunsSource } from './define-source.ts';
import { runSource } from './driver.ts';
import { routeAgain } from './refused.ts';
import type { SourceDefinition, SourceHost } from './types.ts';

export function withSources(
  handlers: Readonly<Record<string, Handler>>,
  host: SourceHost,
): Record<string, Handler> {
  return Object.fromEntries(
    Object.entries(handlers).map(([type, handler]) => [
      type,
      codeOf(handler)?.source === undefined ? handler : hosted(handler, host),
    ]),
  );
}

function hosted(handler: Handler, host: SourceHost): Handler {
  return (task, context) => {
    const run = async (definition: SourceDefinition): Promise<void> => {
      const attempt = workflowOf(context);
      const { source } = attempt;
      if (source === undefined)
        throw new DoNotRetry(`${task.type} belongs to a source, and only the fleet can submit it`);
      if (task.type !== source.name) attempt.completeWith(await routeAgain(definition, host, task.payload));
      else if (source.stored === undefined)
        throw new DoNotRetry(`source ${source.name} has been removed, or has another task by now`);
      else
        await runSource({
          definition,
          host,
          attempt,
          id: task.id,
          signal: context.signal,
          stored: source.stored,
        });
    };
    return handler(task, Object.assign(context, { [runSourceKey]: run } satisfies RunsSource));
  };
}
