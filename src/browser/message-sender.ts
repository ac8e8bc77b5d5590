/** Sends a page's messages in order. Each has an idempotency key, so that repeating it stores it once. */
import { GENERATED_KEY_PREFIX } from '../lib/generated-key-prefix.ts';
import { RemoteError, type Connection } from './connection.ts';
import { disown, PageOutbox, type PageMessage } from './outbox.ts';
import type { Tokens } from './tokens.ts';
import { abortable } from './waits.ts';

export interface RemoteSendOptions {
  /** A message with the same key is stored once, also after a reload. Default: a random key for this call. */
  readonly idempotencyKey?: string | undefined;
  /** How long the call may take, with its retries. Default 60 s. After `TIMEOUT`, the message may have been stored. */
  readonly timeoutMs?: number | undefined;
  /** Stops waiting, but does not withdraw a message that was stored. */
  readonly signal?: AbortSignal | undefined;
}

const TIMEOUT_MS = 60_000;

export function randomKey(): string {
  return crypto.getRandomValues(new Uint32Array(4)).join('-');
}

/** An idempotency key that serves only the retries of one message. */
export function generatedKey(): string {
  return GENERATED_KEY_PREFIX + randomKey();
}

/** JSON would silently make null or an empty object of these values. */
function refuseLoss(field: string, value: unknown): unknown {
  const isCollection = value instanceof Map || value instanceof Set;
  if (!isCollection && (typeof value !== 'number' || Number.isFinite(value))) return value;
  throw new RemoteError(
    'INVALID',
    `${field} is ${isCollection ? 'a Map or Set' : value}, which JSON cannot carry`,
  );
}

export class MessageSender {
  readonly #outbox: PageOutbox;
  readonly #tokens: Tokens;

  constructor(connection: Connection) {
    this.#outbox = new PageOutbox(connection);
    this.#tokens = connection.tokens;
  }

  /** Later messages leave when this has resolved. */
  holdUntil(ready: Promise<void>): void {
    this.#outbox.holdUntil(ready);
  }

  /** Resolves with the receipt, or the response that has the answer. For `calls`, `message` has `method` and `argument`. */
  async send(
    route: PageMessage['route'],
    message: unknown,
    options: RemoteSendOptions = {},
  ): Promise<unknown> {
    const { idempotencyKey = generatedKey(), timeoutMs = TIMEOUT_MS } = options;
    if (!/^[ -~]+$/.test(idempotencyKey))
      throw new RemoteError('INVALID', 'idempotencyKey must be printable ASCII');
    options.signal?.throwIfAborted();
    const stop = new AbortController();
    let lastFailure = '';
    const outgoing: PageMessage = {
      route,
      // A copy, because the caller may change the message while it waits.
      body: JSON.parse(
        route === 'calls' ? JSON.stringify(message, refuseLoss) : JSON.stringify({ message }),
      ) as object,
      // A header loses these spaces, and the key must be the same in a batch.
      key: idempotencyKey.trim(),
      stop,
      user: this.#tokens.beginWrite(),
      mayBeStored: false,
      onRetry: (error) => (lastFailure = `; the last error was: ${error.message}`),
    };
    const abort = (): void => stop.abort(options.signal?.reason);
    options.signal?.addEventListener('abort', abort);
    const unwatch = this.#tokens.watch((change) => change === 'signedOut' && disown(outgoing));
    const timer = setTimeout(() => {
      stop.abort(
        new RemoteError(
          'TIMEOUT',
          `no reply within ${timeoutMs} ms; the message may have been stored${lastFailure}`,
          true,
        ),
      );
    }, timeoutMs);
    try {
      return (await abortable(this.#outbox.add(outgoing), stop.signal)).body;
    } finally {
      clearTimeout(timer);
      unwatch();
      options.signal?.removeEventListener('abort', abort);
    }
  }
}
