/** A tool call as a step, after its approval. */
import { invalidField } from '../domain/base/errors.ts';
import { isRecord } from '../domain/base/fields.ts';
import { VALUE_BYTES_MAX } from '../domain/values/references.ts';
import { isWait } from '../domain/workflows/step-kinds.ts';
import { DoNotRetry } from '../values/errors/do-not-retry.ts';
import { deferralOf } from '../runtime/agent/attempts/retry-later.ts';
import { plain } from '../wire/encoding/plain.ts';
import type { Approvals } from './approvals.ts';
import { isCondition } from './conditions.ts';
import { anyOf, type Generation } from './generation.ts';
import type { ShownOutcome, ToolCall } from './live-output.ts';
import { shortName } from './history/saved-answer.ts';
import type { AiTool, ExecuteOptions } from './sdk.ts';
import { stored, storedLeniently, withMarks } from './stored.ts';
import { libraryStep } from '../sdk/steps/library.ts';

export interface ToolStep {
  /** Unique in the task. A tool with `workflow: true` uses it as the prefix of its steps and waits. */
  readonly name: string;
  /** The idempotency key of the tool's side effects. Null in a tool with `workflow: true`, whose steps have their own. */
  readonly key: string | null;
}

/** `failsCall`: the tool has had its effect, but its result is lost. The model must not take that for a failure, and try again. */
type SavedOutcome = ShownOutcome & { readonly failsCall?: true };

/** Leaves space for the other fields of a step's result. */
const RESULT_BYTES_MAX = VALUE_BYTES_MAX - 1_024;
const stepKey = Symbol.for('conclave.ai.step');

/** `stepOf(options)` takes the second argument of a tool's `execute`, and returns the `name` and `key` of that call. */
export function stepOf(options: object): ToolStep {
  const step = (options as { readonly [stepKey]?: ToolStep })[stepKey];
  if (step === undefined)
    throw invalidField('options', 'must be the second argument of a tool that runs under durable()');
  return step;
}

export function durableTool(
  generation: Generation,
  approvals: Approvals,
  toolName: string,
  tool: AiTool,
): AiTool {
  const { chat, output, options, work } = generation;
  const isRunByPage = tool.execute === undefined && tool.type !== 'provider' && options.chat !== undefined;
  // The application or the provider runs it.
  if (tool.execute === undefined && !isRunByPage) return tool;
  const inPage = isRunByPage ? output.pages?.pageTool(toolName, tool) : undefined;

  const run = (call: ToolCall, given: ExecuteOptions): Promise<SavedOutcome> => {
    const { name, toolCallId, input } = call;
    // It has run as a step, whatever a deployment has made of the tool since.
    if (isSavedOutcome(work.resultOf(name))) return inStep(generation, tool, call, given);
    if (inPage !== undefined)
      return outsideStep(generation, call, () =>
        inPage(input, { name, toolCallId, abortSignal: generation.aborted }),
      );
    if (options.tools?.[toolName]?.workflow === true)
      return outsideStep(generation, call, () => runAsWorkflow(generation, tool, call, given));
    // The round is over, and the SDK refused this call then. Only a deployment has made it valid.
    if (!work.hasRecord(name) && (generation.hasNextRound || generation.hasEnded))
      throw new Error('The tool was not run.');
    return inStep(generation, tool, call, given);
  };

  const execute = async (input: unknown, given: ExecuteOptions): Promise<unknown> => {
    const { toolCallId } = given;
    const name = generation.nameIn(shortName(toolName));
    let call: ToolCall = { name, toolName, toolCallId, input, isGated: approvals.isNeeded(name, toolCallId) };
    if (call.isGated) call = await approvals.approved(call);
    chat?.toolBegan(toolCallId);
    const { failsCall, ...outcome } = await run(call, given);
    output.toolSaved(call, outcome);
    chat?.toolEnded(toolCallId, outcome, tool);
    if ('output' in outcome) return outcome.output;
    if (failsCall === true) generation.failure = outcome;
    throw withMarks(outcome.error);
  };

  return {
    ...tool,
    ...(tool.needsApproval !== undefined && {
      needsApproval: approvals.ruleOf(toolName, tool.needsApproval),
    }),
    execute: (input, given) => generation.guarded(() => execute(input, given)),
  };
}

/** A tool that is workflow code may have given the same name to a step of its own. */
function isSavedOutcome(saved: unknown): boolean {
  const { ms, value } = Object(saved) as { readonly ms?: unknown; readonly value?: unknown };
  return (
    typeof ms === 'number' &&
    isRecord(value) &&
    Object.keys(value).every((key) => /^(output|error|failsCall)$/.test(key))
  );
}

/** The result of a tool that yields preliminary results is the last one. */
export async function runTool(
  tool: AiTool,
  input: unknown,
  options: ExecuteOptions,
  step: ToolStep,
  onPreliminary?: (output: unknown) => Promise<void>,
): Promise<unknown> {
  const result = tool.execute?.(input, { ...options, [stepKey]: step } as ExecuteOptions);
  if (typeof result !== 'object' || result === null || !(Symbol.asyncIterator in result)) return result;
  let last: unknown;
  for await (last of result as AsyncIterable<unknown>) await onPreliminary?.(last);
  return last;
}

