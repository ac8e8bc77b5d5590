/** Runs the task of a source, or of a message that it has refused. */
import type { AttemptContext } from '../../runtime/agent/attempts/handler-context.ts';
import type { RunningTask } from '../../runtime/agent/attempts/running-task.ts';
import { workflowOf } from '../../runtime/agent/workflows/workflow-attempt.ts';
import { DoNotRetry } from '../../values/errors/do-not-retry.ts';
import { runSource } from './driver.ts';
import { routeAgain } from './refused.ts';
import type { SourceDefinition, SourceHost } from './types.ts';

export async function runSourceTask(
  host: SourceHost,
  definition: SourceDefinition,
  task: RunningTask,
  context: AttemptContext,
): Promise<void> {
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
}
