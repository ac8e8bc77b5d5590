/** Any task as a page sees it: messages to it, and its output. */
import type { LogPiece, OutputPiece } from '../runtime/output/pieces.ts';
import { Connection, userChanged, type RemoteOptions } from './connection.ts';
import { MessageSender, type RemoteSendOptions } from './message-sender.ts';
import type { AnswerOf, MessageTo } from './task-types.ts';

/** A page never gets log lines. */
export type RemotePiece = Exclude<OutputPiece, LogPiece>;

export interface RemoteOutputOptions {
  /** The `cursor` of the last piece that was already read. Default: from the start. */
  readonly after?: string | undefined;
  /** With false, the iterator ends after the output so far, and does not wait for the task to end. Default true. */
  readonly follow?: boolean | undefined;
  /** Includes the output of the task's predecessors and successors. */
  readonly chain?: boolean | undefined;
  /** Also the output of its descendants, if the token grants that. */
  readonly descendants?: boolean | undefined;
  /** Stops reading. The iterator then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

export interface RemoteTask<Type = unknown> {
  /** Resolves when the message is stored. Messages are stored in the order of the calls. */
  send(
    message: MessageTo<Type>,
    options?: RemoteSendOptions,
  ): Promise<{ readonly id: string; readonly number: number }>;
  /** Like `send`, but resolves with the task's reply. Throws `RemoteRejection` with its error, or `ALREADY_ENDED` if it ends first. */
  request<const Sent extends MessageTo<Type>>(
    message: Sent,
    options?: RemoteSendOptions,
  ): Promise<AnswerOf<Type, Sent>>;
  /**
   * Yields each piece of output once, across reconnects. Throws `NOT_FOUND` if there is no such task, and `USER_CHANGED` if the user has
   * signed out or changed.
   */
  output(options?: RemoteOutputOptions): AsyncGenerator<RemotePiece>;
}

/** A client for the task that the token names. It connects on first use. `remoteTask<typeof checkout>` types its messages and answers. */
export function remoteTask<Type = unknown>(options: RemoteOptions): RemoteTask<Type> {
  const connection = new Connection(options);
  const sender = new MessageSender(connection);
  return {
    async send(message, sending) {
      const receipt = (await sender.send('messages', message, sending)) as {
        task_id: string;
        number: number;
      };
      return { id: receipt.task_id, number: receipt.number };
    },
    async request(message, sending) {
      return ((await sender.send('requests', message, sending)) as { answer: never }).answer;
    },
    async *output({ signal, ...query } = {}) {
      signal?.throwIfAborted();
      const { tokens } = connection;
      const stop = new AbortController();
      const abort = (): void => stop.abort(signal?.reason);
      signal?.addEventListener('abort', abort);
      const unsubscribe = tokens.subscribe();
      const { user } = tokens;
      const unwatch = tokens.watch(() => tokens.user !== user && stop.abort(userChanged()));
      try {
        for await (const { event, data } of connection.events({
          route: 'output',
          query,
          signal: stop.signal,
        })) {
          stop.signal.throwIfAborted();
          if (event !== 'end') yield data as RemotePiece;
        }
      } finally {
        signal?.removeEventListener('abort', abort);
        unwatch();
        unsubscribe();
      }
    },
  };
}