async function inStep(
  generation: Generation,
  tool: AiTool,
  call: ToolCall,
  given: ExecuteOptions,
): Promise<SavedOutcome> {
  const { output, aborted } = generation;
  const { name, toolName, input } = call;
  const { workflow: _, ...options } = generation.options.tools?.[toolName] ?? {};
  const field = `result of tool ${toolName}`;
  const onPreliminary = (value: unknown): Promise<void> =>
    output.toolGave(call, { output: value, preliminary: true });
  const result = await generation.step(name, { ...options, field }, async ({ key, signal, attempt }) => {
    await output.toolBegan(call);
    aborted.throwIfAborted();
    const limit = limitOf(generation, toolName, () => true);
    const abortSignal = anyOf(anyOf(signal, limit.signal), given.abortSignal);
    let outcome: SavedOutcome;
    try {
      outcome = {
        output: await runTool(tool, input, { ...given, abortSignal }, { name, key }, onPreliminary),
      };
    } catch (error) {
      const isLast = attempt > (options.retries ?? 0) || error instanceof DoNotRetry;
      if (!isLast || signal.aborted || aborted.aborted || deferralOf(error) !== null) throw error;
      outcome = { error };
    } finally {
      limit.stop();
    }
    let saved: unknown;
    try {
      saved = plain(storedLeniently(outcome, field), { field, bytesMax: RESULT_BYTES_MAX });
    } catch (cause) {
      outcome = lostResult(cause);
      saved = stored(outcome, field);
    }
    await output.toolGave(call, outcome);
    return saved as object;
  });
  return result as SavedOutcome;
}

function lostResult(cause: unknown): SavedOutcome {
  const message = `The tool has run, but its result cannot be stored: ${(cause as Error).message}`;
  return { error: new DoNotRetry(message), failsCall: true };
}

/** No step stores the result of workflow code, but a chat keeps it in its history, unless the tool converts it for the model. */
function checkedResult({ chat, call }: Generation, { toolName }: ToolCall, output: unknown): SavedOutcome {
  try {
    if (chat !== undefined && call.tools?.[toolName]?.['toModelOutput'] === undefined)
      storedLeniently(output, `result of tool ${toolName}`);
    return { output };
  } catch (cause) {
    return lostResult(cause);
  }
}

/** For a tool that may wait. Steps of their own tell the pages of its beginning and its end. */
async function outsideStep(
  generation: Generation,
  call: ToolCall,
  run: () => Promise<unknown>,
): Promise<SavedOutcome> {
  const { context, output, aborted } = generation;
  if (call.isGated && output.shows(call))
    await context.step(`${call.name} begun`, () => output.toolBegan(call), libraryStep());
  aborted.throwIfAborted();
  let outcome: SavedOutcome;
  try {
    outcome = checkedResult(generation, call, await run());
  } catch (error) {
    if (isCondition(error, context) || aborted.aborted) throw error;
    outcome = { error };
  }
  if (output.shows(call))
    await context.step(`${call.name} shown`, () => output.toolGave(call, outcome), libraryStep());
  return outcome;
}

/** Like an approval, a tool that has begun a wait no longer counts towards any timeout. */
function runAsWorkflow(
  generation: Generation,
  tool: AiTool,
  call: ToolCall,
  given: ExecuteOptions,
): Promise<unknown> {
  const { recorder, time, context } = generation;
  const { name, toolName, input } = call;
  const step = { name, key: null };
  const path = ['tools', toolName, 'execute'];
  return recorder.invoke({ path, args: [input, given, step], repetition: 'always' }, ({ operations }) => {
    const isTimed = (): boolean => !operations.some(({ kind }) => isWait(kind));
    const limit = limitOf(generation, toolName, isTimed);
    const stopTotal = time.start(time.leftMs, `The call ${generation.name}`, (error) => {
      if (isTimed()) generation.abort(error);
    });
    const ending = AbortSignal.any([context.signal]);
    const stopTimers = (): void => {
      limit.stop();
      stopTotal();
      ending.removeEventListener('abort', stopTimers);
    };
    ending.addEventListener('abort', stopTimers);
    return runTool(
      tool,
      input,
      { ...given, abortSignal: anyOf(limit.signal, given.abortSignal) },
      step,
    ).finally(stopTimers);
  });
}

/** The tool's own limit in the `timeout` of version 7, which aborts only that tool. */
function limitOf(
  { time }: Generation,
  toolName: string,
  applies: () => boolean,
): { readonly signal: AbortSignal; readonly stop: () => void } {
  const { tools, toolMs } = time.limits;
  const controller = new AbortController();
  const stop = time.start(tools?.[`${toolName}Ms`] ?? toolMs, `The tool ${toolName}`, (error) => {
    if (applies()) controller.abort(error);
  });
  return { signal: controller.signal, stop };
}
