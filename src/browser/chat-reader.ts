/** Keeps a transcript up to date: it loads the latest turns, then follows the output from there, and loads earlier turns meanwhile. */
import { RemoteError, type Connection } from './connection.ts';
import type { RemotePiece } from './remote-task.ts';
import { Transcript, type Message, type TurnsPage } from './transcript.ts';

/** How often a conversation that has not begun is looked for. Another page may begin it. */
const ABSENT_MS = 5_000;
/** After this many failures, the latest turns are read from the output instead. */
const FIRST_PAGE_TRIES = 3;

export class ChatReader {
  transcript = new Transcript();
  /** The questions that were waiting for their turn when the conversation was loaded. */
  queued: readonly Message[] = [];
  /** Why nothing more is read. `ALREADY_ENDED` is the normal end of the task. */
  failure: RemoteError | null = null;
  readonly #connection: Connection;
  readonly #signal: AbortSignal;
  readonly #onChange: () => void;
  #hasSent = false;
  #onSent: () => void = () => undefined;

  constructor(connection: Connection, signal: AbortSignal, onChange: () => void) {
    this.#connection = connection;
    this.#signal = signal;
    this.#onChange = onChange;
    signal.addEventListener('abort', () => this.#onSent());
    void this.#run();
  }

  /** Reads again if reading has ended. Call when a question is stored, because it may have started a task. */
  wake(): void {
    this.failure = null;
    this.#hasSent = true;
    this.#onSent();
  }

  async #run(): Promise<void> {
    while (!this.#signal.aborted) {
      const sent = new Promise<void>((resolve) => (this.#onSent = resolve));
      let timer: ReturnType<typeof setTimeout> | undefined;
      this.failure = null;
      try {
        await this.#read();
        this.failure = new RemoteError('ALREADY_ENDED', 'The conversation has ended.');
      } catch (error) {
        // A cursor is invalid once the name belongs to another conversation.
        const isAbsent = error instanceof RemoteError && ['NOT_FOUND', 'INVALID'].includes(error.code);
        if (isAbsent) timer = setTimeout(this.#onSent, ABSENT_MS);
        else this.failure = error as RemoteError;
      }
      this.#onChange();
      await sent;
      clearTimeout(timer);
    }
  }

  async #read(): Promise<void> {
    const transcript = new Transcript();
    // A proxy may not pass the route.
    const page = await this.#page(undefined, FIRST_PAGE_TRIES).catch(() => null);
    // The server may not know yet of the task that a question has started. The route of the output waits for it.
    if (page?.task_id === null && !this.#hasSent)
      throw new RemoteError('NOT_FOUND', 'The conversation has not begun.');
    let after = page?.after ?? undefined;
    transcript.prepend(page?.turns ?? []);
    for await (const piece of page?.pieces ?? this.#output({ follow: false })) {
      transcript.take(piece);
      if (page === null) after = piece.cursor;
    }
    for (const turn of transcript.turns) turn.isPast = turn.isDone;
    this.transcript = transcript;
    this.queued = page?.queued ?? [];
    this.#onChange();
    const earlier = this.#loadEarlier(transcript, page?.next_cursor ?? null);
    for await (const piece of this.#output({ after })) if (transcript.take(piece)) this.#onChange();
    await earlier;
  }

  async #loadEarlier(transcript: Transcript, first: string | null): Promise<void> {
    for (let cursor = first; cursor !== null && transcript === this.transcript;) {
      // Only a lasting refusal comes here, such as that of a deleted conversation. The reader of the output reports it.
      const page = await this.#page(cursor).catch(() => null);
      transcript.prepend(page?.turns ?? []);
      cursor = page?.next_cursor ?? null;
      this.#onChange();
    }
  }

  async #page(cursor: string | undefined, tries?: number): Promise<TurnsPage> {
    const { body } = await this.#connection.request(
      { route: 'turns', query: { cursor }, signal: this.#signal },
      tries,
    );
    return body as TurnsPage;
  }

  async *#output(query: {
    readonly follow?: boolean;
    readonly after?: string | undefined;
  }): AsyncGenerator<RemotePiece> {
    const call = { route: 'output', query: { ...query, chain: true }, signal: this.#signal } as const;
    for await (const { event, data } of this.#connection.events(call))
      if (event !== 'end') yield data as RemotePiece;
  }
}
