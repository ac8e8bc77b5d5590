/**
 * A `Chat` of the AI SDK that shows the conversation of a task. Its transport serves each answer as a UI message stream. That stream
 * cannot take text back, so when output is withdrawn, the stream ends and the chat resumes the answer from its start.
 */
import { RemoteError, type RemoteOptions } from './connection.ts';
import { remoteTask, type RemotePiece, type RemoteTask } from './remote-task.ts';
import { chunksIn, Transcript, wellFormed, type UiChunk, type Message, type Turn } from './transcript.ts';

export interface RemoteChatOptions extends RemoteOptions {
  /** Closes the connection. Default: it stays open as long as the page. */
  readonly signal?: AbortSignal | undefined;
}

/** What is used of the SDK's class. */
interface Chat {
  messages: Message[];
  readonly status: string;
  resumeStream(): Promise<void>;
  addToolApprovalResponse: (response: { id: string; approved: boolean; reason?: string }) => unknown;
}

type OptionsOf<Class> = Class extends new (options: infer Options) => object ? Options : never;
type InstanceOf<Class> = Class extends new (options: never) => infer Instance ? Instance : never;
type ChatClass = new (init: object) => Chat;

interface Init {
  readonly onFinish?: (end: { message: Message; isAbort: boolean; isError: boolean }) => void;
}

interface Sending {
  readonly trigger: string;
  readonly messageId?: string;
  readonly messages: readonly (Message & { readonly role: string; readonly parts: unknown })[];
  readonly abortSignal?: AbortSignal;
}

/** The stream that the chat is reading. */
interface Live {
  /** Of the question. */
  readonly id: string;
  readonly push: (chunk: UiChunk) => void;
  readonly close: () => void;
}

/** How often a conversation that has not begun is looked for. Another page may begin it. */
const ABSENT_MS = 5_000;

/**
 * `remoteChat(Chat, options)` takes the class from `@ai-sdk/react`, and returns a chat for `useChat({ chat })`. It shows the conversation
 * of the task that the token names, whose handler uses `chatSession`. Options of the class, such as `onFinish`, are passed on.
 */
export function remoteChat<Class extends new (options: never) => object>(
  Chat: Class,
  options: RemoteChatOptions & Omit<OptionsOf<Class>, 'transport' | 'messages' | 'sendAutomaticallyWhen'>,
): InstanceOf<Class> {
  if (typeof Chat !== 'function')
    throw new RemoteError('INVALID', 'Chat must be the class from @ai-sdk/react');
  const { url, token, signal = new AbortController().signal, ...init } = options;
  return new Mirror(Chat as unknown as ChatClass, init, remoteTask({ url, token }), signal)
    .chat as InstanceOf<Class>;
}

class Mirror {
  readonly chat: Chat;
  readonly #Chat: ChatClass;
  readonly #task: RemoteTask;
  readonly #signal: AbortSignal;
  /** This page's questions, with their files. They are shown before the task has read them. */
  readonly #asked = new Map<string, Message>();
  /** The answers of finished turns. */
  readonly #answers = new WeakMap<Turn, Message[]>();
  #transcript = new Transcript();
  #live: Live | null = null;
  /** The question whose answer the chat has read to its end, and the one whose answer it has stopped reading. */
  #finished: string | null = null;
  #stopped: string | null = null;
  #isLoaded = false;
  /** Counts the changes that the chat does not have. */
  #changes = 0;
  #isRendering = false;
  #failure: Error | null = null;
  #onSent: () => void = () => undefined;

