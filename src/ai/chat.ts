/**
 * The handler's side of a chat page: questions come as messages, and answers go to the task's output as the AI SDK's UI message stream.
 * Every chunk is written inside a step, so a reader gets it exactly once, or a `restart` withdraws it.
 */
import type { ModelMessage, UserModelMessage } from 'ai';
import { invalidField } from '../domain/base/errors.ts';
import { isRecord } from '../domain/base/fields.ts';
import { truncated } from '../lib/cut-text.ts';
import { checkedOptions, journalOf, libraryStep, misuse, type LibraryJournal } from '../sdk/steps/library.ts';
import type { TaskContext } from '../sdk/tasks/handler.ts';
import { FormerAnswer } from './chat-former-answer.ts';
import { ChatHistory } from './chat-history.ts';
import { runInPage, type PageToolCall } from './chat-page-tool.ts';
import { settleWithAnswerSoFar } from './chat-result.ts';
import { messagesIn, OpenRound, type Round, type ToolOutcome } from './chat-round.ts';
import { STOP, StopListener } from './chat-stop.ts';
import { anyMessage, isCondition } from './conditions.ts';
import type { CallRole } from './history/call-names.ts';
import { turnCallsOf } from './history/turn-calls.ts';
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
import { valueAt, type Part } from './sdk.ts';
import { loaded, storedLeniently } from './stored.ts';
import { chunksOf, TEXT_LENGTH_MAX, type Chunk } from './ui-chunks.ts';

export interface ChatOptions {
  /** What the page shows for the error of a model or a tool. The error itself goes to the log. Default `An error occurred.` */
  readonly errorText?: ((error: unknown) => string) | undefined;
  /**
   * The conversation so far: `[]`, or what an earlier task had as `chat.history`. With it, pages may edit and regenerate, so pass
   * `chat.messages` to the model. Without it, the handler keeps its own list, and pages can only add to it.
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
  /**
   * Waits for the result of a `durable` call with this chat, and returns the messages to add. In place of a result, you can pass the whole
   * answer as text, or a function that returns either. Whatever that function throws fails only this turn.
   */
  answer(result: object | string | (() => object | string)): Promise<ModelMessage[]>;
  /** The prompt for the model: the turns that no edit has replaced, ending with the open question. */
  readonly messages: ModelMessage[];
  /** Pass this as the option `history` in a successor. Unlike `messages`, it includes failed questions, and the id of each question. */
  readonly history: ModelMessage[];
  /** What the page has sent with the latest question. */
  readonly request: ChatRequest;
  /** Aborted when a page stops the answer to the latest question. `durable` calls with this chat are aborted automatically. */
  readonly signal: AbortSignal;
}

/** What a turn needs of a `Generation`. */
interface AnswerCall {
  readonly name: string;
  readonly stopped: AbortSignal;
  endWith(reason: unknown): Promise<void>;
}

/** A question, and its answer so far. */
interface Turn {
  readonly name: string;
  readonly request: ChatRequest;
  readonly stop: StopListener;
  readonly round: OpenRound;
  readonly pageTools: Set<unknown>;
  isOpen: boolean;
  /** Null until a generation begins. */
  latestCall: AnswerCall | null;
  /** The names of the calls that this attempt has made with the chat. The last one is the answer. */
  readonly calls: string[];
  /** The ended rounds of that call. */
  rounds: Round[];
}

type Failure = { readonly error: unknown } | null;

/** What a turn that did not end normally saves, because a replay could not tell. */
interface EarlyEnd {
  /** It has failed, and its own messages may be the cause. */
  readonly isFailed: boolean;
  /** Its call was left unfinished, and no replay may take it up again. */
  readonly isCutOff?: boolean;
  readonly messages: ModelMessage[];
}

const ERROR_TEXT = 'An error occurred.';
const NOT_EDITABLE = 'This conversation cannot be changed, because its chatSession has no history.';

/** What versions 6 and 7 return from `streamText` and `generateText`. */
interface Result {
  readonly fullStream?: AsyncIterable<Chunk & { readonly error?: unknown; readonly reason?: string }>;
}

