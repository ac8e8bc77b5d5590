/**
 * A model call as a step. The SDK gets the answer only when it is saved, so no tool runs for an answer that a crash could replace.
 * The types here are what versions 2 to 4 of the provider specification have in common.
 */
import { gateway } from 'ai';
import { isRecord } from '../domain/base/fields.ts';
import { defineTask, type TaskHandler } from '../sdk/tasks/task-type.ts';
import { anyOf, type Generation } from './generation.ts';
import { loaded, stored, withMarks } from './stored.ts';
import { chunksOf } from './ui-chunks.ts';

interface CallOptions {
  readonly prompt: unknown;
  readonly tools?: unknown;
  readonly maxOutputTokens?: number;
  readonly abortSignal?: AbortSignal;
}

interface Part {
  readonly type: string;
  readonly id?: string;
  readonly delta?: string;
  readonly data?: unknown;
  readonly error?: unknown;
  readonly providerMetadata?: unknown;
}

interface Exchange {
  readonly request?: unknown;
  readonly response?: { readonly body?: unknown; readonly headers?: unknown } | undefined;
}

export interface Model {
  doGenerate(options: CallOptions): PromiseLike<Exchange & { readonly content: readonly Part[] }>;
  doStream(options: CallOptions): PromiseLike<Exchange & { readonly stream: ReadableStream<Part> }>;
}

const PERMIT = 'ai.permit';
/** The handler of the tasks that take a model call through `limits`. They do nothing: only their start counts. */
export const permits: TaskHandler = defineTask(PERMIT).handle(() => null);

const CHARACTERS_PER_TOKEN = 4;
/** What a file in a prompt counts as. Providers do not charge by its size. */
const FILE_TOKENS = 1_000;
/** The pause after a 429 that names none. */
const RATE_LIMIT_MS = 10_000;
/** Bounds the rate of tries, which use no retry. */
const RATE_LIMIT_MS_MIN = 1_000;

const isDurable = Symbol('isDurable');

export function durableModel(generation: Generation, given: Model | string, retries: number): Model {
  // `prepareStep` may return the model that it was given.
  if (typeof given !== 'string' && Reflect.get(given, isDurable) === true) return given;
  const model =
    typeof given === 'string'
      ? ((globalThis.AI_SDK_DEFAULT_PROVIDER ?? gateway).languageModel(given) as unknown as Model)
      : given;
  const { context, options, chat } = generation;

  const step = <T>(call: CallOptions, run: (call: CallOptions) => Promise<T>): Promise<T> =>
    generation.guarded(async () => {
      const name = generation.nextRound();
      const tasks = (options.limits ?? []).map(({ group, counts }) => ({
        type: PERMIT,
        group,
        cost: counts === 'tokens' ? tokensIn(call) : 1,
      }));
      if (tasks.length > 0) await context.call(`${name}/permit`, tasks);
      try {
        const result = await context.step(
          name,
          async ({ signal }) =>
            stored(await run({ ...call, abortSignal: anyOf(signal, call.abortSignal) }), 'answer'),
          {
            retries,
            retryAfter: (error) => (call.abortSignal?.aborted === true ? false : retryAfter(error)),
          },
        );
        return loaded(result, 'answer') as T;
      } catch (error) {
        throw withMarks(error);
      }
    });

  const show = (part: Part, index = 0): void => {
    if (chat !== undefined) for (const chunk of chunksOf(part, index)) chat.write(chunk);
  };
  const startRound = (): void => {
    chat?.closeRound();
    chat?.write({ type: 'start-step' });
  };

  const methods: Model & { readonly [isDurable]: true } = {
    [isDurable]: true,
    doGenerate: async (call) => {
      const answer = await step(call, async (call) => {
        const answer = await model.doGenerate(call);
        const content = answer.content.map(withBase64);
        startRound();
        content.forEach(show);
        chat?.write({ type: 'finish-step' });
        return { ...withoutBodies(answer), content };
      });
      chat?.modelAnswered(answer.content);
      return answer;
    },
    doStream: async (call) => {
      const { parts, ...answer } = await step(call, async (call) => {
        const { stream, ...exchange } = await model.doStream(call);
        startRound();
        const parts = await partsOf(stream, (part) => {
          const { type, delta = '' } = part;
          if (type === 'text-delta' && delta !== '') options.onText?.(delta);
          show(part);
        });
        chat?.write({ type: 'finish-step' });
        return { ...withoutBodies(exchange), parts };
      });
      chat?.modelAnswered(parts);
      return { ...answer, stream: streamOf(parts) };
    },
  };
  // The target is not the model, which may be frozen. Its getters may use private fields, so it stays their receiver.
  return new Proxy(methods, {
    get: (_, key): unknown => Reflect.get(Object.hasOwn(methods, key) ? methods : model, key),
    has: (_, key) => key in model,
  });
}

