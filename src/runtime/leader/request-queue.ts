/**
 * Where requests come in while a leader leads: each is decided on and answered when what the answer rests on is in the
 * ledger, never before (I11). How much waits for that is bounded; what is beyond it is refused at once. It can hold
 * everything back for a moment, so that the state is the ledger's.
 */
import type { DecisionContext, Verdict } from '../../domain/model/decision.ts';
import { problem, type Problem } from '../../domain/model/errors.ts';
import type { Incoming } from '../../ports.ts';
import type { Encoded } from '../../wire/codec.ts';
import { MAX_PAYLOAD_HEADER } from '../../wire/messages.ts';
import { EVENT_BYTES, type Committer } from './committer.ts';
import { answerTo, HEADER_BYTES, refuse, send, type Voice } from '../messaging/respond.ts';
import type { Surroundings } from '../messaging/surroundings.ts';

export interface Request<T> {
  readonly decide: (context: DecisionContext) => Verdict<T>;
  readonly view: (value: T) => unknown;
  /** What it may take in an entry, when that is more than its message. */
  readonly bytes?: number;
  /** How many events it may become, when those are many. */
  readonly events?: number;
  /** The answer makes the caller stop something. */
  readonly isRefusal?: (value: T) => boolean;
}

/** resigning: nothing new is decided, and no append can prove anything. over: nothing is answered any more. */
export type Phase = 'leading' | 'resigning' | 'over';

/** What requests need of the leader. */
export interface AnsweringLeader {
  readonly options: Pick<Surroundings, 'bus' | 'rejections'>;
  readonly committer: Committer;
  readonly phase: Phase;
  readonly voice: Voice;
  /** For what this message asks. */
  context(message: Incoming, excessBytes: number): DecisionContext;
  /** Runs it; what it throws ends the term. */
  guard(what: string, run: () => void): void;
}

/** Requests that wait while the state settles; more go on, and it does not settle this time. */
const HELD_MAX = 10_000;
/** Requests that wait for the ledger; more are refused. */
const WAITING_MAX = 20_000;
/** What they and their answers take, and as much again while the state settles. */
const WAITING_BYTES_MAX = 67_108_864;
/** What an entry takes beside its events, with the key of a request, at the most. */
const ENTRY_BYTES = 2_000;
const tooMuchWaits = problem('LIMIT_REACHED', 'too much waits for the ledger; try again shortly');

export class RequestQueue {
  readonly #leader: AnsweringLeader;
  /** What came while `settle` waits; null: it does not. */
  #held: (() => void)[] | null = null;
  #heldBytes = 0;
  #waiting = 0;
  #waitingBytes = 0;

  constructor(leader: AnsweringLeader) {
    this.#leader = leader;
  }

  /** Nothing may be decided now that can wait. */
  get isSettling(): boolean {
    return this.#held !== null;
  }

