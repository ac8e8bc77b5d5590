/**
 * A model call as a step. The SDK gets the answer only when it is saved, so no tool runs for an answer that a crash could replace.
 * The types here are what versions 2 to 4 of the provider specification have in common.
 */
import { gateway } from 'ai';
import { ConclaveError } from '../domain/base/errors.ts';
import { isRecord } from '../domain/base/fields.ts';
import { untilAborted } from '../lib/until-aborted.ts';
import { joined, separated } from './deltas.ts';
import { anyOf, type Generation } from './generation.ts';
import type { CalledTools } from './history/saved-answer.ts';
import { withResponses, type PromptMessage } from './hosted-approvals.ts';
import { answerOfRound, type ModelAnswer } from './model-round.ts';
import { retryAfter } from './retry-after.ts';
import { checkNewRound } from './saved-rounds.ts';
import { isVersion7, valueAt, type SdkObject, type Part } from './sdk.ts';
import { storedLeniently, withMarks } from './stored.ts';
import { WholeAnswers } from './whole-answers.ts';
import { defineTask } from '../sdk/definition/task.ts';
import type { TaskHandler } from '../sdk/definition/binding.ts';

interface Request extends SdkObject {
  readonly tools?: readonly SdkObject[] | undefined;
  readonly maxOutputTokens?: number;
  readonly abortSignal: AbortSignal;
}

interface Answer extends SdkObject {
  readonly response?: SdkObject | undefined;
  /** Of a language model's `doGenerate`. */
  readonly content?: readonly Part[];
  readonly stream?: ReadableStream<Part>;
  /** In place of `stream`, once it is saved. */
  readonly parts?: readonly Part[];
}

type Method = (request: Request) => PromiseLike<Answer>;

interface ModelCall {
  readonly method: Method;
  readonly whole: WholeAnswers;
}

type AddedMessages = () => Promise<PromptMessage[]>;

const PERMIT = 'ai.permit';
/** The handler of the tasks that take a model call through `limits`. They do nothing: only their start counts. */
export const permits: TaskHandler = defineTask(PERMIT, { values: 'json' }).handle(() => null);

const CHARACTERS_PER_TOKEN = 4;
/** What a file in a prompt counts as. Providers do not charge by its size. */
const FILE_TOKENS = 1_000;
/** The SDK's default. */
const RETRIES = 2;

const generationKey = Symbol('generation');

/** Takes a model of any kind. `kind` is the provider's method that finds one by its id. */
export function durableModel(generation: Generation, given: object | string, kind = 'languageModel'): object {
  const provider = (globalThis.AI_SDK_DEFAULT_PROVIDER ?? gateway) as unknown as SdkObject;
  const model = typeof given === 'string' ? (provider[kind] as (id: string) => object)(given) : given;
  // `prepareStep` may return the model that it was given.
  if (Reflect.get(model, generationKey) === generation) return model;
  const get = (_: object, key: string | symbol): unknown => {
    const member: unknown = key === generationKey ? generation : Reflect.get(model, key);
    if (typeof member !== 'function' || key === 'constructor') return member;
    const method = member.bind(model) as Method;
    return /^do[A-Z]/.test(String(key))
      ? (request: Request) => callModel(generation, method, request, key === 'doStream', model)
      : method;
  };
  // The target is not the model, which may be frozen. Its getters may use private fields, so it stays their receiver.
  return new Proxy({}, { get, has: (_, key) => key in model });
}

function callModel(
  generation: Generation,
  method: Method,
  request: Request,
  isStreamed: boolean,
  model: object,
): PromiseLike<Answer> {
  const { work, chat } = generation;
  // A middleware from `prepareStep` has wrapped this model, and the step around that middleware is running.
  if (work.journal.currentStep()?.step === generation.round) return method(request);
  return generation.guarded(async () => {
    checkNewRound(generation, request.tools ?? []);
    const standIn = generation.rounds > 0 || generation.hasNextRound ? null : (chat?.standInText ?? null);
    if (standIn !== null) return fixedAnswer(standIn, model, isStreamed);
    const step = (added?: AddedMessages): Promise<ModelAnswer> =>
      savedAnswer(
        generation,
        { method, whole: new WholeAnswers(generation, model) },
        request,
        isStreamed,
        added,
      );
    const { answer, said } = await (chat === undefined ? step() : answerOfRound(generation, chat, step));
    if (said === undefined) return answer;
    return isStreamed
      ? { ...answer, stream: streamOf(said, () => generation.isStreamStopped) }
      : { ...answer, content: said };
  });
}