  constructor(Chat: ChatClass, init: Init, task: RemoteTask, signal: AbortSignal) {
    this.#Chat = Chat;
    this.#task = task;
    this.#signal = signal;
    const onFinish: Init['onFinish'] = (end) => {
      this.#renderSoon();
      if (end.isAbort || end.isError || end.message.id === answerTo(this.#finished)) init.onFinish?.(end);
    };
    const transport = {
      resumeStreamIsReplay: true,
      sendMessages: (sending: Sending) => this.#send(sending),
      reconnectToStream: ({ abortSignal }: Partial<Sending>) =>
        this.#failure === null ? Promise.resolve(this.#resume(abortSignal)) : Promise.reject(this.#failure),
    };
    const chat = (this.chat = new Chat({ ...init, onFinish, transport }));
    const { addToolApprovalResponse: show } = chat;
    // The SDK would send it only after the stream has ended, and the stream waits for it.
    chat.addToolApprovalResponse = async (response) => {
      const { id: type, approved, reason } = response;
      await task.send({ type, approved, reason }, { idempotencyKey: type, signal });
      await show(response);
    };
    signal.addEventListener('abort', () => {
      this.#live?.close();
      this.#onSent();
    });
    void this.#follow();
  }

  /** Reads the conversation. After its end, reads it again when this page has sent a question, which may start another task. */
  async #follow(): Promise<void> {
    while (!this.#signal.aborted) {
      const sent = new Promise<void>((resolve) => (this.#onSent = resolve));
      let timer: ReturnType<typeof setTimeout> | undefined;
      try {
        await this.#read();
      } catch (error) {
        // A cursor is invalid once the name belongs to another conversation.
        const isAbsent = error instanceof RemoteError && ['NOT_FOUND', 'INVALID'].includes(error.code);
        if (isAbsent) timer = setTimeout(this.#onSent, ABSENT_MS);
        else this.#fail(error as Error);
      }
      await sent;
      clearTimeout(timer);
    }
  }

  async #read(): Promise<void> {
    this.#transcript = new Transcript();
    this.#isLoaded = false;
    this.#failure = null;
    let after: string | undefined;
    for (const follow of [false, true]) {
      for await (const piece of this.#task.output({ chain: true, follow, after, signal: this.#signal })) {
        after = piece.cursor;
        this.#take(piece);
      }
      this.#isLoaded = true;
      this.#renderSoon();
    }
    if (this.#awaited() !== undefined)
      this.#fail(new RemoteError('ALREADY_ENDED', 'The conversation has ended.'));
  }

  #fail(error: Error): void {
    this.#failure = error;
    this.#isLoaded = true;
    this.#outdate();
  }

  #take(piece: RemotePiece): void {
    const change = this.#transcript.take(piece);
    if (change === null) return;
    const turn = this.#transcript.turns.at(-1);
    if (change === 'rewritten' || turn === undefined || turn.question.id !== this.#live?.id) this.#outdate();
    else this.#live.push(change);
  }

  /** Ends the stream, if there is one, and has the messages rebuilt. */
  #outdate(): void {
    this.#live?.close();
    this.#changes += 1;
    this.#renderSoon();
  }

  /** In a timer, so that the chat has dealt with a stream that has just ended. */
  #renderSoon(): void {
    if (this.#isRendering || this.#changes === 0) return;
    this.#isRendering = true;
    setTimeout(() => void this.#render());
  }

  async #render(): Promise<void> {
    const changes = this.#changes;
    const awaited = this.#awaited();
    // The end of a request renders again.
    const isReady = (): boolean =>
      this.#isLoaded &&
      !this.#signal.aborted &&
      this.#live === null &&
      ['ready', 'error'].includes(this.chat.status);
    const isWanted = isReady() && (awaited === undefined || awaited.id !== this.#stopped);
    const messages: Message[] = [];
    for (const turn of isWanted ? [...this.#transcript.turns] : []) {
      const { question } = turn;
      const isResumed = question.id === awaited?.id && this.#failure === null;
      messages.push(
        this.#asked.get(question.id) ?? question,
        ...(isResumed ? [] : await this.#answerIn(turn)),
      );
    }
    this.#isRendering = false;
    if (!isWanted || !isReady()) return;
    // Later chunks of the awaited answer need no second try, because the stream begins with them.
    if (changes !== this.#changes && (awaited === undefined || awaited.id !== this.#awaited()?.id)) {
      this.#renderSoon();
      return;
    }
    this.#changes = 0;
    this.chat.messages =
      awaited === undefined || this.#turnOf(awaited.id) ? messages : [...messages, awaited];
    if (awaited !== undefined || this.#failure !== null) void this.chat.resumeStream();
  }

  /** The question whose answer comes next. A last answer that failed counts until the chat has had its error. */
  #awaited(): Message | undefined {
    const last = this.#transcript.turns.at(-1);
    if (last?.isDone === false) return last.question;
    const unread = [...this.#asked.values()].find(({ id }) => this.#turnOf(id) === undefined);
    const isNew = last?.written.at(-1)?.value.type === 'error' && last.question.id !== this.#finished;
    return unread ?? (isNew ? last.question : undefined);
  }

  #turnOf(id: string): Turn | undefined {
    return this.#transcript.turns.findLast(({ question }) => question.id === id);
  }

  /** Has a chat of its own build the message. */
  async #answerIn(turn: Turn): Promise<Message[]> {
    const known = this.#answers.get(turn);
    if (known !== undefined) return known;
    const { isDone } = turn;
    const stream = new ReadableStream<UiChunk>({
      start(controller) {
        for (const chunk of chunksIn(turn).filter(wellFormed())) controller.enqueue(chunk);
        controller.close();
      },
    });
    const builder = new this.#Chat({ transport: { reconnectToStream: () => Promise.resolve(stream) } });
    await builder.resumeStream();
    if (isDone) this.#answers.set(turn, builder.messages);
    return builder.messages;
  }

  #resume(signal: AbortSignal | undefined): ReadableStream<UiChunk> | null {
    const id = this.#isLoaded ? this.#awaited()?.id : undefined;
    if (id === undefined) return null;
    this.chat.messages = this.chat.messages.filter((message) => message.id !== answerTo(id));
    return this.#open(id, signal);
  }

  async #send({ trigger, messageId, messages, abortSignal }: Sending): Promise<ReadableStream<UiChunk>> {
    const question = messages.at(-1);
    if (trigger !== 'submit-message' || messageId !== undefined || question?.role !== 'user') {
      // The SDK has already taken messages off the page.
      this.#outdate();
      throw new RemoteError(
        'INVALID',
        'a conversation takes new questions only: it cannot be edited or regenerated',
      );
    }
    const { id, parts } = question;
    const isNext = this.#awaited() === undefined;
    this.#asked.set(id, question);
    const stream = this.#open(id, abortSignal);
    // The answer that is under way comes first.
    if (!isNext) this.#outdate();
    try {
      await this.#task.send({ type: 'question', id, parts }, { signal: this.#signal });
    } catch (error) {
      this.#asked.delete(id);
      if (this.#live?.id === id) this.#live.close();
      throw error;
    }
    this.#onSent();
    return stream;
  }

  /** The answer from its start. */
  #open(id: string, signal: AbortSignal | undefined): ReadableStream<UiChunk> {
    this.#live?.close();
    this.#stopped = null;
    let controller!: ReadableStreamDefaultController<UiChunk>;
    const isWellFormed = wellFormed();
    const live: Live = {
      id,
      push: (chunk) => {
        if (this.#live !== live || !isWellFormed(chunk)) return;
        controller.enqueue(chunk);
        if (chunk.type !== 'finish' && chunk.type !== 'error') return;
        this.#finished = id;
        live.close();
        if (this.#awaited() !== undefined) this.#changes += 1;
      },
      close: () => {
        this.#live = null;
        controller.close();
      },
    };
    const stop = (): void => {
      if (this.#live !== live) return;
      this.#live = null;
      this.#stopped = id;
    };
    const stream = new ReadableStream<UiChunk>({ start: (given) => void (controller = given), cancel: stop });
    signal?.addEventListener('abort', () => {
      if (this.#live !== live) return;
      stop();
      controller.close();
    });
    this.#live = live;
    for (const chunk of chunksIn(this.#turnOf(id))) live.push(chunk);
    return stream;
  }
}

function answerTo(id: string | null): string {
  return `${id}-answer`;
}
