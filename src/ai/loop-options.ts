/** The options that the SDK's loop gets in place of the application's. */
import { toolModelMessageSchema } from 'ai';
import { invalidField } from '../domain/base/errors.ts';
import { Approvals } from './approvals.ts';
import type { Round } from './chat-round.ts';
import type { Generation } from './generation.ts';
import type { Repetition } from './history/call-record.ts';
import { outcomeOf, valueOf } from './history/call-work.ts';
import { shortName } from './history/saved-answer.ts';
import { durableModel } from './model-call.ts';
import { asJson } from './recent-turns.ts';
import { activeToolsFor, endedHere, toolsForSavedRounds } from './saved-rounds.ts';
import {
  callbacksIn,
  valueAt,
  type AiTool,
  type Callback,
  type SdkOptions,
  type SdkObject,
  type Part,
  type ValuePath,
} from './sdk.ts';
import { stoppableTransforms } from './stoppable-transforms.ts';
import { loaded, storedLeniently } from './stored.ts';
import { withoutRepeats } from './telemetry.ts';
import { durableTool } from './tool-call.ts';
import type { StepOutcome } from '../sdk/steps/library.ts';

/** The events of these callbacks hold the whole prompt, which is too much to save for every round. */
const WITH_PROMPT = /^(experimental_)?on(Step|LanguageModelCall)?Start$|^onStepError$/;
/** These may use steps. */
const TOOL_HOOKS = ['onInputStart', 'onInputDelta', 'onInputAvailable', 'toModelOutput'];

/** `modelKind`: see `durableModel`. Throws `INVALID`. */
export function loopOptions(generation: Generation, modelKind?: string): SdkOptions {
  const { call, work, recorder } = generation;
  if (call.model === undefined) throw invalidField('model', 'is required');
  generation.time.set(call.timeout);
  if (call['experimental_steering'] !== undefined) recorder.obstacle = 'experimental_steering needs the loop';
  return {
    ...call,
    ...promptOptions(generation),
    ...toolOptions(generation),
    ...roundOptions(generation),
    ...callbacks(generation),
    ...stoppableTransforms(generation, call),
    ...(generation.hasNextRound && withoutRepeats(call, work)),
    model: durableModel(generation, call.model, modelKind),
    abortSignal: generation.signal,
    timeout: undefined,
    // The step retries instead: it counts across crashes, and pauses without a slot.
    maxRetries: 0,
  };
}

/**
 * `chat.answer` returns tool results as the SDK gave them, and the SDK refuses a prompt in which one is not JSON, such as a `Date`. In a
 * handler that keeps its own list of messages, that would fail every later turn.
 */
function promptOptions({ call, chat }: Generation): SdkObject {
  const option = call['messages'] === undefined ? 'prompt' : 'messages';
  const messages = call[option];
  if (chat === undefined || !Array.isArray(messages)) return {};
  const isRefused = (message: object): boolean =>
    valueAt(message, ['role']) === 'tool' && !toolModelMessageSchema.safeParse(message).success;
  return { [option]: messages.map((each: object) => (isRefused(each) ? asJson(each) : each)) };
}

/** A function of the application, with its calls and their steps noted for the call's record. */
function recorded(
  { recorder }: Generation,
  path: ValuePath,
  given: unknown,
  repetition: Repetition = 'ifSteps',
): (...args: unknown[]) => Promise<unknown> {
  return (...args) =>
    recorder.invoke({ path, args, repetition }, () => (given as Callback | undefined)?.(...args));
}

function callbacks(generation: Generation): SdkObject {
  const { call, chat } = generation;
  const { onStepFinish, onFinish, onChunk, ...others } = callbacksIn(call);
  const wrapped = Object.entries(others).map(
    ([name, callback]) =>
      [
        name,
        recorded(generation, [name], callback, WITH_PROMPT.test(name) ? 'ifSteps' : 'observer'),
      ] as const,
  );
  return {
    ...Object.fromEntries(wrapped),
    // A replay derives these events from the stream's parts.
    ...(onChunk && { onChunk: (event: unknown) => observeChunk(generation, () => onChunk(event)) }),
    // These two are recorded even if they are not given, because a deployment may add them to build up state.
    onStepFinish: (round: Round) => {
      generation.output.roundEnded(valueAt(round, ['toolResults']) as readonly Part[] | undefined);
      chat?.roundEnded(round);
      return recorded(generation, ['onStepFinish'], onStepFinish, 'observer')(round);
    },
    onFinish: async (event: unknown) => {
      const finished = recorded(generation, ['onFinish'], onFinish, 'observer')(event);
      await Promise.all([finished, onFinish && generation.beforeFinish?.()]);
    },
  };
}

