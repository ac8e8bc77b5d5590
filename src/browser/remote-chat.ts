/**
 * A `Chat` of the AI SDK that shows the conversation of a task. The SDK's own requests do not fit it: text can be withdrawn, other pages
 * ask too, and a question may wait behind an answer. So the chat makes none. Its methods send messages to the task, and `ChatView` sets
 * what it shows.
 */
import type { ApprovalResponse, SdkChat, ChatClass, ToolOutput } from './chat-answer.ts';
import { ChatView, isOpen, type ChatInit, type OwnQuestion, type TurnState } from './chat-view.ts';
import { Connection, RemoteError, type RemoteOptions } from './connection.ts';
import { generatedKey, MessageSender, randomKey } from './message-sender.ts';
import { toolRequestsIn, type Message } from './transcript.ts';

export interface RemoteChatOptions extends RemoteOptions {
  /** Closes the connection. Default: it stays open as long as the page. */
  readonly signal?: AbortSignal | undefined;
}

type OptionsOf<Class> = Class extends new (options: infer Options) => object ? Options : never;
type InstanceOf<Class> = Class extends new (options: never) => infer Instance ? Instance : never;

/** What the SDK gives a transport. */
interface Sending {
  readonly trigger: string;
  readonly messages: readonly Message[];
  readonly body?: object;
  readonly metadata?: unknown;
}

const views = new WeakMap<object, ChatView>();

/**
 * `remoteChat(Chat, options)` takes the class from `@ai-sdk/react`, and returns a chat for `useChat({ chat })`. It shows the conversation
 * of the task that the token names, whose handler uses `chatSession`. Options of the class, such as `onFinish`, are passed on.
 */
export function remoteChat<Class extends new (options: never) => object>(
  Chat: Class,
  options: RemoteChatOptions & Omit<OptionsOf<Class>, 'transport' | 'messages'>,
): InstanceOf<Class> {
  if (typeof Chat !== 'function')
    throw new RemoteError('INVALID', 'Chat must be the class from @ai-sdk/react');
  const { url, token, signal = new AbortController().signal, ...init } = options;
  return new ChatActions(Chat as unknown as ChatClass, init, new Connection({ url, token }), signal)
    .chat as InstanceOf<Class>;
}

/**
 * `turnOf(chat, message)` returns the state of the turn to which a message belongs, even after later turns or a reload. Each change of
 * that state also updates the chat's `messages`. Returns undefined for a message that the chat does not have.
 */
export function turnOf(chat: object, { id }: { readonly id: string }): TurnState | undefined {
  const view = views.get(chat);
  if (view === undefined) throw new RemoteError('INVALID', 'chat must be the result of remoteChat');
  return view.rows.findLast(({ question, answer }) => question.id === id || answer?.message?.id === id)
    ?.state;
}

class ChatActions {
  readonly chat: SdkChat;
  readonly #Chat: ChatClass;
  readonly #view: ChatView;
  readonly #sender: MessageSender;
  readonly #signal: AbortSignal;
  /** The latest question that may not have been stored. If it is sent again unchanged, it keeps its key, and so is stored once. */
  #doubtful: { readonly json: string; readonly key: string } | undefined;

  constructor(Chat: ChatClass, init: ChatInit, connection: Connection, signal: AbortSignal) {
    const chat = (this.chat = new Chat(init));
    this.#Chat = Chat;
    this.#view = new ChatView(chat, { Chat, init }, connection, signal);
    this.#sender = new MessageSender(connection);
    this.#signal = signal;
    views.set(chat, this.#view);
    chat.sendMessage = (message, options) => {
      if (message !== undefined && message !== null)
        return this.#ask((draft) => draft.sendMessage(message, options));
      // Without a message, the SDK repeats a failed request, or continues after a tool. The task does the latter by itself.
      return chat.error === undefined ? this.#answered(this.#view.current?.id) : chat.regenerate(options);
    };
    chat.regenerate = (options) => this.#ask((draft) => draft.regenerate(options));
    chat.stop = () => this.#stop(this.#view.current?.id);
    chat.resumeStream = () => this.#resume();
    chat.addToolApprovalResponse = (response) => this.#decide(response);
    chat.addToolOutput = chat.addToolResult = (output) => this.#giveOutput(output);
  }

  /** Lets a copy of the chat make the request. So the SDK reads the files, checks the ids, and finds the question to regenerate. */
  async #ask(request: (draft: SdkChat) => Promise<void>): Promise<void> {
    let asking: Promise<void> | undefined;
    const sendMessages = (sending: Sending): Promise<ReadableStream> => {
      asking = this.#submit(sending);
      return Promise.resolve(new ReadableStream({ start: (controller) => controller.close() }));
    };
    const draft = new this.#Chat({ generateId: this.chat.generateId, transport: { sendMessages } });
    draft.messages = [...this.chat.messages];
    await request(draft);
    await asking;
  }

