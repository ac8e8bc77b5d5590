/**
 * The wait sessions on one subject. A client adds each wait once, and the leader pushes all results that an entry has for that client
 * in one message.
 *
 * A push is the reply to a request that the leader has held back. So it needs no subject or permission of its own, the broker checks
 * the client's right to read before each one, and a client that stops asking is sent nothing more. Any held request carries the
 * results of any waits of its session.
 *
 * No lost message loses a result:
 * - The client repeats a request until it has the reply, and a repeat gets the same results.
 * - A wait stays open, and retention keeps its task, until a later request shows that the reply has arrived.
 * - Sessions are not in the ledger. A leader that does not know one starts it with a new epoch, which tells the client to add all its
 *   waits again. The state then has the result of each that has ended meanwhile.
 */
import { ConclaveError, invalid, problem, problemOf, type Problem } from '../../../domain/base/errors.ts';
import type { Incoming, Subscription } from '../../../ports.ts';
import type { Format } from '../../../wire/encoding/codec.ts';
import {
  HELD_MAX,
  WAITS_PER_MESSAGE_MAX,
  type SessionReply,
  type SessionRequest,
} from '../../../wire/messages/waits.ts';
import { answerFormat, answerTo, send } from '../../messaging/respond.ts';
import { Timeout } from '../../messaging/timeout.ts';
import type { ColdReader } from '../../values/cold-reader.ts';
import { WAITER_GRACE_MS } from '../dispatch/awaited-results.ts';
import type { LeaderOptions } from '../options.ts';
import { listBytesMax } from '../requests/fitting.ts';
import { answerTooLarge, type AnsweringLeader, type RequestQueue } from '../requests/request-queue.ts';
import type { Waiter, WaitResult } from './waiter.ts';

export interface SessionLeader extends Pick<AnsweringLeader, 'committer' | 'queries' | 'phase' | 'position'> {
  readonly options: Pick<LeaderOptions, 'clock' | 'author'>;
  readonly requestQueue: RequestQueue;
}

/** Starts a wait that `message` has asked for. Throws the `ConclaveError` with which the wait is refused. */
type OpenWait<Asked> = (asked: Asked, waiter: Waiter, message: Incoming) => Subscription;

/** Returns true if the wait must not be opened yet, and then calls `open` later. */
type DeferWait<Asked> = (asked: Asked, open: () => void) => boolean;

/** How long a request is held. It must be shorter than a client's timeout for one try (`TRY_MS` in caller.ts). */
const HOLD_MS = 1_500;
const SESSIONS_MAX = 100_000;
const REFUSAL_BYTES = 300;
const tooMany = problem('LIMIT_REACHED', 'too many clients are waiting; retry later');
const unequalLists = invalid([{ field: 'numbers', message: 'must have one item for each of waits' }]);

interface Session {
  readonly name: string;
  readonly epoch: string;
  readonly expiry: Timeout;
  /** By the client's number. */
  readonly waits: Map<number, Wait>;
  /** The waits whose results are committed and need a reply, oldest first. */
  readonly ready: Wait[];
  /** By request number, oldest first. */
  readonly held: Map<number, { readonly message: Incoming; readonly timeout: Timeout }>;
  /** By request number: the waits in each reply that the client has not acknowledged. */
  readonly replied: Map<number, Wait[]>;
  /** The requests whose replies the client expected when it sent the latest one, which comes last. */
  expected: readonly number[];
}

class Wait implements Waiter {
  readonly session: Session;
  readonly number: number;
  readonly format: Format;
  readonly #onSettled: (wait: Wait, isCommitted: boolean) => void;
  source: Subscription | null = null;
  result: WaitResult | null = null;
  stage: 'waiting' | 'ready' | 'sent' | 'closed' = 'waiting';

  constructor(
    session: Session,
    number: number,
    format: Format,
    onSettled: (wait: Wait, isCommitted: boolean) => void,
  ) {
    this.session = session;
    this.number = number;
    this.format = format;
    this.#onSettled = onSettled;
  }

  settle(result: WaitResult, isCommitted = false): void {
    this.result = result;
    this.#onSettled(this, isCommitted);
  }

  close(): void {
    if (this.stage === 'closed') return;
    this.stage = 'closed';
    this.session.waits.delete(this.number);
    this.source?.close();
  }
}

export class WaitSessions<Asked> {
  readonly #leader: SessionLeader;
  readonly #open: OpenWait<Asked>;
  readonly #defer: DeferWait<Asked> | undefined;
  readonly #sessions = new Map<string, Session>();
  /** The waits that have got a result from the speculative state since the last `flush`. */
  #uncommitted: Wait[] = [];
  /** The sessions that may have both a result and a request to carry it. */
  readonly #due = new Set<Session>();
  #started = 0;

  constructor(leader: SessionLeader, open: OpenWait<Asked>, defer?: DeferWait<Asked>) {
    this.#leader = leader;
    this.#open = open;
    this.#defer = defer;
  }

