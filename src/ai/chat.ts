/**
 * The handler's side of a chat page: questions come as messages, and answers go to the task's output as the AI SDK's UI message stream.
 * Every chunk is written inside a step, so a reader gets it exactly once, or a `restart` withdraws it.
 */
import type { ModelMessage, UserModelMessage } from 'ai';
import { invalidField } from '../domain/base/errors.ts';
import { isRecord } from '../domain/base/fields.ts';
import { truncated } from '../lib/cut-text.ts';
import { workflowOf } from '../runtime/agent/workflows/workflow-attempt.ts';
import { misuse } from '../sdk/steps/journal/names.ts';
import { checkedOptions } from '../sdk/steps/kinds/options.ts';
import type { HandlerContext, WorkflowContext } from '../sdk/tasks/handler.ts';
import { ChatHistory } from './chat-history.ts';
import { runInPage, type PageToolCall } from './chat-page-tool.ts';
import { OpenRound, type ToolOutcome } from './chat-round.ts';
import { STOP, StopListener } from './chat-stop.ts';
import { anyMessage, isCondition } from './conditions.ts';
import {
  forModel,
  forPage,
  questionIn,
  refused,
  triggers,
  type ChatRequest,
  type ChatQuestion,
} from './question.ts';
import { asJson } from './recent-turns.ts';
import type { Part } from './sdk.ts';
import { loaded, storedLeniently } from './stored.ts';
import { chunksOf, TEXT_LENGTH_MAX, type Chunk } from './ui-chunks.ts';

export interface ChatOptions {
  /** What the page shows for the error of a model or a tool. The error itself goes to the log. Default `An error occurred.` */
  readonly errorText?: ((error: unknown) => string) | undefined;
  /**
   * The conversation so far: `[]`, or what an earlier task had as `chat.history`. With it, pages may edit and regenerate, so give the
   * model `chat.messages`. Default none: the handler keeps its own list, and pages can only add to it.
   */
  readonly history?: readonly ModelMessage[] | undefined;
}

export interface ChatSession {
  /** Waits for the page's next question, and shows it on every page. */
  question(): Promise<UserModelMessage>;
  /** Returns null after `timeoutMs`. */
  question(options: { readonly timeoutMs: number }): Promise<UserModelMessage | null>;
  /**
   * Takes what a function that is `durable` with this chat returns, and waits for its end. Returns the messages to add to the
   * conversation. If a model call fails for good, the page gets the error, and these are the messages of the rounds before it.
   * After a Stop, they are the answer so far.
   */
  answer(result: object): Promise<ModelMessage[]>;
}

/** What `chatSession` returns. */
export interface Conversation extends ChatSession {
  /** Also takes a text, which is then the whole answer, without a model. */
  answer(result: object | string): Promise<ModelMessage[]>;
  /** What to give the model: the turns that no edit has replaced, ending with the open question. */
  readonly messages: ModelMessage[];
  /** What to give the next task's session. Unlike `messages`, it has the ids of the questions, and those that failed. */
  readonly history: ModelMessage[];
  /** What the page has sent with the latest question. */
  readonly request: ChatRequest;
  /** Aborted when a page stops the answer to the latest question. Durable calls with this chat follow it by themselves. */
  readonly signal: AbortSignal;
}

/** A question, and its answer so far. */
interface Turn {
  readonly name: string;
  readonly request: ChatRequest;
  readonly stop: StopListener;
  readonly round: OpenRound;
  readonly pageTools: Set<unknown>;
  isOpen: boolean;
  /** Aborted by a condition of Conclave. Null until a generation begins. */
  interrupted: AbortSignal | null;
  messages: ModelMessage[];
  finishReason?: string;
}

type Failure = { readonly error: unknown } | null;

/** What a turn that did not end normally saves, because a replay could not tell. */
interface EarlyEnd {
  /** It has failed, and its own messages may be the cause. */
  readonly isFailed: boolean;
  readonly messages: ModelMessage[];
}

const ERROR_TEXT = 'An error occurred.';
const NOT_EDITABLE = 'This conversation cannot be changed, because its chatSession has no history.';

/** What versions 6 and 7 return from `streamText` and `generateText`. */
interface Result {
  readonly fullStream?: AsyncIterable<Chunk & { readonly error?: unknown; readonly reason?: string }>;
}

/** What a round of the SDK's loop leaves. */
export interface Round {
  readonly content: readonly Part[];
  readonly finishReason: string;
  readonly response: { readonly messages: readonly ModelMessage[] };
}

/** `chatSession(context, options)` connects a handler to the pages that use `remoteChat`. Call it once in a handler. Throws `INVALID`. */
export function chatSession(
  context: HandlerContext | Pick<WorkflowContext, 'step' | 'call' | 'signal'>,
  options: ChatOptions = {},
): Conversation {
  const { errorText, history = [] } = checkedOptions(
    options,
    { errorText: true, history: true },
    '{ history: [] }',
  );
  if (!Array.isArray(history) || !history.every((each) => isRecord(each) && 'role' in each))
    throw invalidField('history', 'must be a list of model messages, such as []');
  if (errorText !== undefined && typeof errorText !== 'function')
    throw invalidField('errorText', 'must be a function');
  return new Chat(context as WorkflowContext, options);
}