  async #submit({ trigger, messages, body, metadata }: Sending): Promise<void> {
    const view = this.#view;
    const question = messages.at(-1);
    if (question === undefined) return;
    const { rows, unread } = view;
    const isUnsent = unread.get(question.id)?.error !== undefined;
    const index = isUnsent ? -1 : rows.findIndex((row) => row.question.id === question.id);
    const address = index < 0 ? { id: question.id } : { id: randomKey(), replaces: question.id };
    const own: OwnQuestion = { ...address, question, isStored: false };
    const content =
      index >= 0 && trigger === 'regenerate-message'
        ? { type: 'regenerate-answer' }
        : {
            type: index < 0 ? 'question' : 'edit-question',
            parts: question.parts,
            messageMetadata: question.metadata,
          };
    for (const [id, { error }] of unread) if (error !== undefined) unread.delete(id);
    unread.set(own.id, own);
    try {
      if (question.role !== 'user') throw new RemoteError('INVALID', 'a page can send only user messages');
      if (rows[index]?.turn?.isEditable === false)
        throw new RemoteError(
          'INVALID',
          'This message cannot be changed, because its chatSession had no history.',
        );
      view.show();
      await this.#store({ ...content, ...address, body, metadata });
      own.isStored = true;
      view.reader.wake();
      // The task reads an edit only after the answers that it replaces.
      if (index >= 0) for (const { id } of rows.slice(index).filter(isOpen)) await this.#stop(id);
    } catch (error) {
      own.error = error as Error;
      // It was the question of a user who has gone.
      if (!unread.has(own.id) && error instanceof RemoteError && error.code === 'USER_CHANGED')
        view.report(error);
      view.show();
    }
    view.update();
    await this.#answered(own.id);
  }

  async #store(message: object): Promise<void> {
    const json = JSON.stringify(message);
    const key = this.#doubtful?.json === json ? this.#doubtful.key : generatedKey();
    try {
      await this.#send(message, key);
    } catch (error) {
      this.#doubtful = { json, key };
      throw error;
    }
  }

  async #stop(id: string | undefined): Promise<void> {
    if (id === undefined) return;
    const view = this.#view;
    view.stopped.add(id);
    view.show();
    try {
      await this.#send({ type: 'stop-answer', id });
    } catch (error) {
      if (this.#signal.aborted) return;
      // Without the grant, Stop only hides the rest of the answer.
      if (error instanceof RemoteError && error.code === 'FORBIDDEN') {
        // oxlint-disable-next-line no-console -- a page has no other log
        console.warn('The answer goes on unseen, because the task token may not send "stop-answer".');
        return;
      }
      view.stopped.delete(id);
      view.report(error as Error);
      view.update();
    }
  }

  #resume(): Promise<void> {
    const view = this.#view;
    view.stopped.clear();
    view.reader.wake();
    view.show();
    view.update();
    return this.#answered(view.current?.id);
  }

  async #decide(response: ApprovalResponse): Promise<void> {
    const { id: type, approved, reason } = response;
    try {
      await this.#send({ type, approved, reason }, type);
    } catch (error) {
      // Another page has decided first, or the task has failed. The output shows either.
      if (error instanceof RemoteError && error.code === 'CONFLICT') return;
      throw error;
    }
    await this.#view.current?.answer?.decided(response);
    this.#view.show();
  }

  /** A page sees a call before the task waits for its result, and a quick user may answer in between. */
  async #giveOutput({ toolCallId, output, errorText }: ToolOutput): Promise<void> {
    const view = this.#view;
    const id = view.current?.id;
    const request = (): string | undefined =>
      toolRequestsIn(view.current?.turn).find(({ toolCall }) => toolCall.toolCallId === toolCallId)?.type;
    const isAwaited = (): boolean => {
      const { current } = view;
      const latest = current?.turn?.written.findLast(({ value }) => value.toolCallId === toolCallId);
      return current?.id === id && latest !== undefined && !latest.value.type.startsWith('tool-output');
    };
    await view.until(() => !isAwaited() || request() !== undefined);
    const type = isAwaited() ? request() : undefined;
    if (type === undefined) return;
    try {
      await this.#send({ type, output, errorText }, type);
    } catch (error) {
      const code = error instanceof RemoteError ? error.code : null;
      // With `CONFLICT`, another page was first.
      if (code === 'TOO_LARGE' || code === 'INVALID')
        await this.#send({ type, errorText: `The result was refused: ${(error as Error).message}` }, type);
      else if (code !== 'CONFLICT' && !this.#signal.aborted) throw error;
    }
  }

  #answered(id: string | undefined): Promise<void> {
    return this.#view.until(() => !this.#view.rows.some((row) => row.id === id && isOpen(row)));
  }

  #send(message: object, idempotencyKey?: string): Promise<unknown> {
    return this.#sender.send('messages', message, { idempotencyKey, signal: this.#signal });
  }
}
