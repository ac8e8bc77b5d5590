/** The option `onFailure` of `handle`, and the handler of the workflow `TYPE:failed` that runs it. */
import { hookedTask } from '../hooks/hooked-task.ts';
import type { HookedFailure } from '../../domain/base/failure-hook.ts';
import type { Carried } from '../../domain/base/carried.ts';
import type { TaskError } from '../../domain/base/task-error.ts';
import { codecFor, type PackedValue } from '../../values/codec.ts';
import { DoNotRetry } from '../../values/errors/do-not-retry.ts';
import { checkNames } from '../../wire/validation/unknown-name.ts';
import { callback } from '../options/option-values.ts';
import { Continuation } from '../steps/continuation.ts';
import type { Handler, TaskContext } from '../tasks/handler.ts';
import { failureHookOf } from '../../wire/companion-types.ts';
import type { Binding } from './binding.ts';
import { followRules, packedPayloadOf, requireJournal, accessOf } from './context.ts';
import { newDefinition, type Definition } from './definition.ts';
import { defaultOptionsOf } from './options.ts';
import { markIfListed } from '../../values/errors/answers.ts';
import { withSubmitter, type Submitter } from '../../domain/base/submitter.ts';

/** The task that has failed, as it was at that failure. */
export interface FailedTask {
  /** Id of the task. */
  readonly id: string;
  /** Type of the task. */
  readonly type: string;
  /** The task's name, if it has one. */
  readonly name?: string;
  /** The payload as it was submitted. It has not passed through the schema or `migrate`, because either may have caused the failure. */
  readonly payload: unknown;
  /** The version of the code that submitted the payload. Absent if the submitter stated no version, as is usual for version 1. */
  readonly payloadVersion?: number;
  /** Set if the value stream has lost the payload, which is then null. */
  readonly isPayloadLost?: true;
  /** The error as the ledger stores it, which is not an `Error`. */
  readonly error: TaskError;
  /** Id of the task that submitted this one as its child, if any. */
  readonly parent?: string;
  /** What the task carried, which the hook inherits. */
  readonly carried: Carried;
  /** Who has submitted the task, if that is known. The hook inherits it. */
  readonly submitter?: Submitter;
}

/** A workflow with the defaults of `defineWorkflow`. Its result is discarded. */
export type FailureHandler = (failed: FailedTask, context: Omit<TaskContext, 'continueAsNew'>) => unknown;

/** The options of a type's `handle`. */
export interface HandleOptions {
  /** Runs as the workflow `TYPE:failed` each time a task of this type fails permanently, whatever the cause. Default none. */
  readonly onFailure?: FailureHandler | undefined;
}

/** The hook that these options give a type's binding, if any. Throws `INVALID`. */
export function hookOf(options: HandleOptions | undefined, hooked: Definition): Binding['hook'] {
  // `functions.map(type.handle)` passes an index.
  if (options === undefined || typeof options === 'number') return undefined;
  checkNames<HandleOptions>(options, { onFailure: callback });
  if (options.onFailure === undefined) return undefined;
  const { errors = [], changed = [], temporal } = hooked;
  const definition = newDefinition('workflow', failureHookOf(hooked.type).hookType, {
    ...defaultOptionsOf('workflow'),
    temporal,
    errors,
    changed,
  });
  return { definition, handler: handlerOf(options.onFailure, definition) };
}

function handlerOf(run: FailureHandler, definition: Definition): Handler {
  return async (task, context) => {
    const { failure } = task as { readonly failure?: HookedFailure };
    if (failure === undefined)
      throw new DoNotRetry(`${task.type} runs onFailure, and only the fleet can submit it`);
    const { inputMarks, ...failed } = failure;
    const payload = payloadOf(packedPayloadOf(task.payload, accessOf(context)), inputMarks, definition);
    followRules(context, definition);
    try {
      const returned = await hookedTask.run(
        failure.id,
        run,
        withSubmitter<FailedTask>({ ...failed, payload, carried: task.carried }, task.submitter),
        context,
      );
      if (returned instanceof Continuation) throw new DoNotRetry('onFailure cannot use continueAsNew');
      return null;
    } catch (error) {
      throw markIfListed(error, definition.errors);
    } finally {
      requireJournal(context);
    }
  };
}

function payloadOf(sent: PackedValue, inputMarks: string | undefined, definition: Definition): unknown {
  const { errors } = definition;
  try {
    return inputMarks === undefined
      ? codecFor(definition, 'payload').read(sent, 'payload', { errors })
      : codecFor('machine', 'payload').read({ json: sent.json, marks: inputMarks }, 'payload', { errors });
  } catch {
    // Marks that do not fit their JSON have failed the task, and must not fail its hook too.
    return sent.json;
  }
}
