/**
 * The past is made in a thread of its own, which starts with the first question or shortly before it: the server goes on
 * answering meanwhile.
 * This file is both sides: who asks, and what runs there. The thread asks back for what the ledger holds.
 */
import { parentPort, Worker, workerData } from 'node:worker_threads';
import { ConclaveError } from '../../domain/errors.ts';
import type { Clock, StoredSnapshot, TimerHandle } from '../../ports.ts';
import type { HistoryQuery } from '../../runtime/reads/past/chronicle.ts';
import type { LookName, Looks } from '../../runtime/reads/past/looks.ts';
import {
  Past,
  type EntriesQuery,
  type PastOutcome,
  type Unseen,
  type When,
} from '../../runtime/reads/past/past.ts';
import type { Ends, PastSource } from '../../runtime/reads/past/source.ts';
import type { EntryView, HistoryView } from '../../wire/history.ts';
import { PAST_IDLE_MS, PAST_QUESTIONS_MAX } from '../limits.ts';
import { PortCalls } from './port-calls.ts';

/** What the server asks the thread. */
type PastQuestion =
  | {
      readonly kind: 'look';
      readonly when: When;
      readonly name: LookName;
      readonly asked: Looks[LookName]['asked'];
    }
  | { readonly kind: 'history'; readonly query: HistoryQuery }
  | { readonly kind: 'entries'; readonly query: EntriesQuery };

/** What the thread asks the server. */
type SourceQuestion =
  | { readonly kind: 'ends' | 'snapshots' }
  | { readonly kind: 'snapshot'; readonly name: string }
  | { readonly kind: 'entries'; readonly from: number; readonly to: number };

/** What a thread of ours is started with. */
interface Role {
  readonly role: typeof ROLE;
  readonly fleet: string;
}

const ROLE = 'conclave-past';
interface Running {
  readonly worker: Worker;
  readonly calls: PortCalls;
}

export interface PastThreadOptions {
  readonly source: PastSource;
  readonly fleet: string;
  readonly clock: Clock;
}

export class PastThread {
  readonly #source: PastSource;
  readonly #fleet: string;
  readonly #clock: Clock;
  #running: Running | null = null;
  #idle: TimerHandle | null = null;

  constructor({ source, fleet, clock }: PastThreadOptions) {
    this.#source = source;
    this.#fleet = fleet;
    this.#clock = clock;
  }

  /**
   * Somebody will ask soon: starts the thread, which takes about as long as a short answer. `at`: the entry that they will ask
   * for, if that is known; the fleet after it is made meanwhile, and kept.
   */
  prepare(at: number | null): void {
    this.#running ??= this.#start();
    this.#endWhenIdle();
    // Whoever asks will hear what is wrong with it.
    if (at !== null) this.look({ at }, 'status', null).catch(() => undefined);
  }

  /** What there was to see. Throws `LIMIT_REACHED`, `LEDGER_BROKEN`, `NO_NATS`, as all of these do. */
  look<L extends LookName>(
    when: When,
    name: L,
    asked: Looks[L]['asked'],
  ): Promise<PastOutcome<Looks[L]['answer']>> {
    return this.#ask({ kind: 'look', when, name, asked }) as Promise<PastOutcome<Looks[L]['answer']>>;
  }

  history(query: HistoryQuery): Promise<HistoryView> {
    return this.#ask({ kind: 'history', query }) as Promise<HistoryView>;
  }

  entries(query: EntriesQuery): Promise<readonly EntryView[] | Unseen> {
    return this.#ask({ kind: 'entries', query }) as Promise<readonly EntryView[] | Unseen>;
  }

  async close(): Promise<void> {
    await this.#running?.worker.terminate();
    if (this.#idle !== null) this.#clock.clearTimeout(this.#idle);
  }

  async #ask(question: PastQuestion): Promise<unknown> {
    const { calls } = (this.#running ??= this.#start());
    if (calls.waiting >= PAST_QUESTIONS_MAX)
      throw new ConclaveError('LIMIT_REACHED', `${PAST_QUESTIONS_MAX} questions about the past wait already`);
    try {
      return await calls.ask(question);
    } finally {
      this.#endWhenIdle();
    }
  }

  /** Unless somebody asks again. */
  #endWhenIdle(): void {
    if (this.#idle !== null) this.#clock.clearTimeout(this.#idle);
    this.#idle = null;
    const running = this.#running;
    if (running === null) return;
    this.#idle = this.#clock.setTimeout(() => {
      if (running !== this.#running || running.calls.waiting > 0) return;
      this.#running = null;
      void running.worker.terminate();
    }, PAST_IDLE_MS);
  }

  #start(): Running {
    const role: Role = { role: ROLE, fleet: this.#fleet };
    const worker = new Worker(new URL(import.meta.url), { workerData: role });
    const calls = new PortCalls(worker, (question) => answerFrom(this.#source, question as SourceQuestion));
    const end = (error: Error): void => {
      if (this.#running?.worker === worker) this.#running = null;
      calls.end(error);
    };
    worker.on('error', (cause) => {
      end(new ConclaveError('INTERNAL', `the past could not be made: ${cause.message}`, { cause }));
    });
    worker.on('exit', () => {
      end(new ConclaveError('CLOSED', 'the server is closing'));
    });
    return { worker, calls };
  }
}

function answerFrom(source: PastSource, question: SourceQuestion): Promise<unknown> {
  switch (question.kind) {
    case 'ends':
      return source.ends();
    case 'snapshots':
      return source.snapshots();
    case 'snapshot':
      return source.snapshot(question.name);
    case 'entries':
      return source.entries(question);
  }
}

/** The server's source, as the thread sees it. */
function sourceOver(ask: (question: SourceQuestion) => Promise<unknown>): PastSource {
  return {
    ends: () => ask({ kind: 'ends' }) as Promise<Ends>,
    snapshots: () => ask({ kind: 'snapshots' }) as Promise<readonly StoredSnapshot[]>,
    snapshot: (name) => ask({ kind: 'snapshot', name }) as Promise<Uint8Array | null>,
    entries: (range) => ask({ kind: 'entries', ...range }) as Promise<readonly Uint8Array[] | null>,
  };
}

function answerOf(past: Past, question: PastQuestion): Promise<unknown> {
  switch (question.kind) {
    case 'look':
      return past.look(question.when, question.name, question.asked);
    case 'history':
      return past.history(question.query);
    case 'entries':
      return past.entries(question.query);
  }
}

function isOurs(data: unknown): data is Role {
  return typeof data === 'object' && data !== null && 'role' in data && data.role === ROLE;
}

if (parentPort !== null && isOurs(workerData)) {
  const calls: PortCalls = new PortCalls(parentPort, (question) => answerOf(past, question as PastQuestion));
  const past = new Past({ source: sourceOver((question) => calls.ask(question)), fleet: workerData.fleet });
}
