/** `durable`: runs the SDK's own loop with a step for each model call and tool call, or replays a call that has ended. */
import { invalidField } from '../domain/base/errors.ts';
import { isRecord } from '../domain/base/fields.ts';
import type { TaskContext } from '../sdk/tasks/handler.ts';
import { Generation } from './generation.ts';
import type { Invocation } from './history/call-record.ts';
import { loopOptions } from './loop-options.ts';
import { checkOptions, type DurableOptions } from './options.ts';
import { recordCall } from './record-call.ts';
import { replayCall } from './replay-call.ts';
import { noteTools } from './saved-rounds.ts';
import { callbacksIn, contextOptions, notify, withoutCallbacks, type SdkOptions } from './sdk.ts';
import { stoppableTransforms } from './stoppable-transforms.ts';

type Call = (options: SdkOptions) => unknown;

interface Agent {
  readonly settings: SdkOptions & { readonly prepareCall?: Call };
  readonly generate: Call;
  readonly stream: Call;
}

/** For the functions that take no language model: the provider's method that finds their model by its id. */
const modelKinds = new Map(
  Object.entries({
    embed: 'embeddingModel',
    embedMany: 'embeddingModel',
    rerank: 'rerankingModel',
    generateImage: 'imageModel',
    generateSpeech: 'speechModel',
    transcribe: 'transcriptionModel',
    generateVideo: 'videoModel',
  }),
);

/**
 * `durable(context, target, options)` takes the handler's second argument, and a `ToolLoopAgent` or a function such as `generateText`,
 * `streamText` or `embed`. It returns the same, with each model call and each tool call as a step. Throws `INVALID`.
 *
 * ```ts
 * const { text } = await durable(context, generateText)({ model, prompt: 'Say hello.' });
 * ```
 */
export function durable<Target extends object>(
  context: TaskContext | Pick<TaskContext, 'step' | 'call' | 'signal'>,
  target: Target,
  options: DurableOptions = {},
): Target {
  checkOptions(options);
  const begin = (call: SdkOptions): Generation => new Generation(context as TaskContext, options, call);
  if (typeof target === 'function') {
    // By name, because the application may have the SDK's ES module, and this package its CommonJS module.
    const kind = modelKinds.get((target as Call).name.replace(/^experimental_|\d+$/g, ''));
    return ((given: SdkOptions) => {
      const generation = begin({ ...withoutCallbacks(given), ...callbacksIn(given) });
      noteTools(generation);
      return replayOrRun(generation, (target as Call).name, () =>
        (target as Call)(loopOptions(generation, kind)),
      );
    }) as Target;
  }
  if (!isAgent(target))
    throw invalidField(
      'target',
      'must be a function of the AI SDK, such as generateText, or a ToolLoopAgent',
    );
  const method = (name: 'generate' | 'stream') => (given: SdkOptions) =>
    callAgent(
      begin(agentOptions(target, { ...target.settings, ...withoutCallbacks(given) }, given)),
      target,
      name,
      given,
    );
  return Object.assign(Object.create(target) as Target, {
    generate: method('generate'),
    stream: method('stream'),
  });
}

function replayOrRun(generation: Generation, functionName: string, run: () => unknown): unknown {
  const { operations = [], seen } = generation.record ?? {};
  // The name of an application's wrapper says nothing, and a bundler may change it.
  const madeBy = /^(generate|stream)(Text|Object)$/.test(functionName) ? functionName : undefined;
  generation.recorder.madeBy = madeBy;
  if (madeBy !== undefined && (seen?.madeBy ?? madeBy) !== madeBy)
    void generation.refuse(`${generation.name} was a call of ${seen?.madeBy}, and is now one of ${madeBy}`);
  return seen === undefined ? recordCall(generation, run()) : replayCall(generation, { operations, seen });
}

function isAgent(target: unknown): target is Agent {
  return isRecord(target) && isRecord(target['settings']) && typeof target['generate'] === 'function';
}

/** An agent passes the options of each call through `prepareCall`, and afterwards reads its callbacks from its settings. */
function callAgent(
  generation: Generation,
  agent: Agent,
  method: 'generate' | 'stream',
  given: SdkOptions,
): unknown {
  if (agent.settings.prepareCall === undefined) noteTools(generation);
  const prepare = async (base: SdkOptions): Promise<SdkOptions> => {
    const prepared = ((await agent.settings.prepareCall?.(base)) as SdkOptions | undefined) ?? base;
    generation.call = agentOptions(agent, prepared, given);
    return prepared;
  };
  // What a replay of the ended call runs, if the record asks for it.
  const prepareAgain = (options: unknown): unknown =>
    prepare({ ...agent.settings, ...withoutCallbacks(given), options });
  generation.call = { ...generation.call, prepareCall: prepareAgain };

  const prepareCall = async (base: SdkOptions): Promise<SdkOptions> => {
    const invocation: Invocation = { path: ['prepareCall'], args: [base['options']], repetition: 'ifSteps' };
    const prepared = await generation.recorder.invoke(invocation, () => prepare(base));
    const hasWorkflowTools = Object.values(generation.options.tools ?? {}).some(
      ({ workflow }) => workflow === true,
    );
    const replayed = [
      ...Object.keys(callbacksIn(prepared)),
      ...contextOptions,
      'output',
      ...(hasWorkflowTools ? ['tools'] : []),
    ];
    if (replayed.some((name) => prepared[name] !== base[name])) invocation.repetition = 'always';
    const options = loopOptions(generation);
    Object.assign(settings, { onStepEnd: undefined, onEnd: undefined }, callbacksIn(options));
    return options;
  };
  const settings = { ...agent.settings, prepareCall };
  const own = Object.create(agent, { settings: { value: settings } }) as Agent;
  return replayOrRun(generation, `${method}Text`, () =>
    own[method]({
      ...withoutCallbacks(given),
      ...stoppableTransforms(generation, given),
      timeout: undefined,
      abortSignal: generation.signal,
    }),
  );
}

/** The options that the agent would pass on. A callback of the call runs after that of the agent. */
function agentOptions({ settings }: Agent, prepared: SdkOptions, given: SdkOptions): SdkOptions {
  const callbacks = { ...callbacksIn(settings), ...callbacksIn(prepared) };
  for (const [name, second] of Object.entries(callbacksIn(given))) {
    const first = callbacks[name];
    callbacks[name] = (event) => notify(() => first?.(event)).then(() => second(event));
  }
  const { abortSignal, experimental_transform, experimental_steering, timeout = prepared.timeout } = given;
  return {
    ...withoutCallbacks(prepared),
    ...callbacks,
    abortSignal,
    experimental_transform,
    experimental_steering,
    timeout,
  };
}