/** `onChunk` may use steps, and must see no try that fails, so it runs only on the saved answer. That is too late for a guardrail. */
async function observeChunk(generation: Generation, onChunk: () => unknown): Promise<void> {
  const { work, call, chat, options, name } = generation;
  const wasAborted = call.abortSignal?.aborted;
  await work.run(work.frame({ isObserver: true }), onChunk);
  if (call.abortSignal?.aborted !== wasAborted && (chat ?? options.onText) !== undefined)
    work.journal.attempt.warn(
      `${name} was aborted during onChunk, when the text of its model call had already been shown; to withhold text, use experimental_transform and its stopStream`,
    );
}

function roundOptions(generation: Generation): SdkObject {
  const {
    stopWhen,
    experimental_download: download,
    experimental_prepareStep: deprecated,
    prepareStep = deprecated,
    experimental_activeTools: deprecatedTools,
    activeTools = deprecatedTools,
  } = generation.call;
  const hasSavedTools = generation.hasNextRound && toolsForSavedRounds(generation) !== undefined;
  const prepareName =
    deprecated !== undefined && prepareStep === deprecated ? 'experimental_prepareStep' : 'prepareStep';
  const conditions = [stopWhen].flat().map((each, i) => recorded(generation, ['stopWhen', i], each));
  const isOver = async (event: unknown): Promise<boolean> => {
    const answers = await Promise.all(conditions.map((each) => each(event)));
    return generation.isStreamStopped || (endedHere(generation) ?? answers.some(Boolean));
  };
  const prepare = async (event: unknown): Promise<unknown> => {
    const prepared = (await recorded(generation, [prepareName], prepareStep)(event)) as
      | SdkOptions
      | undefined;
    return {
      ...prepared,
      ...(prepared?.model !== undefined && { model: durableModel(generation, prepared.model) }),
      ...(hasSavedTools && {
        activeTools: activeToolsFor(generation, prepared?.['activeTools'] ?? activeTools),
      }),
    };
  };
  return {
    ...(stopWhen !== undefined && { stopWhen: isOver }),
    ...((prepareStep !== undefined || hasSavedTools) && { [prepareName]: prepare }),
    ...(download !== undefined && {
      experimental_download: recorded(generation, ['experimental_download'], download),
    }),
  };
}

function toolOptions(generation: Generation): SdkObject {
  const { call, options } = generation;
  const unknown = Object.keys(options.tools ?? {}).find((name) => !Object.hasOwn(call.tools ?? {}, name));
  if (unknown !== undefined) throw invalidField(`tools.${unknown}`, 'is not one of the tools of this call');
  const tools = toolsForSavedRounds(generation);
  if (tools === undefined) return {};
  const approvals = new Approvals(generation);
  const wrap = ([name, tool]: [string, AiTool]): [string, AiTool] => {
    const hooks = TOOL_HOOKS.filter((hook) => typeof tool[hook] === 'function').map(
      (hook) =>
        [hook, recorded(generation, ['tools', name, hook], (tool[hook] as Callback).bind(tool))] as const,
    );
    // A tool of version 7 that calls other tools has this hidden field. The SDK runs the tool that its `bind` returns.
    const caller = tool['experimental_toolCaller'] as { bind(tools: unknown): AiTool } | undefined;
    const calling = caller && {
      experimental_toolCaller: { ...caller, bind: (called: unknown) => wrap([name, caller.bind(called)])[1] },
    };
    return [
      name,
      { ...durableTool(generation, approvals, name, tool), ...Object.fromEntries(hooks), ...calling },
    ];
  };
  const repair = ['repairToolCall', 'experimental_repairToolCall'].find((name) => call[name] !== undefined);
  return {
    tools: Object.fromEntries(Object.entries(tools).map(wrap)),
    ...(call['toolApproval'] !== undefined && { toolApproval: approvals.rules(call['toolApproval']) }),
    ...(repair !== undefined && { [repair]: (event: SdkObject) => repaired(generation, repair, event) }),
  };
}

/** A repair often asks a model, so its first answer is saved. It is no step, because it may use steps and waits of its own. */
async function repaired(generation: Generation, option: string, event: SdkObject): Promise<unknown> {
  const { work, recorder, call } = generation;
  const name = generation.nameIn(`${shortName(String(valueAt(event, ['toolCall', 'toolName'])))}/repair`);
  const noted = work.noted(name) as { readonly outcome: unknown; readonly hasSteps: boolean } | undefined;
  const first = noted && (loaded(noted.outcome, option) as StepOutcome);
  if (first !== undefined && noted?.hasSteps === false) return valueOf(first);
  const { inputSchema: _, ...data } = event;
  return recorder.invoke({ path: [option], args: [data], repetition: 'ifSteps' }, async ({ operations }) => {
    const outcome = await outcomeOf(Promise.resolve(event).then(call[option] as Callback));
    if (first === undefined) {
      const json = JSON.stringify({
        outcome: storedLeniently(outcome, option),
        hasSteps: operations.length > 0,
      });
      work.note(name, json, 'beforeEffects');
    }
    return valueOf(first ?? outcome);
  });
}
