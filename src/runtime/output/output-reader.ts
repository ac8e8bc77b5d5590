/** Reads one task's output: subscribes to it, polls the task, and fetches from agents and the store what the `Sequencer` asks for. */
import { ConclaveError } from '../../domain/base/errors.ts';
import type { AgentId } from '../../domain/base/ids.ts';
import { missingTaskText } from '../../domain/tasks/missing-task.ts';
import { isIdName } from '../../lib/parse/name.ts';
import type { Incoming, RequestOutcome, Subscription } from '../../ports.ts';
import { contentTypes, DEPTH_FORWARDED_MAX, encode } from '../../wire/encoding/codec.ts';
import {
  BacklogReplySchema,
  OutputSchema,
  type StoredOutputPage,
  type StoredOutputQuery,
} from '../../wire/messages/output.ts';
import { validatorFor } from '../../wire/validation/validator.ts';
import { answered } from '../messaging/answered.ts';
import type { Dependencies } from '../messaging/dependencies.ts';
import { Timeout } from '../messaging/timeout.ts';
import { hasEnded, isBeyond, type OutputFacts } from './attempt-plan.ts';
import { positionOf, type OutputOptions, type OutputPiece } from './pieces.ts';
import { Sequencer, type BacklogQuery, type StoreQuery } from './sequencer.ts';

export interface OutputReaderOptions extends Dependencies, OutputOptions {
  readonly id: string;
  /** Returns the task as it is now. A retryable error is retried while following. */
  readonly look: () => Promise<OutputFacts>;
  /** Returns a page of the task's stored output. A retryable error is retried while following. */
  readonly load: (query: StoredOutputQuery) => Promise<StoredOutputPage>;
  /** Counts the restores that the source of `look` has noticed. */
  readonly restores: () => number;
  /** For a source that may lag: resolves when it has everything that is committed. */
  readonly catchUp?: () => Promise<void>;
  /** Limit on published pieces that wait for a slow consumer. Default 16 MiB. */
  readonly heldBytesMax?: number;
}

type Result = IteratorResult<OutputPiece, undefined>;

/** The task is polled after this long, and then at doubling intervals. The start or end of an attempt resets the interval. */
const POLL_MS_MIN = 10;
const POLL_MS_MAX = 1_000;
const FETCH_MS = 2_000;
const REFETCH_MS = 250;
/** How long an agent that has missing pieces may be unreachable before they become a gap. It may be reconnecting. */
const PATIENCE_MS = 3_000;
const outputValidator = validatorFor(OutputSchema, DEPTH_FORWARDED_MAX);
const replyValidator = validatorFor(BacklogReplySchema, DEPTH_FORWARDED_MAX);
const headers = { 'Content-Type': contentTypes.json };
const done: Result = { done: true, value: undefined };

/** Starts at the first `next`, and polls only while a `next` is pending. */
export class OutputReader implements AsyncIterableIterator<OutputPiece> {
  readonly #options: OutputReaderOptions;
  #sequencer: Sequencer;
  /** The count of restores at the latest look. */
  #restores = 0;
  readonly #waiters: { resolve(result: Result): void; reject(error: unknown): void }[] = [];
  readonly #poll: Timeout;
  readonly #refetch: Timeout;
  /** Since when each agent has failed to answer. */
  readonly #silentSince = new Map<string, number>();
  #subscriptions: Subscription[] | null = null;
  #abandonFetch: (() => void) | null = null;
  #pollMs = 0;
  #heardAt = -Infinity;
  #isLooking = false;
  #isLoading = false;
  #isClosed = false;
  /** For the next call of `next`. */
  #failure: { readonly error: unknown } | null = null;