export class Chat implements Conversation {
  readonly #context: WorkflowContext;
  readonly #options: ChatOptions;
  readonly #history: ChatHistory;
  readonly #stoppedIds = new Set<unknown>();
  #received = 0;
  #isInAnswer = false;
  #latest: Turn | null = null;

  constructor(context: WorkflowContext, options: ChatOptions) {
    this.#context = context;
    this.#options = options;
    this.#history = new ChatHistory(options.history ?? []);
  }

  get messages(): ModelMessage[] {
    return this.#history.messages;
  }

  get history(): ModelMessage[] {
    return this.#history.entries;
  }

  get request(): ChatRequest {
    return this.#turn.request;
  }

  get signal(): AbortSignal {
    return this.#turn.stop.signal;
  }

  question(): Promise<UserModelMessage>;
  question(options: { readonly timeoutMs: number }): Promise<UserModelMessage | null>;
  async question(options: { readonly timeoutMs?: number } = {}): Promise<UserModelMessage | null> {
    if (this.#isInAnswer && this.#latest?.isOpen === true)
      this.#context.log(
        'chat.question() ends an answer that is still under way; is an await missing before chat.answer()?',
      );
    if (this.#latest?.isOpen === true) await this.#finish(null);
    const type = [...Object.keys(triggers), STOP];
    for (;;) {
      const name = `question-${(this.#received += 1)}`;
      const message = await this.#context.receive(name, { ...options, type, schema: anyMessage });
      if (!isRecord(message)) return null;
      // It came too late for its answer, and would otherwise stay in the mailbox.
      if (message['type'] === STOP) continue;
      const question = this.#completed(questionIn(message));
      const wasRefused = await this.#context.step(`${name}/shown`, () => this.#show(question));
      // A page's mistake must not end the conversation.
      if (wasRefused || question.problem !== undefined) continue;
      this.#history.asked(question);
      this.#latest = {
        name,
        request: question.request,
        stop: new StopListener(this.#context, name, question.id, this.#stoppedIds),
        round: new OpenRound(),
        pageTools: new Set(),
        isOpen: true,
        interrupted: null,
        messages: [],
      };
      return forModel(question);
    }
  }

  async answer(given: object | string): Promise<ModelMessage[]> {
    if (given instanceof Response || given instanceof ReadableStream)
      throw misuse(
        'chat.answer takes the result of the call itself, and not a response or stream that is made from it',
      );
    this.#isInAnswer = true;
    try {
      // A text after a generation is that call's own, which the pages already have.
      const isFixed = typeof given === 'string' && this.#turn.isOpen && this.#turn.interrupted === null;
      return await (isFixed ? this.#say(given) : this.#follow(given));
    } finally {
      this.#isInAnswer = false;
    }
  }

  async #say(given: string): Promise<ModelMessage[]> {
    const turn = this.#turn;
    const part = await this.#context.step(`${turn.name}/text`, () => {
      const said = asJson({ type: 'text', text: given } as const);
      // A deployment may reach this in a turn that has ended, and its chunks would land in the open one.
      for (const type of this.wasAnswered ? [] : ['text-start', 'text-delta', 'text-end'])
        for (const chunk of chunksOf({ ...said, type, id: 'text' }, String)) this.#context.write(chunk);
      return said;
    });
    turn.messages = part.text === '' ? [] : [{ role: 'assistant', content: [part] }];
    turn.finishReason = 'stop';
    return this.#finish(null);
  }

  async #follow(given: unknown): Promise<ModelMessage[]> {
    let failure: Failure = null;
    try {
      const { fullStream = [] } = (await Promise.resolve(given)) as Result;
      for await (const { type, error, reason = 'The call was aborted.' } of fullStream) {
        if (type === 'error') failure ??= { error };
        if (type === 'abort') failure ??= { error: new DOMException(reason, 'AbortError') };
      }
    } catch (error) {
      failure = { error };
    }
    const turn = this.#latest;
    if (turn?.isOpen !== true || turn.interrupted === null)
      throw misuse('the result for chat.answer must come from durable(context, streamText, { chat })');
    turn.stop.close();
    turn.interrupted.throwIfAborted();
    if (failure !== null && isCondition(failure.error, this.#context)) throw failure.error;
    return this.#finish(failure);
  }

  /** Whether an earlier attempt has ended the open turn. */
  get wasAnswered(): boolean {
    return workflowOf(this.#context).saved.get(`${this.#turn.name}/answered`)?.kind === 'step';
  }

  /** Call when a generation begins. `interrupted` is aborted by a condition of Conclave. */
  began(interrupted: AbortSignal): void {
    const turn = this.#turn;
    if (!turn.isOpen) throw noQuestion();
    turn.interrupted = interrupted;
    turn.messages = [];
  }

  roundEnded(round: Round): void {
    const turn = this.#turn;
    // Version 6 lists the messages of all rounds so far, and version 7 those of this one.
    const earlier = 'runtimeContext' in round ? turn.messages : [];
    turn.messages = [...earlier, ...round.response.messages];
    turn.finishReason = round.finishReason;
    turn.round.reported(round.content);
  }

  /** Call with the answer of each model call, also on replay. */
  modelAnswered(parts: readonly Chunk[]): void {
    this.#turn.round.modelAnswered(parts as readonly (Chunk & Readonly<Record<string, unknown>>)[]);
  }

  toolBegan(toolCallId: string): void {
    this.#turn.round.toolIs(toolCallId, 'begun');
  }

  /** Call when the pages have been shown the outcome, also on replay. */
  toolEnded(toolCallId: string, outcome: ToolOutcome, tool: object = {}): void {
    this.#turn.round.toolIs(toolCallId, { ...outcome, tool });
  }

  /** Returns the workflow code that has a page run this tool. Call before the model is called. */
  pageTool(toolName: string, tool: object): (input: unknown, call: PageToolCall) => Promise<unknown> {
    this.#turn.pageTools.add(toolName);
    return (input, call) => runInPage(this.#context, tool, input, call);
  }

  /** Call inside the step that follows a round. */
  closeRound(): void {
    for (const chunk of this.#turn.round.closingChunks((error) => this.errorText(error))) this.write(chunk);
  }

  /** Call inside a step. */
  write(chunk: Chunk & Readonly<Record<string, unknown>>): void {
    const { round, pageTools } = this.#turn;
    round.wrote(chunk);
    const runsInPage = chunk.type === 'tool-input-available' && pageTools.has(chunk['toolName']);
    this.#context.write(runsInPage ? { ...chunk, runsInPage } : chunk);
  }

  /** Logs the error, and returns its text for the page. */
  errorText(error: unknown): string {
    const { log } = this.#context;
    log('shown on the page as an error', { error });
    try {
      return truncated(this.#options.errorText?.(error) ?? ERROR_TEXT, TEXT_LENGTH_MAX);
    } catch (cause) {
      log('errorText has thrown, or returned no string', { error: cause });
      return ERROR_TEXT;
    }
  }

  get #turn(): Turn {
    if (this.#latest === null) throw noQuestion();
    return this.#latest;
  }

  #completed(question: ChatQuestion): ChatQuestion {
    if (question.problem !== undefined || question.request.trigger === 'question') return question;
    return this.#options.history === undefined
      ? refused(question, NOT_EDITABLE)
      : this.#history.completed(question);
  }

  /** Returns whether the question is refused. A page of release 0.4.0 ignores `replaces`, and shows an edit as one more turn. */
  #show(question: ChatQuestion): boolean {
    const { write } = this.#context;
    const { id, problem, request } = question;
    write({
      type: 'data-question',
      transient: true,
      data: forPage(question),
      ...(this.#options.history !== undefined && { isEditable: true }),
      ...(problem === undefined && request.trigger !== 'question' && { replaces: request.messageId }),
    });
    write({ type: 'start', messageId: `${id}-answer` });
    if (problem !== undefined) write({ type: 'error', errorText: problem });
    return problem !== undefined;
  }

  async #finish(failure: Failure): Promise<ModelMessage[]> {
    const turn = this.#turn;
    turn.stop.close();
    const saved = await this.#context.step(`${turn.name}/answered`, async (): Promise<unknown> => {
      const end = await this.#end(turn, failure);
      return end && storedLeniently(end, 'answer');
    });
    const { messages, isFailed } = isRecord(saved)
      ? (loaded(saved, 'answer') as EarlyEnd)
      : { messages: turn.messages, isFailed: failure !== null };
    turn.isOpen = false;
    this.#history.answered(
      messages.map((each) => (each.role === 'tool' || isFailed ? asJson(each) : each)),
      isFailed,
    );
    return messages;
  }

  async #end({ stop, round, messages, finishReason }: Turn, failure: Failure): Promise<EarlyEnd | null> {
    const isStopped = stop.signal.aborted;
    this.closeRound();
    if (isStopped) {
      this.write({ type: 'abort' });
      this.write({ type: 'finish', finishReason: 'other' });
    } else if (failure === null) this.write({ type: 'finish', finishReason });
    else this.write({ type: 'error', errorText: this.errorText(failure.error) });
    if (!isStopped && failure === null) return null;
    return {
      isFailed: !isStopped && !isOutage(failure?.error),
      messages: [...messages, ...(await round.messages(isStopped))],
    };
  }
}

/** Whether the provider was unreachable, overloaded or too slow, which says nothing against the prompt. */
function isOutage(error: unknown): boolean {
  if (!isRecord(error)) return false;
  const { isRetryable, name, lastError } = error;
  return isRetryable === true || name === 'AbortError' || name === 'TimeoutError' || isOutage(lastError);
}

function noQuestion(): Error {
  return invalidField('chat', 'has no open question: await chat.question() first');
}
