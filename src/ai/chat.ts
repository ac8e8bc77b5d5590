/**
 * The handler's side of a chat page: questions come as messages, and answers go to the task's output as the AI SDK's UI message stream.
 * Every chunk is written inside a step, so a reader gets it exactly once, or a `restart` withdraws it.
 */
import type { ModelMessage, UserModelMessage } from 'ai';
import { invalidField } from '../domain/base/errors.ts';
import { isRecord } from '../domain/base/fields.ts';
import { truncated } from '../lib/cut-text.ts';
import { checkedOptions } from '../sdk/steps/kinds/options.ts';
import type { HandlerContext, WorkflowContext } from '../sdk/tasks/handler.ts';
import { anyMessage, isCondition } from './conditions.ts';
import { forModel, forPage, questionIn } from './question.ts';
import { TEXT_LENGTH_MAX, type Chunk } from './ui-chunks.ts';

export interface ChatOptions {
  /** What the page shows for the error of a model or a tool. The error itself goes to the log. Default `An error occurred.` */
  readonly errorText?: ((error: unknown) => string) | undefined;
}

export interface ChatSession {
  /** Waits for the page's next question, and shows it on every page. */
  question(): Promise<UserModelMessage>;
  /** Returns null after `timeoutMs`. */
  question(options: { readonly timeoutMs: number }): Promise<UserModelMessage | null>;
  /**
   * Takes what a function that is `durable` with this chat returns, and waits for its end. Returns the messages to add to the
   * conversation. If a model call fails for good, the page gets the error, and these are the messages of the rounds before it.
   */
  answer(result: object): Promise<ModelMessage[]>;
}

/** What versions 6 and 7 return from `streamText` and `generateText`. */
interface Result {
  readonly fullStream?: AsyncIterable<Chunk & { readonly error?: unknown }>;
}

/** What a round of the SDK's loop leaves. */
export interface Round {
  readonly finishReason: string;
  readonly response: { readonly messages: readonly ModelMessage[] };
}

/** `chatSession(context, options)` connects a handler to the pages that use `remoteChat`. Call it once in a handler. Throws `INVALID`. */
export function chatSession(
  context: HandlerContext | Pick<WorkflowContext, 'step' | 'call' | 'signal'>,
  options: ChatOptions = {},
): ChatSession {
  const { errorText } = checkedOptions(options, { errorText: true }, '{ errorText: String }');
  if (errorText !== undefined && typeof errorText !== 'function')
    throw invalidField('errorText', 'must be a function');
  return new Chat(context as WorkflowContext, options);
}

export class Chat implements ChatSession {
  readonly #context: WorkflowContext;
  readonly #options: ChatOptions;
  /** The tool calls of the latest round that have not begun. The SDK runs none that is invalid, or that a rule denies. */
  readonly #waiting = new Set<string>();
  #turn = 0;
  #isAnswering = false;
  #stopped: AbortSignal | null = null;
  #messages: ModelMessage[] = [];
  #finishReason: string | undefined;

  constructor(context: WorkflowContext, options: ChatOptions) {
    this.#context = context;
    this.#options = options;
  }