/** The request repeats the whole conversation, and the response's body repeats the answer. */
function withoutBodies<T extends Exchange>({ request: _, ...answer }: T): Omit<T, 'request'> {
  if (answer.response === undefined) return answer;
  const { body: __, ...response } = answer.response;
  return { ...answer, response };
}

/** The specification takes a file's data as bytes or as base64, which is a third as long when it is stored. */
function withBase64(part: Part): Part {
  const text = (data: unknown): unknown =>
    data instanceof Uint8Array ? Buffer.from(data).toString('base64') : data;
  if (!part.type.endsWith('file')) return part;
  const { data } = part;
  const isTagged = isRecord(data) && data['type'] === 'data';
  return { ...part, data: isTagged ? { ...data, data: text(data['data']) } : text(data) };
}

/** Reads the whole stream, and joins consecutive deltas. An error in it fails the try. */
async function partsOf(stream: ReadableStream<Part>, onPart: (part: Part) => void): Promise<Part[]> {
  const parts: Part[] = [];
  for await (const given of stream) {
    const part = withBase64(given);
    if (part.type === 'error') throw part.error;
    if (part.type === 'raw' || part.type === 'ping') continue;
    const { type, id, delta, providerMetadata } = part;
    onPart(part);
    const last = parts.at(-1);
    const isContinued = last?.delta !== undefined && last.type === type && last.id === id;
    if (isContinued && last.providerMetadata === undefined && providerMetadata === undefined)
      parts[parts.length - 1] = { ...last, delta: last.delta + (delta ?? '') };
    else parts.push(part);
  }
  return parts;
}

function streamOf(parts: readonly Part[]): ReadableStream<Part> {
  return new ReadableStream({
    start(controller) {
      for (const part of parts) controller.enqueue(part);
      controller.close();
    },
  });
}

function tokensIn({ prompt, tools, maxOutputTokens = 0 }: CallOptions): number {
  let files = 0;
  const text = JSON.stringify([prompt, tools], (_, value: unknown) => {
    if (!isRecord(value) || value['type'] !== 'file') return value;
    files += 1;
    return null;
  });
  return Math.ceil(text.length / CHARACTERS_PER_TOKEN) + files * FILE_TOKENS + maxOutputTokens;
}

/** See `StepOptions.retryAfter`. An error that is not the SDK's, such as a reset connection, is worth a retry. */
function retryAfter(error: unknown): number | false | undefined {
  if (!isRecord(error)) return undefined;
  // The gateway wraps the provider's error.
  const { statusCode, responseHeaders, responseBody } =
    isRecord(error['cause']) && 'responseHeaders' in error['cause'] ? error['cause'] : error;
  if (statusCode === 429) {
    const isUsedUp = /insufficient_quota|exceeded your current quota|billing|credit balance/i.test(
      String(responseBody),
    );
    const askedMs = isRecord(responseHeaders) ? pauseIn(responseHeaders) : null;
    if (isUsedUp && askedMs === null) return false;
    return Math.max(RATE_LIMIT_MS_MIN, askedMs ?? RATE_LIMIT_MS);
  }
  const isRetryable = error['isRetryable'] ?? !String(error['name']).startsWith('AI_');
  return isRetryable === true ? undefined : false;
}

function pauseIn(headers: Readonly<Record<string, unknown>>): number | null {
  const { 'retry-after-ms': ms, 'retry-after': after, date } = headers;
  const now = typeof date === 'string' ? Date.parse(date) : Date.now();
  return [Number(ms), Number(after) * 1_000, Date.parse(String(after)) - now].find(Number.isFinite) ?? null;
}