  /** Throws `INVALID` for a bad cursor. */
  constructor(options: OutputReaderOptions) {
    const { clock, after } = options;
    this.#options = options;
    this.#sequencer = this.#newSequencer(after);
    this.#poll = new Timeout(clock);
    this.#refetch = new Timeout(clock);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.#waiters.push({ resolve, reject });
      if (this.#subscriptions === null && !this.#isClosed) this.#open();
      this.#pump();
    });
  }

  return(): Promise<Result> {
    this.#close(null);
    return Promise.resolve(done);
  }

  #newSequencer(after?: string): Sequencer {
    const { follow = true, heldBytesMax = 16 * 1_048_576 } = this.#options;
    return new Sequencer(positionOf(after), { isFollowing: follow, heldBytesMax });
  }

  #open(): void {
    const { bus, subjects, id, signal } = this.#options;
    // The id becomes part of a subject, where a wildcard would match other tasks.
    if (typeof id !== 'string' || !isIdName(id)) {
      this.#close({ error: new ConclaveError('NOT_FOUND', missingTaskText(id, false)) });
      return;
    }
    const abort = (): void => this.#close({ error: signal?.reason });
    signal?.addEventListener('abort', abort);
    this.#subscriptions = [
      { close: () => signal?.removeEventListener('abort', abort) },
      bus.subscribe(subjects.output(id, '*'), (message) => this.#published(message)),
      bus.onStatus((status) => {
        if (status === 'closed')
          this.#close({ error: new ConclaveError('CLOSED', 'the connection to the fleet was closed') });
      }),
    ];
    if (signal?.aborted === true) abort();
  }

  #close(failure: { readonly error: unknown } | null): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#failure = failure;
    for (const each of this.#subscriptions ?? []) each.close();
    this.#abandonFetch?.();
    this.#poll.clear();
    this.#refetch.clear();
    this.#pump();
  }

  #pump(): void {
    while (this.#waiters.length > 0) {
      if (this.#isClosed) {
        const waiter = this.#waiters.shift();
        if (this.#failure === null) waiter?.resolve(done);
        else waiter?.reject(this.#failure.error);
        this.#failure = null;
        continue;
      }
      const step = this.#sequencer.next();
      if (step.kind === 'end') this.#close(null);
      else if ('cursor' in step) this.#waiters.shift()?.resolve({ done: false, value: step });
      else {
        if (step.kind === 'fetch') this.#fetch(step);
        if (step.kind === 'load') this.#load(step);
        if (!this.#poll.isSet && !this.#isLooking) this.#poll.set(this.#pollMs, () => this.#look());
        return;
      }
    }
  }

  #published(message: Incoming): void {
    const { rejections, clock } = this.#options;
    const output = rejections.admit(outputValidator, message);
    if (output === null) return;
    const agent = message.subject.slice(message.subject.lastIndexOf('.') + 1);
    this.#silentSince.delete(agent);
    this.#heardAt = clock.now();
    this.#sequencer.published(agent, output.attempt, output.pieces, message.data.length);
    const isNews = output.isLast === true || output.attempt > (this.#sequencer.facts?.attempt ?? Infinity);
    if (isNews && this.#pollMs > POLL_MS_MIN) {
      this.#pollMs = 0;
      this.#poll.clear();
    }
    this.#pump();
  }

  #look(): void {
    const { look, follow = true, clock } = this.#options;
    const known = this.#sequencer.facts;
    // A reader that does not follow stays with the task as it first saw it.
    if (known !== null && (!follow || hasEnded(known))) return;
    this.#isLooking = true;
    const looked = (): void => {
      this.#isLooking = false;
      this.#pollMs = Math.min(POLL_MS_MAX, Math.max(POLL_MS_MIN, 2 * this.#pollMs));
      if (clock.now() - this.#heardAt >= POLL_MS_MAX && this.#pollMs === POLL_MS_MAX) this.#sequencer.doubt();
      this.#pump();
    };
    (known === null ? this.#firstLook() : look()).then(
      (facts) => {
        this.#learn(facts);
        looked();
      },
      (error: unknown) => {
        if (!follow || !(error instanceof ConclaveError) || !error.isRetryable) this.#close({ error });
        looked();
      },
    );
  }

  /** A cursor that is ahead of a replica may come from another replica, and so does not show a restore yet. */
  async #firstLook(): Promise<OutputFacts> {
    const { look, catchUp, after } = this.#options;
    const facts = await look();
    if (catchUp === undefined || !isBeyond(facts, positionOf(after))) return facts;
    await catchUp();
    return look();
  }

  /** A restored ledger uses the numbers of attempts a second time, so all output is then withdrawn and read again. */
  #learn(facts: OutputFacts): void {
    const { restores, after } = this.#options;
    const former = this.#sequencer;
    const isRestored =
      former.facts === null ? isBeyond(facts, positionOf(after)) : restores() !== this.#restores;
    this.#restores = restores();
    if (isRestored) {
      this.#abandonFetch?.();
      this.#abandonFetch = null;
      this.#sequencer = this.#newSequencer();
      this.#sequencer.replace(former);
    }
    this.#sequencer.learn(facts);
  }

  #load(query: StoreQuery): void {
    if (this.#isLoading || this.#refetch.isSet) return;
    const { load, id, follow = true } = this.#options;
    const sequencer = this.#sequencer;
    this.#isLoading = true;
    const loaded = (page: StoredOutputPage | null): void => {
      this.#isLoading = false;
      if (page !== null) sequencer.loaded(query, page);
      else if (!this.#isClosed) this.#refetch.set(REFETCH_MS, () => this.#pump());
      this.#pump();
    };
    load({ id, outputAfter: { attempt: query.attempt, number: query.number } }).then(
      loaded,
      (error: unknown) => {
        // The task was dropped meanwhile, and its agent may still have the pieces.
        const isGone = error instanceof ConclaveError && error.code === 'NOT_FOUND';
        if (!isGone && (!follow || !(error instanceof ConclaveError) || !error.isRetryable))
          this.#close({ error });
        loaded(isGone ? { attempts: [], isCut: true } : null);
      },
    );
  }

  #fetch(query: BacklogQuery): void {
    if (this.#abandonFetch !== null || this.#refetch.isSet) return;
    const { bus, subjects, id, clock } = this.#options;
    const subject = subjects.backlog(query.agent as AgentId);
    const data = encode({ id, attempt: query.attempt, after: query.number }, 'json');
    const sentAt = clock.now();
    this.#abandonFetch = bus.request({ subject, data, headers, timeoutMs: FETCH_MS }, (outcome) => {
      this.#abandonFetch = null;
      this.#fetched(query, outcome, sentAt);
      this.#pump();
    });
  }

  #fetched(query: BacklogQuery, outcome: RequestOutcome, sentAt: number): void {
    const { subjects, rejections, clock, bus, follow = true } = this.#options;
    const { agent } = query;
    const subject = subjects.backlog(agent as AgentId);
    const reply = answered(outcome, { validator: replyValidator, subject, rejections });
    if (reply.kind === 'answer' && outcome.kind === 'reply') {
      this.#silentSince.delete(agent);
      this.#sequencer.answered(query, reply.value.count, reply.value.pieces, outcome.data.length);
      return;
    }
    if (reply.kind === 'timeout' && reply.why !== undefined) {
      this.#close({ error: new ConclaveError('FORBIDDEN', reply.why) });
      return;
    }
    if (reply.kind === 'offline' || !bus.isOnline) {
      // This process is cut off, which says nothing about the agent.
      this.#silentSince.clear();
      if (!follow) this.#close({ error: new ConclaveError('NO_NATS', 'the connection to NATS is down') });
      else this.#refetch.set(REFETCH_MS, () => this.#pump());
      return;
    }
    // An agent that has never written does not subscribe, so "no responders" is normal unless pieces are known to exist.
    if (query.known > query.number || (query.isOver && reply.kind === 'timeout')) {
      const since = this.#silentSince.get(agent) ?? sentAt;
      this.#silentSince.set(agent, since);
      if (clock.now() - since < PATIENCE_MS) {
        this.#refetch.set(REFETCH_MS, () => this.#pump());
        return;
      }
    }
    this.#sequencer.unanswered(query, `agent ${agent} does not reply on ${subject}`);
  }
}
