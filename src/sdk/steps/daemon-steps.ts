/**
 * What a daemon has in place of steps. It has no journal: records would grow for ever, and a journal ends an aborted attempt without waiting
 * for its handler, which would let the next owner start too early.
 */
import { NAME_LENGTH_MAX } from '../../domain/base/workflow-bounds.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { workflowOf } from '../../runtime/agent/workflows/workflow-attempt.ts';
import { refusalOfDaemon } from '../tasks/no-daemon.ts';
import { misuse } from './journal/names.ts';
import type { StepRules } from '../definition/definition.ts';
import { AttemptSteps } from './attempt-steps.ts';

/** The members that replace those of `steps` in a daemon's context. */
export function daemonSteps(context: object, steps: object): object {
  const refused = Object.keys(steps).filter((name) => name !== 'uuid');
  return {
    ...Object.fromEntries(refused.map((name) => [name, () => failFor(context, name)])),
    now: () => {
      throw refusalOfDaemon('use `now`');
    },
    save: (name: string, value: unknown) => {
      const promise = save(context, name, value);
      // It need not be awaited, and its rejection must not end the process.
      promise.catch((error: unknown) => {
        const attempt = workflowOf(context);
        if (attempt.interruption === null) attempt.warn(`a value was not saved: ${errorMessage(error)}`);
      });
      return promise;
    },
  };
}

export class DaemonAttemptSteps extends AttemptSteps {
  override journal(): never {
    throw refusalOfDaemon('use steps');
  }

  override follow(rules: StepRules, handed: object): void {
    if (rules.replay === 'strict') throw refusalOfDaemon('be a workflow');
    if (rules.cleanupMs !== undefined) throw refusalOfDaemon('have cleanupMs');
    super.follow(rules, handed);
  }
}

/** Never settles. A daemon's loop often catches every error, and would then call the step again at once. */
function failFor(context: object, name: string): Promise<never> {
  return workflowOf(context).fail(refusalOfDaemon(`use \`${name}\`; submit a workflow from it instead`));
}

async function save(context: object, name: string, value: unknown): Promise<void> {
  if (typeof name !== 'string' || name === '' || name.length > NAME_LENGTH_MAX)
    throw misuse(`the name of a saved value must have 1 to ${NAME_LENGTH_MAX} characters`);
  await workflowOf(context).commit({ values: [{ name, value: value ?? null }] });
}