/** `chatSession(context, options)` connects a handler to the pages that use `remoteChat`. Call it once in a handler. Throws `INVALID`. */
export function chatSession(
  context: TaskContext | Pick<TaskContext, 'step' | 'call' | 'signal'>,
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
  return new Chat(context as TaskContext, options);
}

export class Chat implements Conversation {
  readonly #context: TaskContext;
  readonly #options: ChatOptions;
  readonly #history: ChatHistory;
  readonly #stoppedIds = new Set<unknown>();
  #received = 0;
  #isInAnswer = false;
  #latest: Turn | null = null;

  constructor(context: TaskContext, options: ChatOptions) {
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
        'chat.question() ends an answer that is still in progress; is an await missing before chat.answer()?',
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
      const wasRefused = await this.#context.step(`${name}/shown`, () => this.#show(question), libraryStep());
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
        latestCall: null,
        calls: [],
        rounds: [],
      };
      turnCallsOf(this.#journal).turn = this.#received;
      return forModel(question);
    }
  }

  async answer(given: object | string): Promise<ModelMessage[]> {
    const turn = this.#latest;
    this.#isInAnswer = true;
    try {
      const { result, failure } = await followed(given);
      if (result instanceof Response || result instanceof ReadableStream)
        throw misuse(
          'chat.answer takes the result of the call itself, and not a response or stream that is made from it',
        );
      if (failure !== null && isCondition(failure.error, this.#context)) throw failure.error;
      // A text after a generation is that call's own, which the pages already have.
      const text = typeof result === 'string' && turn?.calls.length === 0 ? result : undefined;
      if (turn?.isOpen !== true || (turn.calls.length === 0 && text === undefined && failure === null))
        throw misuse('the result for chat.answer must come from durable(context, streamText, { chat })');
      // A function may throw while its call is under way, whose tools and output must not reach into the next turn.
      if (failure !== null && result === undefined) await turn.latestCall?.endWith(failure.error);
      turn.latestCall?.stopped.throwIfAborted();
      const messages = await this.#finish(failure, text);
      // Without `history`, the handler learns of the failure from a rejection.
      if (failure !== null && isRecord(result) && this.#options.history !== undefined)
        settleWithAnswerSoFar(result, turn.rounds, messages, turn.stop.signal.aborted ? 'other' : 'error');
      return messages;
    } finally {
      this.#isInAnswer = false;
      turn?.stop.close();
    }
  }

  /** Whether an earlier attempt has ended the open turn, or has saved a fixed answer for it. */
  get wasAnswered(): boolean {
    return this.#saved('answered') !== undefined || this.#savedText !== undefined;
  }

  /** The role of a call that begins now with this chat. Throws `INVALID`. */
  roleOfCall(): CallRole {
    if (!this.#turn.isOpen) throw noQuestion();
    const isCutOff = valueAt(this.#saved('answered'), ['value', 'value', 'isCutOff']) === true;
    return isCutOff || this.#savedText !== undefined ? 'lateAnswer' : 'answer';
  }

  /** What stands in for the model if a replay adds the first call to an ended turn. Null in an open turn, and for a further call. */
  get standInText(): string | null {
    return this.wasAnswered && this.#turn.calls.length === 1 ? (this.#savedText ?? '') : null;
  }

  /** Call when a generation begins. */
  began(call: AnswerCall): void {
    const turn = this.#turn;
    turn.latestCall = call;
    turn.calls.push(call.name);
    turn.rounds = [];
  }

  roundEnded(round: Round): void {
    this.#turn.rounds.push(round);
    this.#turn.round.reported(round.content);
  }

  /** Call with the answer of each model call, also on replay. */
  modelAnswered(parts: readonly Part[], savedContent: (() => Promise<Part[]>) | undefined): void {
    this.#turn.round.modelAnswered(parts, savedContent);
  }

  hostedToolWaits(toolCallId: string): void {
    this.#turn.round.hostedToolWaits(toolCallId);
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
  closeRound(round: OpenRound = this.#turn.round, { endsTurn = false } = {}): void {
    for (const chunk of round.closingChunks((error) => this.errorText(error), endsTurn)) this.write(chunk);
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

  get #journal(): LibraryJournal {
    return journalOf(this.#context);
  }

  get #savedText(): string | undefined {
    return valueAt(this.#saved('text'), ['value', 'text']) as string | undefined;
  }

  /** The record that an earlier attempt has saved for this step of the latest turn. */
  #saved(step: 'text' | 'answered'): object | undefined {
    const saved = this.#journal.recordOf(`${this.#turn.name}/${step}`);
    return saved?.kind === 'step' ? saved : undefined;
  }

  #completed(question: ChatQuestion): ChatQuestion {
    if (question.problem !== undefined || question.request.trigger === 'question') return question;
    return this.#options.history === undefined
      ? refused(question, NOT_EDITABLE)
      : this.#history.completed(question);
  }

  /** Returns whether the question is refused. */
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

  /** Ends the turn. What an earlier attempt has answered stays, whichever way the handler has come here now. */
  async #finish(given: Failure, text?: string): Promise<ModelMessage[]> {
    const turn = this.#turn;
    const { wasAnswered } = this;
    turn.stop.close();
    const former =
      wasAnswered || turn.calls.length === 0 ? FormerAnswer.find(this.#journal, turn.calls) : null;
    const fixed = wasAnswered ? this.#savedText : text;
    const isReplaced = former !== null || fixed !== undefined;
    const failure = wasAnswered && isReplaced ? null : given;
    const said = isReplaced ? [] : messagesIn(turn.rounds);
    if (former !== null) said.push(...(await former.messages()));
    if (fixed !== undefined) said.push(...(await this.#say(fixed)));
    const saved = await this.#context.step(
      `${turn.name}/answered`,
      async (): Promise<unknown> => {
        const isStopped = turn.stop.signal.aborted;
        this.closeRound(former?.round, { endsTurn: true });
        this.#showEnd(failure, fixed === undefined ? turn.rounds.at(-1)?.finishReason : 'stop');
        if (!isStopped && failure === null && former === null) return null;
        const end: EarlyEnd = {
          isFailed: !isStopped && failure !== null && !isOutage(failure.error),
          isCutOff: former !== null,
          messages: [...said, ...(await turn.round.messages(isStopped))],
        };
        return storedLeniently(end, 'answer');
      },
      libraryStep(),
    );
    former?.release();
    const { messages, isFailed } = isRecord(saved)
      ? (loaded(saved, 'answer') as EarlyEnd)
      : { messages: said, isFailed: failure !== null };
    turn.isOpen = false;
    this.#history.answered(
      messages.map((each) => (each.role === 'tool' || isFailed ? asJson(each) : each)),
      isFailed,
    );
    return messages;
  }

  async #say(text: string): Promise<ModelMessage[]> {
    const part = await this.#context.step(
      `${this.#turn.name}/text`,
      () => {
        const said = asJson({ type: 'text', text } as const);
        for (const type of ['text-start', 'text-delta', 'text-end'])
          for (const chunk of chunksOf({ ...said, type, id: 'text' }, String)) this.#context.write(chunk);
        return said;
      },
      libraryStep(),
    );
    return part.text === '' ? [] : [{ role: 'assistant', content: [part] }];
  }

  #showEnd(failure: Failure, finishReason: string | undefined): void {
    if (this.signal.aborted) {
      this.write({ type: 'abort' });
      this.write({ type: 'finish', finishReason: 'other' });
    } else if (failure === null) this.write({ type: 'finish', finishReason });
    else this.write({ type: 'error', errorText: this.errorText(failure.error) });
  }
}

/** Waits for the end of what `chat.answer` was given. */
async function followed(given: unknown): Promise<{ readonly result: unknown; readonly failure: Failure }> {
  let result: unknown;
  let failure: Failure = null;
  try {
    result = await (typeof given === 'function' ? (given as () => unknown)() : given);
    const { fullStream = [] } = Object(result) as Result;
    for await (const { type, error, reason = 'The call was aborted.' } of fullStream) {
      if (type === 'error') failure ??= { error };
      if (type === 'abort') failure ??= { error: new DOMException(reason, 'AbortError') };
    }
  } catch (error) {
    failure = { error };
  }
  return { result, failure };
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
