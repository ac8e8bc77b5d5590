/** `durable`: replaces the model and the tools in the options of each call. The loop stays the SDK's own. */
import { invalidField } from '../domain/base/errors.ts';
import { isRecord } from '../domain/base/fields.ts';
import type { HandlerContext, WorkflowContext } from '../sdk/tasks/handler.ts';
import type { Round } from './chat.ts';
import { anyOf, Generation } from './generation.ts';
import { durableModel, type Model } from './model-call.ts';
import { checkOptions, type DurableOptions } from './options.ts';
import { ToolCalls, type AiTool } from './tool-call.ts';

interface CallOptions {
  readonly model?: Model | string;
  readonly tools?: Readonly<Record<string, AiTool>>;
  readonly toolApproval?: unknown;
  readonly maxRetries?: number;
  readonly abortSignal?: AbortSignal;
  readonly onStepFinish?: (round: Round) => unknown;
  /** Its name in version 7. */
  readonly onStepEnd?: (round: Round) => unknown;
  readonly prepareStep?: (options: { readonly model: Model }) => unknown;
}

type Call = (options: CallOptions) => unknown;

interface Agent {
  readonly settings: { readonly prepareCall?: Call };
  readonly generate: Call;
  readonly stream: Call;
}

/** The SDK's default. */
const RETRIES = 2;

/**
 * `durable(context, target, options)` takes the handler's second argument, and `generateText`, `streamText` or a
 * `ToolLoopAgent`. It returns the same, with each model call and each tool call as a step. Throws `INVALID`.
 */
export function durable<Target extends object>(
  context: HandlerContext | Pick<WorkflowContext, 'step' | 'call' | 'signal'>,
  target: Target,
  options: DurableOptions = {},
): Target {
  checkOptions(options);
  const run = (call: (generation: Generation, options: CallOptions) => unknown) => (given: CallOptions) => {
    const generation = new Generation(context as WorkflowContext, options);
    const abortSignal = anyOf(anyOf(generation.signal, generation.chat?.signal), given.abortSignal);
    const result = call(generation, { ...given, ...roundHooks(generation, given), abortSignal });
    // A loop that has reached its last round makes no further call that could throw.
    return result instanceof Promise ? result.finally(() => generation.signal.throwIfAborted()) : result;
  };
  if (typeof target === 'function')
    return run((generation, given) => (target as Call)(durableOptions(generation, given))) as Target;
  if (!isAgent(target))
    throw invalidField(
      'target',
      'must be a function of the AI SDK, such as generateText, or a ToolLoopAgent',
    );
  return Object.assign(Object.create(target) as Target, {
    generate: run((generation, given) => agentFor(generation, target).generate(given)),
    stream: run((generation, given) => agentFor(generation, target).stream(given)),
  });
}

/** A chat needs the messages of the rounds that have ended, which the result of a failed call does not give. */
function roundHooks({ chat }: Generation, { onStepEnd, onStepFinish }: CallOptions): CallOptions {
  if (chat === undefined) return {};
  const hook = (round: Round): unknown => {
    chat.roundEnded(round);
    return (onStepEnd ?? onStepFinish)?.(round);
  };
  return onStepEnd === undefined ? { onStepFinish: hook } : { onStepEnd: hook };
}

function isAgent(target: unknown): target is Agent {
  return isRecord(target) && isRecord(target['settings']) && typeof target['generate'] === 'function';
}

/** An agent passes the options of each call through `prepareCall`. */
function agentFor(generation: Generation, agent: Agent): Agent {
  const { settings } = agent;
  const prepareCall = async (given: CallOptions): Promise<CallOptions> =>
    durableOptions(generation, ((await settings.prepareCall?.(given)) as CallOptions | undefined) ?? given);
  return Object.create(agent, { settings: { value: { ...settings, prepareCall } } }) as Agent;
}

function durableOptions(generation: Generation, given: CallOptions): CallOptions {
  const { model, tools, toolApproval, prepareStep, maxRetries = RETRIES } = given;
  if (model === undefined) throw invalidField('model', 'is required');
  const calls = new ToolCalls(generation, tools ?? {});
  return {
    ...given,
    model: durableModel(generation, model, maxRetries),
    // The step retries instead: it counts across crashes, and pauses without a slot.
    maxRetries: 0,
    ...(tools !== undefined && { tools: calls.tools() }),
    ...(toolApproval !== undefined && { toolApproval: calls.approvals(toolApproval) }),
    ...(prepareStep !== undefined && {
      prepareStep: async (options) => {
        const prepared = (await prepareStep(options)) as Pick<CallOptions, 'model'> | undefined;
        return prepared?.model === undefined
          ? prepared
          : { ...prepared, model: durableModel(generation, prepared.model, maxRetries) };
      },
    }),
  };
}
