/** Sends a page's messages in order. Each has an idempotency key, so that repeating it stores it once. */
import { GENERATED_KEY_PREFIX } from '../lib/generated-key-prefix.ts';
import { abortable, RemoteError, type Call, type Connection } from './connection.ts';

export interface RemoteSendOptions {
  /** A message with the same key is stored once, also after a reload. Default: a random key for this call. */
  readonly idempotencyKey?: string | undefined;
  /** How long the call may take, with its retries. Default 60 s. After `TIMEOUT`, the message may have been stored. */
  readonly timeoutMs?: number | undefined;
  /** Stops waiting, but does not withdraw a message that was stored. */
  readonly signal?: AbortSignal | undefined;
}

const TIMEOUT_MS = 60_000;
/** How long a request that waits for its answer holds up later messages. */
const FIRST_WAIT_MS = 1_000;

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
  readonly #connection: Connection;
  /** Settles when every message so far is stored or given up. */
  #tail: Promise<unknown> = Promise.resolve();

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Later messages leave when this has resolved. */
  holdUntil(ready: Promise<void>): void {
    this.#tail = this.#tail.then(() => ready);
  }

  /** Resolves with the receipt, or the response that has the answer. For `calls`, `message` has `method` and `argument`. */
  async send(
    route: 'messages' | 'requests' | 'calls',
    message: unknown,
    options: RemoteSendOptions = {},
  ): Promise<unknown> {
    const { idempotencyKey = generatedKey(), timeoutMs = TIMEOUT_MS } = options;
    if (!/^[ -~]+$/.test(idempotencyKey))
      throw new RemoteError('INVALID', 'idempotencyKey must be printable ASCII');
    options.signal?.throwIfAborted();
    const stop = new AbortController();
    let lastFailure = '';
    const call: Call = {
      route,
      // A copy, because the caller may change the message while it waits.
      body: JSON.parse(
        route === 'calls' ? JSON.stringify(message, refuseLoss) : JSON.stringify({ message }),
      ) as object,
      headers: { 'Content-Type': 'application/json', 'Idempotency-Key': idempotencyKey },
      signal: stop.signal,
      onRetry: (error) => (lastFailure = `; the last error was: ${error.message}`),
    };
    const abort = (): void => stop.abort(options.signal?.reason);
    options.signal?.addEventListener('abort', abort);
    const timer = setTimeout(() => {
      stop.abort(
        new RemoteError(
          'TIMEOUT',
          `no answer within ${timeoutMs} ms; the message may have been stored${lastFailure}`,
          true,
        ),
      );
    }, timeoutMs);
    const query = route === 'messages' ? {} : { timeout_ms: FIRST_WAIT_MS };
    const stored = this.#tail.then(() => this.#connection.request({ ...call, query }));
    // The caller gets the error.
    this.#tail = stored.catch(() => undefined);
    try {
      let answer = await abortable(stored, stop.signal);
      while (answer.status === 202) answer = await this.#connection.request(call);
      return answer.body;
    } finally {
      clearTimeout(timer);
      options.signal?.removeEventListener('abort', abort);
    }
  }
}
