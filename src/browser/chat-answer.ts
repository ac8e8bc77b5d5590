/** Builds the message of one answer from its chunks. A hidden chat of the page's own class does that, so the result is the SDK's. */
import { chunksIn, wellFormed, type Message, type Turn, type UiChunk } from './transcript.ts';

export interface ApprovalResponse {
  readonly id: string;
  readonly approved: boolean;
  readonly reason?: string;
}

export interface ToolOutput {
  readonly toolCallId: string;
  readonly output?: unknown;
  readonly errorText?: string;
}

/** What is used of the SDK's class. `setStatus` is protected, and all else is public. */
export interface SdkChat {
  messages: Message[];
  readonly error: Error | undefined;
  readonly generateId: () => string;
  setStatus(state: { status: string; error: Error | undefined }): void;
  sendMessage: (message?: object | null, options?: object) => Promise<void>;
  regenerate: (options?: object) => Promise<void>;
  stop: () => Promise<void>;
  resumeStream: () => Promise<void>;
  addToolApprovalResponse: (response: ApprovalResponse) => unknown;
  addToolOutput: (output: ToolOutput) => unknown;
  addToolResult: (output: ToolOutput) => unknown;
}

export type ChatClass = new (init: object) => SdkChat;

export interface Schemas {
  readonly messageMetadataSchema?: unknown;
  readonly dataPartSchemas?: unknown;
}

/** Follows each batch of chunks. When `onData` gets it, the chat has processed them. */
const MARKER = { type: 'data-conclave-marker', transient: true, data: null };

export class AnswerBuilder {
  /** Undefined until the answer has begun. A new object after each change. */
  message: Message | undefined;
  /** The turn's error, or that of a schema. */
  error: Error | undefined;
  /** Whether `message` is final. */
  isDone = false;
  readonly #turn: Turn;
  readonly #builder: SdkChat;
  readonly #isWellFormed = wellFormed();
  #controller!: ReadableStreamDefaultController<UiChunk>;
  #onProcessed: () => void = () => undefined;
  #taken = 0;

  constructor(Chat: ChatClass, turn: Turn, { messageMetadataSchema, dataPartSchemas }: Schemas) {
    const stream = new ReadableStream<UiChunk>({ start: (given) => void (this.#controller = given) });
    this.#turn = turn;
    this.#builder = new Chat({
      messageMetadataSchema,
      dataPartSchemas,
      transport: { reconnectToStream: () => Promise.resolve(stream) },
      onData: ({ type }: UiChunk) => type === MARKER.type && this.#onProcessed(),
    });
    void this.#builder.resumeStream().then(() => this.#onProcessed());
  }

  get isBehind(): boolean {
    return !this.isDone && (this.#turn.isDone || this.#taken < this.#turn.written.length);
  }

  /** Adds the turn's new chunks to the message, and returns them. One call at a time. */
  async catchUp(): Promise<UiChunk[]> {
    const { written, isDone } = this.#turn;
    const chunks = chunksIn({ written: written.slice(this.#taken) }).filter(this.#isWellFormed);
    this.#taken = written.length;
    await new Promise<void>((resolve) => {
      this.#onProcessed = resolve;
      // Copies, because the SDK changes a data part in place.
      for (const chunk of chunks) this.#controller.enqueue({ ...chunk });
      if (isDone) this.#controller.close();
      else this.#controller.enqueue(MARKER);
    });
    this.error = this.#builder.error;
    this.isDone = isDone || this.error !== undefined;
    this.#copy();
    return this.error === undefined ? chunks : chunks.filter(({ type }) => !type.startsWith('data-'));
  }

  /** Shows the decision before the task has read it. */
  async decided(response: ApprovalResponse): Promise<void> {
    await this.#builder.addToolApprovalResponse(response);
    this.#copy();
  }

  #copy(): void {
    const built = this.#builder.messages.at(-1);
    this.message = built && { ...built, parts: built.parts.map((part) => ({ ...part })) };
  }
}