/** The step of one model call, after its permits. */
async function savedAnswer(
  generation: Generation,
  modelCall: ModelCall,
  request: Request,
  isStreamed: boolean,
  added: AddedMessages | undefined,
): Promise<ModelAnswer> {
  const { context, options, call, work, output } = generation;
  const { journal } = work;
  if (generation.hasEnded && !generation.hasNextRound)
    throw new ConclaveError(
      'CONFLICT',
      `${generation.name} had ended before this model call, which is therefore not made`,
    );
  generation.rounds += 1;
  generation.time.roundBegan();
  const name = generation.round;
  const tasks = (options.limits ?? []).map(({ group, counts }) => ({
    type: PERMIT,
    group,
    cost: counts === 'tokens' ? tokensIn(request) : 1,
  }));
  if (tasks.length > 0 && (work.hasRecord(`${name}/permit`) || !work.hasRecord(name)))
    await generation.abortable(() => context.call(`${name}/permit`, tasks));
  const retries = Math.max(call.maxRetries ?? RETRIES, call.streamRetries ?? 0);
  const { abortSignal } = request as Partial<Request>;
  const pause: typeof retryAfter = (error, time) =>
    abortSignal?.aborted !== true && (modelCall.whole.needsSecondTry(error) ? 0 : retryAfter(error, time));
  const { parts, ...answer } = (await generation
    .step(name, { field: 'answer', retries, retryAfter: pause }, async ({ signal }) => {
      const completed = withWholePrompt(request, await added?.());
      const given = await ask(generation, modelCall, {
        ...completed,
        abortSignal: anyOf(signal, abortSignal),
      });
      return { ...storedLeniently(given, 'answer'), ...calledTools(generation, request, given) };
    })
    .catch((error: unknown) => {
      throw withMarks(error);
    })) as Answer;
  if (isStreamed !== (parts !== undefined))
    return generation.refuse(`the saved answer of ${name} is that of another kind of call`);
  modelCall.whole.note(parts, answer['finishReason']);
  // Release 0.4.0 made a second, inner step for a wrapped model, and named the round's tools after that.
  while (journal.recordsInside(name).has(`${generation.name}/${generation.rounds + 1}`))
    generation.rounds += 1;
  const said = parts?.flatMap(separated) ?? answer.content;
  // Embeddings, images and the like have no loop to skip, and a record would double their size.
  if (said === undefined) generation.recorder.discard();
  else output.roundSaved(said);
  return { answer, said };
}

function withWholePrompt(request: Request, added: readonly PromptMessage[] = []): Request {
  const { prompt } = request;
  return Array.isArray(prompt)
    ? { ...request, prompt: withResponses([...(prompt as PromptMessage[]), ...added]) }
    : request;
}

/** What the SDK gets in place of a model's answer, for a turn that has ended without one. It uses no tokens. */
function fixedAnswer(text: string, model: object, isStreamed: boolean): Answer {
  const end =
    Reflect.get(model, 'specificationVersion') === 'v2'
      ? { finishReason: 'stop', usage: { inputTokens: 0, outputTokens: 0, totalTokens: 0 } }
      : {
          finishReason: { unified: 'stop' },
          usage: { inputTokens: { total: 0 }, outputTokens: { total: 0 } },
        };
  if (!isStreamed) return { ...end, content: [{ type: 'text', text }], warnings: [] };
  const id = 'text';
  const parts = [
    { type: 'text-start', id },
    { type: 'text-delta', id, delta: text },
    { type: 'text-end', id },
  ];
  return { stream: streamOf([...parts, { type: 'finish', ...end }]) };
}

function calledTools({ call }: Generation, { tools = [] }: Request, { parts, content }: Answer): CalledTools {
  const called = (parts ?? content ?? []).filter(({ type }) => type === 'tool-call');
  const offered = tools
    .map(({ name }) => String(name))
    .filter((name) => called.some(({ toolName }) => toolName === name));
  const { toolApproval: rules } = call;
  const ruleOf = (name: string): unknown =>
    (isRecord(rules) ? rules[name] : rules) ?? call.tools?.[name]?.needsApproval ?? false;
  return offered.length === 0 ? {} : { offered, ungated: offered.filter((name) => ruleOf(name) === false) };
}