  /** The longest answer that both the leader's server and the sender's pass on. */
  limitFor({ headers }: Incoming): { readonly answerBytesMax: number } {
    const announced = Number(headers[MAX_PAYLOAD_HEADER]);
    const bytesMax = Math.min(this.#leader.options.bus.payloadBytesMax, announced > 0 ? announced : Infinity);
    return { answerBytesMax: bytesMax - HEADER_BYTES };
  }

  /** Decides on a request and answers it when its entry is in the ledger. */
  decide<T>(message: Incoming, request: Request<T>): void {
    const { committer, phase, options } = this.#leader;
    const { length: bytes } = message.data;
    const again = (): void => {
      this.decide(message, request);
    };
    if (phase !== 'leading' || this.#hold(bytes, again)) return;
    if (committer.isFull || this.#isFull) {
      this.refuse(message, tooMuchWaits);
      return;
    }
    this.#leader.guard('request', () => {
      const { bytes: stored = bytes, events = 0 } = request;
      committer.admit(stored, events);
      const excessBytes = ENTRY_BYTES + stored + events * EVENT_BYTES - options.bus.payloadBytesMax;
      const verdict = request.decide(this.#leader.context(message, excessBytes));
      if (verdict.kind === 'refused') {
        this.refuseLater(message, verdict.problem);
        return;
      }
      this.#wait(bytes, request.isRefusal?.(verdict.value) === true, () => {
        this.answer(message, request.view(verdict.value));
      });
    });
  }

  /** Answers a read when everything it shows is in the ledger; `consistent`: and this leader still leads. */
  read(message: Incoming, view: () => unknown, isConsistent: boolean): void {
    const { phase } = this.#leader;
    if (phase === 'over' || (isConsistent && phase === 'resigning')) return;
    const again = (): void => {
      this.read(message, view, isConsistent);
    };
    if (this.#hold(message.data.length, again)) return;
    if (this.#isFull) {
      this.refuse(message, tooMuchWaits);
      return;
    }
    const encoded = answerTo(message, view(), this.limitFor(message).answerBytesMax);
    this.#wait(message.data.length + encoded.data.length, isConsistent, () => {
      this.#send(message, encoded);
    });
  }

  /** A refusal that may make the caller give up: only a leader that still leads may say it. */
  refuseLater(message: Incoming, refusal: Problem): void {
    if (this.#isFull) {
      this.refuse(message, tooMuchWaits);
      return;
    }
    this.#wait(message.data.length, true, () => {
      this.refuse(message, refusal);
    });
  }

  /** Says it now: what it rests on has to be in the ledger. */
  answer(message: Incoming, value: unknown): void {
    this.#send(message, answerTo(message, value, this.limitFor(message).answerBytesMax));
  }

  /** Refuses at once: for what is wrong with the message itself. */
  refuse(message: Incoming, refusal: Problem): void {
    refuse(message, refusal, this.#leader.voice);
  }

  /** As `refuse`, and the message is counted among those that were turned away at the door. */
  reject(message: Incoming, wrong: Problem): void {
    this.#leader.options.rejections.count(message.subject, wrong);
    this.refuse(message, wrong);
  }

  /**
   * Runs when everything applied is in the ledger: what comes meanwhile waits, for as long as an append takes. A busy
   * leader would otherwise never hold a state that is the ledger's.
   */
  settle(run: () => void): void {
    const { committer, phase } = this.#leader;
    if (this.#held !== null || phase === 'over') return;
    this.#held = [];
    committer.afterCommit(() => {
      try {
        run();
      } finally {
        const held = this.#held ?? [];
        this.#held = null;
        this.#heldBytes = 0;
        for (const each of held) each();
        committer.poke();
      }
    });
  }

  get #isFull(): boolean {
    return this.#waiting >= WAITING_MAX || this.#waitingBytes >= WAITING_BYTES_MAX;
  }

  #send(message: Incoming, encoded: Encoded): void {
    const { length } = encoded.data;
    if (length <= this.limitFor(message).answerBytesMax) send(message, encoded, this.#leader.voice);
    else
      this.refuse(
        message,
        problem(
          'TOO_LARGE',
          `the answer has ${length} bytes, too many for NATS: use the HTTP API, or raise max_payload`,
        ),
      );
  }

  #wait(bytes: number, isFresh: boolean, run: () => void): void {
    const { committer } = this.#leader;
    this.#waiting += 1;
    this.#waitingBytes += bytes;
    const ready = (): void => {
      this.#waiting -= 1;
      this.#waitingBytes -= bytes;
      run();
    };
    if (isFresh) committer.afterFreshCommit(ready);
    else committer.afterCommit(ready);
  }

  /** True when it has to wait. */
  #hold(bytes: number, run: () => void): boolean {
    if (this.#held === null || this.#held.length >= HELD_MAX) return false;
    if (this.#heldBytes >= WAITING_BYTES_MAX) return false;
    this.#held.push(run);
    this.#heldBytes += bytes;
    return true;
  }
}