  serve(message: Incoming, body: SessionRequest<Asked>): void {
    const { requestQueue, phase } = this.#leader;
    if (phase === 'over') return;
    const known = this.#sessions.get(body.session);
    if ((body.numbers?.length ?? 0) !== (body.waits?.length ?? 0)) requestQueue.reject(message, unequalLists);
    else if (body.isLast === true) {
      if (known !== undefined) this.#end(known);
    } else if (known === undefined && this.#sessions.size >= SESSIONS_MAX)
      requestQueue.refuse(message, tooMany);
    else this.#take(known ?? this.#start(body.session), message, body);
  }

  /** Sends the results that are committed, and the others with their commit. */
  flush(): void {
    if (this.#uncommitted.length > 0) {
      const { committer, phase } = this.#leader;
      const waits = this.#uncommitted;
      this.#uncommitted = [];
      // A deposed leader does not know the newest tasks, so only an append can confirm that one is missing.
      const missing = waits.filter(isMissing);
      if (missing.length > 0 && phase === 'leading')
        committer.afterFreshCommit(() => this.#committed(missing));
      committer.afterCommit(() => this.#committed(waits.filter((wait) => !isMissing(wait))));
    }
    this.#push();
  }

  /** The clients ask the next leader. */
  stop(): void {
    for (const { expiry, held } of this.#sessions.values()) {
      expiry.clear();
      for (const { timeout } of held.values()) timeout.clear();
    }
    this.#sessions.clear();
  }

  #start(name: string): Session {
    const { clock, author } = this.#leader.options;
    this.#started += 1;
    const session: Session = {
      name,
      // A restored ledger uses its terms a second time, but with other leaders.
      epoch: `${author.incarnation}.${author.term}.${this.#started}`,
      expiry: new Timeout(clock),
      waits: new Map(),
      ready: [],
      held: new Map(),
      replied: new Map(),
      expected: [],
    };
    this.#sessions.set(name, session);
    return session;
  }

  #end(session: Session): void {
    this.#sessions.delete(session.name);
    session.expiry.clear();
    for (const wait of session.waits.values()) wait.close();
    for (const request of session.held.keys()) this.#answer(session, request);
  }

  #take(session: Session, message: Incoming, body: SessionRequest<Asked>): void {
    const { request, unanswered = [], epoch = session.epoch } = body;
    if (request > (session.expected.at(-1) ?? -1)) this.#acknowledge(session, [...unanswered, request]);
    // Nobody listens for the reply to a late copy of a request, so it must not carry results.
    else if (!session.expected.includes(request)) return;
    session.expiry.set(HOLD_MS + WAITER_GRACE_MS, () => this.#end(session));
    const replied = session.replied.get(request);
    if (replied !== undefined) {
      this.#reply(session, message, replied);
      return;
    }
    if (!session.held.has(request)) this.#change(session, message, body);
    const timeout = session.held.get(request)?.timeout ?? new Timeout(this.#leader.options.clock);
    timeout.set(HOLD_MS, () => this.#answer(session, request));
    session.held.set(request, { message, timeout });
    this.#due.add(session);
    this.flush();
    if (epoch !== session.epoch) this.#answer(session, request);
    const [oldest = request] = session.held.keys();
    if (session.held.size > HELD_MAX) this.#answer(session, oldest);
  }

  /** The client is done with every request but these. */
  #acknowledge(session: Session, expected: readonly number[]): void {
    session.expected = expected;
    for (const [request, waits] of session.replied) {
      if (expected.includes(request)) continue;
      session.replied.delete(request);
      for (const wait of waits) wait.close();
    }
    for (const [request, { timeout }] of session.held) {
      if (expected.includes(request)) continue;
      session.held.delete(request);
      timeout.clear();
    }
  }

  #change(session: Session, message: Incoming, body: SessionRequest<Asked>): void {
    const { numbers = [], waits = [], remove = [] } = body;
    const format = answerFormat(message);
    for (const number of remove) session.waits.get(number)?.close();
    numbers.forEach((number, i) => {
      const known = session.waits.get(number);
      // The client adds its waits again after a reconnect, and need not wait for the retry of a request whose reply was lost.
      if (known?.stage === 'sent') this.#makeReady(known);
      if (known !== undefined) return;
      const wait = new Wait(session, number, format, this.#settled);
      session.waits.set(number, wait);
      const asked = waits[i] as Asked;
      if (this.#defer?.(asked, () => this.#openAfterReads(wait, asked, message, true)) === true) return;
      if (this.#leader.queries.cold.kept.hasArchive) {
        this.#openAfterReads(wait, asked, message, false);
        return;
      }
      try {
        wait.source = this.#open(asked, wait, message);
      } catch (error) {
        if (!(error instanceof ConclaveError)) throw error;
        wait.settle({ kind: 'refused', problem: problemOf(error) });
      }
    });
  }

  /** Opens the wait once the archive has been read for it, which for a task in memory is at once. */
  #openAfterReads(wait: Wait, asked: Asked, message: Incoming, wasDeferred: boolean): void {
    const isWanted = (): boolean => wait.stage !== 'closed' && this.#leader.phase !== 'over';
    let isLate = wasDeferred;
    this.#leader.queries.cold.complete(
      () => (isWanted() ? this.#open(asked, wait, message) : null),
      (opened) => {
        if ('value' in opened) wait.source = opened.value;
        else wait.settle({ kind: 'refused', problem: opened.problem });
        if (isLate && isWanted()) this.flush();
      },
    );
    isLate = true;
  }

  readonly #settled = (wait: Wait, isCommitted: boolean): void => {
    if (isCommitted) this.#makeReady(wait);
    else this.#uncommitted.push(wait);
  };

  #committed(waits: readonly Wait[]): void {
    for (const wait of waits) this.#makeReady(wait);
    this.#push();
  }