/** One try. */
async function ask(generation: Generation, { method, whole }: ModelCall, request: Request): Promise<Answer> {
  const { output, call } = generation;
  const given = await untilAborted(Promise.resolve(method(request)), request.abortSignal);
  const { stream, ...answer } = withoutBodies(given, call['include'] ?? call['experimental_include']);
  if (stream !== undefined) return { ...answer, parts: await partsOf(generation, stream, request, whole) };
  if (answer.content === undefined) return withEncodedMedia(answer);
  const content = answer.content.map(withBase64);
  await output.beginRound();
  for (const part of content) await output.modelSaid(part);
  await output.endRound();
  return { ...answer, content };
}

/** Reads the whole stream, and shows it as it arrives. An error in it fails the try. */
async function partsOf(
  generation: Generation,
  stream: ReadableStream<Part>,
  request: Request,
  whole: WholeAnswers,
): Promise<Part[]> {
  const { output, time, abort } = generation;
  const reader = stream.getReader();
  const parts: Part[] = [];
  let stopTimer = time.start(time.limits.firstChunkMs, 'The first chunk', abort);
  const read = async (): Promise<void> => {
    await output.beginRound();
    while (!output.isStopped) {
      const { done, value } = await untilAborted(reader.read(), request.abortSignal);
      if (done) return;
      if (value.type === 'error') throw value['error'];
      if (value.type === 'ping' || (value.type === 'raw' && request['includeRawChunks'] !== true)) continue;
      const part = withBase64(value);
      const longer = joined(parts.at(-1), part);
      if (longer === null) parts.push(part);
      else parts[parts.length - 1] = longer;
      // Version 7 counts only content as a sign of life.
      const isProgress = !isVersion7 || Boolean(part.delta) || /file$|^tool-call$/.test(part.type);
      if (isProgress) stopTimer();
      await output.modelSaid(part);
      if (isProgress) stopTimer = time.start(time.limits.chunkMs, 'The next chunk', abort);
    }
  };
  await read().finally(() => {
    stopTimer();
    void Promise.allSettled([reader.cancel()]);
  });
  if (!output.isStopped) whole.check(parts);
  await output.endRound();
  // A transform may depend on where the deltas were cut.
  return output.hasTransforms ? parts : parts.map(({ cuts: _, ...part }) => part);
}

/** The request repeats the whole conversation, and the response's body repeats the answer. They are kept only if `include` asks. */
function withoutBodies({ request, response, ...answer }: Answer, include: unknown): Answer {
  const { body: _, ...withoutBody } = response ?? {};
  return {
    ...answer,
    ...(valueAt(include, ['requestBody']) === true && { request }),
    ...(response && { response: valueAt(include, ['responseBody']) === true ? response : withoutBody }),
  };
}

/** The specification takes a file's data as bytes or as base64, which is a third as long when it is stored. */
function base64Of(data: unknown): unknown {
  return data instanceof Uint8Array ? Buffer.from(data).toString('base64') : data;
}

function withBase64(part: Part): Part {
  if (!part.type.endsWith('file')) return part;
  const { data } = part;
  const isTagged = isRecord(data) && data['type'] === 'data';
  return { ...part, data: isTagged ? { ...data, data: base64Of(data['data']) } : base64Of(data) };
}

function withEncodedMedia(answer: Answer): Answer {
  const { images, audio } = answer;
  return {
    ...answer,
    ...(Array.isArray(images) && { images: images.map(base64Of) }),
    ...(audio !== undefined && { audio: base64Of(audio) }),
  };
}

function streamOf(parts: readonly Part[], isStopped?: () => boolean): ReadableStream<Part> {
  const rest = parts.values();
  return new ReadableStream({
    pull(controller) {
      const { done, value } = rest.next();
      if (done === true || isStopped?.() === true) controller.close();
      else controller.enqueue(value);
    },
  });
}

function tokensIn({ prompt, values, tools, maxOutputTokens = 0 }: Request): number {
  let files = 0;
  const text = JSON.stringify([prompt ?? values, tools], (_, value: unknown) => {
    if (!isRecord(value) || value['type'] !== 'file') return value;
    files += 1;
    return null;
  });
  return Math.ceil(text.length / CHARACTERS_PER_TOKEN) + files * FILE_TOKENS + maxOutputTokens;
}
