/**
 * A client's token, and whose it is. Only `token()` knows who is signed in, so a token is kept no longer than it is in use, and whatever
 * was begun for one user ends when a token names another.
 */
import { TASK_TOKEN_PREFIX } from '../lib/task-token-prefix.ts';
import { abortable } from './waits.ts';

export interface Token {
  readonly text: string;
  readonly claims: {
    readonly id?: string;
    readonly type?: string;
    readonly name?: string;
    readonly as?: object;
  };
  /** Equal for tokens of the same task. */
  readonly task: string;
  /** Equal for tokens with the same task and `as`. They share their idempotency keys. */
  readonly owner: string;
  /** By this page's clock, which may differ from the server's. */
  readonly renewAt: number;
}

/** Whom a client acts for. It is replaced when that may have changed. */
export interface User {
  /** That of the first token, once there is one. */
  owner?: string;
}

/** `failed` and `recovered` are about `token()`. With `otherCaller`, only the token's `as` has changed. */
export type TokenChange = 'failed' | 'recovered' | 'otherCaller' | 'otherTask' | 'signedOut';

const TOKEN_WAIT_MS = 15_000;
/** Nobody signs out, and another user in, within this time. */
const PAUSE_MS = 5_000;

const all = new Set<WeakRef<Tokens>>();
const collected = new FinalizationRegistry<WeakRef<Tokens>>((each) => all.delete(each));

/**
 * Call it when your backend has ended the session. Every client of the page drops its token and what it shows, and rejects the writes that
 * still wait. A client that has a subscriber keeps calling `token()`, and so shows the next user's data.
 */
export function signOut(): void {
  for (const each of [...all]) each.deref()?.signOut();
}

export class Tokens {
  user: User = {};
  /** Why `token()` has failed since it last gave this user a token. Nothing may be shown meanwhile. */
  failure: { readonly cause: unknown } | null = null;
  readonly #ask: () => string | PromiseLike<string>;
  readonly #watchers = new Set<(change: TokenChange) => void>();
  /** This user's latest token. */
  #token: Token | null = null;
  #isDue = false;
  /** Resolves with null if the user was dropped meanwhile. */
  #renewal: Promise<Token | null> | null = null;
  #renewedAt = -Infinity;
  /** Before the user's first write, the time of their first token. */
  #wroteAt = -Infinity;
  #readers = 0;

  constructor(ask: () => string | PromiseLike<string>) {
    this.#ask = ask;
    const reference = new WeakRef(this);
    all.add(reference);
    collected.register(this, reference);
  }

  /** Returns the function that ends the watch. */
  watch(onChange: (change: TokenChange) => void): () => void {
    this.#watchers.add(onChange);
    return () => this.#watchers.delete(onChange);
  }

  /** Whether what this user has asked for may be shown. */
  shows(user: User): boolean {
    return user === this.user && this.failure === null;
  }

  /** Call when a write is made. Returns the user to whom it belongs. */
  beginWrite(): User {
    this.#isDue ||= Date.now() - this.#wroteAt >= PAUSE_MS;
    this.#wroteAt = Date.now();
    return this.user;
  }

  /** Call before a read that is not a subscription. */
  beginRead(): void {
    this.#isDue ||= Date.now() - this.#renewedAt >= PAUSE_MS;
  }

  /** Call when a subscription begins. The user is dropped when the last has called the returned function. */
  subscribe(): () => void {
    // A write has left this token behind.
    if (this.#readers === 0 && this.#token !== null) {
      if (Date.now() - this.#wroteAt >= PAUSE_MS) this.#drop();
      else this.#isDue = true;
    }
    this.beginRead();
    this.#readers += 1;
    return () => {
      if ((this.#readers -= 1) === 0) this.#drop();
    };
  }

  signOut(): void {
    this.#drop();
    this.#tell('signedOut');
  }

  /** The server has refused it. */
  discard(token: Token): void {
    this.#isDue ||= token === this.#token;
  }

  /** Concurrent requests share one renewal. Throws what `token()` throws, or the signal's reason. */
  async current(signal: AbortSignal): Promise<Token> {
    for (;;) {
      signal.throwIfAborted();
      if (this.#token !== null && !this.#isDue && Date.now() < this.#token.renewAt) return this.#token;
      const token = await abortable((this.#renewal ??= this.#renew()), signal);
      if (token !== null && token === this.#token) return token;
    }
  }

  async #renew(): Promise<Token | null> {
    const { user } = this;
    const asking = new Promise<string>((resolve) => resolve(this.#ask()));
    const [outcome] = await Promise.allSettled([
      abortable(asking, AbortSignal.timeout(TOKEN_WAIT_MS)).then(parseToken),
    ]);
    if (user !== this.user) return null;
    this.#renewal = null;
    this.#isDue = outcome.status === 'rejected';
    if (outcome.status === 'fulfilled') return this.#take(outcome.value);
    if (this.#token !== null && this.failure === null) {
      this.failure = { cause: outcome.reason };
      this.#tell('failed');
    }
    throw outcome.reason;
  }

  #take(token: Token): Token {
    const [last, hasFailed] = [this.#token, this.failure !== null];
    [this.#token, this.failure, this.#renewedAt] = [token, null, Date.now()];
    if (last === null) {
      this.user.owner ??= token.owner;
      this.#wroteAt = Date.now();
    } else if (last.owner !== token.owner) {
      this.user = { owner: token.owner };
      this.#tell(last.task === token.task ? 'otherCaller' : 'otherTask');
    } else if (hasFailed) this.#tell('recovered');
    return token;
  }

  #drop(): void {
    [this.user, this.#token, this.#renewal, this.failure] = [{}, null, null, null];
  }

  #tell(change: TokenChange): void {
    for (const watcher of [...this.#watchers]) watcher(change);
  }
}

function parseToken(given: unknown): Token {
  const text = typeof given === 'string' ? given.trim() : '';
  if (!text.startsWith(TASK_TOKEN_PREFIX))
    throw new Error('token must resolve with the text of a task token');
  const binary = atob((text.split('.')[2] ?? '').replaceAll('-', '+').replaceAll('_', '/'));
  const json = new TextDecoder().decode(Uint8Array.from(binary, (each) => each.charCodeAt(0)));
  const claims = JSON.parse(json) as Token['claims'] & { readonly iat: number; readonly exp: number };
  const task = JSON.stringify([claims.id, claims.type, claims.name]);
  const owner = JSON.stringify([task, claims.as], withSortedFields);
  return { text, claims, task, owner, renewAt: Date.now() + ((claims.exp - claims.iat) * 1_000) / 2 };
}

function withSortedFields(_field: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}
