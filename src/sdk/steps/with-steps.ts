/** Adds the steps to each handler's context. A handler that uses none pays for their closures and nothing else. */
import type { StepKind } from '../../domain/workflows/step-kinds.ts';
import { workflowOf } from '../../runtime/agent/workflows/workflow-attempt.ts';
import type { AttemptContext, AttemptHandler } from '../../runtime/agent/attempts/handler-context.ts';
import type { WorkflowContext, WorkflowHandler } from '../tasks/handler.ts';
import { call } from './kinds/call.ts';
import { definitionKey, type Definition, type TakesDefinition } from './definition.ts';
import { continueAsNew, send, start } from './kinds/effects.ts';
import { Journal } from './journal/journal.ts';
import { step } from './kinds/step.ts';
import type { WorkflowFunctions } from './steps.ts';
import { ask, receive, sleep } from './kinds/waits.ts';
import { VALUE_BYTES_MAX } from '../../domain/values/references.ts';
import { toJsonText } from '../../wire/encoding/json-text.ts';
import { plain } from '../../wire/encoding/plain.ts';

/** Each function with its own parameters, and without the result types that only the caller's arguments determine. */
type Untyped = {
  [Name in StepKind | 'save' | 'continueAsNew']: (...args: Parameters<WorkflowFunctions[Name]>) => unknown;
};

export function withSteps(
  handlers: Readonly<Record<string, WorkflowHandler>>,
): Record<string, AttemptHandler> {
  const extended =
    (handler: WorkflowHandler): AttemptHandler =>
    (task, context) =>
      handler(task, addSteps(task.id, context));
  return Object.fromEntries(Object.entries(handlers).map(([type, handler]) => [type, extended(handler)]));
}

/** Changes the context in place: a copy would read, and so create, its signal. */
function addSteps(taskId: string, context: AttemptContext): WorkflowContext {
  let made: Journal | undefined;
  let definition: Definition = {};
  const journal = (): Journal => (made ??= new Journal(workflowOf(context), () => definition));
  const steps: Untyped & TakesDefinition = {
    save: (name, value) => handled(save(journal(), name, value)),
    step: (name, fn, options) => step(journal(), taskId, name, fn, options),
    sleep: (name, ms, options) => sleep(journal(), name, ms, options),
    call: (name, tasks, options) => call(journal(), name, tasks, options),
    ask: (name, proposal, options) => ask(journal(), name, proposal, options),
    receive: (name, options) => receive(journal(), name, options),
    start: (name, task, options) => start(journal(), name, task, options),
    send: (name, to, message, options) => send(journal(), name, to, message, options),
    continueAsNew: (payload) => continueAsNew(journal(), payload),
    [definitionKey]: (given) => void (definition = given),
  };
  return Object.assign(context, steps) as WorkflowContext;
}

/** A `save` need not be awaited. Its rejection must not end the process as an unhandled one. */
function handled(promise: Promise<void>): Promise<void> {
  promise.catch(() => undefined);
  return promise;
}

// `save`: a checkpoint that the handler manages itself. It has no end in the history, since nothing is replayed from it.

/** The names that each attempt has saved under. */
const overwritten = new WeakMap<Journal, Set<string>>();

async function save(journal: Journal, name: string, given: unknown): Promise<void> {
  const refusal = journal.claimForSave(name);
  if (refusal !== null) return refusal;
  const value = plain(given ?? null, { field: `value ${name}`, bytesMax: VALUE_BYTES_MAX });
  const names = overwritten.get(journal) ?? new Set<string>();
  // A handler that runs again from the top would otherwise write everything again.
  if (!names.has(name) && toJsonText(value) === journal.attempt.saved.get(name)?.stored) return undefined;
  overwritten.set(journal, names.add(name));
  const entry = journal.recorder.checkpoint(journal.delivered);
  return journal.commit({ values: [{ name, value, ...entry }] });
}