  #makeReady(wait: Wait): void {
    if (wait.stage === 'closed' || wait.stage === 'ready') return;
    wait.stage = 'ready';
    wait.session.ready.push(wait);
    this.#due.add(wait.session);
  }

  #push(): void {
    for (const session of this.#due) {
      this.#due.delete(session);
      for (const request of session.held.keys()) if (session.ready.length > 0) this.#answer(session, request);
    }
  }

  /** Answers the request, if it is still held, with as many of the ready results as fit. */
  #answer(session: Session, request: number): void {
    const held = session.held.get(request);
    if (held === undefined) return;
    session.held.delete(request);
    held.timeout.clear();
    const waits = takeReady(session, listBytesMax(this.#leader.requestQueue.limitFor(held.message)));
    session.replied.set(request, waits);
    this.#reply(session, held.message, waits);
  }

  #reply(session: Session, message: Incoming, waits: Wait[]): void {
    const { queries, committer } = this.#leader;
    const make = (): SessionReply<object> => replyWith(session, waits, queries.cold);
    if (!waits.some(({ result }) => result?.kind === 'cold')) this.#send(session, message, waits, make());
    else
      queries.cold.complete(make, (outcome) => {
        // `replyWith` turns every error into the refusal of one wait. What it has read may be newer than the result itself.
        if ('value' in outcome)
          committer.afterCommit(() => this.#send(session, message, waits, outcome.value));
      });
  }

  /** Sizes are only estimated. If the reply turns out too large, half of its waits are left for the next one. */
  #send(session: Session, message: Incoming, waits: Wait[], reply: SessionReply<object>): void {
    const { requestQueue, position, phase } = this.#leader;
    if (phase === 'over') return;
    const { answerBytesMax } = requestQueue.limitFor(message);
    const encoded = answerTo(message, reply, answerBytesMax);
    if (encoded.data.length <= answerBytesMax) send(message, encoded, position);
    else if (waits.length > 1) {
      for (const wait of waits.splice(waits.length >> 1)) this.#makeReady(wait);
      this.#reply(session, message, waits);
      this.#push();
    } else {
      const refusals = waits.map(({ number }) => ({ number, ...answerTooLarge(encoded.data.length) }));
      requestQueue.answer(message, { epoch: session.epoch, numbers: [], results: [], refusals });
    }
  }
}

function isMissing({ result }: Wait): boolean {
  return result?.kind === 'refused' && result.problem.code === 'NOT_FOUND';
}

/** Takes at least one of the ready waits, if there is any, and more while their results fit. */
function takeReady({ ready }: Session, bytesMax: number): Wait[] {
  const taken: Wait[] = [];
  let [count, bytes] = [0, 0];
  for (; count < ready.length && taken.length < WAITS_PER_MESSAGE_MAX; count += 1) {
    const wait = ready[count] as Wait;
    if (wait.stage !== 'ready' || wait.result === null) continue;
    bytes += wait.result.kind === 'refused' ? REFUSAL_BYTES : wait.result.bytes;
    if (bytes > bytesMax && taken.length > 0) break;
    wait.stage = 'sent';
    taken.push(wait);
  }
  ready.splice(0, count);
  return taken;
}

function replyWith({ epoch }: Session, waits: readonly Wait[], cold: ColdReader): SessionReply<object> {
  const numbers: number[] = [];
  const results: object[] = [];
  const refusals: (Problem & { readonly number: number })[] = [];
  for (const wait of waits) {
    const { number } = wait;
    const result = wait.result as WaitResult;
    if (result.kind === 'refused') {
      refusals.push({ number, ...result.problem });
      continue;
    }
    try {
      results.push(result.kind === 'value' ? result.value : result.read(cold));
      numbers.push(number);
    } catch (error) {
      if (!(error instanceof ConclaveError)) throw error;
      refusals.push({ number, ...problemOf(error) });
    }
  }
  return refusals.length === 0 ? { epoch, numbers, results } : { epoch, numbers, results, refusals };
}