  question(): Promise<UserModelMessage>;
  question(options: { readonly timeoutMs: number }): Promise<UserModelMessage | null>;
  async question(options: { readonly timeoutMs?: number } = {}): Promise<UserModelMessage | null> {
    const { receive, step } = this.#context;
    if (this.#isAnswering) await this.#finish(null);
    for (;;) {
      const name = `question-${(this.#turn += 1)}`;
      const message = await receive(name, { ...options, type: 'question', schema: anyMessage });
      if (message === null) return null;
      const question = questionIn(message);
      const { id, problem } = question;
      await step(`${name}/shown`, () => {
        this.write({ type: 'data-question', transient: true, data: forPage(question) });
        this.write({ type: 'start', messageId: `${id}-answer` });
        if (problem !== undefined)
          this.write({ type: 'error', errorText: `The question is invalid: ${problem}.` });
      });
      // A page's mistake must not end the conversation.
      if (problem !== undefined) continue;
      this.#isAnswering = true;
      return forModel(question);
    }
  }

  async answer(given: object): Promise<ModelMessage[]> {
    let failure: { readonly error: unknown } | null = null;
    try {
      const { fullStream = [] } = (await Promise.resolve(given)) as Result;
      for await (const { type, error } of fullStream) if (type === 'error') failure ??= { error };
    } catch (error) {
      failure = { error };
    }
    if (this.#stopped === null)
      throw invalidField('result', 'must come from durable(context, streamText, { chat })');
    this.#stopped.throwIfAborted();
    if (failure !== null && isCondition(failure.error, this.#context)) throw failure.error;
    const messages = this.#messages;
    await this.#finish(failure);
    return messages;
  }

  /** Call when a generation begins. `stopped` is aborted by a condition of Conclave. */
  began(stopped: AbortSignal): void {
    if (!this.#isAnswering) throw invalidField('chat', 'has no open question: await chat.question() first');
    this.#stopped = stopped;
    this.#messages = [];
  }

  roundEnded(round: Round): void {
    // Version 6 lists the messages of all rounds so far, and version 7 those of this one.
    const earlier = 'runtimeContext' in round ? this.#messages : [];
    this.#messages = [...earlier, ...round.response.messages];
    this.#finishReason = round.finishReason;
  }

  /** Call with the answer of each model call, also on replay. */
  modelAnswered(parts: readonly Chunk[]): void {
    this.#waiting.clear();
    for (const part of parts as readonly (Chunk & Readonly<Record<string, unknown>>)[])
      if (part.type === 'tool-call' && part['providerExecuted'] !== true)
        this.#waiting.add(String(part['toolCallId']));
  }

  toolBegan(toolCallId: string): void {
    this.#waiting.delete(toolCallId);
  }

  /** Call inside the step that follows a round. */
  closeRound(): void {
    for (const toolCallId of this.#waiting)
      this.write({ type: 'tool-output-error', toolCallId, errorText: 'The tool was not run.' });
  }

  /** Call inside a step. */
  write(chunk: Chunk & Readonly<Record<string, unknown>>): void {
    this.#context.write(chunk);
  }

  /** Logs the error, and returns its text for the page. */
  errorText(error: unknown): string {
    this.#context.log('shown on the page as an error', { error });
    return truncated(this.#options.errorText?.(error) ?? 'An error occurred.', TEXT_LENGTH_MAX);
  }

  async #finish(failure: { readonly error: unknown } | null): Promise<void> {
    await this.#context.step(`question-${this.#turn}/answered`, () => {
      this.closeRound();
      if (failure === null) this.write({ type: 'finish', finishReason: this.#finishReason });
      else this.write({ type: 'error', errorText: this.errorText(failure.error) });
    });
    this.#waiting.clear();
    this.#isAnswering = false;
    this.#stopped = null;
    this.#finishReason = undefined;
  }
}

/**
 * `recentTurns(messages, length)` returns the latest whole turns whose JSON text has at most `length` characters, with a note in place of
 * each file. It suits the payload of `continueAsNew`. Throws `INVALID`.
 */
export function recentTurns(messages: readonly ModelMessage[], length: number): ModelMessage[] {
  if (!(length >= 0)) throw invalidField('length', 'must be a number of characters');
  const kept: ModelMessage[] = [];
  let [total, whole] = [0, 0];
  for (const message of messages.toReversed()) {
    const json = JSON.stringify(message, withoutFiles);
    if ((total += json.length) > length) break;
    kept.push(JSON.parse(json) as ModelMessage);
    if (message.role === 'user') whole = kept.length;
  }
  return kept.slice(0, whole).reverse();
}

function withoutFiles(this: unknown, key: string, value: unknown): unknown {
  if (key !== 'content' || !Array.isArray(value) || !isRecord(this) || !('role' in this)) return value;
  return value.map((part: unknown) => {
    if (!isRecord(part) || (part['type'] !== 'file' && part['type'] !== 'image')) return part;
    const { filename } = part;
    return {
      type: 'text',
      text: `[${typeof filename === 'string' ? filename : 'A file'} was attached here.]`,
    };
  });
}
